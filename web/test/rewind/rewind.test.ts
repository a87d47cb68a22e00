import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { action } from "../browser/batch.ts";
import { fitsScreen, isAccessible, picture, withPage } from "../browser/page.ts";
import { api, deploy, process, start, takeJobs } from "../browser/world.ts";

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const field = (page: Page, label: string) =>
  page.getByRole("dialog").getByLabel(label, { exact: true });
const sees = (page: Page, text: string | RegExp) => page.getByText(text).first().waitFor();
const shape = (id: string) => `.djs-element[data-element-id="${id}"]`;

async function complete(type: string, count = 1): Promise<string[]> {
  const jobs = await takeJobs(type, count);
  for (const { jobKey } of jobs) await api("POST", `/jobs/${jobKey}/completion`, {});
  return jobs.map((job) => job.processInstanceKey);
}

/** Starts instances of a new process, and completes the first of their two tasks. */
async function priced(count: number) {
  const id = `quote-${Date.now()}`;
  const [price, bill] = [`${id}-price`, `${id}-bill`];
  await deploy({ "quote.bpmn": process(id, [price, bill]) });
  for (let started = 0; started < count; started++) await start(id);
  return { id, price, bill, keys: await complete(price, count) };
}

test("a list is rewound as it was previewed, and an ended instance gets a successor", async () => {
  const { id, price, bill } = await priced(3);
  const [ended] = await complete(bill);
  await withPage(`/instances?process=${id}`, async (page) => {
    await sees(page, "All 3");
    await action(page, "Rewind…");
    await field(page, "Job type").fill(price);
    await field(page, "Worker").fill("another");
    await button(page, "Preview").click();
    await sees(page, "Nothing to rewind");
    assert.ok(await button(page, "Rewind").isDisabled());

    await field(page, "Worker").fill("test");
    await field(page, "Counting from").fill("yesterday");
    await button(page, "Preview").click();
    await sees(page, "“yesterday” is no time");
    await field(page, "Counting from").fill("1h");
    await button(page, "Preview").click();
    await button(page, "Rewind 3 instances").waitFor();
    await field(page, "Reason").fill("<b>wrong</b> prices");
    await field(page, "Do not deliver messages again").check();
    assert.ok(await button(page, "Rewind").isDisabled());

    const previewed = page.waitForRequest(/\/rewind\?dryRun=true$/);
    await button(page, "Preview").click();
    await sees(page, "2 running instances would be rewound");
    await sees(page, "1 ended instance would continue under a new key");
    await sees(page, `Jobs that are repeated: ${price} (3), ${bill} (1)`);
    await page.locator(`dialog [data-container-id="${price}"]`).getByText("3").waitFor();
    await picture(page, "rewind");
    await isAccessible(page);
    const started = page.waitForRequest(/\/rewind$/);
    await button(page, "Rewind 3 instances").click();
    assert.deepEqual((await started).postDataJSON(), (await previewed).postDataJSON());
    await page.getByRole("heading", { name: "Rewind Completed" }).waitFor();
    await page.getByRole("row", { name: "3 rewound" }).waitFor();
    assert.match(
      await page.getByRole("region", { name: "Details" }).innerText(),
      /-price\nWorker\ntest\nCounting from\n.*\nMessages\ndropped\n.*\nskipped\nReason\n<b>wrong<\/b>/,
    );

    await page.goto(`/instances/${ended}`);
    await page.getByRole("link", { name: "Continued as instance" }).click();
    await page.getByRole("link", { name: `Continues instance ${ended}` }).waitFor();
    await page.locator(`${shape(price)}.is-running`).waitFor();
  });
});

test("a second rewind to a point is skipped, and an element is chosen in the diagram", async () => {
  const { id, price, bill, keys } = await priced(2);
  const filter = { processInstanceKey: keys[0] };
  await api("POST", "/process-instances/rewind", { filter, beforeJob: price });
  await complete(price);
  await withPage(`/instances?process=${id}`, async (page) => {
    await action(page, "Rewind…");
    await field(page, "Job type").fill(price);
    await field(page, "Include those already rewound there").check();
    await button(page, "Preview").click();
    await sees(page, `2 instances would return to ${price} in ${id} v1`);
    await field(page, "Include those already rewound there").uncheck();
    await button(page, "Preview").click();
    await sees(page, `Skipped: 1 instance, such as ${keys[0]}: it was rewound for this cause`);
    await button(page, "Rewind 1 instance").click();
    await page.getByRole("row", { name: "1 rewound" }).waitFor();
    await page.getByRole("row", { name: "1 skipped" }).waitFor();
    const skipped = page.getByRole("region", { name: "1 skipped item" });
    await skipped.getByText("it was rewound for this cause before").waitFor();
    await picture(page, "rewind-operation");
    await isAccessible(page);

    await skipped.getByRole("link", { name: `${keys[0]}` }).click();
    await button(page, "Rewind…").click();
    await page.getByRole("dialog").getByRole("button", { name: "Full screen" }).click();
    await page.locator(`dialog ${shape(bill)}`).click();
    await page.keyboard.press("Escape");
    assert.equal(await field(page, "Element ID").inputValue(), bill);
    await button(page, "Preview").click();
    await button(page, "Rewind 1 instance").click();
    await page.getByRole("row", { name: "1 rewound" }).waitFor();
  });
});

test("after a rewind to a time, the abandoned path is marked and not drawn as taken", async () => {
  const { price, bill, keys } = await priced(1);
  const filter = { processInstanceKey: keys[0], type: price };
  type Jobs = { items: { creationTime: string }[] };
  const [job] = (await api<Jobs>("POST", "/jobs/search", { filter })).items;
  const use = async (page: Page) => {
    await page.locator(`${shape("flow1")}.is-taken`).waitFor({ state: "attached" });
    await button(page, "Rewind…").click();
    // The broker is busy with another preview at first.
    await page.route(/dryRun=true/, (route) => route.fulfill({ status: 409 }), { times: 1 });
    await field(page, "Job type").fill("left behind");
    await field(page, "Return to").selectOption("to");
    await field(page, "Time").fill(job?.creationTime ?? "");
    await button(page, "Preview").click();
    await sees(page, `1 instance would return to ${price}`);
    await picture(page, "rewind-phone");
    await fitsScreen(page);
    await button(page, "Rewind 1 instance").click();
    await page.getByRole("heading", { name: "Rewind Completed" }).waitFor();

    await page.goto(`/instances/${keys[0]}`);
    await sees(page, /^Rewound /);
    await page.getByRole("button", { name: new RegExp(`${price} ?replaced`) }).waitFor();
    await page.getByRole("button", { name: new RegExp(`${bill} ?abandoned`) }).waitFor();
    await page.locator(`${shape(price)}.is-running`).waitFor();
    await picture(page, "rewound");
    const marked = await page
      .locator(".is-taken, .is-ended")
      .evaluateAll((all) => all.map((one) => one.getAttribute("data-element-id")));
    assert.deepEqual(marked.sort(), ["flow0", "start"]);
  };
  await withPage(`/instances/${keys[0]}`, use, { width: 390 });
});
