import assert from "node:assert/strict";
import { test } from "node:test";
import { templateFor } from "../src/views/play/names.ts";

test("a job is offered the variables that its output mappings lack", () => {
  for (const [source, expected] of [
    ["=receipt", '{"receipt":null}'],
    ["=total + größe * 1e3", '{"größe":null}'],
    ["={id: reply.body.id, all: reply}", '{"reply":{"body":{"id":null}}}'],
    ['=if ok then "not this" else string length(text) // nor this', '{"ok":null,"text":null}'],
    ["=for line in lines return line.price", '{"lines":null}'],
    ["=rows[1].name", '{"rows":null}'],
    ["=__proto__.polluted", '{"__proto__":{"polluted":null}}'],
  ] as const) {
    assert.equal(JSON.stringify(templateFor([source], ["total"])), expected, source);
  }
});
