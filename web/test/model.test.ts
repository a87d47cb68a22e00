import assert from "node:assert/strict";
import { test } from "node:test";
import { layout } from "../src/diagram/layout.ts";
import { readModel } from "../src/diagram/model.ts";

const file = (content: string) =>
  `<bpmn:definitions xmlns:bpmn="http://www.omg.org/spec/BPMN/20100524/MODEL" id="d" targetNamespace="t"><bpmn:process id="p" name="Order">${content}</bpmn:process></bpmn:definitions>`;

const nested = file(`<bpmn:startEvent id="s"/><bpmn:subProcess id="pack" name=" Pack ">
  <bpmn:userTask id="wrap"><bpmn:multiInstanceLoopCharacteristics/></bpmn:userTask></bpmn:subProcess>
  <bpmn:sequenceFlow id="f" sourceRef="s" targetRef="pack"/>`);

test("a model is read with what contains what", async () => {
  const { elements, diagram } = await readModel(nested);
  assert.equal(diagram, undefined);
  assert.deepEqual(
    elements.map(({ id, name, type, parent, isMulti }) => [id, name, type, parent, isMulti]),
    [
      ["p", "Order", "Process", undefined, false],
      ["s", "s", "StartEvent", "p", false],
      ["pack", "Pack", "SubProcess", "p", false],
      ["wrap", "wrap", "UserTask", "pack", true],
      ["f", "f", "SequenceFlow", "p", false],
    ],
  );
});

test("of several processes in a file, one is read with its diagram", async () => {
  const shape = (id: string) =>
    `<bpmndi:BPMNDiagram id="d-${id}"><bpmndi:BPMNPlane bpmnElement="${id}"><bpmndi:BPMNShape bpmnElement="${id}-s"/></bpmndi:BPMNPlane></bpmndi:BPMNDiagram>`;
  const process = (id: string) =>
    `<bpmn:process id="${id}"><bpmn:startEvent id="${id}-s"/></bpmn:process>`;
  const start =
    '<bpmn:definitions xmlns:bpmn="http://www.omg.org/spec/BPMN/20100524/MODEL" xmlns:bpmndi="http://www.omg.org/spec/BPMN/20100524/DI" id="d" targetNamespace="t">';
  const processes = process("a") + process("b");
  const xml = `${start}${processes}${shape("a")}${shape("b")}</bpmn:definitions>`;
  const { elements, diagram } = await readModel(xml, "b");
  assert.deepEqual(
    elements.map((element) => element.id),
    ["b", "b-s"],
  );
  assert.equal(diagram, "d-b");
  const plain = await layout(`${start}${processes}</bpmn:definitions>`, "b");
  assert.deepEqual(plain.match(/(?<=bpmnElement=")[^"]+/g), ["b", "b-s"]);
});
