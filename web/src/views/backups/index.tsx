// The Backups page: the recovery status, the timelines and the list of backups.

import { useEffect, useRef, useState } from "preact/hooks";
import { isReadOnly, may } from "../../access/rights.ts";
import { call } from "../../api/client.ts";
import type { View } from "../../app.tsx";
import { onThisCluster } from "../../command.ts";
import { useLoaded } from "../../live.ts";
import { moment } from "../../moments.ts";
import { refine } from "../../router.ts";
import { bytes } from "../../ui/bytes.ts";
import { Command } from "../../ui/command.tsx";
import { Head } from "../../ui/head.tsx";
import { Dialog, Empty, Failure, Loading, Title } from "../../ui/parts.tsx";
import { type Kind, State } from "../../ui/state.tsx";
import { Ago, Time } from "../../ui/time.tsx";
import { Summary, useVerdict } from "../cluster/summary.tsx";
import { Checks, useChecks } from "./checks.tsx";
import {
  asOperator,
  type Backup,
  backupProblems,
  listBackups,
  type Part,
  recoveryStatus,
  repairCommand,
} from "./data.ts";
import { type Base, extended, type History } from "./history.ts";
import { RestorePreview } from "./preview.tsx";
import { BackupProblems, Status } from "./status.tsx";
import { DEFAULT_PERIOD, Timelines } from "./timelines.tsx";

/** Milliseconds between requests. They read the backup store; the history lists the log archive. */
const LIST_PAUSE = 1000;
const STATUS_EVERY = 10_000;
const HISTORY_EVERY = 120_000;

const states: Record<string, [Kind, string]> = {
  COMPLETED: ["done", "Complete"],
  IN_PROGRESS: ["running", "Running"],
  FAILED: ["stuck", "Failed"],
  INCOMPLETE: ["stuck", "Incomplete"],
};

/** When a backup was taken: the moment to which a restore goes back. */
export function takenAt(backup: Backup): string | null {
  const times = backup.details.flatMap((part) => part.createdAt ?? []);
  return times.sort()[0] ?? null;
}

function readHistory(period: string, signal: AbortSignal): Promise<History> {
  const since = moment(period, new Date());
  const query = since ? `?sinceMs=${Math.max(0, since.getTime())}` : "";
  return call("GET", `/backups/timelines${query}`, { signal });
}

/** Calls `react` when a value changes, but not when it first becomes known. */
function useChange(value: string | undefined, react: () => void): void {
  const previous = useRef(value);
  useEffect(() => {
    if (previous.current !== undefined) react();
    previous.current = value;
  }, [value]);
}

const Backups: View = ({ place }) => {
  const period = place.query.get("since") ?? DEFAULT_PERIOD;
  const backups = useLoaded(listBackups, [], { pause: LIST_PAUSE, every: STATUS_EVERY });
  // Only the primary knows the recovery status.
  const isKnown = may("BACKUP", "READ", "*") && !isReadOnly();
  const recovery = useLoaded(
    async (signal) => (isKnown ? recoveryStatus(signal) : null),
    [isKnown],
    { live: false, every: STATUS_EVERY },
  );
  const summary = useVerdict();
  useChange(recovery.data ? JSON.stringify(recovery.data) : undefined, summary.reload);
  const checks = useChecks();
  const history = useLoaded((signal) => readHistory(period, signal), [period], {
    live: false,
    every: HISTORY_EVERY,
  });
  useChange(backups.data?.map((one) => [one.backupId, one.state, one.sound]).join(), () => {
    recovery.reload();
    history.reload();
  });
  useChange(
    recovery.data ? `${recovery.data.timeline} ${recovery.data.restorable}` : undefined,
    history.reload,
  );
  const [isTaking, setTaking] = useState(false);
  // After a failed request, the previous result may no longer be true.
  const status = recovery.error ? undefined : (recovery.data ?? undefined);
  const all = (!backups.error && backups.data) || [];
  const bases = new Map(history.data?.backups.map((base) => [base.backupId, base]));
  const chosen = place.query.get("backup");
  return (
    <>
      <Title
        actions={
          backups.data &&
          may("BACKUP", "CREATE", "*") && (
            <button type="button" class="primary" onClick={() => setTaking(true)}>
              Take a backup
            </button>
          )
        }
      >
        Backups
      </Title>
      <Summary {...summary} />
      <BackupProblems
        problems={backupProblems(status, all)}
        told={summary.verdict?.cause ?? undefined}
      />
      <Failure error={backups.error ?? recovery.error ?? summary.error ?? checks.error} />
      {status && <Status status={status} />}
      {all.length > 0 && (
        <Timelines
          history={history.data && !history.error ? extended(history.data, status) : undefined}
          status={status}
          error={history.error}
          query={place.query}
        />
      )}
      {!backups.error && !backups.data && <Loading what="backups" />}
      {!backups.error && backups.data?.length === 0 && (
        <section class="panel">
          <Empty title="There is no backup yet.">
            A backup is a consistent snapshot of all partitions, taken while processing continues.
          </Empty>
        </section>
      )}
      <ol class="timeline">
        {all.map((backup) => (
          <Entry
            key={backup.backupId}
            backup={backup}
            base={bases.get(backup.backupId)}
            isOpen={chosen === backup.backupId}
            checks={checks}
            changed={backups.reload}
          />
        ))}
      </ol>
      {isTaking && (
        <Take
          last={BigInt(all.find((one) => /^\d+$/.test(one.backupId))?.backupId ?? 0)}
          close={() => setTaking(false)}
          done={backups.reload}
        />
      )}
    </>
  );
};

function Entry(props: {
  backup: Backup;
  base: Base | undefined;
  isOpen: boolean;
  checks: ReturnType<typeof useChecks>;
  changed: () => void;
}) {
  const { backup, base, isOpen, checks, changed } = props;
  const isDamaged = backup.sound === false || base?.damaged === true;
  const isRestorable = backup.state === "COMPLETED" && !isDamaged;
  const [kind, word]: [Kind, string] = isDamaged
    ? ["stuck", "Damaged"]
    : (states[backup.state] ?? ["waiting", backup.state]);
  const id = backup.backupId;
  return (
    <li data-kind={kind}>
      <div class="panel">
        <div class="backup-row">
          <strong>
            <Time at={takenAt(backup)} />
          </strong>
          <State kind={kind}>{word}</State>
          {base?.relation === "ABANDONED" && <State kind="ended">Abandoned</State>}
          {isRestorable && <Verified backup={backup} />}
          <span class="muted size">
            {backup.newBytes != null && `${bytes(backup.newBytes)} new of `}
            {backup.storedBytes != null && bytes(backup.storedBytes)}
          </span>
          <span class="muted">
            Backup {backup.backupId}
            {base && `, timeline ${base.timeline}`}
          </span>
          {backup.state === "COMPLETED" && <Checks {...{ id, checks, isRestorable, changed }} />}
          <button
            type="button"
            class="dropdown"
            aria-expanded={isOpen}
            onClick={() => refine({ backup: isOpen ? undefined : id })}
          >
            Details
          </button>
        </div>
        {isOpen && (
          <div class="inside work">
            {backup.failureReason && <Failure error={new Error(backup.failureReason)} />}
            {(isDamaged || backup.indexDamaged) && <Repair id={id} isRestorable={isRestorable} />}
            {isRestorable && <RestorePreview target={{ backupId: id }} />}
            <Parts parts={backup.details} />
          </div>
        )}
      </div>
    </li>
  );
}

function Verified({ backup }: { backup: Backup }) {
  if (!backup.lastVerifiedAt) return <span class="muted">not verified yet</span>;
  if (backup.indexDamaged) return <State kind="waiting">Index damaged</State>;
  return (
    <span class="muted">
      verified <Ago at={backup.lastVerifiedAt} />
    </span>
  );
}

function Repair({ id, isRestorable }: { id: string; isRestorable: boolean }) {
  return (
    <div>
      <p>
        {isRestorable
          ? "After a restore of this backup, searches would miss ended instances."
          : "This backup cannot be restored."}{" "}
        With a broker's configuration, this command repairs it, if the store or the cluster still
        has the content:
      </p>
      <Command text={repairCommand(id)} />
      <p>
        If the repair finds no copy, put the objects that it names back from an off-site copy and
        verify again. Otherwise take a new backup, and then delete this one with{" "}
        <code>{onThisCluster(`skep backup delete ${id}`)}</code>.
      </p>
    </div>
  );
}

function Parts({ parts }: { parts: Part[] }) {
  return (
    <table class="cards">
      <Head of={["Partition", "State", "Checkpoint", "Duration", "Uploaded by"]} />
      <tbody>
        {parts.map((part) => (
          <tr key={part.partitionId}>
            <td data-label="Partition">{part.partitionId}</td>
            <td data-label="State">
              {states[part.state]?.[1] ?? part.state}
              {part.failureReason && <div class="wrong">{part.failureReason}</div>}
            </td>
            <td data-label="Checkpoint">
              <Time at={part.createdAt} />
            </td>
            <td data-label="Duration">{took(part)}</td>
            <td data-label="Uploaded by">
              {part.brokerId == null ? "–" : `Broker ${part.brokerId}`}
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function took({ createdAt, lastUpdatedAt, state }: Part): string {
  if (!createdAt || !lastUpdatedAt || state !== "COMPLETED") return "–";
  const ms = Date.parse(lastUpdatedAt) - Date.parse(createdAt);
  return ms < 0 ? "–" : `${(ms / 1000).toFixed(1)} s`;
}

function Take({ last, close, done }: { last: bigint; close: () => void; done: () => void }) {
  const [id, setId] = useState(String(last + 1n));
  const submit = async () => {
    await asOperator("/backups/runtime", { backupId: id }, "No backup was taken.");
    done();
  };
  return (
    <Dialog
      title="Take a backup"
      action="Start backup"
      submit={submit}
      close={close}
      isReady={/^\d+$/.test(id) && BigInt(id) > last}
    >
      <p>
        The backup is incremental and contains every acknowledged command. Processing continues.
      </p>
      <label class="field">
        Backup ID
        <small>{last ? `Higher than ${last}, the latest` : "Any number above 0"}</small>
        <input
          inputMode="numeric"
          value={id}
          onInput={(event) => setId(event.currentTarget.value.trim())}
        />
      </label>
    </Dialog>
  );
}

export const backupsView = { backups: Backups };
