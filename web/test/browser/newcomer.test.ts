// The way of somebody new: from a mistake in a process to an instance that goes on. The numbers of
// clicks are part of the product: a change that makes them fewer changes them here.

import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import type { Locator, Page } from "playwright-core";
import { picture, withPage } from "./page.ts";
import { api, deploy, endStuck, failJobs, process, start, takeJobs } from "./world.ts";

beforeEach(endStuck);

/** A mouse that counts its clicks. */
class Mouse {
  clicks = 0;
  async click(target: Locator): Promise<void> {
    this.clicks += 1;
    await target.click();
  }
}

async function drop(page: Page, name: string, text: string): Promise<void> {
  await page.evaluate(
    ([file = "", content = ""]) => {
      const dataTransfer = new DataTransfer();
      dataTransfer.items.add(new File([content], file));
      document.body.dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true }));
    },
    [name, text],
  );
}

test("a mistake is deployed, found and mended with 8 clicks", async () => {
  const id = `parcel-${Date.now()}`;
  // Fails unless the country is a text.
  const type = `type='="${id}-" + country'`;
  const model = process(id, ["send"]).replace('type="send"', type);
  await withPage("/", async (page) => {
    const mouse = new Mouse();
    const button = (name: string | RegExp) => page.getByRole("button", { name, exact: true });
    await drop(page, "parcel.bpmn", model);
    await mouse.click(button("Deploy 1 file"));
    await page.getByLabel("Variables, as JSON").fill('{"country": 49}');
    await mouse.click(button("Start an instance"));
    await page.getByText("A retry would still fail now.").waitFor();
    await mouse.click(page.getByRole("link", { name: "Home" }));
    await page.getByRole("heading", { name: "1 instance is stuck" }).waitFor();
    await picture(page, "newcomer-home");
    const cause = page.getByRole("row").filter({ hasText: `send in ${id}` });
    await mouse.click(cause.getByRole("link"));
    await mouse.click(page.getByRole("link", { name: id }));
    await mouse.click(button("Edit country"));
    await page.getByLabel("Value, as JSON").fill('"de"');
    await mouse.click(button("Save"));
    await page.getByText("A retry would succeed now.").waitFor();
    await mouse.click(button("Retry"));
    await page.getByText("continued").waitFor();
    assert.equal(mouse.clicks, 8);
  });
  assert.equal((await takeJobs(`${id}-de`)).length, 1);
});

test("a mended cause is retried for all with 2 clicks", async () => {
  const id = `invoice-${Date.now()}`;
  await deploy({ "invoice.bpmn": process(id, [`${id}-print`]) });
  for (let count = 0; count < 3; count++) await start(id);
  await failJobs(`${id}-print`, "the printer has no paper", 3);
  await withPage("/", async (page) => {
    const mouse = new Mouse();
    await page.getByRole("heading", { name: "3 instances are stuck" }).waitFor();
    await mouse.click(page.getByRole("button", { name: "Retry: the printer has no paper" }));
    await mouse.click(page.getByRole("button", { name: "Retry 3 instances" }));
    await page.getByRole("row", { name: /3 waiting for a worker/ }).waitFor();
    for (const { jobKey } of await takeJobs(`${id}-print`, 3))
      await api("POST", `/jobs/${jobKey}/completion`, {});
    await page.getByRole("row", { name: /3 continued/ }).waitFor();
    await page.getByRole("link", { name: "Home" }).click();
    await page.getByRole("heading", { name: "No open incidents" }).waitFor();
    assert.equal(mouse.clicks, 2);
  });
});
