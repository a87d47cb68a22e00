// How an instance began, what was tried for it, and which others belong to it.

import { test } from "node:test";
import { picture, withPage } from "./page.ts";
import { api, deploy, failJobs, process, start, takeJobs } from "./world.ts";

test("a process is started with its form", async () => {
  const id = `ordered-${Date.now()}`;
  const form = {
    type: "default",
    id,
    schemaVersion: 16,
    components: [{ type: "textfield", id: "item", key: "item", label: "Item" }],
  };
  const start = `<bpmn:startEvent id="start"><bpmn:extensionElements><zeebe:formDefinition formId="${id}"/></bpmn:extensionElements></bpmn:startEvent>`;
  const model = process(id, ["pack"]).replace('<bpmn:startEvent id="start"/>', start);
  await deploy({ "order.form": JSON.stringify(form), "ordered.bpmn": model });
  await withPage(`/processes/${id}`, async (page) => {
    await page.getByRole("button", { name: "Start an instance" }).click();
    const panel = page.getByRole("region", { name: "Start an instance of version 1" });
    await panel.getByLabel("Item").fill("honey");
    await picture(page, "start-form");
    await panel.getByRole("button", { name: "Start an instance" }).click();
    await page.getByRole("row", { name: /item "honey"/ }).waitFor();
  });
});

test("a job shows each failed attempt with its error", async () => {
  const id = `tried-${Date.now()}`;
  await deploy({ "tried.bpmn": process(id, [`${id}-ring`]) });
  const instance = await start(id);
  for (const [retries, errorMessage] of [
    [1, "the line is busy"],
    [0, "nobody is at home"],
  ]) {
    const [job] = await takeJobs(`${id}-ring`);
    await api("POST", `/jobs/${job?.jobKey}/failure`, { retries, errorMessage });
  }
  await withPage(`/instances/${instance}?show=jobs`, async (page) => {
    await page.getByRole("row", { name: /No retries left/ }).waitFor();
    await page.getByRole("row", { name: /Failed.*on worker test.*the line is busy/ }).waitFor();
    await page.getByRole("row", { name: /Failed.*on worker test.*nobody is at home/ }).waitFor();
    await picture(page, "attempts");
  });
});

test("called and calling instances lead to each other", async () => {
  const called = `called-${Date.now()}`;
  const calling = `calling-${called}`;
  const call = `<bpmn:callActivity id="call"><bpmn:extensionElements><zeebe:calledElement processId="${called}"/></bpmn:extensionElements></bpmn:callActivity>`;
  await deploy({
    "called.bpmn": process(called, ["inside"]).replace('name="inside"', 'name="Pay out"'),
    "calling.bpmn": process(calling, ["call"]).replace(
      /<bpmn:serviceTask.*?<\/bpmn:serviceTask>/,
      call,
    ),
  });
  const instance = await start(calling);
  await withPage(`/instances/${instance}`, async (page) => {
    const elements = page.getByRole("region", { name: "Instance history" });
    await elements.getByRole("link", { name: called }).click();
    await elements.getByText(/waits for a worker of job type inside/).waitFor();
    const trail = page.getByRole("navigation", { name: "Breadcrumb" });
    await trail.getByRole("link", { name: calling, exact: true }).click();
    await page.waitForURL(`**/instances/${instance}`);
    await elements.getByRole("link", { name: called }).waitFor();
    await failJobs("inside", "the bank is closed");
    await page.getByRole("link", { name: `Pay out in ${called}` }).waitFor();
  });
});
