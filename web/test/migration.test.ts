import assert from "node:assert/strict";
import { test } from "node:test";
import {
  canActivate,
  effectOf,
  type FlowElement,
  instructions,
  type Proposal,
  propose,
} from "../src/migration.ts";

const task = (id: string, name = id, type = "serviceTask"): FlowElement => ({ id, name, type });
const event = (id: string, owner: string, trigger = "timer", definition = "PT6H"): FlowElement => ({
  ...task(id, id, "boundaryEvent"),
  owner,
  subscriber: owner,
  trigger,
  definition,
});
const targetsOf = (proposals: Proposal[]) => proposals.map(({ target }) => target?.id);

test("elements are mapped by id, then name, never by type alone", () => {
  const sources = [
    task("pay"),
    task("old", "Ship"),
    task("ask", "Ask", "userTask"),
    task("a", "Twice"),
  ];
  const targets = [
    task("new", "Ship"),
    task("pay", "Collect"),
    task("who", "Who", "userTask"),
    task("b", "Twice"),
    task("c", "Twice"),
  ];
  const proposals = propose(sources, targets, new Set(["pay", "ask", "a"]));
  assert.deepEqual(targetsOf(proposals), ["pay", "new", undefined, undefined]);
  assert.equal(instructions(proposals), undefined);
  const inactive = propose(sources, targets, new Set(["pay"]));
  assert.deepEqual(targetsOf(inactive), ["pay", "new", undefined, undefined]);
  assert.equal(instructions(inactive)?.length, 2);
});

test("an event follows the target of its activity", () => {
  const model = [task("a"), event("late-a", "a"), task("b"), event("late-b", "b")];
  const targets = (choices: [string, string][]) =>
    targetsOf(propose(model, model, new Set(["a"]), new Map(choices)));
  assert.deepEqual(targets([]), ["a", "late-a", "b", "late-b"]);
  assert.deepEqual(
    targets([
      ["a", "b"],
      ["late-a", "late-a"],
    ]),
    ["b", "late-b", undefined, undefined],
  );
  assert.deepEqual(targets([["late-a", ""]]), ["a", undefined, "b", "late-b"]);
});

test("a lost or outdated subscription is pointed out", () => {
  const sources = [
    task("a"),
    event("t", "a"),
    event("m", "a", "message", "paid"),
    event("s", "a", "signal", "go"),
  ];
  const targets = [
    task("a"),
    event("t", "a", "timer", "PT1H"),
    event("s", "a", "message", "revoked"),
  ];
  assert.deepEqual(propose(sources, targets, new Set(["a"])).map(effectOf), [
    undefined,
    "Keeps its due date; PT1H of the target version does not apply.",
    "The subscription is closed.",
    "The subscription is closed.",
  ]);
});

test("tokens move only to elements that can be activated", () => {
  const types = [
    "process",
    "startEvent",
    "boundaryEvent",
    "sequenceFlow",
    "DataObject",
    "Task",
    "endEvent",
  ];
  assert.deepEqual(types.filter(canActivate), ["Task", "endEvent"]);
});

test("an added element is not taken for a removed one", () => {
  const sources = [task("check"), task("ship"), event("late", "ship")];
  const targets = (timer: string) =>
    targetsOf(
      propose(
        sources,
        [task("ship"), task("refund"), event("remind", "ship", "timer", timer)],
        new Set(["check", "ship"]),
      ),
    );
  assert.deepEqual(targets("PT1H"), [undefined, "ship", undefined]);
  assert.deepEqual(targets("PT6H"), [undefined, "ship", "remind"]);
});
