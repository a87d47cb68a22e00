// Labels that the inbox and the open task share.

import { State } from "../../ui/state.tsx";
import { Time } from "../../ui/time.tsx";
import { isEnded, LISTENER_STATES, type Task } from "./task.ts";

/** The state of a task, unless it is simply open. */
export function TaskState({ task: { state } }: { task: Task }) {
  if (LISTENER_STATES.includes(state)) return <State kind="waiting">Waiting for listener</State>;
  if (state === "SUSPENDED") return <State kind="waiting">Suspended</State>;
  if (state === "FAILED") return <State kind="stuck">Incident</State>;
  if (state === "COMPLETED") return <State kind="done">Completed</State>;
  if (state === "CANCELED") return <State kind="ended">Cancelled</State>;
  return null;
}

export function Due({ task }: { task: Task }) {
  if (!task.dueDate) return null;
  const isOverdue = !isEnded(task) && Date.parse(task.dueDate) < Date.now();
  return (
    <span class={isOverdue ? "late" : undefined}>
      {isOverdue ? "Overdue" : "Due"} <Time at={task.dueDate} />
    </span>
  );
}

export function FollowUp({ task }: { task: Task }) {
  if (!task.followUpDate) return null;
  return (
    <span>
      Follow-up <Time at={task.followUpDate} />
    </span>
  );
}
