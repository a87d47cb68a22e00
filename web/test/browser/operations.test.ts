import assert from "node:assert/strict";
import { test } from "node:test";
import { picture, withPage } from "./page.ts";

test("a backup is taken, and tells how to go back to it", async () => {
  await withPage("/backups", async (page) => {
    await page.getByRole("button", { name: "Take a backup" }).click();
    const id = await page.getByLabel(/Backup ID/).inputValue();
    await page.keyboard.press("Enter");
    const backup = page.getByRole("listitem").filter({ hasText: new RegExp(`Backup ${id}\\b`) });
    await backup.locator("summary").getByText("Complete").waitFor();
    await backup.locator("summary").press("Enter");
    await page.getByText(`skep restore cluster --backupId=${id}`).waitFor();
    await picture(page, "backup");
  });
});

test("the cluster tells how it is", async () => {
  await withPage("/cluster", async (page) => {
    await page.getByText("Cluster is healthy").waitFor();
    await page.getByRole("region", { name: "Broker 0" }).getByText("leader").first().waitFor();
    assert.equal(await page.getByText(":26501").count(), 0, "nothing listens on this port");
  });
});
