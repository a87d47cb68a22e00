// The instance page shows where tokens are and what they wait for.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { chain, deployModel, FOR_EACH, task } from "./models.ts";
import { fitsScreen, isAccessible, picture, withPage } from "./page.ts";
import { api, deploy, failJobs, process, start, takeJobs } from "./world.ts";

/** Waits until an element is drawn entirely inside the diagram's frame. */
const inView = (page: Page, element: string) =>
  page.waitForFunction((id) => {
    const frame = document.querySelector(".diagram")?.getBoundingClientRect();
    const box = document.querySelector(`[data-element-id="${id}"]`)?.getBoundingClientRect();
    if (!frame || !box?.width) return false;
    return (
      box.left >= frame.left &&
      box.right <= frame.right &&
      box.top >= frame.top &&
      box.bottom <= frame.bottom
    );
  }, element);

async function boxOf(page: Page, selector: string) {
  const box = await page.locator(selector).first().boundingBox();
  assert.ok(box, selector);
  return box;
}

test("the diagram opens whole, and zooms towards the token", async () => {
  const id = `wide-${Date.now()}`;
  const steps = Array.from({ length: 24 }, (_, step) => `${id}-${step}`);
  await deploy({ "wide.bpmn": process(id, steps) });
  await withPage(`/instances/${await start(id, { amount: 5 })}`, async (page) => {
    await inView(page, "start");
    await inView(page, "end");
    const frame = await boxOf(page, ".diagram");
    assert.ok(frame.width > 1150);
    assert.ok((await boxOf(page, '[data-element-id="start"]')).x - frame.x < 50, "no empty margin");
    assert.ok((await boxOf(page, ".variables td")).y < 600, "variables need no scrolling");
    assert.ok((await boxOf(page, ".time-ticks")).width > 200, "the history has a time axis");
    for (const step of steps.slice(0, -1)) {
      const [job] = await takeJobs(step);
      await api("POST", `/jobs/${job?.jobKey}/completion`, {});
    }
    await page.locator(`.is-running[data-element-id="${id}-23"]`).waitFor();
    await inView(page, `${id}-23`);
    const stroke = (flow: string) =>
      page
        .locator(`[data-element-id="${flow}"] > .djs-visual > path`)
        .evaluate((path) => Number.parseFloat(getComputedStyle(path).strokeWidth));
    assert.ok((await stroke("flow0")) >= 1.5 * (await stroke("flow24")), "the path taken is bold");

    await page.getByRole("button", { name: "Full screen" }).click();
    const full = await boxOf(page, "[data-full] .diagram");
    assert.ok(full.width === 1440 && full.height > 800);
    await page.keyboard.press("Escape");
    await page.locator("[data-full]").waitFor({ state: "detached" });
    await page.setViewportSize({ width: 390, height: 844 });
    await inView(page, `${id}-23`);
    await fitsScreen(page);
    const whole = await boxOf(page, `[data-element-id="${id}-23"]`);
    for (let step = 0; step < 4; step++)
      await page.getByRole("button", { name: "Zoom in" }).click();
    await inView(page, `${id}-23`);
    assert.ok((await boxOf(page, `[data-element-id="${id}-23"]`)).width > 2 * whole.width);
    await page.getByRole("button", { name: "Fit" }).click();
    await inView(page, "start");
  });
});

test("a tall model and its incident fit a laptop, with whole words", async () => {
  const id = `tall-${Date.now()}`;
  const model = process(id, [`${id}-a`, "last"])
    .replace('name="last"', 'name="Kreditwürdigkeitsprüfung starten"')
    .replace(/(bpmnElement="end"><dc:Bounds x="\d+") y="\d+"/, '$1 y="900"');
  await deploy({ "tall.bpmn": model });
  const instance = await start(id);
  await failJobs(`${id}-a`, "the ladder is too short");
  await withPage(`/instances/${instance}`, async (page) => {
    await page.setViewportSize({ width: 1366, height: 660 });
    await inView(page, "start");
    await inView(page, "end");
    const lines = await page.locator('[data-element-id="last"] tspan').allTextContents();
    assert.deepEqual(lines, ["Kreditwürdigkeitsprüfung", "starten"]);
    const message = await boxOf(page, ".troubles .message");
    assert.ok(message.y + message.height < 660, "the message needs no scrolling");
  });
});

test("a boundary timer is a time limit, and the innermost token is in view", async () => {
  const timer = (name: string, interrupts: boolean) =>
    `<boundaryEvent id="on${name}" name="${name}" attachedToRef="scope" cancelActivity="${interrupts}"><timerEventDefinition><timeDuration>PT6H</timeDuration></timerEventDefinition></boundaryEvent><endEvent id="end${name}"/>${chain(`on${name}`, `end${name}`)}`;
  const scope = `<subProcess id="scope"><startEvent id="in"/>${task("limited-work")}${chain("in", "limited-work")}</subProcess>`;
  await deployModel(
    "limited",
    scope,
    chain("start", "scope"),
    timer("Deadline", true),
    timer("Reminder", false),
  );
  await withPage(`/instances/${await start("limited")}`, async (page) => {
    await page.getByText(/^time limit at .* \(Deadline\)/).waitFor();
    await page.getByText(/^time limit at .* \(Reminder, non-interrupting\)/).waitFor();
    await page.getByRole("button", { name: "running: scope" }).waitFor();
    assert.equal(await page.getByText("waits until").count(), 0);
    await inView(page, "limited-work");
    await picture(page, "time-limit");
    await page.locator(".bjs-breadcrumbs").getByText("limited").click();
    await inView(page, "start");
  });
});

test("a token at a join is shown with the branch that it waits for", async () => {
  await deployModel(
    "joining",
    '<parallelGateway id="fork"/><parallelGateway id="join" name="Both done"/><task id="quick"/>',
    task("joining-slow"),
    chain("start", "fork", "quick", "join"),
    chain("fork", "joining-slow", "join"),
  );
  const instance = await start("joining");
  await withPage(`/instances/${instance}`, async (page) => {
    await page
      .getByText("Both done waits for a token from joining-slow; arrived from quick")
      .waitFor();
    await page.locator('.is-running[data-element-id="join"]').waitFor();
    const warning = page.getByText("no further token can arrive");
    assert.equal(await warning.count(), 0);
    await api("POST", `/process-instances/${instance}/modification`, {
      terminateInstructions: [{ elementId: "joining-slow" }],
    });
    await warning.waitFor();
    await picture(page, "join");
  });
});

test("a job-based user task waits for a user and has one sign", async () => {
  await deployModel(
    "job-based-wait",
    '<userTask id="sign" name="Sign the lease"/>',
    chain("start", "sign"),
  );
  const instance = await start("job-based-wait");
  await withPage(`/instances/${instance}`, async (page) => {
    await page.getByText("waits for a user to complete the task").waitFor();
    for (const [action, kind] of [
      ["suspension", "waiting"],
      ["resumption", "running"],
    ]) {
      await api("POST", `/process-instances/${instance}/${action}`, {});
      await page.locator(`.badges [data-kind="${kind}"]`).waitFor();
      await page.locator(`.pick [data-kind="${kind}"]`).waitFor();
    }
    await page.getByRole("link", { name: "Open task" }).click();
    await page.getByRole("heading", { name: "Sign the lease" }).waitFor();
  });
  await api("POST", `/process-instances/${instance}/cancellation`, {});
});

test("incidents of a multi-instance activity name their items", async () => {
  const scope = `<subProcess id="each">${FOR_EACH}<startEvent id="in"/>${task("itemised-inner")}${chain("in", "itemised-inner")}</subProcess>`;
  await deployModel(
    "itemised",
    scope,
    task("itemised-task", FOR_EACH),
    chain("start", "each"),
    chain("start", "itemised-task"),
  );
  const instance = await start("itemised", { items: ["wax", "honey"] });
  for (const type of ["itemised-inner", "itemised-task"]) await failJobs(type, "sold out", 2);
  await withPage(
    `/instances/${instance}`,
    async (page) => {
      for (const item of ['item 1: "wax"', 'item 2: "honey"'])
        await page.getByText(item).nth(1).waitFor();
      assert.equal(await page.getByText("Fix the error").count(), 1);
      await fitsScreen(page);
      await isAccessible(page);
      await page.goto("/processes/itemised");
      await page.locator('.is-stuck[data-element-id="each"]').waitFor();
    },
    { width: 390, colours: "dark" },
  );
});
