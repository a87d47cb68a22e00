import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { fitsScreen, picture, withPage } from "./page.ts";
import { api, approver, deploy } from "./world.ts";

test("a decision shows its table, and the rule that matched", async () => {
  const id = `approver-${Date.now()}`;
  await deploy({ "approver.dmn": approver(id) });
  const variables = { amount: 20 };
  await api("POST", "/decision-definitions/evaluation", { decisionDefinitionId: id, variables });
  await withPage(`/decisions/${id}`, async (page) => {
    const rule = (name: string) => page.locator(`td.matched-rule[data-row-id="${name}"]`).first();
    await page.getByLabel("Inputs").fill('{"amount": 250}');
    await page.getByRole("button", { name: "Evaluate" }).click();
    await rule("large").waitFor();
    await picture(page, "decision");
    const decided = page.getByRole("region", { name: "Recent evaluations" });
    await decided.getByRole("link").last().click();
    await rule("small").waitFor();
    await page.getByText("Inputs and result").waitFor();
    for (const [result, shown] of [
      ["manager", "No evaluations match"],
      ["NOBODY", '"nobody"'],
    ] as const) {
      await decided.getByLabel("Result").fill(result);
      await page.keyboard.press("Enter");
      await decided.getByText(shown).waitFor();
    }
    await decided.getByLabel("State").selectOption("Failed");
    await decided.getByText("No evaluations match").waitFor();
  });
});

test("the search box leads to an evaluated decision", async () => {
  const id = `sought-${Date.now()}`;
  await deploy({ "sought.dmn": approver(id) });
  const body = { decisionDefinitionId: id, variables: { amount: 20 } };
  const { decisionEvaluationKey: key } = await api<{ decisionEvaluationKey: string }>(
    "POST",
    "/decision-definitions/evaluation",
    body,
  );
  await withPage(`/decisions/${id}`, async (page) => {
    // The search is asked once, so the index has to know the evaluation before.
    await page.getByRole("region", { name: "Recent evaluations" }).getByRole("link").waitFor();
    await page.keyboard.press("/");
    await page.keyboard.type(key);
    await page.keyboard.press("Enter");
    await page.getByText("Inputs and result").waitFor();
  });
});

test("a test starts with the decision's inputs, and is not recorded", async () => {
  const id = `tested-${Date.now()}`;
  const dmn11 = approver(id).replace(
    /https:\S*MODEL\//,
    "http://www.omg.org/spec/DMN/20151101/dmn.xsd",
  );
  await deploy({ "tested.dmn": dmn11 });
  const use = async (page: Page) => {
    assert.deepEqual(JSON.parse(await page.getByLabel("Inputs").inputValue()), { amount: 0 });
    await page.getByRole("button", { name: "Evaluate", exact: true }).click();
    await page.locator('td.matched-rule[data-row-id="small"]').first().waitFor();
    const filter = { decisionDefinitionId: id };
    const { items } = await api<{ items: unknown[] }>("POST", "/decision-instances/search", {
      filter,
    });
    assert.deepEqual(items, []);
    await fitsScreen(page);
    await page.getByRole("group", { name: "Decision logic" }).press("ArrowRight");
    await page.waitForFunction(() => document.querySelector(".decision-table")?.scrollLeft);
  };
  await withPage(`/decisions/${id}`, use, { width: 390, colours: "dark" });
});
