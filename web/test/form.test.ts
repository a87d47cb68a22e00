import assert from "node:assert/strict";
import { test } from "node:test";
import { changes, formVariables, type Variables } from "../src/form/values.ts";
import { pathsIn } from "../src/views/decisions/inputs.ts";

const sent = (stored: Variables, initial: Variables, current: Variables, submitted = current) =>
  changes(stored, formVariables(stored, [], { initial, current, submitted }));

test("an untouched field only sets a variable that has no value", () => {
  const shown = { zip: "1", note: "", tags: [], approved: false, fresh: "default" };
  const stored = { zip: 1, note: null, tags: ["unknown"], approved: null };
  assert.deepEqual(sent(stored, shown, shown), { approved: false, fresh: "default" });
});

test("input in a field that a condition hides is not sent", () => {
  const initial = { a: "old", group: { b: "" } };
  assert.deepEqual(sent({ a: "old" }, initial, { a: "new", group: { b: "new" } }, {}), {});
});

test("a cleared field and an emptied list are sent", () => {
  const stored = { a: "x", tags: ["x"], rows: [{ n: 1 }] };
  const current = { a: "", tags: [], rows: [] };
  assert.deepEqual(sent(stored, stored, current, { a: "", tags: [] }), current);
});

test("a new row inherits nothing from a removed one", () => {
  const stored = {
    rows: [
      { id: 1, n: 1 },
      { id: 2, n: 2 },
    ],
  };
  const current = { rows: [{ id: 2, n: 1 }, { n: 1 }] };
  assert.deepEqual(sent(stored, stored, current, { rows: [{ n: 1 }, { n: 1 }] }), current);
});

test("a selected object replaces the previous one", () => {
  const stored = { choice: { id: 1, extra: true } };
  assert.deepEqual(sent(stored, stored, { choice: { id: 2 } }), { choice: { id: 2 } });
});

test("the inputs of a decision are the variables in its expressions", () => {
  assert.deepEqual(pathsIn('string length(customer.name) > max and not(vip) or kind = "a b"'), [
    "customer.name",
    "max",
    "vip",
    "kind",
  ]);
  assert.deepEqual(pathsIn("some x in lines satisfies x.n in [1..limit]"), ["lines", "limit"]);
  assert.deepEqual(pathsIn("date and time(start).year"), ["start"]);
});
