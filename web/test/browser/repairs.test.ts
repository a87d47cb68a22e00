import assert from "node:assert/strict";
import { test } from "node:test";
import { action } from "./batch.ts";
import { withPage } from "./page.ts";
import { deploy, failJobs, process, start, takeJobs } from "./world.ts";

test("retry all reaches the instances that were called", async () => {
  // Jobs that an earlier run has left would be taken, too.
  const inner = `inner-${Date.now()}`;
  const twice =
    '<bpmn:callActivity id="outer-call"><bpmn:extensionElements><zeebe:calledElement processId="INNER"/></bpmn:extensionElements><bpmn:multiInstanceLoopCharacteristics><bpmn:extensionElements><zeebe:loopCharacteristics inputCollection="=[1, 2]"/></bpmn:extensionElements></bpmn:multiInstanceLoopCharacteristics></bpmn:callActivity>';
  const plain = process("outer", ["outer-call"]);
  await deploy({
    "inner.bpmn": process(inner, [`${inner}-pay`]),
    "outer.bpmn": plain.replace(
      /<bpmn:serviceTask.*?<\/bpmn:serviceTask>/,
      twice.replace("INNER", inner),
    ),
  });
  const instance = await start("outer");
  await failJobs(`${inner}-pay`, "card is empty", 2);
  await withPage(`/instances/${instance}`, async (page) => {
    await page.getByRole("heading", { name: "2 incidents" }).waitFor();
    await page.getByRole("button", { name: "Retry all" }).click();
    await page.getByRole("cell", { name: "waiting for a worker" }).waitFor();
    assert.equal((await takeJobs(`${inner}-pay`, 2)).length, 2);
  });
});

test("what was typed into a filter counts for a repair without Enter", async () => {
  const id = `typed-${Date.now()}`;
  await deploy({ "typed.bpmn": process(id, ["typed-a"]) });
  for (const item of ["wax", "honey", "honey"]) await start(id, { item });
  await withPage(`/instances?process=${id}&state=running`, async (page) => {
    await page.getByText("All 3").waitFor();
    await page.getByLabel("Add to the filter").fill("item=wax");
    await action(page, "Cancel instances…");
    await page.getByRole("button", { name: "Cancel 1 instance" }).click();
    await page.getByRole("heading", { name: "Results" }).waitFor();
    await page.getByRole("cell", { name: "cancelled", exact: true }).waitFor();
  });
});
