import assert from "node:assert/strict";
import { test } from "node:test";
import { isAccessible, picture, withPage } from "../browser/page.ts";

test("a standby shows its lag, and offers commands only after its promotion", () =>
  withPage("/", async (page) => {
    const banner = page.getByRole("region", { name: "Site role" });
    for (const view of ["cluster", "instances"]) {
      await page.goto(`/${view}`);
      await banner.getByText(/Standby: read-only\. Lag: \d/).waitFor();
      await page.locator(view === "cluster" ? "#broker-0" : "main h1").waitFor();
      await picture(page, `standby-${view}`);
      assert.equal(await page.getByText(/no leader|need attention/i).count(), 0, view);
    }
    await page.locator('main a[href^="/instances/"]').first().click();
    await page.locator(".djs-shape").first().waitFor();
    await isAccessible(page);
    await picture(page, "standby-instance");
    const cancel = page.getByRole("button", { name: "Cancel instance" });
    assert.equal(await cancel.count(), 0);

    const response = await fetch(`${process.env.SKEP_MANAGEMENT}/actuator/standby/promote`, {
      method: "POST",
    });
    assert.equal(response.status, 202, await response.text());
    await banner.waitFor({ state: "detached" });
    await cancel.waitFor();
  }));
