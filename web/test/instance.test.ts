import assert from "node:assert/strict";
import { test } from "node:test";
import { withoutBodies } from "../src/views/instance/counts.ts";
import type { Element, Incident, Job, Wait } from "../src/views/instance/data.ts";
import { marksOf } from "../src/views/instance/marks.ts";
import { instruction } from "../src/views/instance/move.tsx";
import { isFinal, outcomeOf } from "../src/views/instance/outcome.ts";
import { awaited, firstLine, nameOf, plain, shapeOf } from "../src/views/instance/phrases.ts";
import { actorOf, type Command, setterOf } from "../src/views/instance/setter.ts";
import { PAGE, rowsOf, treeOf } from "../src/views/instance/tree.ts";
import { check } from "../src/views/instance/value.ts";

const now = Date.parse("2026-12-22T12:00:00Z");
const ago = (seconds: number) => new Date(now - seconds * 1000).toISOString();

const job = (change: Partial<Job> = {}): Job => ({
  jobKey: "7",
  type: "payment",
  worker: "",
  state: "CREATED",
  kind: "BPMN_ELEMENT",
  retries: 2,
  hasFailedWithRetriesLeft: false,
  errorCode: null,
  errorMessage: null,
  deadline: null,
  creationTime: ago(400),
  lastUpdateTime: ago(300),
  endTime: null,
  elementId: "pay",
  elementInstanceKey: "1",
  ...change,
});

function said(details: Wait["details"], of?: Job): string {
  const wait = { elementInstanceKey: "1", elementId: "pay", details };
  return plain(awaited(wait, of, undefined, now));
}

test("each kind of waiting is said in words", () => {
  const details = { waitStateType: "JOB", jobKey: "7", jobType: "payment" };
  assert.equal(
    said(details, job()),
    "waits for a worker of job type payment, not activated for 5 min, 2 retries left",
  );
  assert.equal(said(details), "waits for a worker of job type payment");
  const taken = job({ worker: "w1", deadline: ago(-60), retries: 1 });
  assert.equal(said(details, taken), `worker w1 has job payment until ${ago(-60)}, 1 retry left`);
  const failed = job({ errorMessage: "no\nstack", lastUpdateTime: ago(1) });
  assert.match(said(details, failed), /payment, 2 retries left; last error: no$/);
  assert.equal(
    said({ waitStateType: "MESSAGE", messageName: "paid", correlationKey: "17" }),
    "waits for message paid with correlation key 17",
  );
  assert.equal(
    said({ waitStateType: "TIMER", dueDate: now + 125_000 }),
    `waits until ${ago(-125)}, for another 2 min`,
  );
  assert.equal(said({ waitStateType: "SIGNAL", signalName: "alarm" }), "waits for signal alarm");
});

test("a job whose worker has run out of time is nobody's", () => {
  const late = job({ worker: "w1", deadline: ago(120) });
  const details = { waitStateType: "JOB", jobKey: "7", jobType: "payment" };
  assert.match(said(details, late), /^waits for a worker .* for 2 min,/);
});

test("attached events are not described as waits", () => {
  const model = [
    {
      id: "stop",
      name: "Stop",
      type: "BoundaryEvent",
      parent: "p",
      isMulti: false,
      content: "",
      isInterrupting: true,
    },
  ];
  const at = (elementType: string, details: Wait["details"]) =>
    plain(
      awaited(
        { elementInstanceKey: "1", elementId: "a", elementType, details },
        undefined,
        undefined,
        now,
        model,
      ),
    );
  const message = { waitStateType: "MESSAGE", messageName: "m" };
  assert.equal(at("RECEIVE_TASK", { ...message, eventId: "a" }), "waits for message m");
  assert.equal(
    at("RECEIVE_TASK", { ...message, eventId: "stop" }),
    "can be interrupted by message m (Stop)",
  );
  assert.equal(at("PROCESS", message), "also listens for message m");
  const timer = { waitStateType: "TIMER", dueDate: now + 60_000 };
  assert.equal(at("RECEIVE_TASK", timer), `time limit at ${ago(-60)}, in 1 min`);
  assert.match(at("EVENT_BASED_GATEWAY", { ...timer, eventId: "later" }), /^waits until/);
});

test("a user task says who may take it", () => {
  const wait = { elementInstanceKey: "1", elementId: "a", details: { waitStateType: "USER_TASK" } };
  const task = {
    userTaskKey: "1",
    elementInstanceKey: "1",
    dueDate: null,
    candidateUsers: ["ada"],
  };
  const open = { ...task, assignee: null, candidateGroups: ["sales"] };
  assert.equal(plain(awaited(wait, undefined, open, now)), "unassigned, candidates: ada, sales");
  const taken = { ...open, assignee: "bob" };
  assert.equal(plain(awaited(wait, undefined, taken, now)), "waits for bob to complete the task");
});

test("a long message is cut to what a list can show", () => {
  assert.equal(firstLine(" refused\n at x "), "refused");
  assert.equal(firstLine("x".repeat(300)).length, 201);
});

const incident = (incidentKey: string): Incident => ({
  incidentKey,
  errorType: "JOB_NO_RETRIES",
  errorMessage: "card is empty",
  elementId: "pay",
  elementInstanceKey: "1",
  processInstanceKey: "2",
  processDefinitionId: "order",
  creationTime: ago(1),
  jobKey: "7",
});

test("the outcome of a retry is what has happened since", () => {
  const kinds = [
    outcomeOf("5", [incident("5")], job()),
    outcomeOf("5", [incident("6")], job()),
    outcomeOf("5", [], job({ state: "COMPLETED" })),
    outcomeOf("5", [], undefined),
    outcomeOf("5", [], job({ state: "RETRIES_UPDATED" })),
    outcomeOf("5", [], job({ state: "RETRIES_UPDATED", deadline: ago(-9), worker: "w1" })),
    outcomeOf("5", [], job({ state: "FAILED", errorMessage: "no" })),
  ];
  assert.deepEqual(
    kinds.map(({ kind }) => kind),
    ["open", "failed again", "continued", "continued", "waits", "works", "failed again"],
  );
  assert.equal(kinds[1]?.text, "failed again: card is empty");
  assert.deepEqual(kinds.map(isFinal), [false, true, true, true, false, false, true]);
});

const element = (key: number, type: string, state: string): Element => ({
  elementInstanceKey: String(key),
  elementId: `e${key}`,
  elementName: "",
  type,
  state,
  startDate: ago(9),
  endDate: null,
  hasIncident: false,
});

test("of each scope the newest elements are loaded, in order", async () => {
  const asked: string[] = [];
  const source = {
    newest: async (scope: string, limit: number) => {
      asked.push(`${scope}:${limit}`);
      if (scope !== "1") return { items: [element(90, "TASK", "ACTIVE")], total: 1 };
      const items = [
        element(30, "SUB_PROCESS", "ACTIVE"),
        element(20, "SUB_PROCESS", "COMPLETED"),
        element(10, "SERVICE_TASK", "COMPLETED"),
      ];
      return { items, total: 20_000 };
    },
  };
  const choice = { toggled: {}, wanted: {}, show: "all" as const };
  const root = await treeOf(source, "1", choice);
  assert.equal(root.older, 19_997);
  assert.deepEqual(
    rowsOf(root).map((row) => row.elementInstanceKey),
    ["10", "20", "30", "90"],
  );
  assert.deepEqual(asked, [`1:${PAGE}`, `30:${PAGE}`]);
  const closed = await treeOf(source, "1", { ...choice, toggled: { "30": false, "20": true } });
  assert.deepEqual(
    rowsOf(closed).map((row) => row.elementInstanceKey),
    ["10", "20", "90", "30"],
  );
});

test("many open scopes do not all open by themselves", async () => {
  const asked = async (beside: number) => {
    let count = 0;
    const newest = async (scope: string) => {
      count += 1;
      const keys = Array.from({ length: beside }, (_, n) => Number(scope) * 10 + n);
      const items = keys.map((key) => element(key, "SUB_PROCESS", "ACTIVE"));
      return { items, total: beside };
    };
    await treeOf({ newest }, "1", { toggled: {}, wanted: {}, show: "all" as const });
    return count;
  };
  assert.equal(await asked(3), 9);
  assert.equal(await asked(4), 1);
});

test("an incident is marked where it is, not around it", () => {
  const model = [
    { id: "pack", name: "Pack", type: "SubProcess", parent: "order", isMulti: false, content: "" },
    {
      id: "label",
      name: "Label",
      type: "ServiceTask",
      parent: "pack",
      isMulti: false,
      content: "",
    },
    { id: "mail", name: "Mail", type: "ReceiveTask", parent: "order", isMulti: false, content: "" },
  ];
  const none = { active: 0, completed: 0, canceled: 0, incidents: 0 };
  const marks = marksOf(
    [
      { ...none, elementId: "pack", incidents: 1 },
      { ...none, elementId: "label", incidents: 1, active: 2 },
      { ...none, elementId: "mail", active: 1, completed: 4 },
    ],
    model,
  );
  const kinds = marks.map((mark) => mark.badges.map(({ kind, count }) => `${kind} ${count}`));
  assert.deepEqual(kinds, [[], ["stuck 1", "running 2"], ["running 1"]]);
});

test("a value is known by whoever acted at its moment", () => {
  const name = (id: string) => id.toUpperCase();
  const start: Command = {
    timestamp: ago(400),
    actorId: "ada",
    entityType: "PROCESS_INSTANCE",
    operationType: "CREATE",
  };
  const done = job({ endTime: ago(100), worker: "w1" });
  assert.equal(setterOf(ago(400), [start], [done], name), "at the start by ada");
  assert.equal(setterOf(ago(100), [start], [done], name), "by PAY, worker w1");
  assert.equal(setterOf(ago(100), [], [done, done], name), undefined);
  assert.equal(setterOf(ago(50), [start], [done], name), undefined);
});

test("an unknown actor is not taken for an anonymous one", () => {
  const actor = (actorType: string, actorId: string | null = null) =>
    actorOf({ actorType, actorId });
  assert.equal(actor("USER", "ada"), "ada");
  assert.equal(actor("CLIENT"), "API client");
  assert.equal(actor("ANONYMOUS"), "Anonymous");
  assert.equal(actor("UNKNOWN"), "Not recorded");
});

test("JSON is checked while it is typed, with a way out", () => {
  assert.deepEqual(check(' {"a": [1, true]} '), { value: { a: [1, true] } });
  assert.deepEqual(check("null"), { value: null });
  assert.match(check("honey").problem ?? "", /quotation marks: "honey"/);
  assert.match(check('{"a": ').problem ?? "", /Invalid JSON/);
  assert.match(check(" ").problem ?? "", /Type a value/);
});

test("moving a token needs two different ends", () => {
  assert.equal(instruction("a", ""), undefined);
  assert.equal(instruction("a", "a"), undefined);
  assert.equal(instruction("-", "-"), undefined);
  assert.deepEqual(instruction("-", "b"), { activateInstructions: [{ elementId: "b" }] });
  assert.deepEqual(instruction("a", "-"), { terminateInstructions: [{ elementId: "a" }] });
  assert.match(JSON.stringify(instruction("a", "b")), /"sourceElementId":"a".*"b"/);
});

test("a multi-instance activity counts its instances alone", () => {
  const counts = (active: number, incidents: number, completed: number) => ({
    elementId: "a",
    active,
    incidents,
    completed,
    canceled: 0,
  });
  assert.deepEqual(withoutBodies(counts(4, 0, 7), counts(1, 0, 2)), counts(3, 0, 5));
  assert.deepEqual(withoutBodies(counts(3, 2, 0), counts(0, 1, 0)), counts(3, 1, 0));
  assert.deepEqual(withoutBodies(counts(0, 1, 0), counts(0, 1, 0)), counts(0, 1, 0));
});

test("an activation is shown at its ad-hoc sub-process", () => {
  const type = "AD_HOC_SUB_PROCESS_INNER_INSTANCE";
  const activation = { elementId: "agent#innerInstance", elementName: "agent", type };
  assert.equal(nameOf(activation), "activation");
  assert.equal(shapeOf(activation), "agent");
  const task = { elementId: "pay#innerInstance", elementName: "Pay", type: "SERVICE_TASK" };
  assert.equal(nameOf(task), "Pay");
  assert.equal(shapeOf(task), "pay#innerInstance");
});
