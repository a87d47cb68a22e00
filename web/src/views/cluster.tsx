// The cluster: whether it takes work, what is behind, and what is running out.

import { isReadOnly } from "../access/rights.ts";
import { call } from "../api/client.ts";
import type { View } from "../app.tsx";
import { useLoaded } from "../live.ts";
import { bytes } from "../ui/bytes.ts";
import { Head } from "../ui/head.tsx";
import { counted, Failure, number, Title } from "../ui/parts.tsx";
import { State } from "../ui/state.tsx";
import { Ago, duration } from "../ui/time.tsx";
import { useBackupProblems } from "./backups/data.ts";
import { BackupProblems } from "./backups/status.tsx";
import { type Exporter, Exporters, losses } from "./exporters.tsx";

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
  problem: string | null;
  conditions?: Condition[];
  partitions: Replica[];
}

/** Conditions with a section of their own. */
const SHOWN_ELSEWHERE = ["BACKUP", "EXPORTER_FAILING"];
/** A disk with less than this share left needs somebody. */
const LITTLE_DISK = 0.1;

/** Milliseconds between two looks: a broker that goes away writes no record. */
const EVERY = 5000;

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
export function troubles(brokers: Broker[]): string[] {
  const found: string[] = [];
  const partitions = new Map<number, Replica[]>();
  // A standby has no leaders.
  for (const broker of isReadOnly() ? [] : brokers) {
    for (const replica of broker.partitions) {
      const replicas = partitions.get(replica.partitionId) ?? [];
      partitions.set(replica.partitionId, [...replicas, replica]);
    }
  }
  for (const [id, replicas] of [...partitions].sort(([a], [b]) => a - b)) {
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
    for (const { partitionId, health } of broker.isConnected ? broker.partitions : []) {
      if (health !== "healthy")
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

const Cluster: View = () => {
  const { data, error, reload } = useLoaded(
    (signal) => call<{ items: Broker[]; exporters?: Exporter[] }>("GET", "/brokers", { signal }),
    [],
    { every: EVERY },
  );
  const problems = useBackupProblems();
  // After a failed request, the previous result may no longer be true.
  const brokers = (!error && data?.items) || [];
  const exporters = (!error && data?.exporters) || [];
  const found = [...troubles(brokers), ...losses(exporters)];
  const noticed = notices(brokers);
  return (
    <>
      <Title>Cluster</Title>
      <Failure error={error} />
      {!isReadOnly() && brokers.length > 0 && found.length === 0 && problems?.length === 0 && (
        <p>
          <State kind="done">Cluster is healthy</State> {counted(brokers.length, "broker")},{" "}
          {counted(
            new Set(brokers.flatMap((one) => one.partitions.map((part) => part.partitionId))).size,
            "partition",
          )}
          .
        </p>
      )}
      {found.length > 0 && (
        <ul class="problem" aria-label="Cluster problems">
          {found.map((trouble) => (
            <li key={trouble}>{trouble}</li>
          ))}
        </ul>
      )}
      {noticed.length > 0 && (
        <ul class="notice" aria-label="Cluster notices">
          {noticed.map((notice) => (
            <li key={notice}>{notice}</li>
          ))}
        </ul>
      )}
      {!error && <BackupProblems problems={problems} hasLink />}
      <Exporters exporters={exporters} reload={reload} />
      {brokers.map((broker) => (
        <BrokerPanel key={broker.nodeId} broker={broker} />
      ))}
    </>
  );
};

function BrokerPanel({ broker }: { broker: Broker }) {
  const heading = `broker-${broker.nodeId}`;
  return (
    <section class="panel" aria-labelledby={heading}>
      <header>
        <h2 id={heading}>Broker {broker.nodeId}</h2>
        {!broker.isConnected && <State kind="stuck">Not reachable</State>}
        {broker.host && <code>{broker.host}</code>}
        {broker.release && <span class="muted">Skep {broker.release}</span>}
        {broker.startedAt && (
          <span class="muted">
            started <Ago at={broker.startedAt} />
          </span>
        )}
      </header>
      {broker.problem && <p class="notice">{broker.problem}</p>}
      <Disk broker={broker} />
      <Replicas replicas={broker.partitions} />
    </section>
  );
}

function Disk({ broker }: { broker: Broker }) {
  const { diskFreeBytes: free, diskBytes: size } = broker;
  if (free == null || !size) return null;
  const own = [
    ["state", broker.dataBytes],
    ["log", broker.logBytes],
    ["index", broker.indexBytes],
  ].filter(([, value]) => value != null) as [string, number][];
  return (
    <div class="inside disk">
      <meter
        min={0}
        max={size}
        high={size * (1 - LITTLE_DISK)}
        optimum={0}
        value={size - free}
        aria-label={`Disk of broker ${broker.nodeId}`}
      />
      <span>
        {bytes(free)} of {bytes(size)} free
      </span>
      <span class="muted">{own.map(([name, value]) => `${name} ${bytes(value)}`).join(" · ")}</span>
    </div>
  );
}

function Replicas({ replicas }: { replicas: Replica[] }) {
  return (
    <table class="cards">
      <Head
        of={[
          "Partition",
          "Role",
          "Health",
          { name: "Replication lag", kind: "number" },
          { name: "Index lag", kind: "number" },
          { name: "Exporter lag", kind: "number" },
        ]}
      />
      <tbody>
        {replicas.map((replica) => (
          <tr key={replica.partitionId}>
            <td data-label="Partition">{replica.partitionId}</td>
            <td data-label="Role">
              {replica.role === "leader" ? <strong>leader</strong> : replica.role}
            </td>
            <td data-label="Health">
              <Health replica={replica} />
            </td>
            <td class="number" data-label="Replication lag">
              {records(replica.recordsBehind)}
            </td>
            <td class="number" data-label="Index lag">
              {replica.indexMillisecondsBehind == null
                ? "–"
                : duration(replica.indexMillisecondsBehind)}
            </td>
            <td class="number" data-label="Exporter lag">
              {records(replica.exporterRecordsBehind)}
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function records(count: number | null): string {
  return count == null ? "–" : `${number(count)} ${count === 1 ? "record" : "records"}`;
}

function Health({ replica }: { replica: Replica }) {
  if (replica.health === "dead") return <State kind="stuck">Dead</State>;
  if (replica.health === "unhealthy") return <State kind="waiting">Unhealthy</State>;
  if (replica.role === "leader" && replica.takesCommands === false)
    return <State kind="waiting">Rejects commands</State>;
  return <State kind="done">Healthy</State>;
}

export const clusterView = { cluster: Cluster };
