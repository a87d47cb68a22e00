// Playing a model through by hand, evaluating expressions, and deleting what was tried.

import assert from "node:assert/strict";
import { test } from "node:test";
import { chain, deployModel, task } from "./models.ts";
import { picture, withPage } from "./page.ts";
import { button, newId } from "./user-tasks.ts";
import { api, approver, deploy, process, start } from "./world.ts";

const events = (
  id: string,
) => `<definitions xmlns="http://www.omg.org/spec/BPMN/20100524/MODEL" xmlns:zeebe="http://camunda.org/schema/zeebe/1.0" id="d" targetNamespace="test">
<message id="opening" name="${id}-opened"/><signal id="bell" name="${id}-rung"/>
<message id="payment" name="${id}-paid"><extensionElements><zeebe:subscription correlationKey="=order"/></extensionElements></message>
<process id="${id}" isExecutable="true">
<startEvent id="start"><messageEventDefinition messageRef="opening"/></startEvent>
<receiveTask id="pay" messageRef="payment"/>
<intermediateCatchEvent id="ring"><signalEventDefinition signalRef="bell"/></intermediateCatchEvent>
${task(`${id}-pack`)}${task(`${id}-refund`)}
<boundaryEvent id="broken" attachedToRef="${id}-pack"><errorEventDefinition/></boundaryEvent>
${chain("start", "pay", "ring", `${id}-pack`)}${chain("broken", `${id}-refund`)}
</process></definitions>`;

test("each start event and wait has its action, with name and key filled in", async () => {
  const id = newId();
  await deploy({ "events.bpmn": events(id) });
  await withPage(`/processes/${id}?start=1`, async (page) => {
    const act = async (label: string, fields: Record<string, string> = {}) => {
      await button(page, `${label}…`).click();
      for (const [name, value] of Object.entries(fields))
        await page.getByRole("dialog").getByLabel(name).fill(value);
      await picture(page, `play-${label.replace(" ", "-")}`);
      await button(page, label).click();
      await page.getByRole("dialog").waitFor({ state: "detached" });
    };
    await act("Send message", { "Variables, as JSON": '{"order": "A-1"}' });
    await page.locator(".why", { hasText: `${id}-paid` }).waitFor();
    await act("Send message");
    await act("Broadcast signal");
    await act("Throw error", { "Error code": "BROKEN" });
    await page.locator(".why", { hasText: `${id}-refund` }).waitFor();
    await act("Fail job", { "Error message": "The till is empty" });
    await page.getByRole("region", { name: "Incidents" }).getByText("The till is empty").waitFor();
    await api(
      "POST",
      `/process-instances/${new URL(page.url()).pathname.split("/")[2]}/cancellation`,
      {},
    );
  });
});

test("a gateway shows the values that it read, and expressions the latest ones", async () => {
  const id = newId();
  const flow = (to: string, condition: string) =>
    `<sequenceFlow id="to-${to}" sourceRef="fork" targetRef="${to}"><conditionExpression>${condition}</conditionExpression></sequenceFlow>`;
  const flows = [
    flow(`${id}-a`, "=amount > 100 and late = null"),
    flow(`${id}-b`, '=hiddenPin = "1"'),
  ];
  await deployModel(
    id,
    '<exclusiveGateway id="fork"/>',
    task(`${id}-a`),
    task(`${id}-b`),
    chain("start", "fork"),
    ...flows,
  );
  const key = await start(id, { amount: 120, hiddenPin: "4711" });
  await withPage(`/instances/${key}?element=fork&show=feel`, async (page) => {
    await api("PUT", `/element-instances/${key}/variables`, { variables: { amount: 5, late: 1 } });
    const values = page.getByRole("region", { name: "Properties" }).locator("dl").nth(1);
    await values.getByText("(set later)").waitFor();
    assert.deepEqual((await values.locator("code").allInnerTexts()).sort(), [
      "120",
      "Hidden",
      "null",
    ]);
    const evaluate = async (source: string, result: string) => {
      await page.getByLabel("Expression", { exact: true }).fill(source);
      await button(page, "Evaluate").click();
      await page.getByRole("region", { name: "Data" }).getByText(result).first().waitFor();
    };
    await evaluate("hiddenPin", "these hidden variables: hiddenPin");
    await evaluate("amount + 12345678901234567890", "12345678901234567895");
    await picture(page, "play-gateway");
  });
});

test("a gateway in a loop does not attribute flows or values to the wrong pass", async () => {
  const id = newId();
  await deployModel(
    id,
    '<exclusiveGateway id="fork" default="fork_end"/><endEvent id="end"/>',
    '<intermediateCatchEvent id="add"><extensionElements><zeebe:ioMapping><zeebe:output source="=x + 1" target="x"/></zeebe:ioMapping></extensionElements><conditionalEventDefinition><condition>=true</condition></conditionalEventDefinition></intermediateCatchEvent>',
    '<sequenceFlow id="again" sourceRef="fork" targetRef="add"><conditionExpression>=2 > x</conditionExpression></sequenceFlow>',
    chain("start", "fork", "end"),
    chain("add", "fork"),
  );
  await withPage(`/instances/${await start(id, { x: 0 })}?element=fork`, async (page) => {
    const properties = page.getByRole("region", { name: "Properties" });
    await properties.getByText("Taken in at least one pass").nth(1).waitFor();
    await properties.getByText("Unknown: it changed several times").waitFor();
  });
});

test("a message that reaches another instance says so", async () => {
  const id = newId();
  await deploy({
    "twins.bpmn": events(id).replace('<messageEventDefinition messageRef="opening"/>', ""),
  });
  const keys = [await start(id, { order: "A-1" }), await start(id, { order: "A-2" })];
  await withPage(`/instances/${keys[1]}`, async (page) => {
    await button(page, "Send message…").click();
    await page.getByRole("dialog").getByLabel("Correlation key").fill("A-1");
    await button(page, "Send message").click();
    await page.getByText(`Another instance received the message: ${keys[0]}`).waitFor();
  });
  for (const key of keys) await api("POST", `/process-instances/${key}/cancellation`, {});
});

test("an expression is evaluated with typed variables, and explains a null", () =>
  withPage("/expressions", async (page) => {
    await page.getByLabel("Variables, as JSON").fill('{"a": 20}');
    await page.getByLabel("Expression", { exact: true }).fill("=[a * 2, b]");
    await button(page, "Evaluate").click();
    const result = page.getByRole("status", { name: "Result" });
    await result.locator(".notice", { hasText: "'b'" }).waitFor();
    assert.deepEqual(JSON.parse(await result.locator("pre").innerText()), [40, null]);
    await picture(page, "expressions");
  }));

test("an ended instance, a process and a decision are found and deleted", async () => {
  const id = newId();
  await deploy({ "empty.bpmn": process(id, []), "table.dmn": approver(id) });
  const key = await start(id);
  await withPage(`/instances/${key}`, async (page) => {
    await button(page, "Delete").click();
    await button(page, "Delete instance").click();
    await page.waitForURL("**/instances");
    const filter = { processInstanceKey: key };
    const found = await api<{ items: unknown[] }>("POST", "/process-instances/search", { filter });
    assert.deepEqual(found.items, []);
    for (const [list, name] of [
      ["processes", id],
      ["decisions", "Who approves"],
    ] as const) {
      await page.goto(`/${list}?q=${id.toUpperCase()}`);
      await page.getByRole("link", { name, exact: true }).first().click();
      await button(page, "Delete").click();
      await button(page, "Delete version").click();
      await page.getByLabel("Name or ID").fill(id);
      await page.getByText("match the filter").waitFor();
    }
  });
});

test("timer and conditional start events start an instance by hand", async () => {
  const id = newId();
  await deployModel(
    id,
    '<startEvent id="tick"><timerEventDefinition><timeDate>2099-01-01T00:00:00Z</timeDate></timerEventDefinition></startEvent>',
    '<startEvent id="when"><conditionalEventDefinition><condition>=hot</condition></conditionalEventDefinition></startEvent>',
  );
  await withPage(`/processes/${id}?start=1`, async (page) => {
    await button(page, "Fire timer…").click();
    await button(page, "Fire timer").click();
    await page.getByText("The timer started an instance.").waitFor();
    await button(page, "Evaluate condition…").click();
    await page.getByRole("dialog").getByLabel("Variables, as JSON").fill('{"hot": true}');
    await button(page, "Evaluate condition").click();
    await page.waitForURL(/instances/);
  });
});

test("a job is completed with the variable that its output mapping reads", async () => {
  const id = newId();
  const mapping =
    '<zeebe:ioMapping><zeebe:output source="=total + fee" target="sum"/></zeebe:ioMapping>';
  await deploy({
    "mapped.bpmn": process(id, [`${id}-a`]).replace("<zeebe:taskDefinition", `${mapping}$&`),
  });
  await withPage(`/instances/${await start(id, { total: 1 })}`, async (page) => {
    await button(page, "Complete job…").click();
    const proposed = await page.getByLabel("Variables, as JSON").inputValue();
    assert.deepEqual(JSON.parse(proposed), { fee: null });
  });
});
