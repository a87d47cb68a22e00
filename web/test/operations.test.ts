import assert from "node:assert/strict";
import { test } from "node:test";
import { type Operation, withCounts } from "../src/views/operations/data.ts";
import { describeFilter } from "../src/views/operations/filter.ts";

const operation = (batchOperationType: string): Operation => ({
  batchOperationKey: "1",
  batchOperationType,
  state: "ACTIVE",
  startDate: null,
  endDate: null,
  actorId: null,
  operationsTotalCount: 12_000,
  operationsFailedCount: 2,
  operationsCompletedCount: 900,
  errors: [],
});

test("what an operation has counted itself is shown whole", () => {
  const refused = { result: "refused" as const, about: "gone", count: 2 };
  const outcome = { groups: [refused], seen: 2 };
  assert.deepEqual(withCounts(operation("CANCEL_PROCESS_INSTANCE"), outcome), {
    groups: [
      refused,
      { result: "done", about: "", count: 900 },
      { result: "not known", about: "", count: 11_098 },
    ],
    seen: 12_000,
  });
  assert.equal(withCounts(operation("RESOLVE_INCIDENT"), outcome), outcome);
});

test("every condition of an operation's filter is described", () => {
  const filter = {
    processInstanceKey: { $in: ["1", "2", "3", "4", "5"] },
    elementId: { $in: ["1", "2", "3", "4", "5"] },
    $or: [{ hasIncident: true }, { hasIncident: false, businessId: { $exists: false } }],
    $and: [{ variables: [{ path: "amount", value: { $gt: 5, $lte: 9 } }] }],
  };
  assert.deepEqual(describeFilter(filter).split(" · "), [
    "5 selected by key",
    "element in (1, 2, 3 and 2 more)",
    "(has incident) or (has incident = false, business id is not set)",
    "amount > 5",
    "amount ≤ 9",
  ]);
  assert.equal(describeFilter({}), "All instances");
  assert.equal(describeFilter(null), "Not recorded");
});

test("a negated or hidden condition is not described as equality", () => {
  const described = (value: unknown) => describeFilter({ variables: [{ path: "a", value }] });
  assert.deepEqual(['"***"', { $neq: true }, { $notMatches: "x*" }].map(described), [
    "a (condition hidden)",
    "a ≠ true",
    "a does not match x*",
  ]);
  assert.equal(describeFilter({ processInstanceKey: { $count: 900 } }), "900 selected by key");
});
