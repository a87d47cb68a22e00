// The brokers as `GET /v2/brokers` reports them, and what is wrong with them.

import { isReadOnly } from "../../access/rights.ts";
import { bytes } from "../../ui/bytes.ts";
import { type ClusterState, isMember, isStarting, partitionOf } from "./state.ts";

/** A replica of a partition, as `GET /v2/brokers` tells it. */
export interface Replica {
  partitionId: number;
  role: "leader" | "follower" | "inactive";
  health: "healthy" | "unhealthy" | "dead";
  takesCommands: boolean | null;
  refusal: string | null;
  recordsBehind: number | null;
  indexMillisecondsBehind: number | null;
  exporterRecordsBehind: number | null;
  exporterFailure: string | null;
}

export interface Condition {
  code: string;
  severity: "notice" | "warning" | "critical";
  cause: string;
  remedy: string;
}

export interface Broker {
  nodeId: number;
  isConnected: boolean;
  host: string | null;
  /** Reported for compatibility with Zeebe; nothing listens there. */
  port: number | null;
  release: string | null;
  startedAt: string | null;
  diskFreeBytes: number | null;
  diskBytes: number | null;
  dataBytes: number | null;
  logBytes: number | null;
  indexBytes: number | null;
  historySince?: string | null;
  problem: string | null;
  conditions?: Condition[];
  partitions: Replica[];
}

/** Conditions with a section of their own. */
const SHOWN_ELSEWHERE = ["BACKUP", "EXPORTER_FAILING"];
/** A disk with less than this share left needs somebody. */
export const LITTLE_DISK = 0.1;

function describeConditions(broker: Broker, severities: Condition["severity"][]): string[] {
  return (broker.conditions ?? [])
    .filter(
      ({ code, severity }) => severities.includes(severity) && !SHOWN_ELSEWHERE.includes(code),
    )
    .map(({ cause, remedy }) => `Broker ${broker.nodeId}: ${cause}. ${remedy}`);
}

/** Conditions that leave the cluster healthy, as they do in `/actuator/health`. */
export function notices(brokers: Broker[]): string[] {
  return brokers.flatMap((broker) => describeConditions(broker, ["notice"]));
}

/** What somebody has to look at, the worst first. */
export function troubles(brokers: Broker[], state?: ClusterState): string[] {
  const members = brokers.filter(({ nodeId }) => isMember(state, nodeId));
  const found: string[] = [];
  const partitions = new Map<number, Replica[]>();
  // A standby has no leaders.
  for (const broker of isReadOnly() ? [] : members) {
    for (const replica of broker.partitions) {
      const replicas = partitions.get(replica.partitionId) ?? [];
      partitions.set(replica.partitionId, [...replicas, replica]);
    }
  }
  for (const [id, replicas] of [...partitions].sort(([a], [b]) => a - b)) {
    // A new partition has no instances yet.
    if (partitionOf(state, id)?.isActive === false) continue;
    const leader = replicas.find((replica) => replica.role === "leader");
    if (!leader) found.push(`Partition ${id} has no leader: its instances cannot proceed.`);
    else if (leader.takesCommands === false) {
      found.push(`Partition ${id} rejects commands${leader.refusal ? `: ${leader.refusal}` : "."}`);
    }
    if (leader?.exporterFailure) {
      found.push(`Exporting from partition ${id} fails: ${leader.exporterFailure}`);
    }
  }
  for (const broker of brokers) {
    if (!broker.isConnected) found.push(`Broker ${broker.nodeId} is not reachable.`);
    const replicas = broker.isConnected && members.includes(broker) ? broker.partitions : [];
    for (const { partitionId, health } of replicas) {
      const partition = partitionOf(state, partitionId);
      const isExpected = health === "unhealthy" && isStarting(partition, broker.nodeId);
      if (health !== "healthy" && !isExpected)
        found.push(`Partition ${partitionId} is ${health} on broker ${broker.nodeId}.`);
    }
    found.push(...describeConditions(broker, ["critical", "warning"]));
    const { diskFreeBytes: free, diskBytes: size } = broker;
    if (free != null && size && free / size < LITTLE_DISK) {
      found.push(`The disk of broker ${broker.nodeId} is nearly full: ${bytes(free)} are free.`);
    }
  }
  return found;
}
