// Forms, cluster variables, the audit log, and the choosers above the instances.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import { withPage } from "./page.ts";
import { button, newId } from "./user-tasks.ts";
import { api, approver, deploy, failJobs, form, process, start } from "./world.ts";

test("instances are chosen by process, state and element, and changes are audited", async () => {
  const id = newId();
  await deploy({ "chosen.bpmn": process(id, [`${id}-a`, "later"]) });
  const key = await start(id);
  await failJobs(`${id}-a`, "out of wax");
  await start(id);
  await withPage("/instances", async (page) => {
    await page.getByRole("combobox", { name: "Process" }).selectOption(id);
    await button(page, "Incident 1").click();
    await page.getByText("1 result").waitFor();
    await page.locator('[data-element-id="later"]').click();
    await button(page, "Running 0").waitFor();
    assert.equal(new URL(page.url()).search, `?process=${id}&state=incident&element=later`);

    await api("POST", `/process-instances/${key}/cancellation`, {});
    await page.goto(`/audit?instance=${key}`);
    const entries = page.getByRole("row", { name: key });
    await entries.nth(1).waitFor();
    await page.getByLabel("Operation").selectOption("Cancel");
    await entries.nth(1).waitFor({ state: "detached" });
    assert.match(await entries.innerText(), new RegExp(`Cancel process instance.*${key}`, "s"));
  });
});

test("a process, a decision and a form are downloaded as deployed", async () => {
  const id = newId();
  const files = {
    "mine.bpmn": process(id, ["a"]),
    [`${id}-graph.dmn`]: approver(id),
    [`${id}.form`]: form(id),
  };
  await deploy(files);
  await withPage(`/forms?q=${id}`, async (page) => {
    await page.getByRole("link", { name: id }).waitFor();
    for (const view of ["processes", "decisions", "forms"]) {
      await page.goto(`/${view}/${id}`);
      await button(page, "Download…").click();
      const [file] = await Promise.all([
        page.waitForEvent("download"),
        button(page, "Download").click(),
      ]);
      assert.equal(await readFile(await file.path(), "utf8"), files[file.suggestedFilename()]);
    }
    await page.getByLabel("Price").waitFor();
  });
});

test("a cluster variable keeps its digits, and is not overwritten unseen", async () => {
  const name = `limit${Date.now()}`;
  await withPage(`/variables?q=${name}`, async (page) => {
    const value = page.getByLabel("Value, as JSON");
    await button(page, "Create variable").click();
    await page.getByRole("dialog").getByLabel("Name").fill(name);
    await value.fill("1");
    await button(page, "Create").click();
    await button(page, name).click();
    await value.fill("9007199254740993");
    await api("PUT", `/cluster-variables/global/${name}`, { value: 2 });
    await button(page, "Save").click();
    await page.getByText("Save again to overwrite it").waitFor();
    await button(page, "Save").click();
    await page.getByRole("cell", { name: "9007199254740993" }).waitFor();
    await button(page, `Delete ${name}`).click();
    await button(page, "Delete variable").click();
    await page.getByText("No cluster variables match").waitFor();
  });
});
