// A cluster in the middle of a change, as the API reports it.

import type { Broker, Replica } from "../src/views/cluster/health.ts";
import type { Change, ClusterState, Step } from "../src/views/cluster/state.ts";

export function step(operation: string, fields: Partial<Step>): Step {
  const none = { partitionId: null, priority: null, bytes: null, partitionCount: null };
  return { operation, brokers: [], ...none, ...fields };
}

/** Broker 5 replaces broker 1, and partition 4 is added. */
export const change: Change = {
  changeId: "1767268800000",
  startedAt: "2026-01-01T12:00:00.000Z",
  isCancelled: false,
  completedSteps: 1,
  detail: "Broker 5 receives a snapshot of partition 1.",
  receivedBytes: 300e6,
  steps: [
    step("BROKER_ADD", { brokers: [5] }),
    step("PARTITION_JOIN", { partitionId: 1, brokers: [5], bytes: 1.2e9 }),
    step("PARTITION_LEAVE", { partitionId: 1, brokers: [1] }),
    step("PARTITION_JOIN", { partitionId: 2, brokers: [5] }),
    step("PARTITION_LEAVE", { partitionId: 2, brokers: [1] }),
    step("PARTITION_BOOTSTRAP", { partitionId: 4, brokers: [5, 3] }),
    step("START_PARTITION_SCALE_UP", { partitionCount: 4 }),
    step("AWAIT_REDISTRIBUTION", { partitionCount: 4 }),
    step("UPDATE_ROUTING_STATE", { partitionCount: 4 }),
    step("BROKER_REMOVE", { brokers: [1] }),
  ],
};

export const changing: ClusterState = {
  replicationFactor: 2,
  brokers: [
    { nodeId: 0, zone: "west", isMember: true },
    { nodeId: 1, zone: "east", isMember: true },
    { nodeId: 3, zone: "west", isMember: true },
    { nodeId: 5, zone: "east", isMember: true },
    { nodeId: 6, zone: "east", isMember: false },
  ],
  partitions: [
    { partitionId: 1, voters: [0, 1], learner: 5, isActive: true, takesMessages: true },
    { partitionId: 2, voters: [1, 3], learner: null, isActive: true, takesMessages: false },
    { partitionId: 3, voters: [3, 0], learner: null, isActive: false, takesMessages: false },
  ],
  pendingChange: change,
  lastChange: null,
};

/** The reports of brokers that follow a layout. The preferred leaders lead. */
export function reports(state: ClusterState): Broker[] {
  return state.brokers.map(({ nodeId }) => ({
    nodeId,
    isConnected: true,
    host: `skep-${nodeId}`,
    port: null,
    release: "0.1.0",
    startedAt: null,
    diskFreeBytes: 60e9,
    diskBytes: 100e9,
    dataBytes: 2e9,
    logBytes: 3e8,
    indexBytes: 1e9,
    problem: null,
    partitions: state.partitions
      .filter(({ voters, learner }) => [...voters, learner].includes(nodeId))
      .map(
        ({ partitionId, voters, learner, isActive }): Replica => ({
          partitionId,
          role: isActive && voters[0] === nodeId ? "leader" : "follower",
          health: learner === nodeId || !isActive ? "unhealthy" : "healthy",
          takesCommands: null,
          refusal: null,
          recordsBehind: 0,
          indexMillisecondsBehind: 0,
          exporterRecordsBehind: null,
          exporterFailure: null,
        }),
      ),
  }));
}
