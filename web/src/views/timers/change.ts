// Changes of timers: how they are typed, sent and described.

import type { Filter } from "../../criteria.ts";
import { moment, parseDuration } from "../../moments.ts";
import { duration } from "../../ui/time.tsx";

export interface Timer {
  timerKey: string;
  dueDate: string;
  /** -1 is endless. */
  repetitions: number;
  elementId: string;
  elementName: string;
  /** `null` for a timer start event. */
  processInstanceKey: string | null;
  processDefinitionId: string;
  processDefinitionVersion: number;
}

export const TIMERS = "/timers";

export type Change = { trigger: true } | { dueDate: string } | { shift: number };

export const modes = [
  ["later", "Postpone"],
  ["earlier", "Bring forward"],
  ["date", "Set the due date"],
] as const;

/** `undefined` if the text is no duration or date. */
export function parseChange(mode: string, text: string): Change | undefined {
  const ms = parseDuration(text.trim());
  if (mode !== "date") return ms ? { shift: mode === "earlier" ? -ms : ms } : undefined;
  const date = ms === undefined ? moment(text, new Date()) : undefined;
  return date && { dueDate: date.toISOString() };
}

/** The request for one timer, given by its key, or for a batch. */
export function requestOf(target: string | Filter, change: Change) {
  const fires = "trigger" in change;
  if (typeof target === "string") {
    return fires
      ? { method: "POST", path: `${TIMERS}/${target}/trigger`, body: {} }
      : { method: "PATCH", path: `${TIMERS}/${target}`, body: change };
  }
  return fires
    ? { method: "POST", path: `${TIMERS}/batch-trigger`, body: { filter: target } }
    : {
        method: "POST",
        path: `${TIMERS}/batch-update`,
        body: { filter: target, changeset: change },
      };
}

export function describeChange(change: Change): string {
  if ("trigger" in change) return "Fire now";
  if ("dueDate" in change) return `Due ${new Date(change.dueDate).toLocaleString()}`;
  return `${duration(Math.abs(change.shift))} ${change.shift < 0 ? "earlier" : "later"}`;
}
