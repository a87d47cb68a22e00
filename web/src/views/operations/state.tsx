// The state of a batch operation, and how far it is.

import { number } from "../../ui/parts.tsx";
import { type Kind, State } from "../../ui/state.tsx";
import { failuresOf, type Operation } from "./data.ts";

const states: Record<string, [Kind, string]> = {
  CREATED: ["running", "Created"],
  ACTIVE: ["running", "Running"],
  SUSPENDED: ["waiting", "Suspended"],
  COMPLETED: ["done", "Completed"],
  PARTIALLY_COMPLETED: ["stuck", "Partially completed"],
  FAILED: ["stuck", "Failed"],
  CANCELED: ["ended", "Cancelled"],
};

export function OperationState({ operation }: { operation: Operation }) {
  const { state, operationsTotalCount: total } = operation;
  const failures = failuresOf(operation);
  if (state === "COMPLETED" && failures > 0) {
    return (
      <State kind="stuck">{failures < total ? "Some items failed" : "All items failed"}</State>
    );
  }
  const [kind, name] = states[state] ?? ["ended", state];
  return <State kind={kind}>{name}</State>;
}

/** How many of its items have been processed. */
export function Progress({ operation }: { operation: Operation }) {
  const { operationsTotalCount: total, operationsFailedCount: failed } = operation;
  const done = operation.operationsCompletedCount + failed;
  if (done === total) return <>{number(total)}</>;
  return (
    <span class="progress">
      <progress max={Math.max(1, total)} value={done} aria-label="Processed" />
      {number(done)} of {number(total)}
    </span>
  );
}
