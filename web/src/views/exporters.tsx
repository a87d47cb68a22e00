// The exporters of the cluster: status, lag, errors and gaps.

import { useState } from "preact/hooks";
import { may } from "../access/rights.ts";
import { call } from "../api/client.ts";
import { Head } from "../ui/head.tsx";
import { counted, Dialog } from "../ui/parts.tsx";
import { State } from "../ui/state.tsx";
import { duration } from "../ui/time.tsx";

/** An exporter, as `GET /v2/brokers` reports it. */
export interface Exporter {
  exporterId: string;
  status: "ENABLED" | "DISABLED" | "CONFIG_NOT_FOUND";
  partitions: Progress[];
}

interface Progress {
  partitionId: number;
  lagRecords: number | null;
  lagMs: number;
  failure: string | null;
  lastError: string | null;
  gaps: { id: number; from: number; to: number }[];
  rejected: number;
  replayRemainingRecords: number | null;
}

/** What is missing from the sinks. */
export function losses(exporters: Exporter[]): string[] {
  return exporters.flatMap(({ exporterId, partitions }) =>
    partitions.flatMap(({ partitionId, gaps, rejected }) => {
      const found = gaps.map(({ from, to }) => `positions ${from} to ${to} were not exported`);
      if (rejected > 0) found.push(`${counted(rejected, "record")} rejected or reduced`);
      return found.map((text) => `Exporter ${exporterId}, partition ${partitionId}: ${text}.`);
    }),
  );
}

export function Exporters({ exporters, reload }: { exporters: Exporter[]; reload: () => void }) {
  // A copy, so that the dialog acknowledges only the gaps that it has shown.
  const [chosen, choose] = useState<Exporter>();
  if (exporters.length === 0) return null;
  return (
    <section class="panel" aria-labelledby="exporters">
      <header>
        <h2 id="exporters">Exporters</h2>
        {exporters
          .filter((one) => may("SYSTEM", "UPDATE", "*") && gapsOf(one).length > 0)
          .map((one) => (
            <button key={one.exporterId} type="button" onClick={() => choose(one)}>
              Acknowledge gaps of {one.exporterId}…
            </button>
          ))}
      </header>
      <table class="cards">
        <Head
          of={["Exporter", "Partition", "Status", { name: "Lag", kind: "number" }, "Last error"]}
        />
        <tbody>
          {exporters.flatMap(({ exporterId, status, partitions }) =>
            (partitions.length > 0 ? partitions : [null]).map((progress) => (
              <tr key={`${exporterId}/${progress?.partitionId}`}>
                <td data-label="Exporter">{exporterId}</td>
                <td data-label="Partition">{progress?.partitionId ?? "all"}</td>
                <td data-label="Status">
                  <Status status={status} progress={progress} />
                </td>
                <td class="number" data-label="Lag">
                  {progress ? lag(progress) : "–"}
                </td>
                <td data-label="Last error">
                  {progress?.lastError ? <code>{progress.lastError}</code> : "–"}
                </td>
              </tr>
            )),
          )}
        </tbody>
      </table>
      {chosen && <Acknowledge exporter={chosen} close={() => choose(undefined)} done={reload} />}
    </section>
  );
}

const lag = ({ lagRecords, lagMs }: Progress) =>
  lagRecords === null ? "Unknown" : `${counted(lagRecords, "record")}, ${duration(lagMs)}`;

const gapsOf = ({ partitions }: Exporter) =>
  partitions.flatMap(({ partitionId, gaps }) => gaps.map((gap) => ({ partitionId, ...gap })));

function Acknowledge(props: { exporter: Exporter; close: () => void; done: () => void }) {
  const gaps = gapsOf(props.exporter);
  const submit = async () => {
    const path = `/exporters/${encodeURIComponent(props.exporter.exporterId)}/acknowledgement`;
    await call("POST", path, { body: { gapIds: gaps.map((gap) => gap.id) } });
    props.done();
  };
  return (
    <Dialog
      title={`Acknowledge gaps of ${props.exporter.exporterId}`}
      action="Acknowledge"
      submit={submit}
      close={props.close}
    >
      <p>These records stay missing, but are no longer reported. Later gaps are reported.</p>
      <ul>
        {gaps.map(({ partitionId, id, from, to }) => (
          <li key={`${partitionId}/${id}`}>
            Partition {partitionId}: positions {from} to {to}
          </li>
        ))}
      </ul>
    </Dialog>
  );
}

function Status({ status, progress }: { status: Exporter["status"]; progress: Progress | null }) {
  if (status === "DISABLED") return <State kind="waiting">Disabled</State>;
  if (status === "CONFIG_NOT_FOUND") return <State kind="waiting">Not configured</State>;
  if (!progress) return <State kind="waiting">No leader</State>;
  if (progress.failure) return <State kind="stuck">Failing</State>;
  const left = progress.replayRemainingRecords;
  if (left) return <State kind="waiting">Replaying, {counted(left, "record")} left</State>;
  return <State kind="done">Enabled</State>;
}
