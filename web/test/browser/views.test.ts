// Every view and the dialogs that change something, light and dark, by the rules of WCAG 2.2 AA.

import { before, test } from "node:test";
import type { Page } from "playwright-core";
import { isAccessible, picture, withPage } from "./page.ts";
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

async function inBothColours(page: Page, name: string): Promise<void> {
  await page.emulateMedia({ colorScheme: "light" });
  await picture(page, `${name}-light`);
  await isAccessible(page);
  await page.emulateMedia({ colorScheme: "dark" });
  await picture(page, `${name}-dark`);
  await isAccessible(page, "colours");
}

test("every view is accessible, light and dark", async () => {
  // Each address with something that is there as soon as the view has its data.
  const drawing = ".djs-shape";
  const views: [string, string][] = [
    ["/", ".causes td"],
    ["/incidents", ".causes td"],
    [`/instances?process=${run}`, "text=The one found"],
    [`/instances/${keys.stuck}`, drawing],
    ["/processes", "td"],
    [`/processes/${run}?version=1`, drawing],
    ["/tasks", "td"],
    [`/tasks/${keys.task}`, "text=Complete the task"],
    ["/decisions", "td"],
    [`/decisions/${run}-fee`, "td[data-row-id=any]"],
    ["/operations", "td"],
    [`/operations/${keys.operation}`, "text=failed again"],
    ["/backups", "text=Work at risk"],
    ["/cluster", "text=All is well"],
    ["/deploy", "text=Drop files here"],
    [`/search?q=${run}`, "text=Variables with this value"],
    ["/sign-in", "text=You are signed in"],
  ];
  await withPage("/", async (page) => {
    for (const [path, sign] of views) {
      await page.goto(path);
      await page.getByRole("main").locator(sign).first().waitFor();
      const [, name, one] = path.split(/[/?]/);
      await inBothColours(page, `view-${name || "home"}${one ? "-one" : ""}`);
    }
  });
});

test("dialogs are accessible, light and dark", async () => {
  const dialogs: [string, string, string][] = [
    [`/instances/${keys.stuck}`, "Cancel it", "No longer waits"],
    [`/instances/${keys.stuck}`, "Change amount", "Value, as JSON"],
    [`/instances/${keys.stuck}`, "Migrate", "Goes on in the other version"],
    ["/backups", "Take a backup", "Its number"],
  ];
  await withPage("/", async (page) => {
    for (const [path, button, text] of dialogs) {
      await page.goto(path);
      await page.getByRole("button", { name: button }).click();
      await page.getByRole("dialog").getByText(text).waitFor();
      await inBothColours(page, `dialog-${button.toLowerCase().replaceAll(" ", "-")}`);
      await page.keyboard.press("Escape");
    }
  });
});
