// The layout of the cluster and its running change, as `GET /v2/cluster-state` reports them.

import { call, isUnavailable } from "../../api/client.ts";

export interface ClusterState {
  replicationFactor: number;
  brokers: LayoutBroker[];
  partitions: LayoutPartition[];
  pendingChange: Change | null;
  lastChange: FinishedChange | null;
}

export interface LayoutBroker {
  nodeId: number;
  zone: string | null;
  isMember: boolean;
}

export interface LayoutPartition {
  partitionId: number;
  voters: number[];
  learner: number | null;
  isActive: boolean;
  takesMessages: boolean;
}

export interface Change {
  changeId: string;
  startedAt: string;
  isCancelled: boolean;
  steps: Step[];
  completedSteps: number;
  detail: string | null;
  receivedBytes: number | null;
}

export interface Step {
  /** A later release may have operations that this page does not know. */
  operation: string;
  partitionId: number | null;
  brokers: number[];
  priority: number | null;
  bytes: number | null;
  partitionCount: number | null;
}

export interface FinishedChange {
  changeId: string;
  startedAt: string;
  completedAt: string;
  isCancelled: boolean;
}

/** Undefined if the broker is of an earlier release, or does not expose its layout. */
export async function loadState(signal: AbortSignal): Promise<ClusterState | undefined> {
  try {
    return await call<ClusterState>("GET", "/cluster-state", { signal });
  } catch (error) {
    if (isUnavailable(error)) return undefined;
    throw error;
  }
}

/** The current step and the later ones. A cancelled change may end after the current one. */
export function plannedSteps(change: Change | null): Step[] {
  if (!change) return [];
  const remaining = change.steps.slice(change.completedSteps);
  return change.isCancelled ? remaining.slice(0, 1) : remaining;
}

/** The brokers that the running change has yet to add, or to remove. */
export function plannedBrokers(change: Change | null, plan: "add" | "remove"): number[] {
  const operations = plan === "add" ? ["BROKER_ADD"] : ["BROKER_REMOVE", "BROKER_FORCE_REMOVE"];
  return plannedSteps(change)
    .filter(({ operation }) => operations.includes(operation))
    .flatMap(({ brokers }) => brokers);
}

/** The running brokers that are no members, and that no change is about to add. */
export function spareBrokers(state: ClusterState): LayoutBroker[] {
  const joining = plannedBrokers(state.pendingChange, "add");
  return state.brokers.filter(({ nodeId, isMember }) => !isMember && !joining.includes(nodeId));
}

export function isMember(state: ClusterState | undefined, nodeId: number): boolean {
  return !state || state.brokers.some((broker) => broker.nodeId === nodeId && broker.isMember);
}

export const partitionOf = (state: ClusterState | undefined, id: number) =>
  state?.partitions.find(({ partitionId }) => partitionId === id);

/** Whether a replica is a learner or of a new partition, and so need not be healthy yet. */
export function isStarting(partition: LayoutPartition | undefined, nodeId: number): boolean {
  return partition !== undefined && (partition.learner === nodeId || !partition.isActive);
}
