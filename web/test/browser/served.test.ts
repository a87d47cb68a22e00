// A smoke test that also runs against each broker of `./run cluster`.

import { test } from "node:test";
import { withPage } from "./page.ts";
import { deploy, process, start } from "./world.ts";

test("the console of this broker lists and opens a new instance", async () => {
  const id = `served-${Date.now()}`;
  await deploy({ [`${id}.bpmn`]: process(id, ["pack"]) });
  const key = await start(id);
  await withPage(`/instances?process=${id}`, async (page) => {
    await page.locator(`main a[href^="/instances/${key}"]`).first().click();
    await page.locator('[data-element-id="pack"]').first().waitFor();
  });
});
