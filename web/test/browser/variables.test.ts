// A variable is set in many instances, from their list.

import assert from "node:assert/strict";
import { test } from "node:test";
import { action } from "./batch.ts";
import { isAccessible, picture, withPage } from "./page.ts";
import { api, deploy, process, start } from "./world.ts";

test("a variable is set in all found that still run", async () => {
  const id = `corrected-${Date.now()}`;
  await deploy({ "corrected.bpmn": process(id, ["pick"]) });
  const instances: string[] = [];
  for (let count = 0; count < 3; count++) instances.push(await start(id, { order: 1 }));
  const [first, second, ended] = instances;
  // The new value is not what the filter asks for: the list is empty before the result is read.
  await withPage(`/instances?process=${id}&state=active&variable=order%3D1`, async (page) => {
    await page.getByText("All 3").waitFor();
    await action(page, "Set a variable…");
    await page.getByLabel("Name").fill("order");
    await page.getByLabel("Value, as JSON").fill("12345678901234567890");
    await page.getByText("Sets order").waitFor();
    await picture(page, "set-variable");
    await isAccessible(page);
    await api("POST", `/process-instances/${ended}/cancellation`, {});
    await page.getByRole("button", { name: "Set in 3 instances" }).click();
    await page.getByRole("heading", { name: "Results" }).waitFor();
    await page
      .getByRole("listitem")
      .filter({ hasText: /^2\s*set$/ })
      .waitFor();
    const refused = page.getByRole("listitem").filter({ hasText: /^1\s*rejected/ });
    await refused.getByRole("link", { name: ended ?? "" }).waitFor();
    await page.getByText("No instances match the filter.").waitFor();
    await picture(page, "set-variable-result");
  });
  const filter = { processInstanceKey: { $in: instances }, name: "order" };
  const { items } = await api<{ items: { processInstanceKey: string; value: string }[] }>(
    "POST",
    "/variables/search",
    { filter, sort: [{ field: "value" }] },
  );
  const values = new Map(items.map((item) => [item.processInstanceKey, item.value]));
  assert.equal(values.get(first ?? ""), "12345678901234567890");
  assert.equal(values.get(second ?? ""), "12345678901234567890");
  assert.equal(values.get(ended ?? ""), "1");
});
