import assert from "node:assert/strict";
import { test } from "node:test";
import { readModel } from "../src/diagram/model.ts";
import { formInput } from "../src/form/sources.ts";
import { firstValues } from "../src/views/deploy/earlier.ts";
import { problemsIn } from "../src/views/deploy/problems.ts";
import { differences } from "../src/views/processes/differences.ts";

test("each problem of a deployment is found at its element", () => {
  const detail = `Expected to deploy new resources, but encountered the following errors:
'a.bpmn': 
- Element: pay > extensionElements
    - ERROR: Must have a type
    - ERROR: Must have an end
- Element: fork
    - ERROR: Must lead on
'it's.dmn': the XML cannot be parsed
Duplicated process id 'x' in resources 'a.bpmn' and 'b.bpmn'`;
  assert.deepEqual(problemsIn(detail, ["a.bpmn", "it's.dmn"]), [
    { file: "a.bpmn", element: "pay", message: "Must have a type" },
    { file: "a.bpmn", element: "pay", message: "Must have an end" },
    { file: "a.bpmn", element: "fork", message: "Must lead on" },
    { file: "it's.dmn", element: undefined, message: "the XML cannot be parsed" },
    {
      file: undefined,
      element: undefined,
      message: "Duplicated process id 'x' in resources 'a.bpmn' and 'b.bpmn'",
    },
  ]);
  assert.deepEqual(problemsIn("The file is too large", []), [
    { file: undefined, element: undefined, message: "The file is too large" },
  ]);
});

test("an earlier instance gives the values of its start", () => {
  const start = "2026-12-22T12:00:00.000Z";
  const values = [
    { name: "a", value: "1", setAt: start },
    { name: "__proto__", value: '{"x": 1}', setAt: start },
    { name: "a", value: "2", setAt: "2026-12-22T12:00:05.000Z" },
    { name: "later", value: "3", setAt: "2026-12-22T12:00:05.000Z" },
  ];
  const found = formInput(firstValues(start, values)).data;
  assert.equal(JSON.stringify(found), '{"a":1,"__proto__":{"x":1}}');
  assert.equal(Object.getPrototypeOf(found), Object.prototype);
  assert.deepEqual(formInput(firstValues(start, [{ name: "old", value: '"x"' }])).data, {
    old: "x",
  });
});

test("versions differ in elements, not in where they are drawn", async () => {
  const file = (content: string, shape = "") =>
    `<bpmn:definitions xmlns:bpmn="http://www.omg.org/spec/BPMN/20100524/MODEL" xmlns:zeebe="http://camunda.org/schema/zeebe/1.0" xmlns:bpmndi="http://www.omg.org/spec/BPMN/20100524/DI" id="d" targetNamespace="t"><bpmn:process id="p">${content}</bpmn:process>${shape}</bpmn:definitions>`;
  const task = (id: string, type: string) =>
    `<bpmn:serviceTask id="${id}"><bpmn:extensionElements><zeebe:taskDefinition type="${type}"/></bpmn:extensionElements></bpmn:serviceTask>`;
  const flow = (to: string) => `<bpmn:sequenceFlow id="f" sourceRef="a" targetRef="${to}"/>`;
  const drawn = '<bpmndi:BPMNDiagram id="x"/>';
  const { elements: before } = await readModel(
    file(task("a", "one") + task("b", "b") + task("c", "c") + flow("b")),
  );
  const { elements: after } = await readModel(
    file(task("a", "two") + task("b", "b") + task("n", "c") + flow("b"), drawn),
  );
  const ids = Object.entries(differences(before, after)).map(([kind, found]) => [
    kind,
    found.map((element: { id: string }) => element.id),
  ]);
  assert.deepEqual(ids, [
    ["added", ["n"]],
    ["removed", ["c"]],
    ["changed", ["a"]],
  ]);
  const { elements: turned } = await readModel(
    file(task("a", "one") + task("b", "b") + task("c", "c") + flow("c")),
  );
  assert.deepEqual(
    differences(before, turned).changed.map((element) => element.id),
    ["f"],
  );
});
