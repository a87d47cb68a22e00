// The cluster: whether it takes work, what is behind, and what is running out.

import { isReadOnly } from "../../access/rights.ts";
import { call } from "../../api/client.ts";
import type { View } from "../../app.tsx";
import { useLoaded } from "../../live.ts";
import { bytes } from "../../ui/bytes.ts";
import { Head } from "../../ui/head.tsx";
import { loadStyles } from "../../ui/part.ts";
import { counted, Failure, number, Title } from "../../ui/parts.tsx";
import { State } from "../../ui/state.tsx";
import { Ago, duration } from "../../ui/time.tsx";
import { useBackupProblems } from "../backups/data.ts";
import { BackupProblems } from "../backups/status.tsx";
import { type Exporter, Exporters, losses } from "../exporters.tsx";
import { RunningChange } from "./change.tsx";
import { type Broker, LITTLE_DISK, notices, type Replica, troubles } from "./health.ts";
import { Placement, SpareBrokers } from "./placement.tsx";
import { type ClusterState, isMember, isStarting, loadState, partitionOf } from "./state.ts";

/** Milliseconds between two looks: a broker that goes away writes no record. */
const EVERY = 5000;

/** With more replicas, the brokers' tables start collapsed below the placement. */
const OPEN_REPLICAS_MAX = 48;

const Cluster: View = () => {
  const { data, error, reload } = useLoaded(
    (signal) => call<{ items: Broker[]; exporters?: Exporter[] }>("GET", "/brokers", { signal }),
    [],
    { every: EVERY },
  );
  const layout = useLoaded(
    async (signal) => (await Promise.all([loadState(signal), loadStyles("cluster")]))[0],
    [],
    { every: EVERY },
  );
  const problems = useBackupProblems();
  // After a failed request, the previous result may no longer be true.
  const brokers = (!error && data?.items) || [];
  const exporters = (!error && data?.exporters) || [];
  const state = error || layout.error ? undefined : layout.data;
  const members = brokers.filter(({ nodeId }) => isMember(state, nodeId));
  const replicas = members.flatMap((one) => one.partitions);
  const found = [...troubles(brokers, state), ...losses(exporters)];
  const noticed = notices(brokers);
  return (
    <>
      <Title>Cluster</Title>
      <Failure error={error ?? layout.error} />
      {!isReadOnly() && brokers.length > 0 && found.length === 0 && problems?.length === 0 && (
        <p>
          <State kind="done">Cluster is healthy</State> {counted(members.length, "broker")},{" "}
          {counted(new Set(replicas.map((one) => one.partitionId)).size, "partition")}.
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
        {bytes(free)} of {bytes(size)} free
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
