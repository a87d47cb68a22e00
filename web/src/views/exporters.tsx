// The exporters of the cluster: status, lag, errors and gaps.

import { Head } from "../ui/head.tsx";
import { counted } from "../ui/parts.tsx";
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
  lagRecords: number;
  lagMs: number;
  failure: string | null;
  lastError: string | null;
  gaps: { from: number; to: number }[];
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

export function Exporters({ exporters }: { exporters: Exporter[] }) {
  if (exporters.length === 0) return null;
  return (
    <section class="panel" aria-labelledby="exporters">
      <header>
        <h2 id="exporters">Exporters</h2>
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
                  {progress
                    ? `${counted(progress.lagRecords, "record")}, ${duration(progress.lagMs)}`
                    : "–"}
                </td>
                <td data-label="Last error">
                  {progress?.lastError ? <code>{progress.lastError}</code> : "–"}
                </td>
              </tr>
            )),
          )}
        </tbody>
      </table>
    </section>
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
