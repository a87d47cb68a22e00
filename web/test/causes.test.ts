import assert from "node:assert/strict";
import { test } from "node:test";
import { trendOf } from "../src/views/incidents/data.ts";

test("the trend of a merged cause is the sum of its numbers", () => {
  const trends = new Map(Object.entries({ a: { values: [1, 0] }, b: { values: [2, 5] } }));
  assert.deepEqual(trendOf("a,b,new", trends), { values: [3, 5] });
  assert.deepEqual(trendOf("b", trends), { values: [2, 5] });
  assert.equal(trendOf("new", trends), undefined);
});
