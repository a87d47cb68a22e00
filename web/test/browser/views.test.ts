// Every view and the dialogs that change something, on a desktop and a phone, light and dark, by
// the rules of WCAG 2.2 AA.

import assert from "node:assert/strict";
import { before, test } from "node:test";
import type { Page } from "playwright-core";
import { fitsScreen, healthy, isAccessible, picture, withPage } from "./page.ts";
import { api, deploy, failJobs, process, start } from "./world.ts";

const run = `seen-${Date.now()}`;
const job = `${run}-work`;
/** Keys of what the views show. */
const keys = { stuck: "", task: "", operation: "" };

const decision = `<?xml version="1.0" encoding="UTF-8"?>
<definitions xmlns="https://www.omg.org/spec/DMN/20191111/MODEL/" id="${run}-graph" name="Fees" namespace="test">
<decision id="${run}-fee" name="Fee"><decisionTable id="table">
<input id="amount" label="Amount"><inputExpression id="expression" typeRef="number"><text>amount</text></inputExpression></input>
<output id="fee" label="Fee" name="fee" typeRef="number"/>
<rule id="any"><inputEntry id="any-in"><text></text></inputEntry><outputEntry id="any-out"><text>5</text></outputEntry></rule>
</decisionTable></decision></definitions>`;

before(async () => {
  await deploy({
    "seen.bpmn": process(run, [job]),
    "asked.bpmn": process(`${run}-asked`, ["sign"], "user"),
    "fee.dmn": decision,
  });
  keys.stuck = await start(run, { customer: run, amount: 250 });
  await failJobs(job, "the door is locked");
  const asked = await start(`${run}-asked`, { customer: run });
  // The migration needs another version.
  await deploy({ "seen.bpmn": process(run, [job, "next"]) });
  const variables = { amount: 250 };
  const evaluation = { decisionDefinitionId: `${run}-fee`, variables };
  await api("POST", "/decision-definitions/evaluation", evaluation);
  const { items } = await api<{ items: { userTaskKey: string }[] }>("POST", "/user-tasks/search", {
    filter: { processInstanceKey: asked },
  });
  keys.task = items[0]?.userTaskKey ?? "";
  const filter = { processInstanceKey: { $in: [keys.stuck] } };
  const path = "/process-instances/incident-resolution";
  const begun = await api<{ batchOperationKey: string }>("POST", path, { filter });
  keys.operation = begun.batchOperationKey;
  await failJobs(job, "the door is locked");
});

/** Checks both widths in both colour schemes. Only the rules about colours depend on the scheme. */
async function inAllLayouts(page: Page, name: string): Promise<void> {
  for (const width of [390, 1440]) {
    await page.setViewportSize({ width, height: 844 });
    for (const colorScheme of ["light", "dark"] as const) {
      await page.emulateMedia({ colorScheme });
      await picture(page, `${name}-${width}-${colorScheme}`);
      await isAccessible(page, colorScheme === "dark" ? "colours" : undefined);
    }
    await fitsScreen(page);
    for (const dialog of await page.getByRole("dialog").all()) {
      assert.ok(await dialog.evaluate((box) => box.scrollWidth <= box.clientWidth), name);
    }
  }
}

test("every view is accessible and fits a phone", async () => {
  // Each address with something that is there as soon as the view has its data.
  const drawing = ".djs-shape";
  const views: [string, string][] = [
    ["/", ".causes td"],
    ["/incidents", ".causes td"],
    [`/instances?process=${run}`, "text=1 result"],
    [`/instances/${keys.stuck}`, drawing],
    ["/processes", "td"],
    [`/processes/${run}?version=1`, drawing],
    ["/tasks", ".inbox li"],
    [`/tasks/${keys.task}`, "text=Complete task"],
    ["/decisions", "td"],
    [`/decisions/${run}-fee`, "td[data-row-id=any]"],
    ["/operations", "td"],
    [`/operations/${keys.operation}`, "text=failed again"],
    ["/backups", "text=Work at risk"],
    ["/cluster", healthy],
    ["/identity/roles", "td"],
    ["/deploy", "text=Drop files here"],
    [`/search?q=${run}`, "text=Variables with this value"],
    ["/sign-in", "text=You are signed in"],
  ];
  await withPage("/", async (page) => {
    for (const [path, sign] of views) {
      await page.goto(path);
      await page.getByRole("main").locator(sign).first().waitFor();
      const [, name, one] = path.split(/[/?]/);
      await inAllLayouts(page, `view-${name || "home"}${one ? "-one" : ""}`);
    }
  });
});

test("dialogs are accessible and fit a phone", async () => {
  const dialogs: [string, string, string][] = [
    [`/instances/${keys.stuck}`, "Cancel instance", "No longer waits"],
    [`/instances/${keys.stuck}`, "Edit amount", "Value, as JSON"],
    [`/instances/${keys.stuck}`, "Migrate", "Migrates:"],
    [`/instances?process=${run}`, "Retry…", "would wait for a worker"],
    ["/backups", "Take a backup", "Backup ID"],
  ];
  await withPage("/", async (page) => {
    for (const [path, button, text] of dialogs) {
      await page.goto(path);
      await page.getByRole("button", { name: button }).click();
      await page.getByRole("dialog").getByText(text).waitFor();
      await inAllLayouts(page, `dialog-${button.toLowerCase().replaceAll(" ", "-")}`);
      await page.keyboard.press("Escape");
    }
  });
});
