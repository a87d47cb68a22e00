// How much work a restore would lose now, and what needs attention.

import { call } from "../../api/client.ts";
import { useLoaded } from "../../live.ts";
import { State } from "../../ui/state.tsx";
import { duration, Time } from "../../ui/time.tsx";
import type { Recovery } from "./data.ts";
import { iso } from "./history.ts";

/** Milliseconds between requests for the schedule. */
const EVERY = 60_000;

/** `told` is the cause that the verdict names, with its command. */
export function BackupProblems(props: {
  problems: string[] | undefined;
  told?: string | undefined;
  hasLink?: boolean;
}) {
  const { told } = props;
  const isTold = told && props.problems?.[0] === `${told.replace(/\.$/, "")}.`;
  const problems = props.problems?.slice(isTold ? 1 : 0);
  if (!problems?.length) return null;
  return (
    <section class="problem" aria-label="Backup problems">
      <strong>Backups need attention</strong>
      {problems.map((problem) => (
        <p key={problem}>{problem}</p>
      ))}
      {props.hasLink && <a href="/backups">Open Backups</a>}
    </section>
  );
}

/** The work that would be lost with all brokers. */
export function workAtRisk(status: Recovery, nowMs: number): string {
  if (status.restorePointMs == null) return "All work";
  const ms = status.continuous
    ? status.millisecondsBehind
    : Math.max(1, nowMs - status.restorePointMs);
  if (ms == null) return "Unknown";
  if (ms === 0) return status.restorable ? "None" : "All new work";
  return `The last ${duration(Math.ceil(ms / 1000) * 1000)}`;
}

export function Status({ status }: { status: Recovery }) {
  return (
    <dl class="panel figures recovery">
      <div>
        <dt>Work at risk (current RPO)</dt>
        <dd>{workAtRisk(status, Date.now())}</dd>
      </div>
      <div>
        <dt>Newest restore point</dt>
        <dd>{status.restorePointMs == null ? "None" : <Time at={iso(status.restorePointMs)} />}</dd>
      </div>
      <div>
        <dt>Continuous backup</dt>
        <dd>
          <Continuous status={status} />
        </dd>
      </div>
      <div>
        <dt>Next backup</dt>
        <dd>
          <NextBackup after={status.baseBackupId} />
        </dd>
      </div>
    </dl>
  );
}

function Continuous({ status }: { status: Recovery }) {
  if (!status.continuous) return <State kind="ended">Off</State>;
  if (!status.restorable) return <State kind="stuck">Interrupted</State>;
  return <State kind="done">On</State>;
}

function NextBackup({ after }: { after: string | null }) {
  const { data, error } = useLoaded(
    (signal) => call<{ nextBackupMs: number | null }>("GET", "/backups/schedule", { signal }),
    [after],
    { live: false, every: EVERY },
  );
  if (error) return "Unknown";
  if (!data) return "…";
  if (data.nextBackupMs == null) return "Not scheduled";
  return data.nextBackupMs <= Date.now() ? "Due now" : <Time at={iso(data.nextBackupMs)} />;
}
