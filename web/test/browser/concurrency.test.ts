// A dialog changes only what it has shown, even if the cluster changes while it is open.

import assert from "node:assert/strict";
import { test } from "node:test";
import { action } from "./batch.ts";
import { isAccessible, picture, withPage } from "./page.ts";
import { api, deploy, process, start } from "./world.ts";

const set = (key: string, variables: object) =>
  api("PUT", `/element-instances/${key}/variables`, { variables });

for (const isLarge of [false, true]) {
  const name = isLarge
    ? "a large batch asks again if more instances match"
    : "a batch changes only the counted instances";
  test(name, async () => {
    const id = `growing-${Date.now()}`;
    await deploy({ "growing.bpmn": process(id, ["grow"]) });
    const older = await start(id, { due: false });
    for (let count = 0; count < 2; count++) await start(id, { due: true });
    await withPage(`/instances?process=${id}&variable=due%3Dtrue`, async (page) => {
      // Simulates more results than one page of keys holds.
      await page.route("**/process-instances/search", (route) => {
        const query = route.request().postDataJSON();
        if (isLarge && query.page.limit === 10_000) query.page.limit = 1;
        return route.continue({ postData: JSON.stringify(query) });
      });
      await action(page, "Cancel instances…");
      const confirm = page.getByRole("button", { name: "Cancel 2 instances" });
      await confirm.waitFor();
      await start(id, { due: true });
      await set(older, { due: true });
      await confirm.click();
      if (isLarge) {
        await page.getByText("More instances match now.").waitFor();
        await page.getByRole("button", { name: "Cancel 3 instances" }).click();
      }
      await page.locator(".state", { hasText: "Completed" }).first().waitFor();
      await page
        .getByRole("row", { name: `${isLarge ? 3 : 2} cancelled` })
        .first()
        .waitFor();
    });
  });
}

test("saving a variable warns of a concurrent change", async () => {
  const id = `conflict-${Date.now()}`;
  await deploy({ "conflict.bpmn": process(id, ["conflict"]) });
  const key = await start(id, { total: 1 });
  const stored = async () =>
    (
      await api<{ items: { value: string }[] }>("POST", "/variables/search", {
        filter: { scopeKey: key },
      })
    ).items[0]?.value;
  await withPage(`/instances/${key}`, async (page) => {
    const save = page.getByRole("button", { name: "Save" });
    await page.getByRole("button", { name: "Edit total" }).click();
    await page.getByLabel("Value, as JSON").fill("2");
    await set(key, { total: 99 });
    await save.click();
    await page.getByText("total was changed while you were editing it").waitFor();
    assert.deepEqual([await stored(), await save.isDisabled()], ["99", true]);
    await picture(page, "variable-conflict");
    await isAccessible(page);
    await page.getByLabel("Overwrite it").check();
    await save.click();
    await page.getByRole("dialog").waitFor({ state: "detached" });
    assert.equal(await stored(), "2");

    await page.getByRole("button", { name: "Add variable" }).click();
    await page.getByRole("dialog").getByLabel("Name").fill("total");
    await page.getByLabel("Value, as JSON").fill("3");
    await save.click();
    await page.getByText("total already exists").waitFor();
  });
});
