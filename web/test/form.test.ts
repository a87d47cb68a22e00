import assert from "node:assert/strict";
import { test } from "node:test";
import { parseVariable } from "../src/conditions.ts";
import { variablesUsed } from "../src/form/components.ts";
import { parseDate, parseNumber, parseTime } from "../src/form/parse.ts";
import {
  changes,
  formVariables,
  type Path,
  type Variables,
  withoutRow,
} from "../src/form/values.ts";
import { pathsIn } from "../src/views/decisions/inputs.ts";

function sent(
  stored: Variables,
  shown: Variables,
  current: Variables,
  submitted = current,
  removed: Path[] = [],
) {
  const initial = removed.reduce<unknown>(withoutRow, shown) as Variables;
  return changes(stored, formVariables(stored, [], { initial, current, submitted, removed }));
}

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
  assert.deepEqual(sent(stored, stored, current, { a: "", tags: [] }, [["rows", 0]]), current);
});

test("a new row inherits nothing from a removed one", () => {
  const stored = {
    rows: [
      { id: 1, n: 1 },
      { id: 2, n: 2 },
    ],
  };
  const current = { rows: [{ id: 2, n: 1 }, { n: 1 }] };
  assert.deepEqual(
    sent(stored, stored, current, { rows: [{ n: 1 }, { n: 1 }] }, [["rows", 0]]),
    current,
  );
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

test("rows of nested lists keep their own values", () => {
  const data = (...lists: unknown[][]) => ({
    a: lists.map((list) => ({ b: list.map((n) => ({ n })) })),
  });
  const current = data([null, null]);
  const removed = [
    ["a", 1, "b", 0],
    ["a", 0],
  ];
  assert.deepEqual(
    sent(data([1], [2, 3]), data([null], [null, null]), current, current, removed),
    data([3, null]),
  );
});

test("a form uses the variables of its fields, templates and expressions", () => {
  const components = [
    { key: "a.x" },
    { text: "x {{b}}" },
    { content: '="x" + c' },
    { valuesKey: "d" },
  ];
  assert.deepEqual(variablesUsed({ components }, [..."abcdx"]), [..."abcd"]);
});

test("typed numbers, dates and times are not guessed", () => {
  const numbers = {
    "19,90": "19.90",
    "1.250,5": "1250.5",
    "1,000,000": "1000000",
    "-.5": "-0.5",
    "0,125": "0.125",
    "1.125": "1.125",
  };
  for (const [text, json] of Object.entries(numbers)) assert.equal(parseNumber(text, "."), json);
  for (const text of ["5,000", "1,2,3", "5k", "0x10", "-", "1 2"])
    assert.equal(parseNumber(text, "."), undefined, text);
  assert.equal(parseNumber("5.000", ","), undefined);
  for (const text of ["2026-12-24", "12/24/2026"])
    assert.deepEqual(parseDate(text, "n/j/Y"), new Date(2026, 11, 24));
  for (const text of ["24/12/2026", "02/30/2026", "1/2/26", "1.2.2026", "1/2"])
    assert.equal(parseDate(text, "n/j/Y"), undefined, text);
  assert.deepEqual(
    ["12 am", "3:30 PM", "15:30"].map((text) => parseTime(text, false)),
    [0, 930, 930],
  );
  for (const text of ["24:00", "13 pm", "3:30", "10:30 p", "10:30Z", "10"])
    assert.equal(parseTime(text, false), undefined, text);
});

test("typed filters refuse ambiguous numbers, and URLs have one meaning", () => {
  const operand = (text: string, decimal?: "." | ",") => {
    const parsed = parseVariable(text, decimal);
    return typeof parsed === "string" ? parsed : parsed.operand;
  };
  assert.equal(operand("a>5.000", ","), "5.000 is ambiguous. Enter 5000 or 5.0000.");
  assert.match(operand("a>5,000", "."), /ambiguous/);
  assert.match(operand("a=1250,50", ","), /Enter 1250.50, or "1250,50"/);
  assert.equal(operand("a>1.250,50", ","), "1250.50");
  assert.equal(operand("a=1,2,3", ","), "1,2,3");
  assert.equal(operand("a>5.000"), "5.000");
});
