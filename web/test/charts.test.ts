import assert from "node:assert/strict";
import { test } from "node:test";
import { covering, DAY, periods, rangeOf } from "../src/views/charts/periods.ts";
import { byElement, heatMap, metrics } from "../src/views/processes/heat.ts";

const now = Date.parse("2026-12-22T12:34:56Z");

test("the default period includes both the first event and the present", () => {
  for (const period of periods) {
    const since = new Date(now - period.step * period.intervals).toISOString();
    assert.equal(covering(since, undefined, now), period);
    const { from, to } = rangeOf(period, now);
    assert.ok(from <= since && Date.parse(to) > now, period.id);
  }
  assert.equal(covering("2020-01-01T00:00Z", DAY, now), DAY);
});

test("the heat map includes waiting tokens and leaves subprocesses out of its scale", () => {
  const row = (elementId: string, state: string, count: number, meanMs: number) => ({
    elementId,
    state,
    count,
    meanMs,
    p50Ms: 0,
    p95Ms: 0,
    maxMs: 0,
  });
  const statistics = byElement([
    row("a", "COMPLETED", 3, 100),
    row("a", "ACTIVE", 1, 500),
    row("b", "ACTIVE", 1, 800),
    row("sub", "ACTIVE", 1, 900),
  ]);
  const model = [{ id: "a", name: "", type: "Task", parent: "sub", isMulti: false, content: "" }];
  const shares = metrics.map((metric) =>
    heatMap(statistics, model, metric).marks.map((mark) => mark.heat?.share),
  );
  assert.deepEqual(shares, [
    [1, 0.25, 0],
    [0.25, 1, 0],
  ]);
});
