import assert from "node:assert/strict";
import { before, test } from "node:test";
import type { Page } from "playwright-core";
import { action } from "./batch.ts";
import { exported, picture, withPage } from "./page.ts";
import { api, approver, deploy, failJobs, process, start, takeJobs } from "./world.ts";

/** Tells the instances of this run from those of others. */
const run = `r${Date.now()}`;
const pay = `pay-${run}`;

before(async () => {
  await deploy({ "shop.bpmn": process(`shop-${run}`, [pay, `ship-${run}`]) });
  for (let order = 0; order < 12; order++) {
    await start(`shop-${run}`, { orderId: `${run}-${order}`, note: '=1+1, "ä"\nnew line' });
  }
  await failJobs(pay, `card of ${run} was refused`, 5);
  await failJobs(pay, "no route to 10.0.0.7", 2);
});

const causeOf = (page: Page) => page.getByRole("row").filter({ hasText: "was refused" }).first();

test("home says what is broken, since when and how much", async () => {
  await withPage("/", async (page) => {
    await page.getByRole("heading", { name: /instances are stuck/ }).waitFor();
    const cause = causeOf(page);
    assert.match(await cause.innerText(), /ago|just now/);
    await page.getByRole("heading", { name: "Processes" }).waitFor();
    await picture(page, "home");
  });
});

test("from a cause to its instances the filter stays, by mouse", async () => {
  await withPage(`/incidents?process=shop-${run}`, async (page) => {
    await causeOf(page).getByRole("link").click();
    await page.getByRole("heading", { name: /Instances\s*5/ }).waitFor();
    assert.equal(new URL(page.url()).searchParams.get("process"), `shop-${run}`);
    await page.getByText(`card of ${run} was refused`).first().waitFor();
    await picture(page, "instances");
    await page.goBack();
    await causeOf(page).waitFor();
    assert.equal(new URL(page.url()).searchParams.get("process"), `shop-${run}`);
  });
});

test("a filter is typed, changed and taken away by keyboard", async () => {
  await withPage("/instances", async (page) => {
    const filter = page.getByRole("combobox", { name: "Add to the filter" });
    await filter.focus();
    await page.keyboard.type(`shop-${run}`);
    await page.keyboard.press("Enter");
    await page.getByRole("heading", { name: /Instances\s*12/ }).waitFor();
    await page.keyboard.type("stu");
    await page.keyboard.press("ArrowDown");
    await page.keyboard.press("Enter");
    await page.getByRole("heading", { name: /Instances\s*7/ }).waitFor();
    // The last word comes back as text, and can be changed.
    await page.keyboard.press("Backspace");
    await page.keyboard.press("Control+A");
    await page.keyboard.type(`orderId=${run}-3`);
    await page.keyboard.press("Enter");
    await page.getByRole("heading", { name: /Instances\s*1$/ }).waitFor();
    await page.reload();
    await page.getByRole("heading", { name: /Instances\s*1$/ }).waitFor();
  });
});

test("a filter with an unknown condition shows nothing", async () => {
  await withPage("/instances?state=happy", async (page) => {
    await page.getByText("There is no state “happy”").waitFor();
    assert.equal(await page.getByRole("button", { name: /Actions|Retry/ }).count(), 0);
  });
});

test("all of a cause are retried, and the result is true", async () => {
  await withPage(`/incidents?process=shop-${run}`, async (page) => {
    // By keyboard: the button, then the dialog's own.
    await causeOf(page).getByRole("button", { name: /Retry/ }).focus();
    await page.keyboard.press("Enter");
    const confirm = page.getByRole("button", { name: "Retry 5 instances" });
    await confirm.waitFor();
    await page.getByText("would wait for a worker").waitFor();
    await picture(page, "retry");
    await confirm.focus();
    await page.keyboard.press("Enter");
    await page.getByRole("heading", { name: "Results" }).waitFor();
    // Nobody works on them yet, so none of them has gone on.
    await page.getByRole("row", { name: /5.*waiting for a worker/ }).waitFor();
    const jobs = await takeJobs(pay, 10);
    const retried = await stuckBefore(jobs.map((job) => job.processInstanceKey));
    const [again, ...others] = jobs.filter((job) => retried.has(job.processInstanceKey));
    assert.ok(again && others.length === 4);
    await api("POST", `/jobs/${again.jobKey}/failure`, { retries: 0, errorMessage: "still" });
    for (const { jobKey } of others) await api("POST", `/jobs/${jobKey}/completion`, {});
    await page.getByRole("row", { name: /1.*failed again.*still/ }).waitFor();
    await page.getByRole("row", { name: /4.*continued/ }).waitFor();
    await picture(page, "operation");
  });
});

/** Those of these instances that have had an incident. */
async function stuckBefore(keys: string[]): Promise<Set<string>> {
  const { items } = await api<{ items: { processInstanceKey: string }[] }>(
    "POST",
    "/incidents/search",
    { filter: { processInstanceKey: { $in: keys }, state: "RESOLVED" } },
  );
  return new Set(items.map((item) => item.processInstanceKey));
}

test("chosen rows are cancelled, and no others", async () => {
  await deploy({ "idle.bpmn": process(`idle-${run}`, [`wait-${run}`]) });
  for (let count = 0; count < 4; count++) await start(`idle-${run}`);
  await withPage(`/instances?process=idle-${run}`, async (page) => {
    const rows = page.getByRole("checkbox", { name: new RegExp(`Select idle-${run}`) });
    await rows.first().click();
    await rows.nth(1).press("Space");
    await page.getByText("2 selected").waitFor();
    await action(page, "Cancel instances…");
    await page.getByRole("button", { name: "Cancel 2 instances" }).click();
    await page.getByRole("row", { name: /2.*cancelled/ }).waitFor();
  });
  const filter = { processDefinitionId: `idle-${run}`, state: "ACTIVE" };
  const left = await api<{ page: { totalItems: number } }>("POST", "/process-instances/search", {
    filter,
  });
  assert.equal(left.page.totalItems, 2);
});

test("the search box finds a customer's case by keyboard", async () => {
  await withPage("/", async (page) => {
    await page.getByRole("heading", { name: "Processes" }).waitFor();
    await page.keyboard.press("/");
    await page.keyboard.type(`orderId=${run}-3`);
    await page.keyboard.press("Enter");
    await page.waitForURL(/\/instances\/\d+$/);
    const key = page.url().split("/").at(-1) ?? "";
    await page.keyboard.press("/");
    await page.keyboard.type(key);
    await page.keyboard.press("Enter");
    await page.waitForURL(new RegExp(`/instances/${key}$`));
  });
});

test("a list arrives whole in a spreadsheet and in programs", async () => {
  const query = `process=shop-${run}&columns=state,key,duration,%3Dnote`;
  await withPage(`/instances?${query}`, async (page) => {
    const csv = await exported(page, /CSV/);
    const [first, titles] = csv.split("\r\n");
    assert.match(first ?? "", new RegExp(`^\ufeff# http.*process=shop-${run}`));
    assert.equal(titles, "State,Key,Duration (s),note");
    assert.equal(csv.match(/"'=1\+1, ""ä""\nnew line"/g)?.length, 12);
    const lines = (await exported(page, /JSON lines/)).trimEnd().split("\n");
    const [question, ...items] = lines.map((line) => JSON.parse(line));
    assert.equal(question.query.filter.processDefinitionId, `shop-${run}`);
    assert.equal(items.length, 12);
  });
});

test("processes, tasks and evaluated decisions become files, too", async () => {
  const id = `filed-${run}`;
  await deploy({
    "filed.dmn": approver(id),
    "filed.bpmn": process(id, [`ask-${run}`], "user"),
  });
  await start(id);
  const variables = { amount: 20 };
  await api("POST", "/decision-definitions/evaluation", { decisionDefinitionId: id, variables });
  for (const [path, shown, titles, row] of [
    [
      "/processes",
      `${id}${id}110`,
      /^Process,Process ID,Version,Running,With incident,Suspended$/m,
      `${id},${id},1,1,0,0`,
    ],
    [`/tasks?process=${id}`, id, /^Task,State,Process,Assignee,/m, `ask-${run},created,${id},,50,`],
    [`/decisions/${id}`, "nobody", /^When .*,Decision,Version,Result,/m, `,${id},1,nobody,`],
  ] as const) {
    await withPage(path, async (page) => {
      await page.locator(".list tr, .inbox li", { hasText: shown }).waitFor();
      const csv = (await exported(page, /CSV/)).replaceAll("\r", "");
      assert.match(csv, titles);
      assert.ok(csv.includes(row), `${row} in ${csv}`);
    });
  }
});

test("rows show the business id and the current element", async () => {
  const id = `named-${run}`;
  await deploy({
    "named.bpmn": process(id, ["score"]).replace('name="score"', 'name="Fetch score"'),
  });
  await start(id, {}, `LN-${run}`);
  await withPage(`/instances?process=${id}`, async (page) => {
    await page.getByRole("row", { name: `LN-${run} Fetch score` }).waitFor();
  });
});
