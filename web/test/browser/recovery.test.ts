import assert from "node:assert/strict";
import { test } from "node:test";
import { isAccessible, picture, withPage } from "./page.ts";
import { api, deploy, process, start } from "./world.ts";

test("a restore is previewed, an instance restored, and a problem named", async () => {
  await deploy({ "regretted.bpmn": process("regretted", ["regretted-a"]) });
  const instance = await start("regretted");
  await withPage("/backups", async (page) => {
    await page.getByRole("button", { name: "Take a backup" }).click();
    const field = page.getByLabel(/Backup ID/);
    // An odd id above 2^53, which a JavaScript number would round.
    const id = (BigInt(await field.inputValue()) + 2n ** 53n) | 1n;
    await field.fill(String(id));
    await field.press("Enter");
    await page.getByText(`Backup ${id}, timeline`).waitFor();
    await page.getByRole("slider", { name: /current/ }).press("PageDown");
    await page.getByText(`skep restore cluster --backupId=${id}`).waitFor();
    await picture(page, "restore-preview");
    await isAccessible(page);

    await api("POST", `/process-instances/${instance}/cancellation`, {});
    await page.goto(`/instances/${instance}`);
    await page.getByRole("button", { name: "Restore" }).click();
    await page.getByRole("dialog").getByText("regretted-a").waitFor();
    await picture(page, "restore-instance");
    await page.getByRole("button", { name: "Restore the instance" }).click();
    await page.getByRole("heading", { name: /Running/ }).waitFor();
    assert.ok(!page.url().includes(instance));

    const json = { restorable: false, problem: "The backup store cannot be read" };
    await page.route("**/v2/backups/recovery", (route) => route.fulfill({ json }));
    const verdict = { serves: true, canLoseBroker: false, totalLossCost: "an unknown amount" };
    const advice = { cause: json.problem, command: "skep backup check-store" };
    await page.route("**/v2/verdict", (route) =>
      route.fulfill({ json: { ...verdict, ...advice } }),
    );
    for (const path of ["/", "/cluster"]) {
      await page.goto(path);
      await page.getByText(json.problem).waitFor();
    }
    const broker = page.getByRole("region", { name: "Broker 0" });
    await broker.waitFor();
    await page.getByRole("region", { name: "Verdict" }).getByText(json.problem).waitFor();
    await page.route("**/v2/brokers", (route) => route.abort());
    await broker.waitFor({ state: "detached" });
  });
});
