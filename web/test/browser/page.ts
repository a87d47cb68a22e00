// A browser with a page of the console in it, as a user has it, and what all pages must keep.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdir, readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { after, before } from "node:test";
import { type Browser, chromium, type Locator, type Page } from "playwright-core";

/** Where the broker under test serves the page and the API. */
export const address = process.env.SKEP_CONSOLE ?? "http://127.0.0.1:8080";
/** A folder for pictures of the pages, if somebody wants to look at them. */
const pictures = process.env.SKEP_PICTURES;

// The headless shell is faster, since it builds no browser window for each page.
const find = "command -v chromium-headless-shell || command -v chromium";
const program = process.env.CHROMIUM ?? execFileSync("sh", ["-c", find]).toString().trim();
const axe = await readFile(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

let browser: Browser;
before(async () => {
  // Nothing of the browser's own may ask other hosts.
  const args = [
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--disable-quic",
    "--no-first-run",
    // An emulated GPU costs more than software compositing.
    "--disable-gpu",
  ];
  browser = await chromium.launch({ executablePath: program, args });
});
after(() => browser?.close());

/** Selects the verdict on a cluster that serves. */
export const healthy = '[aria-label="Verdict"] :text-is("Serves")';

export interface Options {
  colours?: "light" | "dark";
  width?: number;
}

/**
 * Opens a view, gives it to `use`, and then checks what holds for all of them: no request has left
 * the host, nothing has failed in the page, and axe finds nothing.
 */
export async function withPage(
  path: string,
  use: (page: Page) => Promise<void>,
  options: Options = {},
): Promise<void> {
  const context = await browser.newContext({
    baseURL: address,
    colorScheme: options.colours ?? "light",
    // While a dialog appears, its colours are not yet those that people read.
    reducedMotion: "reduce",
    viewport: { width: options.width ?? 1440, height: options.width === 390 ? 844 : 900 },
    locale: "en-GB",
    timezoneId: "Europe/Berlin",
  });
  // Whoever waits longer for a page has left.
  context.setDefaultTimeout(30_000);
  try {
    const page = await context.newPage();
    page.setDefaultTimeout(30_000);
    const faults: string[] = [];
    page.on("pageerror", (error) => faults.push(`error in the page: ${error.message}`));
    page.on("console", (message) => {
      const isExpected = /Failed to load resource/.test(message.text());
      if (message.type() === "error" && !isExpected) faults.push(message.text());
    });
    await page.route("**/*", (route) => {
      const url = new URL(route.request().url());
      if (url.origin === new URL(address).origin || url.protocol === "data:")
        return route.continue();
      faults.push(`the page asked ${url.origin}`);
      return route.abort();
    });
    await page.goto(path);
    await page.locator("main h1").first().waitFor();
    await use(page);
    await isAccessible(page);
    assert.deepEqual(faults, []);
  } finally {
    await context.close();
  }
}

const tags = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"];

/** Fails with what axe finds by the rules of WCAG 2.2 AA, or only by those about colours. */
export async function isAccessible(page: Page, about?: "colours"): Promise<void> {
  // After a click on a link, the page's code may still be loading.
  await page.locator("h1").first().waitFor({ state: "attached" });
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe);
  const rules = { type: "rule", values: ["color-contrast", "link-in-text-block"] };
  const runOnly = about === "colours" ? rules : { type: "tag", values: tags };
  const found = await page.evaluate(async (chosen) => {
    const { axe } = window as unknown as {
      axe: { run: (options: object) => Promise<{ violations: Violation[] }> };
    };
    interface Violation {
      id: string;
      help: string;
      nodes: { html: string; failureSummary?: string }[];
    }
    // Otherwise axe also describes every node that passes.
    const { violations } = await axe.run({ runOnly: chosen, resultTypes: ["violations"] });
    return violations.map(
      ({ id, help, nodes }) =>
        `${id}: ${help}\n${nodes
          .slice(0, 3)
          .map((node) => `  ${node.html.slice(0, 200)}\n  ${node.failureSummary ?? ""}`)
          .join("\n")}`,
    );
  }, runOnly);
  assert.equal(found.join("\n"), "", `axe finds something at ${page.url()}`);
}

/** Goes to something as people without a mouse do, and fails if the Tab key does not lead there. */
export async function tabTo(page: Page, target: Locator): Promise<void> {
  await target.waitFor();
  for (let presses = 0; presses < 200; presses++) {
    if (await target.evaluate((element) => element === document.activeElement)) return;
    await page.keyboard.press("Tab");
  }
  assert.fail(`the keyboard does not get to ${target}`);
}

/** Fails if the page scrolls sideways. */
export async function fitsScreen(page: Page): Promise<void> {
  const excess = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
  assert.ok(excess <= 0, `${page.url()} is ${excess} px too wide`);
}

/** Takes a picture of the page, if pictures are wanted. */
export async function picture(page: Page, name: string): Promise<void> {
  if (!pictures) return;
  await mkdir(pictures, { recursive: true });
  await page.screenshot({ path: `${pictures}/${name}.png` });
}

/** Exports the list of the page in a format, and gives what is in the file. */
export async function exported(page: Page, format: RegExp): Promise<string> {
  await page.getByRole("button", { name: "Export" }).click();
  await page.getByRole("radio", { name: format }).check();
  const download = page.waitForEvent("download");
  await page.getByRole("dialog").getByRole("button", { name: "Export" }).click();
  return readFile(await (await download).path(), "utf8");
}
