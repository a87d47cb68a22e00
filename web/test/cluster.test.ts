import assert from "node:assert/strict";
import { test } from "node:test";
import { onThisCluster } from "../src/command.ts";
import {
  type Broker,
  type Condition,
  lacksWorkers,
  notices,
  type Replica,
  troubles,
} from "../src/views/cluster/health.ts";
import type { ClusterState } from "../src/views/cluster/state.ts";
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

function condition(code: string, cause: string): Condition {
  return { code, severity: "warning", cause, remedy: "Remedy." };
}

/** Three brokers with one partition. `changes` are those of each broker. */
function three(...changes: Partial<Broker>[]): { brokers: Broker[]; state: ClusterState } {
  const voters = [0, 1, 2];
  return {
    brokers: voters.map((nodeId) => ({ ...broker, nodeId, ...changes[nodeId] })),
    state: {
      replicationFactor: 3,
      brokers: voters.map((nodeId) => ({ nodeId, zone: null, isMember: true })),
      partitions: [{ partitionId: 1, voters, learner: null, isActive: true, takesMessages: true }],
      pendingChange: null,
      lastChange: null,
    },
  };
}

test("a broker that is down is told once, by the verdict", () => {
  const conditions = [condition("BROKER_UNREACHABLE", "Broker 2 cannot be reached")];
  const facts = three({ conditions }, { conditions }, { isConnected: false, partitions: [] });
  const told = "Broker 2 cannot be reached. Remedy.";
  assert.deepEqual(troubles(facts.brokers, facts.state, told), []);
  assert.deepEqual(troubles(facts.brokers, facts.state), ["Broker 2 cannot be reached."]);
});

test("a condition with several brokers repeats none of them", () => {
  const absences = ["Broker 1 cannot be reached", "Broker 2 cannot be reached"];
  const conditions = [condition("BROKER_UNREACHABLE", absences.join(". "))];
  const { brokers } = three({ conditions }, { isConnected: false }, { isConnected: false });
  assert.equal(troubles(brokers).join(" "), `${absences.join(". ")}.`);
});

test("a command names the cluster of the page", () => {
  assert.equal(onThisCluster("skep status", "http://a:1"), "skep status --address http://a:1");
  assert.equal(onThisCluster("skep", "http://[::1]:1"), "skep --address 'http://[::1]:1'");
});
