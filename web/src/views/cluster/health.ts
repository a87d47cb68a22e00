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

/** Conditions that the page has its own words for. */
const SHOWN_ELSEWHERE = ["BACKUP", "EXPORTER_FAILING", "JOBS_WAITING", "NO_LEADER"];
/** A disk with less than this share left needs somebody. */
export const LITTLE_DISK = 0.1;

/** Each cause once, with the brokers that report it, unless the verdict has `told` it. */
function describeConditions(
  brokers: Broker[],
  severities: Condition["severity"][],
  told = "",
): string[] {
  const absences = brokers.filter((one) => !one.isConnected).map(absenceOf);
  const reporters = new Map<string, Set<number>>();
  for (const { nodeId, conditions = [] } of brokers) {
    for (const { code, severity, cause, remedy } of conditions) {
      if (!severities.includes(severity) || SHOWN_ELSEWHERE.includes(code)) continue;
      // A condition has a sentence for each case.
      const cases = cause.split(". ").filter((one) => !absences.includes(one));
      if (cases.length === 0 || told.startsWith(cause)) continue;
      const text = `${cases.join(". ")}. ${remedy}`;
      reporters.set(text, (reporters.get(text) ?? new Set<number>()).add(nodeId));
    }
  }
  return [...reporters].map(
    ([text, ids]) => `${ids.size > 1 ? "Brokers" : "Broker"} ${[...ids].join(", ")}: ${text}`,
  );
}

/** In the words of the other brokers' conditions. */
const absenceOf = ({ nodeId }: Broker) => `Broker ${nodeId} cannot be reached`;

export const lacksWorkers = (brokers: Broker[]) =>
  brokers.some(({ conditions }) => conditions?.some(({ code }) => code === "JOBS_WAITING"));

/** Conditions that leave the cluster healthy, as they do in `/actuator/health`. */
export function notices(brokers: Broker[]): string[] {
  return describeConditions(brokers, ["notice"]);
}

/** What somebody has to look at, the worst first, beside the cause that the verdict has `told`. */
export function troubles(brokers: Broker[], state?: ClusterState, told = ""): string[] {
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
    const absence = `Partition ${id} has no leader`;
    if (!leader && !told.includes(absence)) found.push(`${absence}: its instances cannot proceed.`);
    else if (leader?.takesCommands === false) {
      found.push(`Partition ${id} rejects commands${leader.refusal ? `: ${leader.refusal}` : "."}`);
    }
    if (leader?.exporterFailure) {
      found.push(`Exporting from partition ${id} fails: ${leader.exporterFailure}`);
    }
  }
  for (const broker of brokers) {
    const absence = absenceOf(broker);
    if (!broker.isConnected && !told.includes(absence)) found.push(`${absence}.`);
    const replicas = broker.isConnected && members.includes(broker) ? broker.partitions : [];
    for (const { partitionId, health } of replicas) {
      const partition = partitionOf(state, partitionId);
      const isExpected = health === "unhealthy" && isStarting(partition, broker.nodeId);
      if (health !== "healthy" && !isExpected)
        found.push(`Partition ${partitionId} is ${health} on broker ${broker.nodeId}.`);
    }
    const { diskFreeBytes: free, diskBytes: size } = broker;
    if (free != null && size && free / size < LITTLE_DISK) {
      found.push(`The disk of broker ${broker.nodeId} is nearly full: ${bytes(free)} are free.`);
    }
  }
  return [...found, ...describeConditions(brokers, ["critical", "warning"], told)];
}
