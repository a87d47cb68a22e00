// The verdict of `skep status`, from what the REST API reports. It follows
// crates/node/skep/src/client/status/verdict.rs: change both together.

import { duration } from "../../ui/time.tsx";
import type { Recovery } from "../backups/data.ts";
import type { Broker, Condition } from "./health.ts";
import type { ClusterState } from "./state.ts";

export interface Facts {
  isPrimary: boolean;
  /** Whether every partition has a leader. */
  isLed: boolean;
  replicationFactor: number;
  /** These are undefined if they are unknown, or the caller may not read them. */
  brokers: Broker[] | undefined;
  state: ClusterState | undefined;
  recovery: Recovery | "no store" | undefined;
}

interface Advice {
  cause: string;
  command: string;
}

export interface Verdict {
  serves: boolean;
  canLoseBroker: boolean | undefined;
  totalLossCost: string;
  advice: Advice | undefined;
}

/** The conditions under which commands fail although every partition has a leader. */
const OUTAGES = ["ISOLATED", "COMMITS_STALLED", "DISK_FULL"];
/** A broker with one of these votes, but does not help to commit. */
const STALLS = ["DISK_SLOW", "DISK_FULL"];
/** Among conditions of one severity, these are the causes of the others. */
const ROOTS = ["ISOLATED", "NO_LEADER", "FORK", "BROKER_UNREACHABLE"];
const CHOOSE = "skep backup choose";
const CLUSTER = "skep cluster status";

export function verdictOf(facts: Facts, nowMs: number): Verdict {
  const { isPrimary, isLed, replicationFactor, brokers, state, recovery } = facts;
  const conditions = brokers?.flatMap((broker) => broker.conditions ?? []) ?? [];
  const canLoseBroker =
    replicationFactor < 3 || (isPrimary && !isLed)
      ? false
      : isPrimary && brokers && state
        ? keepsQuorums(brokers, state)
        : undefined;
  const advice = (): Advice | undefined => {
    if (!isPrimary)
      return { cause: "This site is not the primary", command: "skep standby status" };
    const found = adviceFor(conditions, recovery === "no store" ? undefined : recovery);
    if (found) return found;
    if (!isLed) return { cause: "A partition has no leader", command: CLUSTER };
    if (canLoseBroker === false && replicationFactor >= 3)
      return { cause: "A replica is missing or catching up", command: CLUSTER };
    return undefined;
  };
  return {
    serves: isPrimary && isLed && !conditions.some(({ code }) => OUTAGES.includes(code)),
    canLoseBroker,
    totalLossCost: totalLossCost(recovery, nowMs),
    advice: advice(),
  };
}

/** Whether each partition keeps a majority of working voters without any one of them. */
function keepsQuorums(brokers: Broker[], state: ClusterState): boolean {
  return state.partitions.every(({ partitionId, voters }) => {
    const working = brokers.filter(
      ({ nodeId, isConnected, conditions, partitions }) =>
        voters.includes(nodeId) &&
        isConnected &&
        !conditions?.some(({ code }) => STALLS.includes(code)) &&
        partitions.some(
          (one) =>
            one.partitionId === partitionId && one.role !== "inactive" && one.health === "healthy",
        ),
    );
    return working.length - 1 > voters.length / 2;
  });
}

function totalLossCost(recovery: Facts["recovery"], nowMs: number): string {
  if (!recovery) return "an unknown amount";
  if (recovery === "no store") return "everything (no backup store)";
  const last = (ms: number) => `the last ${duration(Math.ceil(ms / 1000) * 1000)} of work`;
  const { restorePointMs: point, millisecondsBehind: behind } = recovery;
  if (point != null) return behind === 0 ? "nothing" : last(behind ?? Math.max(1, nowMs - point));
  if (recovery.needsBackup) return "everything (this timeline has no backup)";
  return behind == null ? "an unknown amount" : `at least ${last(behind)}`;
}

/** The first command that a text quotes. */
const quoted = (text: string) => text.match(/'(skep [^']*)/)?.[1];

function rank({ severity, code }: Condition): number {
  const place = ROOTS.includes(code) ? ROOTS.indexOf(code) : ROOTS.length;
  return (severity === "critical" ? 0 : ROOTS.length + 1) + place;
}

/** The cause that matters most, and the command for it. */
function adviceFor(conditions: Condition[], recovery: Recovery | undefined): Advice | undefined {
  const [first] = conditions
    .filter(({ severity }) => severity !== "notice")
    .sort((one, other) => rank(one) - rank(other));
  const stored = recovery?.problem ?? undefined;
  if (first?.code === "ISOLATED") {
    const cause = stored ?? first.cause;
    if (conditions.some(({ code }) => code === "FORK")) return { cause, command: CHOOSE };
    // Without a branch of its own, it is probably a copy, which must not replace production.
    const command = quoted(cause);
    return { cause, command: command && command !== CHOOSE ? command : `${CHOOSE} --dry-run` };
  }
  // A lost quorum also shows as missing leaders and backups, which are only its effects.
  for (const { code, cause } of conditions) {
    const command = quoted(cause);
    if (code === "MEMBERSHIP" && command && !cause.includes("set aside")) return { cause, command };
  }
  if (first && first.code !== "BACKUP" && first.code !== "BACKUPS_STOPPED")
    return { cause: `${first.cause}. ${first.remedy}`, command: quoted(first.remedy) ?? CLUSTER };
  const needsBackup = recovery?.needsBackup && !recovery.restorable;
  const cause = stored ?? first?.cause ?? (needsBackup && "This timeline has no backup");
  if (!cause) return undefined;
  if (needsBackup) return { cause, command: "skep backup take --wait" };
  if (!stored && first?.code === "BACKUP") return { cause, command: "skep backup timeline" };
  return { cause, command: quoted(cause) ?? "skep backup check-store" };
}
