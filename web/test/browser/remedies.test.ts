// Workers, messages and timers: why an instance waits, and the remedy.

import assert from "node:assert/strict";
import { test } from "node:test";
import { chain, deployModel, task } from "./models.ts";
import { fitsScreen, withPage } from "./page.ts";
import { button, newId } from "./user-tasks.ts";
import { api, deploy, process, start, takeJobs } from "./world.ts";

test("a job type without a worker is named, found, and gets a back-off", async () => {
  const id = newId();
  const type = `io.shop:${id}/1`;
  await deploy({ "idle.bpmn": process(id, ["pay"]).replace('type="pay"', `type="${type}"`) });
  const key = await start(id);
  await withPage("/", async (page) => {
    await page.getByText("Work at risk").waitFor();
    await page.getByRole("region", { name: "Jobs without a worker" }).waitFor();
    await page.goto(`/search?q=${type}`);
    await page.getByRole("region", { name: "Job types" }).getByText("Show all").click();
    await page.getByRole("row", { name: "No worker 1" }).getByRole("link", { name: type }).click();
    await button(page, "Set back-off…").click();
    await page.getByLabel("First delay").fill("5min");
    await button(page, "Save").click();
    await page.getByText("5 min, then 10 min", { exact: true }).waitFor();
    const [job] = await takeJobs(type);
    await api("POST", `/jobs/${job?.jobKey}/failure`, { retries: 2, errorMessage: "busy" });
    await button(page, "Backing off 1").click();
    await page.getByRole("row", { name: key }).getByText("busy").waitFor();
    await page.getByRole("row", { name: "test Polling" }).waitFor();
    await button(page, "Remove…").click();
    await button(page, "Remove back-off").click();
    await page.getByText("Off", { exact: true }).waitFor();
    await page.goto(`/instances/${key}`);
    await page.locator(".why", { hasText: "backs off until" }).waitFor();
    await button(page, "Skip back-off…").click();
    await button(page, "Skip back-off").click();
    await button(page, "Complete job…").waitFor();
  });
});

test("a message shows its near match, and later its receiver", async () => {
  const id = newId();
  const name = `${id}-paid`;
  const message = `<bpmn:message id="m" name="${name}"><bpmn:extensionElements><zeebe:subscription correlationKey="=order"/></bpmn:extensionElements></bpmn:message>`;
  const model = process(id, ["pay"])
    .replace(/<bpmn:serviceTask.*serviceTask>/, '<bpmn:receiveTask id="pay" messageRef="m"/>')
    .replace("<bpmn:process ", `${message}$&`);
  await deploy({ "paid.bpmn": model });
  const near = await start(id, { order: "A-1" });
  await api("POST", "/messages/publication", { name, correlationKey: "a-1", timeToLive: 600_000 });
  await withPage(
    `/messages/subscriptions?name=${name}`,
    async (page) => {
      await page.getByRole("link", { name: near }).waitFor();
      await page.getByRole("link", { name: "Messages" }).click();
      await page.getByRole("row", { name: "Buffered" }).getByRole("link", { name }).click();
      const match = page.getByRole("region", { name: "Nearest" }).getByRole("row", { name: near });
      assert.equal(await match.locator(".wrong").innerText(), "A-1");
      await fitsScreen(page);
      const receiver = await start(id, { order: "a-1" });
      await page.getByRole("region", { name: "Receivers" }).getByText(receiver).waitFor();
    },
    { width: 390, colours: "dark" },
  );
});

test("a boundary timer is fired, and a batch moves only the counted timers", async () => {
  const id = newId();
  const limit = `<boundaryEvent id="limit" attachedToRef="${id}-a"><timerEventDefinition><timeDate>2099-01-01T00:00:00Z</timeDate></timerEventDefinition></boundaryEvent>`;
  await deployModel(
    id,
    task(`${id}-a`),
    task(`${id}-late`),
    limit,
    chain("start", `${id}-a`),
    chain("limit", `${id}-late`),
  );
  const [key] = await Promise.all([start(id), start(id), start(id)]);
  await withPage(`/instances/${key}`, async (page) => {
    await button(page, "Fire timer…").click();
    await page.getByText(`Then waits for job ${id}-late`).waitFor();
    await button(page, "Fire timer").click();
    await page.locator(".why", { hasText: `${id}-late` }).waitFor();

    await page.goto(`/timers?process=${id}`);
    await button(page, "Reschedule…").click();
    await page.getByLabel("By", { exact: true }).fill("2d");
    await page.getByText("is rescheduled: due 3 Jan 2099").waitFor();
    await start(id);
    await button(page, "Reschedule 2 timers").click();
    await page.getByRole("row", { name: "2 rescheduled" }).waitFor();
    await page.getByText("2 d later").waitFor();
    await page.goBack();
    await page.getByText("3 found").waitFor();
    assert.deepEqual(await page.locator("td time").allInnerTexts(), [
      "1 Jan 2099",
      "3 Jan 2099",
      "3 Jan 2099",
    ]);
  });
});
