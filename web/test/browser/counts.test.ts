// Home, causes, dialogs and operations agree on their figures.

import assert from "node:assert/strict";
import { test } from "node:test";
import { action, caller } from "./batch.ts";
import { picture, withPage } from "./page.ts";
import { api, deploy, endStuck, failJobs, process, start } from "./world.ts";

/** Starts instances of `ID-caller`, each of which calls `ID` with a job of type `ID-work`. */
async function startCallers(count: number): Promise<string> {
  const id = `counted-${Date.now()}`;
  await deploy({
    "called.bpmn": process(id, [`${id}-work`]).replace(`name="${id}-work"`, 'name="Pay out"'),
    "caller.bpmn": caller(`${id}-caller`, id),
  });
  for (let started = 0; started < count; started++) await start(`${id}-caller`);
  return id;
}

test("called instances are suspended as the dialog counts them", async () => {
  const id = await startCallers(2);
  await withPage(`/instances?process=${id}`, async (page) => {
    await action(page, "Cancel instances…");
    await page.getByText(/2 instances are skipped.*root instance/).waitFor();
    await page.getByRole("button", { name: "Close" }).click();
    await action(page, "Suspend…");
    await page.getByText("Called instances keep running").waitFor();
    await page.getByRole("button", { name: "Suspend 2 instances" }).click();
    await page.getByRole("row", { name: "2 suspended" }).waitFor();
  });
  const request = { type: `${id}-work`, timeout: 1000, maxJobsToActivate: 2, requestTimeout: -1 };
  assert.deepEqual(await api("POST", "/jobs/activation", request), { jobs: [] });
});

test("suspended instances are counted and get fitting actions", async () => {
  await endStuck();
  const id = await startCallers(0);
  const keys = [await start(id), await start(id), await start(id)];
  await failJobs(`${id}-work`, "the vault is closed", 3);
  for (const key of keys.slice(1)) await api("POST", `/process-instances/${key}/suspension`, {});
  await withPage("/", async (page) => {
    await page
      .getByRole("heading", { name: "3 instances are stuck 2 of them suspended" })
      .waitFor();
    await page.getByRole("row", { name: `${id} 1 0 2 0` }).waitFor();
    await page.getByRole("link", { name: "the vault is closed" }).click();
    await page.getByRole("checkbox", { name: `${id} ${keys[1]}` }).check();
    await page.getByRole("button", { name: "Resume…" }).waitFor();
    const menu = page.getByRole("group", { name: "Actions", includeHidden: true });
    assert.equal(await menu.textContent(), "Rewind…Cancel instances…");
    await action(page, "Cancel instances…");
    await page.getByRole("button", { name: "Cancel 1 instance" }).click();
    await page.getByRole("row", { name: "1 cancelled" }).waitFor();

    await page.goto(`/incidents?process=${id}`);
    await page.getByRole("button", { name: /^Retry/ }).click();
    await page.getByText("1 instance is skipped").waitFor();
    await picture(page, "retry-suspended");
    await page.getByRole("button", { name: "Resume 1 suspended instance" }).click();
    await page.getByRole("button", { name: "Resume 1 instance" }).click();
    await page.getByRole("row", { name: "1 resumed" }).waitFor();
  });
});

test("home counts waiting callers apart from stuck instances", async () => {
  await endStuck();
  const id = await startCallers(2);
  await start(id);
  await failJobs(`${id}-work`, "the vault is closed", 3);
  await withPage("/", async (page) => {
    const name = "3 instances are stuck 2 calling instances wait for them";
    await page.getByRole("heading", { name }).waitFor();
    await page.getByRole("region", { name: "Causes" }).getByRole("cell", { name: /^3$/ }).waitFor();
    await page.getByText("2 in called instances").waitFor();
  });
});

test("an operation's page and the list agree on its failures", async () => {
  const id = await startCallers(2);
  await failJobs(`${id}-work`, "the vault is closed", 2);
  await withPage(`/instances?process=${id}`, async (page) => {
    await page.getByRole("button", { name: "Retry…" }).click();
    await page.getByRole("button", { name: "Retry 2 instances" }).click();
    await failJobs(`${id}-work`, "limit 5000 exceeded", 2);
    await page.getByRole("row", { name: "2 failed again limit 5000 exceeded" }).waitFor();
    await page.getByRole("region", { name: "Details" }).getByText(`process = ${id}`).waitFor();
    await page.goto("/operations");
    const name = new RegExp(`^Retry ${id} .*process = ${id}.* All items failed 2 2 `);
    await page.getByRole("row", { name }).waitFor();
  });
});

test("causes merge addresses and keep status codes and constants", async () => {
  const id = await startCallers(4);
  const messages = [
    "No file 7 for ann@example.org",
    "No file 7 for bob@example.com",
    "HTTP 401",
    "HTTP 503",
  ];
  for (const message of messages) await failJobs(`${id}-work`, message);
  await withPage(`/incidents?process=${id}`, async (page) => {
    await page.getByRole("heading", { name: "3 causes" }).waitFor();
    const causes = await page.locator(".causes td > a").allTextContents();
    assert.deepEqual(causes.sort(), ["HTTP 401", "HTTP 503", "No file 7 for #"]);
    await page.getByText(`Pay out in ${id}`).first().waitFor();
    await page.getByText("2 variants").click();
    await page.getByText("1 × No file 7 for bob@example.com").waitFor();
  });
});
