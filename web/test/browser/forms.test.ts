import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { read, write } from "../../src/json.ts";
import { address, fitsScreen, isAccessible, type Options, picture, withPage } from "./page.ts";
import {
  button,
  complete,
  deployTask,
  field,
  hasFocus,
  newId,
  rows,
  schema,
  taskOf,
  variablesOf,
} from "./user-tasks.ts";
import { api, deploy, form, process, start } from "./world.ts";

/** Opens a new task that has a form of these components. */
async function withForm(
  components: object[],
  variables: unknown,
  use: (page: Page, instance: string) => Promise<void>,
  options: Options = {},
): Promise<void> {
  const id = await deployTask(components);
  const started = await fetch(`${address}/v2/process-instances`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: write({ processDefinitionId: id, variables }),
  });
  const { processInstanceKey: instance } = await started.json();
  const { userTaskKey } = await taskOf(instance);
  await withPage(`/tasks/${userTaskKey}?process=${id}`, (page) => use(page, instance), options);
}

const order = JSON.parse(form("order")).components;
const dateAndTime = {
  subtype: "datetime",
  dateLabel: "Day",
  timeLabel: "Time",
  timeSerializingFormat: "utc_offset",
  timeInterval: 15,
  use24h: true,
};
const required = { validate: { required: true } };
const image = {
  name: "c.svg",
  mimeType: "image/svg+xml",
  buffer: Buffer.from('<svg xmlns="http://www.w3.org/2000/svg" width="900" height="90"/>'),
};
const file = (name: string) => ({
  name,
  mimeType: "application/pdf",
  buffer: Buffer.from(`content of ${name}`),
});

test("a form shows the variables, checks its fields and completes the task", async () => {
  await withForm(order, { item: "honey", price: 12 }, async (page, instance) => {
    const item = page.getByLabel(/^Item/);
    assert.equal(await item.inputValue(), "honey");
    await picture(page, "form");
    await item.fill("");
    await button(page, "Complete task").click();
    await page.getByText("Field is required.").waitFor();
    await hasFocus(item);
    await item.fill("mead");
    await page.getByText("Field is required.").waitFor({ state: "detached" });
    await page.getByLabel("Approved").check();
    await complete(page);
    assert.deepEqual(await variablesOf(instance), {
      item: '"mead"',
      price: "12",
      approved: "true",
    });
  });
});

test("what was typed right before the completion is in it", async () => {
  await withForm(order, { item: "honey" }, async (page, instance) => {
    await page.getByLabel(/^Item/).evaluate((item: HTMLInputElement) => {
      item.value = "mead";
      item.dispatchEvent(new Event("input", { bubbles: true }));
      document.querySelector<HTMLButtonElement>(".task-actions button")?.click();
    });
    await page.getByText("Select a task").waitFor();
    assert.equal((await variablesOf(instance)).item, '"mead"');
  });
});

test("a typed date is submitted, but not without its time", async () => {
  const components = [
    field("datetime", "at", dateAndTime),
    field("expression", "copy", { expression: "=at", computeOn: "change" }),
  ];
  await withForm(components, {}, async (page, instance) => {
    await page.locator(".flatpickr-input").fill("02/03/2031");
    await page.keyboard.press("Control+Enter");
    await page.getByText("Date and time must both be entered.").waitFor();
    await hasFocus(page.locator(".flatpickr-input"));
    await page.getByLabel("Time").fill("10:30");
    await page.keyboard.press("Control+Enter");
    await page.getByText("Select a task").waitFor();
    const at = '"2031-03-02T10:30+01:00"';
    assert.deepEqual(await variablesOf(instance), { at, copy: at });
  });
});

test("a hidden variable is only sent if it was replaced", async () => {
  const components = [
    field("textfield", "hiddenIban", { ...required, defaultValue: "none" }),
    field("number", "hiddenSalary"),
    field("checkbox", "hiddenFlag"),
    field("textfield", "hiddenBank.code"),
    field("textfield", "hiddenPin"),
    field("expression", "bonus", { expression: "=hiddenSalary / 10", computeOn: "change" }),
  ];
  const variables = {
    hiddenIban: "DE02",
    hiddenSalary: 5,
    hiddenFlag: true,
    hiddenBank: { code: "1" },
    hiddenPin: "1",
  };
  await withForm(components, variables, async (page) => {
    await page.getByText("will not be set: bonus").waitFor();
    assert.equal(await page.getByText("Hidden value.").count(), 5);
    assert.ok(await page.getByLabel("hiddenBank.code").isDisabled());
    await page.getByLabel("hiddenPin").fill("new pin");
    assert.doesNotMatch(await page.evaluate(() => JSON.stringify(sessionStorage)), /new pin/);
    assert.equal(await complete(page), '{"variables":{"hiddenPin":"new pin"}}');
  });
});

test("untouched values keep their type, digits and members", async () => {
  const components = [
    field("number", "serial"),
    field("number", "typed"),
    field("textfield", "zip"),
    field("textarea", "essay"),
    field("select", "colour", { valuesExpression: '=["red"]' }),
    field("datetime", "at", dateAndTime),
    field("filepicker", "scans"),
    field("textfield", "customer.city"),
    field("expression", "twice", { expression: "=count(lines) * 2", computeOn: "change" }),
    {
      type: "dynamiclist",
      path: "lines",
      isRepeating: true,
      allowAddRemove: true,
      components: [field("number", "units")],
    },
  ];
  const big = "1234567890123456789";
  const variables =
    read(`{"serial":${big},"zip":10115,"essay":"${"a".repeat(20_000)}","colour":"teal",
    "at":"2030-01-02T03:04:05.678Z","scans":[{"documentId":"d"}],"customer":{"id":${big},"city":"Ulm"},
    "lines":[{"id":1,"units":1},{"id":${big},"units":2}]}`);
  await withForm(components, variables, async (page) => {
    assert.equal(await page.getByLabel("serial").inputValue(), big);
    assert.equal((await page.getByLabel("essay").inputValue()).length, 20_000);
    await page.getByLabel("typed").fill(big);
    await page.getByLabel("Time").press("Tab");
    await page.getByLabel("customer.city").fill("Bonn");
    await page.getByLabel("units").last().fill("1");
    await page.locator(".fjs-repeat-row-remove").first().press("Enter");
    assert.deepEqual(
      read((await complete(page)) ?? ""),
      read(
        `{"variables":{"customer":{"id":${big},"city":"Bonn"},"lines":[{"id":${big},"units":1}],"typed":${big},"twice":2}}`,
      ),
    );
  });
});

test("variables that changed while the form was open are not overwritten", async () => {
  const components = ["customer.city", "note", "late"].map((key) => field("textfield", key));
  await withForm(components, { customer: { city: "Ulm", level: 1 } }, async (page, instance) => {
    await page.getByLabel("customer.city").fill("Bonn");
    await page.getByLabel("note").fill("kept");
    const variables = { customer: { city: "Ulm", level: 2 }, late: "set by a worker" };
    await api("PUT", `/element-instances/${instance}/variables`, { variables });
    await button(page, "Complete task").click();
    await page.getByText("changed while it was open").waitFor();
    await page.getByText("enter your changes to them again: customer").waitFor();
    await page.getByLabel("customer.city").fill("Bonn");
    assert.equal(
      await complete(page),
      '{"variables":{"customer":{"city":"Bonn","level":2},"note":"kept"}}',
    );
  });
});

test("files are uploaded, and a failed upload leaves the task open", async () => {
  const components = [
    field("filepicker", "claim.scans", { multiple: true }),
    field("number", "total"),
  ];
  const use = async (page: Page, instance: string) => {
    await page.locator("input[type=file]").setInputFiles([file('ä "1".pdf'), file("b.pdf"), image]);
    await button(page, "Back to list").click();
    await rows(page).click();
    await page.getByText("3 files selected").waitFor();
    await page.route("**/v2/documents", (route) => route.abort(), { times: 1 });
    await button(page, "Complete task").click();
    await page.getByText("could not be uploaded").waitFor();
    await picture(page, "form-upload");
    await fitsScreen(page);
    await isAccessible(page);
    assert.equal((await taskOf(instance)).state, "CREATED");
    await complete(page);

    const { scans } = JSON.parse((await variablesOf(instance)).claim ?? "");
    assert.equal(scans[0].metadata.fileName, 'ä "1".pdf');
    assert.equal(scans[0].metadata.contentType, "application/pdf");
    const id = await deployTask([{ type: "documentPreview", dataSource: "=scans" }]);
    await page.goto(`/tasks/${(await taskOf(await start(id, { scans }))).userTaskKey}`);
    const width = await page
      .locator(".image-preview img")
      .evaluate((one: HTMLImageElement) => one.decode().then(() => one.naturalWidth));
    assert.equal(width, 900);
    await fitsScreen(page);
    for (const link of [
      button(page, "Download b.pdf"),
      page.getByRole("link", { name: "b.pdf", exact: true }),
    ]) {
      const [download] = await Promise.all([page.waitForEvent("download"), link.click()]);
      assert.equal(await readFile(await download.path(), "utf8"), "content of b.pdf");
    }
  };
  await withForm(components, {}, use, { width: 390, colours: "dark" });
});

test("variables in templates stay text", async () => {
  const name = "<img src=x onerror=alert(1)> [link](/x) *a* `b` | www.example.test &amp;";
  const templates = [
    "**{{name}}**",
    "`{{name}}`",
    "=name",
    '="**" + name + "**"',
    "{{#loop names}}{{this}}{{/loop}}",
  ];
  const components = [
    ...templates.map((text) => ({ type: "text", text })),
    { type: "html", content: "<p>{{name}}</p>" },
    { type: "text", text: "[Order]({{url}})" },
    field("textfield", "note", { label: "{{name}}" }),
  ];
  const url = `${address}/orders?a=1&b=(2)`;
  await withForm(components, { name, names: [name], url }, async (page) => {
    const shown = page.locator(".fjs-form-field-text, .fjs-form-field-html");
    await page.getByLabel(name).waitFor();
    const texts = (await shown.allTextContents()).map((text) => text.trim());
    assert.deepEqual(texts, [...Array(6).fill(name), "Order"]);
    assert.equal(await shown.locator("img, em").count(), 0);
    assert.equal(await shown.locator("strong").count(), 2);
    assert.equal(await shown.locator("a").getAttribute("href"), url);
  });
});

test("a start form uploads files, and copies no hidden variable", async () => {
  const id = newId();
  const model = process(id, [`${id}-work`]).replace(
    '<bpmn:startEvent id="start"/>',
    `<bpmn:startEvent id="start"><bpmn:extensionElements><zeebe:formDefinition formId="${id}"/></bpmn:extensionElements></bpmn:startEvent>`,
  );
  const components = [
    field("textfield", "hiddenIban"),
    field("textfield", "city"),
    field("filepicker", "scans"),
  ];
  await deploy({ "start.form": schema(id, components), "start.bpmn": model });
  const earlier = await start(id, { hiddenIban: "DE02", city: "Ulm", extra: 1 });
  await withPage(`/processes/${id}`, async (page) => {
    await button(page, "Start an instance").click();
    await page.getByLabel("Copy variables from").selectOption(earlier);
    await page.getByText("Hidden variables are not copied: hiddenIban").waitFor();
    await page.getByText("are sent too: extra").waitFor();
    await page.getByLabel("city").fill("Bonn");
    await deploy({ "start.bpmn": model.replaceAll("-work", "-other") });
    await page.getByText("A newer version is deployed.").waitFor();
    await button(page, "Use JSON").click();
    assert.deepEqual(JSON.parse(await page.getByLabel("Variables, as JSON").inputValue()), {
      city: "Bonn",
      extra: 1,
    });
    await page.getByLabel("Variables, as JSON").fill('{"city":"Kiel","extra":2}');
    await button(page, "Use the form").click();
    await page.getByRole("textbox", { name: "city", exact: true }).waitFor();
    await page.locator("input[type=file]").setInputFiles(file("a.pdf"));
    await page.getByLabel("Business ID (optional)").fill(id);
    const request = page.waitForRequest("**/v2/process-instances");
    await page.locator(".finish .primary").click();
    const { variables, businessId } = (await request).postDataJSON();
    assert.deepEqual(
      [variables.hiddenIban, variables.city, variables.scans[0].metadata.fileName, businessId],
      [undefined, "Kiel", "a.pdf", id],
    );
    assert.equal(variables.extra, 2);
    await page.getByRole("heading", { name: /Running/, level: 1 }).waitFor();
  });
});

const options = (...values: string[]) => ({
  values: values.map((value) => ({ label: value, value })),
});
const sent = async (page: Page) => JSON.parse((await complete(page)) ?? "").variables;

test("rows keep their own values, and a new row inherits none", async () => {
  const components = [
    field("number", "units"),
    field("select", "kind", options("a")),
    field("textfield", "account", { conditional: { hide: "=true" } }),
  ];
  const list = {
    type: "dynamiclist",
    path: "items",
    isRepeating: true,
    allowAddRemove: true,
    components,
  };
  const items = [1, 2].map((n) => ({ units: 1, kind: `old ${n}`, account: n }));
  await withForm([list], { items }, async (page) => {
    await button(page, "Remove list item 1").press("Enter");
    await button(page, "Discard draft").waitFor();
    await page.reload();
    await button(page, "Add new").click();
    await page.getByLabel("units").nth(1).fill("1");
    assert.deepEqual(await sent(page), { items: [items[1], { units: 1, kind: null }] });
  });
});

test("a typed number is the amount or an error", async () => {
  const components = [field("number", "price"), field("number", "units", { decimalDigits: 0 })];
  await withForm(components, {}, async (page) => {
    const units = page.getByLabel("units");
    await page.getByLabel("price").pressSequentially("1,250.50");
    for (const [text, error] of [
      ["5,000", "without thousands separators"],
      ["1.5", "to be an integer"],
    ] as const) {
      await units.clear();
      await units.pressSequentially(text);
      await button(page, "Complete task").click();
      await hasFocus(units);
      await page.getByText(error).waitFor();
      assert.equal(await units.inputValue(), text);
    }
    await units.fill("5000");
    for (const key of ["ArrowUp", "ArrowUp", "ArrowUp", "ArrowDown"]) await units.press(key);
    assert.deepEqual(await sent(page), { price: 1250.5, units: 5002 });
  });
});

test("a typed date or time is read exactly or is an error", async () => {
  const at = field("datetime", "at", { ...dateAndTime, timeSerializingFormat: "utc_normalized" });
  await withForm(
    [at],
    { at: "2030-01-01T09:00Z" },
    async (page) => {
      const [day, time] = [page.locator(".flatpickr-input"), page.getByLabel("Time")];
      for (const [input, text, error] of [
        [time, "25:00", "Enter a valid time"],
        [time, "10:07", "steps of 15 minutes"],
        [day, "30/02/2031", "Enter a valid date"],
        [day, "1850-01-01", "before 1900"],
      ] as const) {
        await input.fill(text);
        await page.keyboard.press("Control+Enter");
        await page.getByText(error).waitFor();
        await hasFocus(day);
        assert.equal(await input.inputValue(), text);
      }
      await picture(page, "form-date");
      await day.fill("2031-12-24");
      await time.fill("7 pm");
      await time.blur();
      assert.deepEqual(await sent(page), { at: "2031-12-24T18:00Z" });
    },
    { width: 390, colours: "dark" },
  );
});

test("a date and a time are kept however quickly they follow each other", async () => {
  const delays = [0, 1, 2, 3, 4];
  const each = (value: string) => Object.fromEntries(delays.map((delay) => [`at${delay}`, value]));
  const components = delays.map((delay) => field("datetime", `at${delay}`, dateAndTime));
  await withForm(components, each("2030-01-01T09:00+01:00"), async (page) => {
    await page.waitForFunction(
      () => document.querySelector<HTMLInputElement>(".flatpickr-input")?.value,
    );
    await page.locator(".fjs-form-field-datetime").evaluateAll(async (fields) => {
      for (const [delay, one] of fields.entries()) {
        for (const [part, text] of [
          ["date", "2031-12-24"],
          ["time", "19:00"],
        ]) {
          const input = one.querySelector(`[id$=-${part}]`) as HTMLInputElement;
          input.focus();
          input.select();
          document.execCommand("insertText", false, text);
          await new Promise((done) => setTimeout(done));
          input.blur();
          for (let frame = 0; frame < delay; frame++) await new Promise(requestAnimationFrame);
          await new Promise((done) => setTimeout(done));
        }
      }
    });
    assert.deepEqual(await sent(page), each("2031-12-24T19:00+01:00"));
  });
});

test("changes of the variables that a form shows or sets are named", async () => {
  const components = [
    { type: "text", text: "Approve {{amount}}" },
    field("number", "fee"),
    field("textfield", "hiddenPin"),
  ];
  await withForm(components, { amount: 100, fee: 1, hiddenPin: "1" }, async (page, instance) => {
    const set = (variables: object) =>
      api("PUT", `/element-instances/${instance}/variables`, { variables });
    await page.getByLabel("fee").fill("2");
    await set({ amount: 200, fee: 9 });
    await page.reload();
    await page.getByText("again: fee (you entered 2)").waitFor();
    await page.getByText("since your draft: amount").waitFor();
    assert.equal(await page.getByLabel("fee").inputValue(), "9");
    await set({ amount: 99999, hiddenPin: "2", unrelated: 1 });
    await button(page, "Complete task").click();
    await page.getByText("while it was open: amount, hiddenPin.").waitFor();
    await page.getByText("Approve 99999").waitFor();
    await picture(page, "form-conflict");
    assert.deepEqual(await sent(page), {});
  });
});

test("selections keep stored values that are not among their options", async () => {
  const components = [
    field("checklist", "checks", options("red", "blue")),
    field("taglist", "tags", {
      valuesExpression: '=["a"]',
      conditional: { hide: "=count(checks) < 2" },
    }),
  ];
  await withForm(components, { checks: ["red", "old"], tags: ["a", "old"] }, async (page) => {
    await page.getByLabel("blue").check();
    await button(page, "Remove tag").nth(1).waitFor({ state: "detached" });
    await button(page, "Remove tag").click();
    assert.deepEqual(await sent(page), { checks: ["red", "blue", "old"], tags: ["old"] });
  });
});

test("files survive a condition, and a reload names the lost ones", async () => {
  const components = [
    field("checkbox", "omit"),
    field("filepicker", "scan", { conditional: { hide: "=omit" } }),
  ];
  await withForm(components, {}, async (page) => {
    await page.locator("input[type=file]").setInputFiles(file("a.pdf"));
    await page.reload();
    await page.getByText("Add these again: a.pdf").waitFor();
    await page.locator("input[type=file]").setInputFiles(file("b.pdf"));
    await page.getByLabel("omit").check();
    await button(page, "Browse").waitFor({ state: "detached" });
    await page.getByLabel("omit").uncheck();
    assert.equal((await sent(page)).scan[0].metadata.fileName, "b.pdf");
  });
});

test("expressions copy long numbers, and say what they cannot read", async () => {
  const expressions = { copy: "=id", nested: "={n: [id]}", text: "=string(id)", twice: "=id * 2" };
  const components = [
    ...Object.entries(expressions).map(([key, expression]) =>
      field("expression", key, { expression, computeOn: "change" }),
    ),
    { type: "text", text: "Pay to {{hiddenIban}}" },
  ];
  const id = "9007199254740993";
  await withForm(components, { id: read(id), hiddenIban: "DE02" }, async (page) => {
    await page.getByText("Pay to (hidden value)").waitFor();
    await page.getByText("may be incomplete: hiddenIban").waitFor();
    await button(page, "Complete task").click();
    await page.getByText("more than 15 digits: twice.").waitFor();
    assert.equal(
      await complete(page),
      `{"variables":{"copy":${id},"nested":{"n":[${id}]},"text":"${id}"}}`,
    );
  });
});

test("an expression that reads other expressions is up to date", async () => {
  const expressions = { all: "=[net, total]", total: "=net + tax", tax: "=net / 5", n: "=n + 1" };
  const components = Object.entries(expressions).map(([key, expression]) =>
    field("expression", key, { expression, computeOn: "change" }),
  );
  const variables = { net: 100, tax: 1, n: 1 };
  await withForm([...components, { type: "text", text: "Sums" }], variables, async (page) => {
    await page.getByText("Sums").waitFor();
    assert.deepEqual(await sent(page), { all: [100, 120], total: 120, tax: 20, n: 2 });
  });
});

test("expressions copy long decimals, and still compare them", async () => {
  const components = Object.entries({ copy: "=rate", again: "=copy", low: "=rate < 1" }).map(
    ([key, expression]) => field("expression", key, { expression, computeOn: "change" }),
  );
  const rate = "0.12345678901234567890123";
  await withForm(
    [...components, { type: "text", text: "Rates" }],
    { rate: read(rate) },
    async (page) => {
      await page.getByText("Rates").waitFor();
      assert.equal(
        await complete(page),
        `{"variables":{"copy":${rate},"again":${rate},"low":true}}`,
      );
    },
  );
});

test("a form of an earlier Modeler, with a list as its path, is shown", async () => {
  await withForm(
    [{ type: "text", text: "Hello", path: [] }, field("textfield", "verdict")],
    {},
    async (page) => {
      await page.getByLabel("verdict").fill("fine");
      assert.deepEqual(await sent(page), { verdict: "fine" });
    },
  );
});

test("a task whose form cannot be displayed takes JSON", async () => {
  await withForm([field("no-such-component", "verdict")], {}, async (page) => {
    await page.getByText("The form cannot be displayed").waitFor();
    await page.getByLabel("Variables to set").fill('{"verdict": 1}');
    assert.deepEqual(await sent(page), { verdict: 1 });
  });
});

test("a field that an input mapping has filled is passed on untouched", async () => {
  const mapping =
    '<zeebe:ioMapping><zeebe:input source="=7" target="fee"/><zeebe:input source="=8" target="other"/></zeebe:ioMapping>';
  const instance = await start(
    await deployTask([field("number", "fee")], `<zeebe:userTask/>${mapping}`),
  );
  await withPage(`/tasks/${(await taskOf(instance)).userTaskKey}`, async (page) => {
    await page.getByLabel("fee").waitFor();
    await complete(page);
    assert.deepEqual(await variablesOf(instance), { fee: "7" });
  });
});
