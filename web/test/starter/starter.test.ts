// A newcomer's first minutes: from an empty broker to the end of the example, without a terminal.

import assert from "node:assert/strict";
import { test } from "node:test";
import { fitsScreen, isAccessible, picture, withPage } from "../browser/page.ts";
import { button, complete, variablesOf } from "../browser/user-tasks.ts";

test("the example is deployed with one click, and played to its end", () =>
  withPage("/", async (page) => {
    const look = async (name: string) => {
      await picture(page, name);
      await page.setViewportSize({ width: 390, height: 844 });
      await fitsScreen(page);
      await picture(page, `${name}-phone`);
      await page.setViewportSize({ width: 1440, height: 900 });
    };
    await button(page, "Deploy the example").waitFor();
    await look("starter-welcome");
    await button(page, "Deploy the example").click();
    await page.getByLabel(/^Purpose/).fill("Train ticket");
    await page.getByLabel(/^Amount/).fill("240");
    await look("starter-start");
    await page
      .getByRole("region", { name: /^Start an instance/ })
      .getByRole("button", { name: "Start an instance" })
      .click();
    await page.waitForURL("**/instances/*");
    const instance = new URL(page.url()).pathname;

    await page.locator(".pick", { hasText: "Needs approval?" }).click();
    const properties = page.getByRole("region", { name: "Properties" });
    await properties
      .getByRole("listitem")
      .filter({ hasText: "=needsApproval" })
      .getByText("Taken")
      .waitFor();
    await properties.getByText("true", { exact: true }).waitFor();
    await look("starter-gateway");
    await isAccessible(page);

    await page.getByRole("link", { name: "Open task" }).click();
    await page.getByText("Train ticket").first().waitFor();
    await page.getByLabel("Approve this claim").check();
    await look("starter-task");
    await complete(page);

    await page.waitForURL(`**${instance}`);
    const row = page.locator(".pick", { hasText: "Pay out" });
    await row.click();
    await properties.getByText("The worker pays the amount").waitFor();
    await button(page, "Complete job…").waitFor();
    await look("starter-job");
    await button(page, "Complete job…").click();
    await page.getByLabel("Variables, as JSON").fill('{"receipt": "R-1"}');
    await button(page, "Complete job").click();
    await page.locator("h1").getByText("Completed").waitFor();
    await row.and(page.locator(":focus")).waitFor();
    assert.equal((await variablesOf(instance.split("/")[2] ?? "")).receipt, '"R-1"');
    await page.locator(".pick", { hasText: "Paid" }).waitFor();
  }));
