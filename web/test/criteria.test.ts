import assert from "node:assert/strict";
import { test } from "node:test";
import { byKey, containing, filterOf, matching, oneOf, period } from "../src/criteria.ts";
import { futureMoment } from "../src/moments.ts";
import { fileName } from "../src/views/download.tsx";
import { replaced, statesOf } from "../src/views/instances/choices.ts";

const criteria = [
  containing("name", "Name", "name"),
  matching("process", "Process", "id"),
  byKey("instance", "Instance", "key"),
  oneOf("state", "State", "state", ["FAILED"]),
  ...period("Due", "dueDate", futureMoment),
];
const filter = (query: string) =>
  filterOf(new URLSearchParams(query), criteria, ["tab"], new Date("2026-12-24T12:00Z"));

test("the fields of a URL become one filter", () => {
  assert.deepEqual(filter("name=a\\b&process=order&after=2026-12-01T00:00Z&before=2h&tab=x"), {
    name: { $ilike: "*a\\\\b*" },
    id: { $eq: "order" },
    dueDate: { $gte: "2026-12-01T00:00:00.000Z", $lt: "2026-12-24T14:00:00.000Z" },
  });
});

test("an invalid condition is reported, not ignored", () => {
  for (const [query, message] of [
    ["proces=order", /unknown parameter “proces”/],
    ["process=a&process=b", /more than once/],
    ["state=happy", /State: expected one of FAILED/],
    ["instance=x", /expected a key/],
    ["before=99999999999w", /Due before: expected a duration/],
  ] as const)
    assert.match(String(filter(query)), message);
});

test("another process drops the version and element, and keeps the state", () => {
  const state = { name: "state", value: "active" };
  const words = [state, ...["process", "version", "element"].map((name) => ({ name, value: "1" }))];
  assert.deepEqual(replaced(words, "process", "b"), [state, { name: "process", value: "b" }]);
  assert.deepEqual(replaced(words, "state", ""), words.slice(1));
  assert.deepEqual(statesOf(words), ["running", "incident"]);
});

test("a downloaded file has a name that is safe in a shell", () => {
  assert.equal(fileName("models/prüfung.bpmn", "bpmn"), "prüfung.bpmn");
  assert.equal(fileName("--a $(b).xml", "dmn"), "a_b_.dmn");
  assert.equal(fileName("..", "form"), "model.form");
});
