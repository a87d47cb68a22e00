// The cluster: whether it takes work, what is behind, and what is running out.

import { mayOpen } from "../../access/views.ts";
import type { View } from "../../app.tsx";
import { bytes } from "../../ui/bytes.ts";
import { Head } from "../../ui/head.tsx";
import { counted, Failure, number, Title } from "../../ui/parts.tsx";
import { State } from "../../ui/state.tsx";
import { Ago, duration } from "../../ui/time.tsx";
import { useBackupProblems } from "../backups/data.ts";
import { BackupProblems } from "../backups/status.tsx";
import { Exporters, losses } from "../exporters.tsx";
import { RunningChange } from "./change.tsx";
import {
  type Broker,
  LITTLE_DISK,
  lacksWorkers,
  notices,
  type Replica,
  troubles,
} from "./health.ts";
import { Placement, SpareBrokers } from "./placement.tsx";
import { type ClusterState, isMember, isStarting, partitionOf } from "./state.ts";
import { Summary, useCluster, useVerdict } from "./summary.tsx";

/** With more replicas, the brokers' tables start collapsed below the placement. */
const OPEN_REPLICAS_MAX = 48;

const Cluster: View = () => {
  const { brokers = [], exporters = [], state, error, reload } = useCluster();
  const summary = useVerdict();
  const told = summary.verdict?.cause ?? undefined;
  const problems = useBackupProblems();
  const members = brokers.filter(({ nodeId }) => isMember(state, nodeId));
  const replicas = members.flatMap((one) => one.partitions);
  const found = [...troubles(brokers, state, told), ...losses(exporters)];
  const noticed = notices(brokers);
  return (
    <>
      <Title>Cluster</Title>
      <Summary {...summary} />
      <Failure error={error ?? summary.error} />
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
      {lacksWorkers(brokers) && (
        <p class="notice">
          No worker takes the jobs of some types.{" "}
          {mayOpen("workers") && (
            <>
              See <a href="/workers">Workers</a>.
            </>
          )}
        </p>
      )}
      {!error && <BackupProblems problems={problems} told={told} hasLink />}
      {state?.pendingChange && <RunningChange change={state.pendingChange} />}
      {state && brokers.length > 0 && <Placement state={state} brokers={brokers} />}
      {state && <SpareBrokers state={state} />}
      <Exporters exporters={exporters} reload={reload} />
      {brokers.map((broker) => (
        <BrokerPanel
          key={broker.nodeId}
          broker={broker}
          state={state}
          isCollapsed={state !== undefined && replicas.length > OPEN_REPLICAS_MAX}
        />
      ))}
    </>
  );
};

interface OfBroker {
  broker: Broker;
  state: ClusterState | undefined;
}

function BrokerPanel({ broker, state, isCollapsed }: OfBroker & { isCollapsed: boolean }) {
  const zone = state?.brokers.find(({ nodeId }) => nodeId === broker.nodeId)?.zone;
  const count = broker.partitions.length;
  const table = count > 0 && <Replicas broker={broker} state={state} />;
  const heading = `broker-${broker.nodeId}`;
  return (
    <section class="panel" aria-labelledby={heading}>
      <header>
        <h2 id={heading} tabIndex={-1}>
          Broker {broker.nodeId}
        </h2>
        {!isMember(state, broker.nodeId) && <State kind="ended">No member</State>}
        {!broker.isConnected && <State kind="stuck">Not reachable</State>}
        {broker.host && <code>{broker.host}</code>}
        {zone && <span class="muted">zone {zone}</span>}
        {broker.release && <span class="muted">Skep {broker.release}</span>}
        {broker.startedAt && (
          <span class="muted">
            started <Ago at={broker.startedAt} />
          </span>
        )}
      </header>
      {broker.problem && <p class="notice">{broker.problem}</p>}
      <Disk broker={broker} />
      {table && isCollapsed ? (
        <details class="broker-replicas">
          <summary>{counted(count, "replica")}</summary>
          {table}
        </details>
      ) : (
        table
      )}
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
        {bytes(size - free)} of {bytes(size)} used, {bytes(free)} free
      </span>
      <span class="muted">{own.map(([name, value]) => `${name} ${bytes(value)}`).join(" · ")}</span>
      {broker.historySince && (
        <span class="muted">
          oldest history ended <Ago at={broker.historySince} />
        </span>
      )}
    </div>
  );
}

function Replicas({ broker, state }: OfBroker) {
  const layoutOf = (replica: Replica) => partitionOf(state, replica.partitionId);
  const role = (replica: Replica) =>
    layoutOf(replica)?.learner === broker.nodeId ? "learner" : replica.role;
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
        {broker.partitions.map((replica) => (
          <tr key={replica.partitionId}>
            <td data-label="Partition">{replica.partitionId}</td>
            <td data-label="Role">
              {replica.role === "leader" ? <strong>leader</strong> : role(replica)}
            </td>
            <td data-label="Health">
              <Health replica={replica} isNew={isStarting(layoutOf(replica), broker.nodeId)} />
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

function Health({ replica, isNew }: { replica: Replica; isNew: boolean }) {
  if (replica.health === "dead") return <State kind="stuck">Dead</State>;
  if (replica.health === "unhealthy" && isNew) return <State kind="running">Starting</State>;
  if (replica.health === "unhealthy") return <State kind="waiting">Unhealthy</State>;
  if (replica.role === "leader" && replica.takesCommands === false)
    return <State kind="waiting">Rejects commands</State>;
  return <State kind="done">Healthy</State>;
}

export const clusterView = { cluster: Cluster };
