// Repairs of many instances that need a plan: where their tokens go on.

import assert from "node:assert/strict";
import { test } from "node:test";
import { action } from "./batch.ts";
import { picture, withPage } from "./page.ts";
import { api, deploy, process, start } from "./world.ts";

/** Where the running instances of a process are: elements with their versions. */
async function placesOf(id: string): Promise<string[]> {
  const filter = { processDefinitionId: id, state: "ACTIVE", type: "SERVICE_TASK" };
  const { items } = await api<{ items: { elementId: string; processDefinitionKey: string }[] }>(
    "POST",
    "/element-instances/search",
    { filter },
  );
  return items.map((item) => `${item.elementId} in ${item.processDefinitionKey}`);
}

async function versionsOf(id: string): Promise<string[]> {
  const { items } = await api<{ items: { processDefinitionKey: string }[] }>(
    "POST",
    "/process-definitions/search",
    { filter: { processDefinitionId: id }, sort: [{ field: "version" }] },
  );
  return items.map((item) => item.processDefinitionKey);
}

test("many instances are moved to another element", async () => {
  const id = `shifted-${Date.now()}`;
  await deploy({ "shifted.bpmn": process(id, ["pick", "pack"]) });
  for (let count = 0; count < 2; count++) await start(id);
  await withPage(`/instances?process=${id}`, async (page) => {
    await page.getByText("All 2").waitFor();
    await action(page, "Move tokens…");
    await page.getByLabel("Target of pick").selectOption("pack");
    await page.getByText("would wait for a worker").waitFor();
    await picture(page, "move-many");
    await page.getByRole("button", { name: "Move 2 instances" }).click();
    await page.getByRole("row", { name: /2 moved/ }).waitFor();
    await page.getByText("pick → pack").waitFor();
  });
  const [only] = await versionsOf(id);
  assert.deepEqual(await placesOf(id), [`pack in ${only}`, `pack in ${only}`]);
});

test("many instances go on in the next version", async () => {
  const id = `renewed-${Date.now()}`;
  await deploy({ "renewed.bpmn": process(id, ["pick"]) });
  for (let count = 0; count < 2; count++) await start(id);
  await deploy({ "renewed.bpmn": process(id, ["pick", "pack"]) });
  await withPage(`/instances?process=${id}`, async (page) => {
    await page.getByText("All 2").waitFor();
    await action(page, "Migrate…");
    await page.getByText("would be migrated").waitFor();
    await picture(page, "migrate-many");
    await page.getByRole("button", { name: "Migrate 2 instances" }).click();
    await page.getByRole("row", { name: /2 migrated/ }).waitFor();
    await page.getByText(`${id} version 2`).waitFor();
  });
  const [, next] = await versionsOf(id);
  assert.deepEqual(await placesOf(id), [`pick in ${next}`, `pick in ${next}`]);
});
