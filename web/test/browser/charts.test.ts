// Charts, key figures and the heat map.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Locator } from "playwright-core";
import { chain, deployModel, FOR_EACH, task } from "./models.ts";
import { fitsScreen, isAccessible, picture, withPage } from "./page.ts";
import { api, deploy, failJobs, process, start, takeJobs } from "./world.ts";

/** Waits until a list of figures has these values, given as regular expressions. */
async function shows(list: Locator, figures: Record<string, number | string>): Promise<void> {
  for (const [name, value] of Object.entries(figures)) {
    await list
      .locator("div", { hasText: new RegExp(`^${name}${value}$`) })
      .last()
      .waitFor();
  }
}

/** Waits until a chart has a bar in the colour of incidents. */
async function hasRedBar(chart: Locator): Promise<void> {
  const canvas = await chart.locator("canvas").elementHandle();
  await chart.page().waitForFunction((element) => {
    const plot = element as HTMLCanvasElement;
    const pixels = plot.getContext("2d")?.getImageData(0, 0, plot.width, plot.height).data;
    return pixels?.some((red, at) => at % 4 === 0 && red - (pixels[at + 1] ?? 0) > 100);
  }, canvas);
}

/** Seven instances: three completed, two with an incident, one cancelled and one running. */
async function busyProcess(): Promise<string> {
  const id = `charted-${Date.now()}`;
  const coloured = '$& xmlns:bioc="http://bpmn.io/schema/bpmn/biocolor/1.0" bioc:fill="#00ff00"';
  await deploy({
    "charted.bpmn": process(id, [`${id}-pay`]).replaceAll("<bpmndi:BPMNShape", coloured),
  });
  await api("POST", `/process-instances/${await start(id)}/cancellation`, {});
  for (let count = 0; count < 6; count++) await start(id);
  for (const { jobKey } of await takeJobs(`${id}-pay`, 3))
    await api("POST", `/jobs/${jobKey}/completion`, {});
  await failJobs(`${id}-pay`, "the ledger is closed", 2);
  return id;
}

test("a process shows its counts, durations, activity and heat map", async () => {
  const id = await busyProcess();
  await withPage(`/processes/${id}`, async (page) => {
    const time = "\\d.*(s|min)";
    await shows(page.locator(".figures"), {
      Running: 1,
      "With incident": 2,
      Completed: 3,
      Cancelled: 1,
      "Median duration": time,
      "p95 duration": time,
    });
    const activity = page.getByRole("region", { name: "Activity" });
    await shows(activity, { Started: 7, Completed: 3, Incidents: 2 });
    await hasRedBar(activity);
    await activity.locator(".u-over").hover();
    await shows(activity, { Started: 0 });
    await activity.getByLabel("Period").selectOption("7d");
    await activity.getByRole("button", { name: "Show table" }).click();
    await activity.getByRole("table").waitFor();
    const started = await activity.locator("td:nth-child(2)").allTextContents();
    assert.equal(started.length, 29);
    assert.equal(
      started.reduce((sum, count) => sum + Number(count), 0),
      7,
    );

    const share = (element: string) =>
      page
        .locator(`.is-heated[data-element-id="${element}"]`)
        .evaluate((shape) => shape.style.getPropertyValue("--share"));
    const label = (element: string) => page.locator(`[data-container-id="${element}"] .heat-label`);
    await page.getByRole("button", { name: "Executions" }).click();
    assert.equal(await label("end").textContent(), "3");
    assert.deepEqual([await share("start"), await share("end")], ["1.000", "0.429"]);
    const fills = await page
      .locator(".is-heated > .djs-visual > :first-child")
      .evaluateAll((shapes) => shapes.map((shape) => getComputedStyle(shape).fill));
    assert.equal(new Set(fills).size, 2, "the heat map replaces the model's own colour");
    await page.getByRole("button", { name: "Waiting time" }).click();
    await label(`${id}-pay`)
      .getByText(/s$|min/)
      .waitFor();
    assert.equal(await share(`${id}-pay`), "1.000");
    const slowest = page
      .getByRole("region", { name: "Element statistics" })
      .locator("tbody tr")
      .first();
    assert.deepEqual((await slowest.locator("td").allTextContents()).slice(0, 2), [
      `${id}-pay`,
      "7",
    ]);
    await picture(page, "heat-map");
    await isAccessible(page);
    await page.setViewportSize({ width: 390, height: 844 });
    await page.emulateMedia({ colorScheme: "dark" });
    await fitsScreen(page);
  });
});

test("the home page and each cause show incidents over time", async () => {
  const id = await busyProcess();
  await withPage(`/incidents?process=${id}`, async (page) => {
    await page.getByRole("img", { name: "2 incidents in the last 30 minutes" }).waitFor();
    const chart = page.getByRole("region", { name: "Open incidents by creation time" });
    await shows(chart, { "Created and still open": 2 });
    await hasRedBar(chart);
    await page.goto("/");
    const activity = page.getByRole("region", { name: "Activity" });
    await shows(activity, { Started: "[1-9].*", Completed: "[1-9].*", Incidents: "[1-9].*" });
    await activity.locator("canvas").waitFor();
  });
});

test("suspended instances are counted wherever running ones are", async () => {
  const id = `a-paused-${Date.now()}`;
  await deployModel(id, task("paused-each", FOR_EACH), chain("start", "paused-each"));
  await start(id, { items: [1, 2, 3] });
  for (let count = 0; count < 2; count++) {
    await api("POST", `/process-instances/${await start(id, { items: [1, 2] })}/suspension`, {});
  }
  await withPage("/processes", async (page) => {
    const row = page.getByRole("row", { name: new RegExp(`${id} 1 1 0 2$`) });
    await row.getByRole("link", { name: id }).click();
    await shows(page.locator(".figures"), { Running: 1, Suspended: 2 });
    await page.getByRole("row", { name: /^Version 1 .* 1 0 2$/ }).waitFor();
    await page.locator('.badges [title="4 suspended"]').waitFor();
    await page
      .getByRole("row", { name: "paused-each 3 0 4" })
      .getByRole("link", { name: "4" })
      .click();
    await page.locator("tbody .state", { hasText: "Suspended" }).nth(1).waitFor();
  });
});
