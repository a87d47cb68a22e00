// The running change of the cluster with its steps, and the result of the last one.

import { useState } from "preact/hooks";
import { counted } from "../../ui/parts.tsx";
import { type Kind, State } from "../../ui/state.tsx";
import { Ago, duration } from "../../ui/time.tsx";
import type { Change, FinishedChange } from "./state.ts";
import { type ListedStep, listSteps, transfer } from "./steps.ts";

const STATUSES: Record<ListedStep["status"], { kind: Kind; word: string }> = {
  done: { kind: "done", word: "Done" },
  running: { kind: "running", word: "Running" },
  pending: { kind: "waiting", word: "Pending" },
  // It still runs if the layout needs it.
  cancelled: { kind: "ended", word: "Skippable" },
};

export function RunningChange({ change }: { change: Change }) {
  const [isComplete, setComplete] = useState(false);
  const total = change.steps.length;
  const isLong = listSteps(change, false).length < total;
  return (
    <section class="panel" aria-labelledby="cluster-change">
      <header>
        <h2 id="cluster-change">Change in progress</h2>
        {change.isCancelled && <State kind="waiting">Cancelling</State>}
        <span>
          {change.completedSteps} of {counted(total, "step")} done
        </span>
        <span class="muted">
          ID {change.changeId}, started <Ago at={change.startedAt} />
        </span>
        {isLong && (
          <button
            type="button"
            class="plain"
            aria-expanded={isComplete}
            onClick={() => setComplete(!isComplete)}
          >
            {isComplete ? "Show fewer steps" : "Show all steps"}
          </button>
        )}
      </header>
      <ol class="inside change-steps">
        {listSteps(change, isComplete).map(({ number, text, status }) => (
          <li key={number} value={number} aria-current={status === "running" ? "step" : undefined}>
            <span class="muted number">{number}</span>
            <State kind={STATUSES[status].kind}>{STATUSES[status].word}</State>
            <div>
              <p>{text}</p>
              {status === "running" && <StepProgress change={change} />}
            </div>
          </li>
        ))}
      </ol>
    </section>
  );
}

function StepProgress({ change }: { change: Change }) {
  const moved = transfer(change);
  return (
    <>
      {moved && (
        <p class="transfer">
          {moved.share !== undefined && <progress value={moved.share} aria-label="Received" />}
          {moved.text}
        </p>
      )}
      {change.detail && <p class="muted">{change.detail}</p>}
    </>
  );
}

export function LastChange({ change }: { change: FinishedChange }) {
  const took = Date.parse(change.completedAt) - Date.parse(change.startedAt);
  return (
    <p class="last-change">
      Last change{" "}
      {change.isCancelled ? (
        <State kind="ended">Cancelled</State>
      ) : (
        <State kind="done">Completed</State>
      )}{" "}
      <span class="muted">
        <Ago at={change.completedAt} />, after {duration(took)} (ID {change.changeId})
      </span>
    </p>
  );
}
