import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonTexts } from "../src/conditions.ts";
import { formVariables } from "../src/form/values.ts";
import { plain, read, write } from "../src/json.ts";

test("numbers keep all their digits", () => {
  for (const text of [
    "12345678901234567890",
    '{"id":12345678901234567890,"price":1.10,"tiny":1e-400,"all":[0.1,-0,9007199254740993]}',
    '"12345678901234567890"',
    '{"12345678901234567890":"a \\" 12345678901234567890"}',
    "null",
  ]) {
    assert.equal(write(read(text)), text);
  }
});

test("what is no JSON is refused as JavaScript does", () => {
  for (const text of ["", "{12345678901234567890:1}", "01", "12345678901234567890x", "1."]) {
    assert.throws(() => read(text), SyntaxError, text);
  }
});

test("a form gets long numbers as text, and leaves them alone", () => {
  const before = read('{"id":12345678901234567890,"price":1.10,"name":"a"}') as object;
  const shown = plain(before) as Record<string, unknown>;
  assert.deepEqual(shown, { id: "12345678901234567890", price: 1.1, name: "a" });
  const current = { ...shown, name: "b" };
  const after = formVariables({ ...before }, [], { initial: shown, current, submitted: current });
  assert.equal(write(after), '{"id":12345678901234567890,"price":1.10,"name":"b"}');
});

test("a long number finds both the number and the text", () => {
  assert.deepEqual(jsonTexts("12345678901234567890"), [
    "12345678901234567890",
    '"12345678901234567890"',
  ]);
  assert.deepEqual(jsonTexts('"4711"'), ['"4711"']);
});
