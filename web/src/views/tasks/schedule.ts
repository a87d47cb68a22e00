// The dates and priority of a task as form input, and the change that an edit of them means.

import type { Task } from "./task.ts";

export type Schedule = Record<"dueDate" | "followUpDate" | "priority", string>;
export type Changeset = { dueDate?: string; followUpDate?: string; priority?: number };

/** An instant as the value of a `datetime-local` input. */
function local(instant: string | null): string {
  if (!instant) return "";
  const date = new Date(instant);
  return new Date(date.getTime() - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}

export const scheduleOf = (task: Pick<Task, keyof Schedule>): Schedule => ({
  dueDate: local(task.dueDate),
  followUpDate: local(task.followUpDate),
  priority: String(task.priority),
});

/** Omits untouched fields, which keep their seconds and the changes of other users. */
export function changesetOf(before: Schedule, after: Schedule): Changeset {
  const changeset: Changeset = {};
  for (const name of ["dueDate", "followUpDate"] as const) {
    if (after[name] !== before[name])
      changeset[name] = after[name] && new Date(after[name]).toISOString();
  }
  if (after.priority !== before.priority) changeset.priority = Number(after.priority);
  return changeset;
}
