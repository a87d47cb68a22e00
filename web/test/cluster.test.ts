import assert from "node:assert/strict";
import { test } from "node:test";
import { onThisCluster } from "../src/command.ts";
import type { Recovery } from "../src/views/backups/data.ts";
import {
  type Broker,
  type Condition,
  lacksWorkers,
  notices,
  type Replica,
  troubles,
} from "../src/views/cluster/health.ts";
import { type Facts, verdictOf } from "../src/views/cluster/verdict.ts";
import { losses } from "../src/views/exporters.tsx";

const replica: Replica = {
  partitionId: 1,
  role: "leader",
  health: "healthy",
  takesCommands: true,
  refusal: null,
  recordsBehind: 0,
  indexMillisecondsBehind: 0,
  exporterRecordsBehind: null,
  exporterFailure: null,
};

const broker: Broker = {
  nodeId: 0,
  isConnected: true,
  host: "127.0.0.1",
  port: 26502,
  release: "0.1.0",
  startedAt: null,
  diskFreeBytes: 50,
  diskBytes: 100,
  dataBytes: 1,
  logBytes: 1,
  indexBytes: 1,
  problem: null,
  partitions: [replica],
};

test("a cluster that is well has no troubles", () => {
  assert.deepEqual(troubles([broker, { ...broker, nodeId: 1, partitions: [] }]), []);
});

test("a partition without a leader is told once, and first", () => {
  const follower = { ...replica, role: "follower" as const };
  const brokers = [0, 1].map((nodeId) => ({ ...broker, nodeId, partitions: [follower] }));
  const found = troubles([
    ...brokers,
    { ...broker, nodeId: 2, isConnected: false, partitions: [] },
  ]);
  assert.deepEqual(found, [
    "Partition 1 has no leader: its instances cannot proceed.",
    "Broker 2 cannot be reached.",
  ]);
});

test("a full disk and a partition that takes nothing are told", () => {
  const refusing = { ...replica, takesCommands: false, refusal: "the disk is full" };
  assert.deepEqual(troubles([{ ...broker, diskFreeBytes: 5, partitions: [refusing] }]), [
    "Partition 1 rejects commands: the disk is full",
    "The disk of broker 0 is nearly full: 5 bytes are free.",
  ]);
});

test("a notice is listed, but is no problem of the cluster", () => {
  const conditions: Broker["conditions"] = [
    { code: "DISK_SLOW", severity: "critical", cause: "Syncs are slow", remedy: "Check the disk." },
    { code: "JOBS_WAITING", severity: "notice", cause: "Jobs wait", remedy: "Start workers." },
    { code: "ENDLESS_LOOP", severity: "notice", cause: "A loop", remedy: "Correct it." },
  ];
  const brokers = [{ ...broker, conditions }];
  assert.deepEqual(troubles(brokers), ["Broker 0: Syncs are slow. Check the disk."]);
  assert.deepEqual(notices(brokers), ["Broker 0: A loop. Correct it."]);
  assert.ok(lacksWorkers(brokers));
});

test("a dead follower is a problem", () => {
  const partitions = [{ ...replica, role: "follower", health: "dead" } as const];
  assert.deepEqual(troubles([broker, { ...broker, nodeId: 1, partitions }]), [
    "Partition 1 is dead on broker 1.",
  ]);
});

test("gaps and rejected records of an exporter are problems", () => {
  const well = {
    partitionId: 1,
    lagRecords: 4,
    lagMs: 20,
    failure: null,
    lastError: "timeout",
    gaps: [],
    rejected: 0,
    replayRemainingRecords: null,
  };
  const partitions = [
    well,
    { ...well, partitionId: 2, gaps: [{ id: 1, from: 3, to: 9 }], rejected: 1 },
  ];
  assert.deepEqual(losses([{ exporterId: "pg", status: "ENABLED", partitions }]), [
    "Exporter pg, partition 2: positions 3 to 9 were not exported.",
    "Exporter pg, partition 2: 1 record rejected or reduced.",
  ]);
});

const SEVERITIES: Record<string, Condition["severity"]> = {
  JOBS_WAITING: "notice",
  BACKUPS_STOPPED: "critical",
  DISK_FULL: "critical",
  ISOLATED: "critical",
  NO_LEADER: "critical",
};

function condition(code: string, cause = "cause"): Condition {
  const remedy = code === "FORK" ? "Run 'skep backup choose', which compares" : "Remedy.";
  return { code, severity: SEVERITIES[code] ?? "warning", cause, remedy };
}

/** Three brokers with one partition. `changes` are those of each broker. */
function three(...changes: Partial<Broker>[]): Facts & { brokers: Broker[] } {
  const voters = [0, 1, 2];
  return {
    isPrimary: true,
    isLed: true,
    replicationFactor: 3,
    brokers: voters.map((nodeId) => ({ ...broker, nodeId, ...changes[nodeId] })),
    state: {
      replicationFactor: 3,
      brokers: voters.map((nodeId) => ({ nodeId, zone: null, isMember: true })),
      partitions: [{ partitionId: 1, voters, learner: null, isActive: true, takesMessages: true }],
      pendingChange: null,
      lastChange: null,
    },
    recovery: undefined,
  };
}

test("a broker that is down is told once, by the verdict", () => {
  const conditions = [condition("BROKER_UNREACHABLE", "Broker 2 cannot be reached")];
  const facts = three({ conditions }, { conditions }, { isConnected: false, partitions: [] });
  const { serves, canLoseBroker, advice } = verdictOf(facts, 0);
  assert.deepEqual([serves, canLoseBroker], [true, false]);
  assert.equal(advice?.cause, "Broker 2 cannot be reached. Remedy.");
  assert.deepEqual(troubles(facts.brokers, facts.state, advice?.cause), []);
  assert.deepEqual(troubles(facts.brokers, facts.state), ["Broker 2 cannot be reached."]);
});

test("a condition with several brokers repeats none of them", () => {
  const absences = ["Broker 1 cannot be reached", "Broker 2 cannot be reached"];
  const conditions = [condition("BROKER_UNREACHABLE", absences.join(". "))];
  const { brokers } = three({ conditions }, { isConnected: false }, { isConnected: false });
  assert.equal(troubles(brokers).join(" "), `${absences.join(". ")}.`);
});

test("the verdict says whether the cluster serves and can lose a broker", () => {
  const catchingUp = { partitions: [{ ...replica, health: "unhealthy" as const }] };
  const cases: [Facts, boolean, boolean | undefined, string?][] = [
    [three(), true, true],
    [{ ...three(), replicationFactor: 1 }, true, false],
    [{ ...three(), brokers: undefined }, true, undefined],
    [three({}, catchingUp), true, false, "A replica is missing or catching up"],
    [three({ conditions: [condition("DISK_FULL")] }), false, false, "cause. Remedy."],
    [{ ...three(), isLed: false }, false, false, "A partition has no leader"],
    [{ ...three(), isPrimary: false }, false, undefined, "This site is not the primary"],
  ];
  for (const [facts, serves, canLoseBroker, cause] of cases) {
    const found = verdictOf(facts, 0);
    assert.deepEqual(
      [found.serves, found.canLoseBroker, found.advice?.cause],
      [serves, canLoseBroker, cause],
    );
  }
});

test("the command is that of the root cause", () => {
  const quorum = condition("MEMBERSHIP", "It has lost its quorum: run 'skep cluster recover'");
  const cases: [(string | Condition)[], string | undefined][] = [
    [["JOBS_WAITING"], undefined],
    [["BACKUP", "FORK"], "skep backup choose"],
    [["BACKUPS_STOPPED", "FORK"], "skep backup check-store"],
    [["BACKUPS_STOPPED", "ISOLATED"], "skep backup choose --dry-run"],
    [["BACKUPS_STOPPED", "NO_LEADER", quorum], "skep cluster recover"],
  ];
  for (const [given, command] of cases) {
    const conditions = given.map((one) => (typeof one === "string" ? condition(one) : one));
    assert.equal(verdictOf(three({ conditions }), 0).advice?.command, command);
  }
});

test("only a complete archive costs nothing", () => {
  const cost = (recovery: Partial<Recovery> | "no store") =>
    verdictOf({ ...three(), recovery: recovery as Recovery }, 61_000).totalLossCost;
  assert.equal(cost({ restorePointMs: 1000, millisecondsBehind: 0 }), "nothing");
  assert.equal(cost({ restorePointMs: 1000 }), "the last 1 min of work");
  assert.equal(cost({ millisecondsBehind: 4200 }), "at least the last 5.0 s of work");
  assert.equal(cost({ needsBackup: true }), "everything (this timeline has no backup)");
  assert.equal(cost("no store"), "everything (no backup store)");
  assert.equal(cost({}), "an unknown amount");
});

test("a command names the cluster of the page", () => {
  assert.equal(onThisCluster("skep status", "http://a:1"), "skep status --address http://a:1");
  assert.equal(onThisCluster("skep", "http://[::1]:1"), "skep --address 'http://[::1]:1'");
});
