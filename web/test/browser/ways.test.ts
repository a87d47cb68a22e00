// What people come for can be done by keyboard and by mouse. Here are the ways that the tests of the
// views do not take.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import { tabTo, withPage } from "./page.ts";
import { api, deploy, failJobs, process, start, takeJobs } from "./world.ts";

/** Deploys a process with one service task, and gives its id: jobs have the type `ID-work`. */
async function ownProcess(): Promise<string> {
  const id = `way-${Date.now()}`;
  await deploy({ "way.bpmn": process(id, [`${id}-work`]) });
  return id;
}

test("by keyboard, a cause leads to its instances", async () => {
  const id = await ownProcess();
  await start(id);
  await failJobs(`${id}-work`, "the door is locked");
  await withPage(`/incidents?process=${id}`, async (page) => {
    await tabTo(page, page.getByRole("link", { name: "the door is locked" }));
    await page.keyboard.press("Enter");
    await page.getByRole("heading", { name: /Instances\s*1$/ }).waitFor();
    await tabTo(page, page.getByRole("link", { name: id }).first());
    await page.keyboard.press("Enter");
    await page.getByRole("button", { name: "Retry" }).waitFor();
  });
});

test("by keyboard, a variable shows its earlier values", async () => {
  const id = await ownProcess();
  const instance = await start(id, { amount: 250 });
  await api("PUT", `/element-instances/${instance}/variables`, { variables: { amount: 300 } });
  await withPage(`/instances/${instance}`, async (page) => {
    await tabTo(page, page.getByRole("button", { name: "amount", exact: true }));
    await page.keyboard.press("Enter");
    await page.getByRole("row", { name: /Previous 250/ }).waitFor();
  });
});

test("by keyboard, an instance goes on in the next version", async () => {
  const id = await ownProcess();
  const instance = await start(id);
  await deploy({ "way.bpmn": process(id, [`${id}-work`, "next"]) });
  await withPage(`/instances/${instance}`, async (page) => {
    await tabTo(page, page.getByRole("button", { name: "Migrate" }));
    await page.keyboard.press("Enter");
    await page.getByText(/Migrates: /).waitFor();
    await tabTo(page, page.getByRole("dialog").getByRole("button", { name: "Migrate" }));
    await page.keyboard.press("Enter");
    await page.getByRole("link", { name: "Version 2", exact: true }).waitFor();
  });
});

test("the only token is preselected for a move", async () => {
  const id = await ownProcess();
  await withPage(`/instances/${await start(id)}`, async (page) => {
    await page.getByRole("button", { name: "Move token" }).click();
    await page.getByRole("combobox", { name: "To" }).selectOption("end");
    await page.getByText(`Cancels: ${id}-work`).waitFor();
  });
});

test("by keyboard, a list is exported", async () => {
  const id = await ownProcess();
  const instance = await start(id);
  await withPage(`/instances?process=${id}`, async (page) => {
    await tabTo(page, page.getByRole("button", { name: "Export" }));
    await page.keyboard.press("Enter");
    await tabTo(page, page.getByRole("radio", { name: /CSV/ }));
    await page.keyboard.press("ArrowDown");
    const download = page.waitForEvent("download");
    await page.keyboard.press("Enter");
    const text = await readFile(await (await download).path(), "utf8");
    const [, item] = text.split("\n");
    assert.equal(JSON.parse(item ?? "").processInstanceKey, instance);
  });
});

test("by mouse, all instances of a cause are retried", async () => {
  const id = await ownProcess();
  for (let count = 0; count < 2; count++) await start(id);
  await failJobs(`${id}-work`, "the door is locked", 2);
  await withPage(`/incidents?process=${id}`, async (page) => {
    await page.getByRole("button", { name: "Retry: the door is locked" }).click();
    await page.getByRole("button", { name: "Retry 2 instances" }).click();
    await page.getByRole("row", { name: /2 waiting for a worker/ }).waitFor();
  });
  assert.equal((await takeJobs(`${id}-work`, 2)).length, 2);
});

test("by mouse, a customer's case is found among several", async () => {
  const id = await ownProcess();
  const customer = `customer of ${id}`;
  await start(id, { customer });
  const second = await start(id, { customer });
  await withPage("/", async (page) => {
    await page.getByRole("searchbox").click();
    await page.keyboard.type(customer);
    await page.keyboard.press("Enter");
    const hits = page.getByRole("region", { name: "Variables with this value" });
    await hits.getByRole("listitem").filter({ hasText: second }).getByRole("link").click();
    await page.getByRole("heading", { name: id }).waitFor();
    assert.equal(new URL(page.url()).pathname, `/instances/${second}`);
  });
});
