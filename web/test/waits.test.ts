import assert from "node:assert/strict";
import { test } from "node:test";
import { inTenant } from "../src/access/tenant.ts";
import type { Preview } from "../src/api/preview.ts";
import { guesses } from "../src/guess.ts";
import { formatDuration, parseDuration } from "../src/moments.ts";
import { parseChange, requestOf } from "../src/views/timers/change.ts";
import { dryRunLines } from "../src/views/timers/dry-run.ts";
import { describeBackoff, parseBackoff } from "../src/views/workers/policy.ts";

test("a delay survives editing unchanged", () => {
  for (const ms of [1, 1500, 90_000, 86_400_000, 31_535_999_999])
    assert.equal(parseDuration(formatDuration(ms)), ms);
});

test("a back-off is validated and spelled out", () => {
  const typed = { initialDelay: "10s", multiplier: "3", maxDelay: "1min" };
  const policy = { initialDelay: 10_000, multiplier: 3, maxDelay: 60_000 };
  assert.deepEqual(parseBackoff(typed), policy);
  assert.equal(describeBackoff(policy), "10 s, 30 s, then 1 min");
  assert.equal(describeBackoff({ ...policy, multiplier: 1 }), "Always 10 s");
  assert.match(String(parseBackoff({ ...typed, initialDelay: "10" })), /first delay must/);
  assert.match(String(parseBackoff({ ...typed, multiplier: "x" })), /multiplier/);
  assert.match(String(parseBackoff({ ...typed, maxDelay: "5s" })), /longest delay/);
});

test("a timer is shifted either way, or gets a date", () => {
  assert.deepEqual(parseChange("later", "2s"), { shift: 2000 });
  assert.deepEqual(parseChange("earlier", "2s"), { shift: -2000 });
  assert.deepEqual(parseChange("date", "2027-01-01T10:00+01:00"), {
    dueDate: "2027-01-01T09:00:00.000Z",
  });
  assert.equal(parseChange("later", "2"), undefined);
  assert.equal(parseChange("date", "2h"), undefined);
});

test("searches and timer batches stay in the selected tenant", () => {
  const batches = [requestOf({}, { trigger: true }).path, requestOf({}, { shift: 1 }).path];
  const searches = ["timers", "messages", "job-types", "forms"].map((name) => `/${name}/search`);
  for (const path of [...batches, ...searches])
    assert.deepEqual(inTenant("north", path, {}), { filter: { tenantId: "north" } }, path);
});

const timer = (eventId: string, dueDate: number) =>
  ({ waitStateType: "TIMER", eventId, dueDate }) as Preview["waitsEnded"][number];
const nothing: Preview = {
  accepted: true,
  rejection: null,
  changes: [],
  waitsEnded: [],
  waitsBegun: [],
  incidentsCreated: [],
  incidentsResolved: [],
  variablesChanged: [],
  sentToPartitions: [],
  isTruncated: false,
};

test("a dry run calls only the other timers cancelled, and counts rejections", () => {
  const preview = { ...nothing, waitsEnded: [timer("limit", 9), timer("remind", 5)] };
  const batch = { sample: [{ preview }], rejections: [{ count: 2, detail: "suspended" }] };
  assert.deepEqual(
    dryRunLines(batch, { trigger: true }, ["limit"], 0).map(({ text }) => text.split(";")[0]),
    ["2 rejected: suspended", "Timer remind is cancelled"],
  );
});

test("a dry run warns of a due date in the past", () => {
  const preview = { ...nothing, waitsEnded: [timer("limit", 9)], waitsBegun: [timer("limit", 5)] };
  const last = (now: number) => dryRunLines(preview, { shift: -4 }, [], now).at(-1)?.text ?? "";
  assert.match(last(4), /is rescheduled/);
  assert.match(last(6), /fires at once/);
});

test("the search box finds job types with colons", () => {
  for (const type of ["io.camunda:http-json:1", "process:pay"]) {
    const guess = guesses(type).find(({ path }) => path === "/job-types");
    assert.deepEqual(guess?.filter, { jobType: { $ilike: `*${type}*` } });
  }
});
