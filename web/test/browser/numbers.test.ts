import assert from "node:assert/strict";
import { test } from "node:test";
import { address, withPage } from "./page.ts";
import { api, deploy, process, start } from "./world.ts";

test("a long number keeps its digits when somebody edits beside it", async () => {
  await deploy({ "digits.bpmn": process("digits", ["digits-a"]) });
  const started = await fetch(`${address}/v2/process-instances`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: '{"processDefinitionId":"digits","variables":{"order":{"id":12345678901234567890,"item":"wax"}}}',
  });
  const { processInstanceKey } = (await started.json()) as { processInstanceKey: string };
  await withPage(`/instances/${processInstanceKey}`, async (page) => {
    await page.getByRole("button", { name: "Edit order" }).click();
    const value = page.getByLabel("Value, as JSON");
    // The list has only the beginning of long values, so the dialog reads the whole one.
    await page.waitForFunction(
      () => document.querySelector<HTMLTextAreaElement>("dialog textarea")?.value,
    );
    const text = await value.inputValue();
    assert.match(text, /12345678901234567890/);
    await value.fill(text.replace("wax", "honey"));
    await page.getByRole("button", { name: "Save", exact: true }).click();
    await page.locator("td.value", { hasText: "honey" }).waitFor();
    const filter = { processInstanceKey, name: "order" };
    const found = await api<{ items: { value: string }[] }>("POST", "/variables/search", {
      filter,
    });
    assert.equal(found.items[0]?.value, '{"id":12345678901234567890,"item":"honey"}');
  });
});

test("the activity chart advances when nothing more is started", async () => {
  await deploy({ "minute.bpmn": process("minute", ["minute-a"]) });
  await start("minute");
  const now = Date.now();
  await withPage("/?period=30min", async (page) => {
    await page.clock.install();
    await page.reload();
    const started = page.getByRole("region", { name: "Activity" }).locator("dd").first();
    await started.filter({ hasText: /^[1-9]/ }).waitFor();
    // Twice: the first time could still be a load for the start of the instance.
    await page.clock.fastForward(3_600_000);
    await started.filter({ hasText: /^0$/ }).waitFor();
    await page.clock.setSystemTime(now);
    await page.clock.fastForward(31_000);
    await started.filter({ hasText: /^[1-9]/ }).waitFor();
  });
});
