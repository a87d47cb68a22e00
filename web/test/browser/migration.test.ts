// Both migration dialogs preserve what instances wait for.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import type { Preview } from "../../src/api/preview.ts";
import { action } from "./batch.ts";
import { isAccessible, picture, withPage } from "./page.ts";
import { api, deploy, process, start, takeJobs } from "./world.ts";

const timer =
  "<bpmn:timerEventDefinition><bpmn:timeDuration>PT6H</bpmn:timeDuration></bpmn:timerEventDefinition>";
const flow = (from: string, to: string) =>
  `<bpmn:sequenceFlow id="${from}-${to}" sourceRef="${from}" targetRef="${to}"/>`;

/**
 * Deploys a process that waits at a join, and for timers on a boundary, in an event sub-process and
 * after an event-based gateway. The id of the boundary event differs between versions.
 */
function deployVersion(id: string, version: number): Promise<void> {
  const elements = `
    <bpmn:boundaryEvent id="late${version}" name="Deadline" attachedToRef="review">${timer}</bpmn:boundaryEvent>
    <bpmn:subProcess id="expiry" triggeredByEvent="true"><bpmn:startEvent id="expired">${timer}</bpmn:startEvent></bpmn:subProcess>
    <bpmn:eventBasedGateway id="race"/><bpmn:parallelGateway id="join"/>
    <bpmn:intermediateCatchEvent id="first">${timer}</bpmn:intermediateCatchEvent>
    <bpmn:intermediateCatchEvent id="second">${timer}</bpmn:intermediateCatchEvent>
    ${flow("start", "race")}${flow("race", "first")}${flow("race", "second")}
    ${flow("start", "join")}${flow("first", "join")}`;
  return deploy({
    "due.bpmn": process(id, ["review"]).replace("</bpmn:process>", `${elements}$&`),
  });
}

/** The due dates of all timers of an instance, as the engine has them. */
async function dueDates(instance: string): Promise<number[]> {
  const path = `/process-instances/${instance}/cancellation?dryRun=true`;
  const { waitsEnded } = await api<Preview>("POST", path, {});
  const dates = waitsEnded.flatMap((wait) => wait.dueDate ?? []);
  assert.equal(dates.length, 4);
  return dates.sort();
}

/** Removes the mapping of a timer, expects the warning, and restores the mapping. */
async function warnsOfRestart(page: Page): Promise<void> {
  const target = page.getByLabel("Target of expired").first();
  await target.selectOption("");
  await page.getByText(/Timer expired restarts: due .*\d:\d.* instead of .*\d:\d/).waitFor();
  await picture(page, "migration-restart");
  await isAccessible(page);
  await target.selectOption("expired");
}

test("migrating an instance keeps its due dates", async () => {
  const id = `due-${Date.now()}`;
  await deployVersion(id, 1);
  const instance = await start(id);
  const before = await dueDates(instance);
  await deployVersion(id, 2);
  await withPage(`/instances/${instance}`, async (page) => {
    await page.getByRole("button", { name: "Migrate" }).click();
    assert.equal(await page.getByLabel("Target of Deadline").inputValue(), "late2");
    await warnsOfRestart(page);
    await page.getByRole("dialog").getByRole("button", { name: "Migrate" }).click();
    await page.getByRole("link", { name: "Version 2", exact: true }).waitFor();
  });
  assert.deepEqual(await dueDates(instance), before);
});

test("migrating instances of two versions keeps their due dates", async () => {
  const id = `due-${Date.now()}`;
  const instances: string[] = [];
  for (const version of [1, 2]) {
    await deployVersion(id, version);
    const body = { processDefinitionId: id, processDefinitionVersion: version };
    const started = await api<{ processInstanceKey: string }>("POST", "/process-instances", body);
    instances.push(started.processInstanceKey);
  }
  const before = await Promise.all(instances.map(dueDates));
  await deployVersion(id, 3);
  await withPage(`/instances?process=${id}`, async (page) => {
    await action(page, "Migrate…");
    await warnsOfRestart(page);
    await page.getByRole("button", { name: "Migrate 2 instances" }).click();
    await page.waitForURL("**/operations");
    await page.goto(`/instances?process=${id}&version=3`);
    await page.getByText("All 2").waitFor();
  });
  assert.deepEqual(await Promise.all(instances.map(dueDates)), before);
});

test("a completed activity can be compensated after a migration", async () => {
  const id = `undo-${Date.now()}`;
  const compensation = `
    <bpmn:endEvent id="end"><bpmn:compensateEventDefinition/></bpmn:endEvent>
    <bpmn:boundaryEvent id="undo" attachedToRef="${id}-book"><bpmn:compensateEventDefinition/></bpmn:boundaryEvent>
    <bpmn:serviceTask id="refund" isForCompensation="true"><bpmn:extensionElements><zeebe:taskDefinition type="${id}-refund"/></bpmn:extensionElements></bpmn:serviceTask>
    <bpmn:association id="link" sourceRef="undo" targetRef="refund"/>`;
  const model = process(id, [`${id}-book`, `${id}-check`])
    .replace('<bpmn:endEvent id="end"/>', "")
    .replace("</bpmn:process>", `${compensation}$&`);
  const complete = async (task: string) => {
    const [job] = await takeJobs(`${id}-${task}`);
    await api("POST", `/jobs/${job?.jobKey}/completion`, {});
  };
  await deploy({ "undo.bpmn": model });
  await start(id);
  await complete("book");
  await deploy({ "undo.bpmn": model.replace(`name="${id}"`, 'name="Booking"') });
  await withPage(`/instances?process=${id}`, async (page) => {
    await action(page, "Migrate…");
    await page.getByRole("button", { name: "Migrate 1 instance" }).click();
    await page.getByRole("row", { name: "1 migrated" }).waitFor();
  });
  await complete("check");
  assert.equal((await takeJobs(`${id}-refund`)).length, 1);
});
