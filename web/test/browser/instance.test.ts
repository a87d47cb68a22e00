import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { picture, withPage } from "./page.ts";
import { api, deploy, failJobs, process, start, takeJobs } from "./world.ts";

interface Answer {
  items: { elementId: string; state: string; value: string }[];
}

/** Ids of the elements where an instance is. */
async function placesOf(instance: string): Promise<string[]> {
  const filter = { processInstanceKey: instance, state: "ACTIVE" };
  const { items } = await api<Answer>("POST", "/element-instances/search", { filter });
  return items.map((item) => item.elementId).sort();
}

const drawn = (page: Page) => page.locator(".djs-container .djs-element").first().waitFor();
const shape = (page: Page, id: string) =>
  page.locator(`[data-element-id="${id}"] .djs-hit`).first();

test("an instance shows what it waits for and what it has done", async () => {
  await deploy({ "told.bpmn": process("told", ["told-check", "told-pay"]) });
  const instance = await start("told", { amount: 250 });
  const [job] = await takeJobs("told-check");
  await api("POST", `/jobs/${job?.jobKey}/completion`, { variables: { amount: 300 } });
  for (const colours of ["light", "dark"] as const) {
    await withPage(
      `/instances/${instance}`,
      async (page) => {
        await drawn(page);
        const elements = page.getByRole("region", { name: "Instance history" });
        await elements.getByText(/waits for a worker of job type told-pay/).waitFor();
        await page.getByRole("button", { name: "amount", exact: true }).click();
        await page.getByText("Previous", { exact: true }).waitFor();
        await page.getByRole("cell", { name: "250" }).waitFor();
        await picture(page, `instance-${colours}`);
        await page.getByRole("button", { name: "Jobs" }).click();
        await page.getByText("Completed").first().waitFor();
      },
      { colours },
    );
  }
});

test("diagram and list choose the same element", async () => {
  await deploy({ "chosen.bpmn": process("chosen", ["chosen-a", "chosen-b"]) });
  const instance = await start(
    "chosen",
    Object.fromEntries(Array.from({ length: 30 }, (_, at) => [`v${at + 10}`, at])),
  );
  await withPage(`/instances/${instance}`, async (page) => {
    await drawn(page);
    const history = () => page.getByRole("heading", { name: "Instance history" }).boundingBox();
    const last = page.getByRole("button", { name: "v39", exact: true });
    await last.scrollIntoViewIfNeeded();
    assert.equal(await page.evaluate(() => scrollY), 0);
    assert.ok(((await history())?.y ?? 0) > 300, "only the variables have scrolled");
    await shape(page, "chosen-a").click();
    await page.waitForFunction(() => document.querySelector(".pane:last-child")?.scrollTop === 0);
    const pick = page.locator("button.pick", { hasText: "chosen-a" });
    await page.locator(".row[data-selected]", { hasText: "chosen-a" }).waitFor();
    assert.equal(await pick.getAttribute("aria-pressed"), "true");
    await page.locator("button.pick", { hasText: "start" }).focus();
    await page.keyboard.press("Enter");
    await page.locator('.selected[data-element-id="start"]').waitFor();
    await page.keyboard.press("ArrowDown");
    await page.keyboard.press("Enter");
    await page.locator('.selected[data-element-id="chosen-a"]').waitFor();
  });
});

test("an instance with 20,000 elements opens like a small one", async () => {
  const repeated =
    '<bpmn:multiInstanceLoopCharacteristics><bpmn:extensionElements><zeebe:loopCharacteristics inputCollection="=for i in 1..7000 return i"/></bpmn:extensionElements></bpmn:multiInstanceLoopCharacteristics>';
  const inside =
    '<bpmn:startEvent id="in"/><bpmn:sequenceFlow id="go" sourceRef="in" targetRef="many-send"/><bpmn:serviceTask id="many-send"><bpmn:extensionElements><zeebe:taskDefinition type="many-send"/></bpmn:extensionElements></bpmn:serviceTask>';
  const each = `<bpmn:subProcess id="many-each" name="Each">${repeated}${inside}</bpmn:subProcess>`;
  const plain = process("many", ["many-each"]);
  await deploy({ "many.bpmn": plain.replace(/<bpmn:serviceTask.*?<\/bpmn:serviceTask>/, each) });
  const instance = await start("many");
  await withPage(`/instances/${instance}`, async (page) => {
    // The page says that its data is old until the index has them all.
    await page.getByText("7,000").first().waitFor({ timeout: 60_000 });
    const rows = page.locator(".elements .row");
    assert.ok((await rows.count()) < 100, "only the newest elements are drawn");
    await page.getByRole("button", { name: "Show earlier elements (6,950)" }).click();
    await page.getByRole("button", { name: "Show earlier elements (6,850)" }).waitFor();
    await page.locator("button.pick", { hasText: "6851" }).waitFor();
  });
});

test("a retry says what has come of it", async () => {
  await deploy({ "stuck.bpmn": process("stuck", ["stuck-pay"]) });
  const instance = await start("stuck");
  await failJobs("stuck-pay", "card is empty");
  await withPage(`/instances/${instance}`, async (page) => {
    await page.getByText("card is empty").first().waitFor();
    await picture(page, "instance-stuck");
    await page.getByRole("button", { name: "Retry" }).click();
    await page.getByText("waits for a worker of job type stuck-pay").first().waitFor();
    await failJobs("stuck-pay", "card is gone");
    await page.getByText("failed again: card is gone").waitFor();
    await page.getByLabel(/up to/).fill("3");
    await page.keyboard.press("Enter");
    const [job] = await takeJobs("stuck-pay");
    await api("POST", `/jobs/${job?.jobKey}/completion`, {});
    await page.getByText("continued").waitFor();
  });
});

test("the engine says whether a retry would help now", async () => {
  const input =
    '<zeebe:ioMapping><zeebe:input source="=assert(item, item != null)" target="next"/></zeebe:ioMapping>';
  const plain = process("lacking", ["lacking-a"]);
  const strict = plain.replace("<zeebe:taskDefinition", `${input}<zeebe:taskDefinition`);
  await deploy({ "lacking.bpmn": strict });
  const instance = await start("lacking");
  await withPage(`/instances/${instance}`, async (page) => {
    await page.getByText("A retry would still fail now.").waitFor();
    await page.getByRole("button", { name: "Add variable" }).click();
    await page.getByLabel("Name").fill("item");
    await page.getByLabel("Value, as JSON").fill("5");
    await page.getByRole("button", { name: "Save", exact: true }).click();
    await page.getByText("A retry would succeed now.").waitFor();
    await picture(page, "instance-mended");
    await page.getByRole("button", { name: "Retry" }).click();
    await page.getByText("continued").waitFor();
  });
});

test("a token is moved on the diagram, or by keyboard", async () => {
  await deploy({ "moved.bpmn": process("moved", ["moved-a", "moved-b", "moved-c"]) });
  const instance = await start("moved");
  await withPage(`/instances/${instance}`, async (page) => {
    await drawn(page);
    await page.getByRole("button", { name: "Move token" }).click();
    await shape(page, "moved-b").click();
    await page.getByText("Then waits for job moved-b").waitFor();
    await picture(page, "move");
    await page.getByRole("button", { name: "Move", exact: true }).click();
    await page.getByText(/waits for a worker of job type moved-b/).waitFor();
    assert.deepEqual(await placesOf(instance), ["moved-b"]);
    await page.getByRole("button", { name: "Move token" }).press("Enter");
    await page.getByRole("combobox", { name: "From" }).selectOption("moved-b");
    await page.getByRole("combobox", { name: "To" }).selectOption("moved-c");
    await page.getByRole("button", { name: "Move", exact: true }).press("Enter");
    await page.getByText(/waits for a worker of job type moved-c/).waitFor();
  });
  assert.deepEqual(await placesOf(instance), ["moved-c"]);
});

test("a variable is changed, and wrong JSON is named", async () => {
  await deploy({ "varied.bpmn": process("varied", ["varied-a"]) });
  const instance = await start("varied", { name: "Ada" });
  await withPage(`/instances/${instance}`, async (page) => {
    await page.getByRole("button", { name: "Edit name" }).press("Enter");
    const value = page.getByLabel("Value, as JSON");
    await value.fill("Bob");
    await page.getByText('A string needs quotation marks: "Bob"').waitFor();
    assert.ok(await page.getByRole("button", { name: "Save", exact: true }).isDisabled());
    await value.fill('"<b>Bob</b>"');
    await page.getByRole("button", { name: "Save", exact: true }).press("Enter");
    await page.getByText('"<b>Bob</b>"').waitFor();
  });
});

test("all earlier values of a variable can be read, and each to its end", async () => {
  await deploy({ "earlier.bpmn": process("earlier", ["earlier-a"]) });
  const instance = await start("earlier", { note: `${"honey ".repeat(2000)}the end` });
  for (let note = 0; note < 51; note++) {
    await api("PUT", `/element-instances/${instance}/variables`, { variables: { note } });
  }
  await withPage(`/instances/${instance}`, async (page) => {
    await page.getByRole("button", { name: "note", exact: true }).click();
    await page.getByRole("button", { name: "Show earlier values (1)" }).click();
    await page.getByRole("button", { name: "Show full value" }).click();
    await page.getByText("the end").waitFor();
    await picture(page, "earlier");
  });
});

test("an instance goes on in the next version", async () => {
  await deploy({ "grown.bpmn": process("grown", ["grown-a"]) });
  const instance = await start("grown");
  await deploy({ "grown.bpmn": process("grown", ["grown-a", "grown-b"]) });
  await withPage(`/instances/${instance}`, async (page) => {
    await drawn(page);
    await page.getByRole("button", { name: "Migrate" }).click();
    await page.getByText("same id").waitFor();
    await page.getByText(/Migrates: /).waitFor();
    await picture(page, "migrate");
    await page.getByRole("dialog").getByRole("button", { name: "Migrate" }).click();
    await shape(page, "grown-b").waitFor();
  });
});

test("an instance is cancelled after a look at what ends", async () => {
  await deploy({ "ended.bpmn": process("ended", ["ended-a"]) });
  const instance = await start("ended");
  await withPage(`/instances/${instance}`, async (page) => {
    await page.getByRole("button", { name: "Cancel instance" }).press("Enter");
    await page.getByText("No longer waits for job ended-a").waitFor();
    await page.getByRole("dialog").getByRole("button", { name: "Cancel instance" }).press("Enter");
    await page.getByRole("heading", { name: /Cancelled/ }).waitFor();
  });
});

test("the placeholder of a hidden variable cannot be saved", async () => {
  await deploy({ "masked.bpmn": process("masked", ["masked-a"]) });
  const instance = await start("masked", { hiddenIban: "DE02" });
  await withPage(`/instances/${instance}`, async (page) => {
    await page.getByRole("cell", { name: "Hidden", exact: true }).waitFor();
    await page.getByRole("button", { name: "Edit hiddenIban" }).click();
    await page.getByText("The current value is hidden").waitFor();
    const value = page.locator("dialog textarea:enabled");
    const save = page.getByRole("button", { name: "Save" });
    assert.equal(await value.inputValue(), "");
    assert.ok(await save.isDisabled());
    await value.fill('"DE03"');
    await save.click();
    await page.getByRole("dialog").waitFor({ state: "detached" });
  });
  assert.match(JSON.stringify(await takeJobs("masked-a")), /"hiddenIban":"DE03"/);
});
