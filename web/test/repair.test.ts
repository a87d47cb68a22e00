import assert from "node:assert/strict";
import { test } from "node:test";
import { common } from "../src/cause.ts";
import { expected, grouped, headline, type Job, resultOf } from "../src/outcome.ts";
import { repairable } from "../src/repair.ts";

test("a repair takes only what it can change", () => {
  assert.deepEqual(repairable({ processDefinitionId: "order" }, "retry"), {
    processDefinitionId: "order",
    state: "ACTIVE",
    hasIncident: true,
  });
  assert.deepEqual(repairable({}, "resume"), { state: "SUSPENDED" });
});

test("an operation replaces no condition of the filter", () => {
  assert.deepEqual(repairable({ state: "SUSPENDED", $and: [{ tags: ["vip"] }] }, "suspend"), {
    state: "SUSPENDED",
    $and: [{ tags: ["vip"] }, { state: "ACTIVE" }],
  });
  assert.equal(
    repairable({ parentProcessInstanceKey: "5" }, "cancel").parentProcessInstanceKey,
    "5",
  );
  assert.equal(repairable({ state: "ACTIVE", hasIncident: false }, "retry").hasIncident, false);
});

test("grouped results keep what their messages share", () => {
  const failed = (about: string, cause: string) => ({
    result: "failed again" as const,
    about,
    cause,
  });
  const groups = grouped([
    failed("limit 5000 of a@x.org in order-1", "1"),
    failed("limit 5000 of b@y.org in order-2", "1"),
    failed("HTTP 401", "2"),
    failed("HTTP 503", "3"),
    { result: "waits", about: "pay-1" },
    { result: "waits", about: "pay-2" },
  ]);
  assert.deepEqual(
    groups.map(({ about }) => about),
    ["limit 5000 of # in order-#", "HTTP 401", "HTTP 503", "pay-1", "pay-2"],
  );
});

test("what was retried says how it is now", () => {
  const retried = { incidentKey: "1", elementInstanceKey: "2", jobKey: "3" };
  const job = (change: Partial<Job>): Job => ({
    jobKey: "3",
    state: "RETRIES_UPDATED",
    type: "pay",
    deadline: null,
    hasFailedWithRetriesLeft: false,
    errorMessage: null,
    ...change,
  });
  const result = (open?: { incidentKey: string; errorMessage: string }, of?: Job) =>
    Object.values(resultOf(retried, open, of)).join(": ");
  assert.equal(result({ incidentKey: "1", errorMessage: "old" }), "not known: ");
  assert.equal(
    result({ incidentKey: "9", errorMessage: "card 12\nat x" }),
    "failed again: card 12",
  );
  assert.equal(result(undefined, job({ state: "COMPLETED" })), "went on: ");
  assert.equal(result(undefined, job({})), "waits: pay");
  assert.equal(result(undefined, job({ deadline: "2026-12-24T18:00:00Z" })), "working: pay");
  assert.equal(result(undefined, job({ state: "FAILED", errorMessage: "e" })), "waits: pay");
  assert.equal(
    resultOf(retried, undefined, job({ state: "COMPLETED" }), true).result,
    "failed again",
  );
  assert.equal(result(), "went on: ");
});

test("a dry run says what would become of an item", () => {
  const preview = {
    accepted: true,
    rejection: null,
    incidentsCreated: [],
    waitsBegun: [{ jobType: null }],
  };
  const result = (change: object) =>
    Object.values(expected({ preview: { ...preview, ...change } })).join(": ");
  assert.equal(result({}), "done: ");
  assert.equal(result({ waitsBegun: [{ jobType: "pay" }] }), "waits: pay");
  assert.equal(result({ incidentsCreated: [{ errorMessage: "no x 7" }] }), "failed again: no x 7");
  assert.equal(result({ accepted: false, rejection: { detail: "no" } }), "refused: no");
});

test("a message is known by its first line, and what it announces", () => {
  assert.equal(headline("card 12 has expired\n  at pay.js:4:1"), "card 12 has expired");
  assert.equal(headline("The warnings:\n[A] no x\n[B] no y"), "The warnings: [A] no x");
});

test("equal results are counted, trouble first", () => {
  const results = [
    { result: "went on" as const, about: "" },
    { result: "went on" as const, about: "" },
    { result: "failed again" as const, about: "b" },
    { result: "failed again" as const, about: "a" },
    { result: "failed again" as const, about: "a" },
  ];
  assert.deepEqual(
    grouped(results).map(({ count, about }) => `${count}${about}`),
    ["2a", "1b", "2"],
  );
});

test("numbers and keys are taken out of messages", () => {
  for (const [message, expected] of [
    ["no route to 10.0.0.17:8080", "no route to #"],
    ["order-4711", "order-#"],
    ["job 550e8400-e29b-41d4-a716-446655440000", "job #"],
    ["at 2026-12-24T18:00:00.5Z.", "at #T#Z."],
    ["token x7Kq9Zp2 has expired", "token # has expired"],
    ["Zürich: face it, no digits", "Zürich: face it, no digits"],
    ["12 of 13", "# of #"],
  ]) {
    assert.equal(common(message ?? ""), expected);
  }
});
