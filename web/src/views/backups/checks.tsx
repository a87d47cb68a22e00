// Verifies a backup or rehearses its restore, and shows the results.

import { useEffect, useState } from "preact/hooks";
import { isReadOnly, may } from "../../access/rights.ts";
import { call } from "../../api/client.ts";
import { type Loaded, useLoaded } from "../../live.ts";
import { Dialog, Failure } from "../../ui/parts.tsx";
import { State } from "../../ui/state.tsx";
import { Ago } from "../../ui/time.tsx";
import { asOperator } from "./data.ts";
import { iso } from "./history.ts";

/** Milliseconds between requests, which the broker answers from memory. */
const EVERY = 2000;

const names = { VERIFICATION: "Verification", REHEARSAL: "Rehearsal" };
const kinds = { RUNNING: "running", PASSED: "done", FAILED: "stuck" } as const;

interface Check {
  backupId: string;
  kind: keyof typeof names;
  state: keyof typeof kinds;
  startedMs: number;
  detail: string | null;
}

/** The recent checks of all backups. */
export const useChecks = () =>
  useLoaded(
    async (signal) => (isReadOnly() ? [] : call<Check[]>("GET", "/backups/checks", { signal })),
    [],
    { live: false, every: EVERY },
  );

/** `changed` is called when a check has ended, which may change the state of the backup. */
export function Checks(props: {
  id: string;
  checks: Loaded<Check[]>;
  isRestorable: boolean;
  changed: () => void;
}) {
  const { id, isRestorable, changed } = props;
  const { data = [], reload } = props.checks;
  const [refusal, setRefusal] = useState<Error>();
  const [isConfirming, setConfirming] = useState(false);
  const own = data.filter((check) => check.backupId === id);
  const isRunning = own.some((check) => check.state === "RUNNING");
  const lastEnded = own.find((check) => check.state !== "RUNNING")?.startedMs;
  useEffect(() => {
    if (lastEnded) changed();
  }, [lastEnded]);
  const start = async (kind: string) => {
    setRefusal(undefined);
    await asOperator(`/backups/runtime/${id}/${kind}`, {}, `The ${kind} was not started.`);
    reload();
  };
  if (isReadOnly()) return null;
  return (
    <>
      <div class="backup-checks">
        {may("BACKUP", "CREATE", "*") && (
          <button
            type="button"
            disabled={isRunning}
            onClick={() => start("verification").catch(setRefusal)}
          >
            Verify
          </button>
        )}
        {isRestorable && may("BACKUP", "RESTORE", "*") && (
          <button type="button" disabled={isRunning} onClick={() => setConfirming(true)}>
            Rehearse…
          </button>
        )}
      </div>
      <div class="check-results">
        <Failure error={refusal} />
        {own.map((check) => (
          <Result key={check.kind} {...check} />
        ))}
      </div>
      {isConfirming && (
        <Rehearse id={id} submit={() => start("rehearsal")} close={() => setConfirming(false)} />
      )}
    </>
  );
}

function Result({ kind, state, startedMs, detail }: Check) {
  return (
    <p role="status">
      <State kind={kinds[state]}>{`${names[kind]} ${state.toLowerCase()}`}</State> {detail}{" "}
      <span class="muted">
        <Ago at={iso(startedMs)} />
      </span>
    </p>
  );
}

function Rehearse({
  id,
  ...actions
}: {
  id: string;
  submit: () => Promise<void>;
  close: () => void;
}) {
  return (
    <Dialog title={`Rehearse the restore of backup ${id}`} action="Start rehearsal" {...actions}>
      <p>
        A broker restores the backup into a temporary directory, starts an isolated copy, compares
        it with the backup and deletes it. The cluster's data does not change.
      </p>
      <p>
        That broker needs spare memory and disk space for all partitions. For a large cluster, run{" "}
        <code>skep backup rehearse {id}</code> on another machine.
      </p>
    </Dialog>
  );
}
