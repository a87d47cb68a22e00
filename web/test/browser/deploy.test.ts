import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { fitsScreen, picture, withPage } from "./page.ts";
import { api, deploy, process, start } from "./world.ts";

const file = (name: string, text: string) => ({
  name,
  mimeType: "application/xml",
  buffer: Buffer.from(text),
});

test("what is refused is marked; mended, it is deployed and started", async () => {
  const good = process("dropped", ["dropped-a"]);
  const bad = good.replace('type="dropped-a"', 'type=""');
  await withPage("/deploy", async (page) => {
    await page.locator("input[type=file]").setInputFiles(file("dropped.bpmn", bad));
    await page.getByRole("button", { name: "Deploy 1 file" }).click();
    await page.getByText(/Nothing was deployed/).waitFor();
    await page.locator('.is-stuck[data-element-id="dropped-a"]').waitFor();
    await picture(page, "refused");
    await page.locator("input[type=file]").setInputFiles(file("dropped.bpmn", good));
    await page.getByRole("button", { name: "Deploy 1 file" }).press("Enter");
    await page.getByLabel("Variables, as JSON").fill('{"item": "honey"}');
    await picture(page, "deployed");
    await page.getByRole("button", { name: "Start an instance" }).press("Enter");
    await page.getByRole("cell", { name: '"honey"' }).waitFor();
  });
});

test("a file can be dropped on any view", async () => {
  await withPage("/processes", async (page) => {
    const text = process("fallen", ["fallen-a"]);
    await page.evaluate((content) => {
      const dataTransfer = new DataTransfer();
      dataTransfer.items.add(new File([content], "fallen.bpmn"));
      document.body.dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true }));
    }, text);
    await page.getByRole("heading", { name: "fallen.bpmn" }).waitFor();
    assert.equal(new URL(page.url()).pathname, "/deploy");
  });
});

test("a process shows where its instances are", async () => {
  await deploy({ "spread.bpmn": process("spread", ["spread-a"]) });
  await start("spread");
  await start("spread");
  await deploy({ "spread.bpmn": process("spread", ["spread-a", "spread-b"]) });
  await withPage("/processes/spread?version=1", async (page) => {
    await page.locator('.is-running[data-element-id="spread-a"]').waitFor();
    await picture(page, "process");
    await page
      .getByRole("region", { name: "Active elements" })
      .getByRole("link", { name: "2", exact: true })
      .click();
    await page.getByRole("heading", { name: /nstances/ }).waitFor();
    const { searchParams } = new URL(page.url());
    assert.equal(searchParams.get("waiting"), "spread-a");
  });
});

test("all problems are shown at once, and a file keeps its encoding", async () => {
  const good = process("encoded", ["encoded-a"])
    .replace("UTF-8", "ISO-8859-1")
    .replace('name="encoded"', 'name="Prüfung"');
  const timer =
    "<bpmn:timerEventDefinition><bpmn:timeDuration>soon</bpmn:timeDuration></bpmn:timerEventDefinition>";
  const bad = good
    .replace('type="encoded-a"', 'type=""')
    .replace(
      '<bpmn:endEvent id="end"/>',
      `<bpmn:intermediateCatchEvent id="end">${timer}</bpmn:intermediateCatchEvent>`,
    );
  const use = async (page: Page) => {
    for (const [text, result] of [
      [bad, "there are 2 problems"],
      [good, "Variables, as JSON"],
    ] as const) {
      const buffer = Buffer.from(text, "latin1");
      await page.locator("input[type=file]").setInputFiles({ ...file("encoded.bpmn", ""), buffer });
      await page.getByRole("button", { name: "Deploy 1 file" }).click();
      await page.getByText(result).waitFor();
      await fitsScreen(page);
    }
  };
  await withPage("/deploy", use, { width: 390 });
  const filter = { processDefinitionId: "encoded" };
  const { items } = await api<{ items: { name: string }[] }>(
    "POST",
    "/process-definitions/search",
    { filter },
  );
  assert.equal(items[0]?.name, "Prüfung");
});
