import assert from "node:assert/strict";
import { test } from "node:test";
import { backupProblems, type Recovery } from "../src/views/backups/data.ts";
import {
  afterKey,
  extended,
  type History,
  layout,
  pointAt,
  withIdle,
} from "../src/views/backups/history.ts";
import { workAtRisk } from "../src/views/backups/status.tsx";

const history: History = {
  timelines: [
    {
      timeline: 1,
      parent: null,
      cause: "START",
      relation: "ANCESTOR",
      beganMs: null,
      branchMs: null,
    },
    {
      timeline: 2,
      parent: 1,
      cause: "RESTORE",
      relation: "CURRENT",
      beganMs: 6000,
      branchMs: 2000,
    },
  ],
  backups: [{ backupId: "7", timeline: 1, timeMs: 1000, relation: "ANCESTOR", damaged: false }],
  ranges: [{ timeline: 1, fromMs: 1000, toMs: 5000 }],
  gaps: [],
  examinedSinceMs: 0,
};

const status: Recovery = {
  continuous: true,
  restorable: true,
  timeline: 1,
  restorePointMs: 1000,
  baseBackupId: "7",
  millisecondsBehind: 0,
  needsBackup: false,
  problem: null,
};

test("the status extends only the range of its base backup", () => {
  const end = (baseBackupId: string) =>
    extended(history, { ...status, baseBackupId, restorePointMs: 5500 }).ranges[0]?.toMs;
  assert.deepEqual([end("7"), end("8")], [5500, 5000]);
});

test("only the examined period is drawn", () => {
  const spans = (examinedSinceMs: number) =>
    layout({ ...history, examinedSinceMs }, 9000).lanes.map(
      (lane) => `${lane.fromMs}-${lane.toMs}`,
    );
  assert.deepEqual(spans(0), ["1000-6000", "6000-9000"]);
  assert.deepEqual(spans(7000), ["7000-9000"]);
});

test("a chosen point stays on its timeline and snaps to a backup", () => {
  const [lane] = layout(history, 9000).lanes;
  assert.ok(lane);
  assert.deepEqual(pointAt(lane, 1040, 50), { timeline: 1, timeMs: 1000, backupId: "7" });
  assert.deepEqual(pointAt(lane, 8000, 50), { timeline: 1, timeMs: 6000, backupId: undefined });
  const keys = ["ArrowLeft", "PageDown", "PageUp", "Tab"];
  assert.deepEqual(
    keys.map((key) => afterKey(lane, 4000, key, false)),
    [3000, 1000, 6000, undefined],
  );
});

test("no work is at risk only if the continuous backup has everything", () => {
  const risk = (change: Partial<Recovery>) => workAtRisk({ ...status, ...change }, 121_000);
  assert.equal(risk({}), "None");
  assert.equal(risk({ millisecondsBehind: 1 }), "The last 1.0 s");
  assert.equal(risk({ millisecondsBehind: null }), "Unknown");
  assert.equal(risk({ restorable: false }), "All new work");
  assert.equal(risk({ continuous: false }), "The last 2 min");
  assert.equal(risk({ restorePointMs: null }), "All work");
});

test("a damaged backup is named once, with its repair", () => {
  const backups = [{ backupId: "7", sound: false, indexDamaged: false }];
  const problem = "Backup 7 is damaged. Run 'skep backup verify 7 --repair'.";
  const advice = "If the repair finds no copy, take a new backup and delete the damaged one.";
  assert.deepEqual(backupProblems(status, backups), [problem, advice]);
  assert.deepEqual(backupProblems({ ...status, problem }, backups), [problem, advice]);
});

test("a timeline is idle only as far as all of its work is archived", () => {
  const idle = (changed: Partial<Recovery>) =>
    layout(history, 9000).lanes.flatMap(
      (lane) =>
        withIdle(lane, { ...status, timeline: 2, restorePointMs: 7000, ...changed }).idle ?? [],
    );
  assert.deepEqual(idle({}), [{ fromMs: 7000, toMs: 9000 }]);
  assert.deepEqual(idle({ millisecondsBehind: 500 }), [{ fromMs: 7000, toMs: 8500 }]);
  assert.deepEqual(idle({ millisecondsBehind: 2000 }), []);
  assert.deepEqual(idle({ millisecondsBehind: null }), []);
  assert.deepEqual(idle({ continuous: false }), []);
  assert.deepEqual(idle({ restorable: false }), []);
});
