import assert from "node:assert/strict";
import { test } from "node:test";
import { address, healthy, picture, withPage } from "./page.ts";
import { hasFocus } from "./user-tasks.ts";

test("a backup is taken, and tells how to go back to it", async () => {
  await withPage("/backups", async (page) => {
    await page.getByRole("button", { name: "Take a backup" }).click();
    // The field exists a frame before its dialog opens.
    const field = page.getByLabel(/Backup ID/);
    await hasFocus(field);
    const id = await field.inputValue();
    await page.keyboard.press("Enter");
    const backup = page.getByRole("listitem").filter({ hasText: new RegExp(`Backup ${id}\\b`) });
    await backup.getByRole("button", { name: "Verify" }).click();
    await backup.getByText("Verification passed").waitFor();
    await backup.getByText(/^verified/).waitFor();
    await backup.getByRole("button", { name: "Details" }).press("Enter");
    await page.getByText(`skep restore cluster --backupId=${id} --address ${address}`).waitFor();
    await picture(page, "backup");
  });
});

test("the cluster tells how it is", async () => {
  await withPage("/cluster", async (page) => {
    await page.locator(healthy).waitFor();
    await page.getByRole("region", { name: "Broker 0" }).getByText("leader").first().waitFor();
    assert.equal(await page.getByText(":26501").count(), 0, "nothing listens on this port");
  });
});

test("exporters show lag and errors, and only the shown gaps are acknowledged", async () => {
  await withPage("/deploy", async (page) => {
    // Scripted, since the other tests need this broker to be healthy.
    const failure = "<b>refused</b>";
    const gaps = [{ id: 7, from: 3, to: 9 }];
    const partitions = [
      { partitionId: 1, lagRecords: null, lagMs: 0, failure, lastError: failure, gaps },
      { partitionId: 2, lagRecords: 4, lagMs: 20, gaps: [] },
    ];
    const json = { items: [], exporters: [{ exporterId: "pg", status: "ENABLED", partitions }] };
    let sent: unknown;
    await page.route("**/v2/brokers", (route) => route.fulfill({ json }));
    await page.route("**/v2/exporters/pg/acknowledgement", (route) => {
      sent = route.request().postDataJSON();
      gaps.shift();
      return route.fulfill({ status: 204 });
    });
    await page.goto("/cluster");
    const panel = page.getByRole("region", { name: "Exporters" });
    await panel.getByRole("row", { name: /Failing.*Unknown.*<b>refused<\/b>/ }).waitFor();
    await panel.getByRole("row", { name: /Enabled.*4 records/ }).waitFor();
    await panel.getByRole("button", { name: "Acknowledge gaps of pg" }).click();
    const dialog = page.getByRole("dialog");
    await dialog.getByText("Partition 1: positions 3 to 9").waitFor();
    gaps.push({ id: 8, from: 20, to: 21 });
    await page.getByText("positions 20 to 21 were not exported").waitFor();
    await picture(page, "exporters");
    await dialog.getByRole("button", { name: "Acknowledge" }).click();
    await page.getByText("positions 3 to 9 were not exported").waitFor({ state: "detached" });
    assert.deepEqual(sent, { gapIds: [7] });
  });
});
