// Navigation and lists at 390 px. views.test.ts checks every view for overflow and accessibility.

import assert from "node:assert/strict";
import { test } from "node:test";
import { fitsScreen, isAccessible, picture, withPage } from "./page.ts";
import { deploy, failJobs, process, start } from "./world.ts";

const phone = { width: 390, colours: "dark" } as const;

test("on a phone, the navigation is a menu", async () => {
  await withPage(
    "/cluster",
    async (page) => {
      const navigation = page.getByRole("navigation", { name: "Views" });
      assert.ok(await navigation.isHidden());
      const content = await page.getByRole("main").boundingBox();
      assert.ok(content && content.y < 64);
      await page.getByRole("button", { name: "Menu" }).click();
      await page.getByLabel("Theme").waitFor();
      await picture(page, "phone-menu");
      await isAccessible(page);
      await navigation.getByRole("link", { name: "Waiting" }).click();
      await page.waitForURL("**/workers");
      await navigation.waitFor({ state: "hidden" });
      await page.getByRole("link", { name: "Timers" }).click();
      await page.getByRole("heading", { name: "Timers" }).waitFor();
    },
    phone,
  );
});

test("on a phone, a long list is cards that can be selected", async () => {
  const id = `phone-${Date.now()}`;
  await deploy({ "phone.bpmn": process(id, [`${id}-work`]) });
  const oldest = await start(id);
  await failJobs(`${id}-work`, "unbreakable".repeat(20));
  for (let count = 0; count < 110; count++) await start(id);
  await withPage(
    `/instances?process=${id}`,
    async (page) => {
      await page.getByText("All 111").waitFor();
      const card = page.getByRole("row").filter({ hasText: oldest });
      await page.waitForFunction((key) => {
        scrollBy(0, innerHeight);
        return document.querySelector(`a[href$="${key}"]`);
      }, oldest);
      await card.getByRole("checkbox").check();
      assert.ok((await page.getByRole("row").count()) < 80);
      const row = await card.boundingBox();
      assert.ok(row && row.height < 70, "a row has more than two lines");
      await card.getByRole("link", { name: `${id} v1` }).waitFor();
      await page.getByText("1 selected").waitFor();
      await page.getByRole("button", { name: "Actions" }).click();
      const menu = await page.getByRole("group", { name: "Actions" }).boundingBox();
      assert.ok(menu && menu.x >= 0 && menu.x + menu.width <= phone.width);
      await picture(page, "phone-actions");

      await page.goto(`/incidents?process=${id}`);
      await page.getByRole("button", { name: /^Retry/ }).waitFor();
      await fitsScreen(page);
    },
    phone,
  );
});
