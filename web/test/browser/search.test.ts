// The search box and the filter find what people type.

import assert from "node:assert/strict";
import { before, test } from "node:test";
import type { Page } from "playwright-core";
import { fitsScreen, picture, withPage } from "./page.ts";
import { deploy, failJobs, process, start } from "./world.ts";

const run = Date.now().toString(36);
const [loan, score] = [`loan${run}`, `score${run}`];
let eva: string;

before(async () => {
  const model = process(loan, [score])
    .replace(`name="${loan}"`, `name="${run} Loan application"`)
    .replace(`name="${score}"`, `name="Fetch credit score ${run}"`);
  await deploy({ "loan.bpmn": model });
  const branch = `North${run}`;
  eva = await start(
    loan,
    { amount: 10_000, branch, customer: { name: `Eva Novak${run}` } },
    `LN-${run}`,
  );
  await failJobs(score, `Connection refused by ${run}`);
  for (let n = 0; n < 8; n++) await start(loan, { amount: n * 1000, branch }, `LN-${run}-${n}`);
});

const shows = (page: Page, count: number) =>
  page.getByRole("heading", { name: new RegExp(`^Instances\\s*${count}$`) }).waitFor();

async function filter(page: Page, text: string, path = "/instances"): Promise<void> {
  await page.goto(path);
  await page.getByLabel("Add to the filter").fill(text);
  await page.keyboard.press("Enter");
}

async function search(page: Page, text: string): Promise<void> {
  await page.goto("/search");
  await page.getByRole("searchbox").fill(text);
  await page.keyboard.press("Enter");
}

const chip = (page: Page, word: string) =>
  page.getByRole("button", { name: `Remove ${word}`, exact: true }).waitFor();

test("the filter takes several words at once", async () => {
  await withPage("/search", async (page) => {
    await filter(page, `${loan} stuck`);
    await chip(page, `process:${loan}`);
    await shows(page, 1);
    await filter(page, `${loan} element:${score}`);
    await chip(page, `element:${score}`);
    await shows(page, 9);
  });
});

test("the filter finds process names and business ids", async () => {
  await withPage("/search", async (page) => {
    await filter(page, `${run} loan Application`);
    await chip(page, `process:${loan}`);
    await shows(page, 9);
    await filter(page, `LN-${run}`);
    await shows(page, 1);
    await filter(page, `ln-${run} at:fetch credit score*`, "/incidents");
    await chip(page, `text:ln-${run}`);
    await page.getByRole("heading", { name: /^Incidents\s*1 cause$/ }).waitFor();
    await page.getByText("Connection refused by").first().waitFor();
  });
});

test("the filter compares numbers, and only numbers", async () => {
  await withPage("/search", async (page) => {
    await filter(page, `${loan} amount>5000`);
    await shows(page, 3);
    await picture(page, "search-filter");
    await filter(page, "amount>many");
    await page.getByText("Only numbers can be compared").waitFor();
  });
});

test("the search box ignores case", async () => {
  await withPage("/search", async (page) => {
    await search(page, `ln-${run}`);
    await page.waitForURL(`**/instances/${eva}`);
    await search(page, `connection refused by ${run}`);
    await page.getByRole("link", { name: `Connection refused by ${run}` }).waitFor();
    await search(page, `${run} loan app`);
    await page
      .getByRole("link", { name: `${run} Loan application` })
      .first()
      .waitFor();
  });
});

test("the search box looks into objects", async () => {
  await withPage("/search", async (page) => {
    for (const text of [
      `Eva Novak${run}`,
      `customer.name=Eva Novak${run}`,
      `customer=*Novak${run}*`,
    ]) {
      await search(page, text);
      await page.waitForURL(`**/instances/${eva}`);
    }
    await search(page, `customer.city=Eva Novak${run}`);
    await page.getByText("No results.").waitFor();
  });
});

test("the search box finds elements by name", async () => {
  await withPage("/search", async (page) => {
    await search(page, `Fetch credit score ${run}`);
    const section = page.getByRole("region", { name: "Instances at this element" });
    await section.getByRole("link", { name: "Show all" }).click();
    await shows(page, 9);
  });
});

test("every hit of a value can be reached", async () => {
  const use = async (page: Page) => {
    const section = page.getByRole("region", { name: "Variables with this value" });
    await section.getByRole("button", { name: "Show more" }).waitFor();
    await fitsScreen(page);
    await picture(page, "search-phone");
    await section.getByRole("button", { name: "Show more" }).click();
    await section.getByRole("listitem").nth(8).waitFor();
    assert.equal(await section.getByText(`Loan application · LN-${run}`).count(), 9);
    await section.getByRole("link", { name: "Show all" }).click();
    await shows(page, 9);
  };
  await withPage(`/search?q=north${run}`, use, { width: 390, colours: "dark" });
});
