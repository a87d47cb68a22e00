// What a command would do, as the engine says when it only tries it (`dryRun=true`).

import type { Kind } from "../ui/shapes.ts";
import { call } from "./client.ts";

interface Place {
  elementId: string;
  elementName: string | null;
  elementInstanceKey: string | null;
  processInstanceKey: string | null;
}

interface PreviewedWait extends Place {
  waitStateType: string;
  jobType: string | null;
  messageName: string | null;
  signalName: string | null;
  expression: string | null;
  dueDate: number | null;
  /** The event itself, which is not the waiting element in the case of a boundary event. */
  eventId?: string | null;
  eventName?: string | null;
}

interface PreviewedIncident extends Place {
  errorType: string;
  errorMessage: string;
}

/** The answer to a dry run. */
export interface Preview {
  accepted: boolean;
  rejection: { title: string; detail: string } | null;
  changes: (Place & { change: string; elementType: string; processDefinitionId: string })[];
  waitsEnded: PreviewedWait[];
  waitsBegun: PreviewedWait[];
  incidentsCreated: PreviewedIncident[];
  incidentsResolved: PreviewedIncident[];
  variablesChanged: { name: string; isNew: boolean; elementId: string }[];
  sentToPartitions: { partitionId: number; count: number }[];
  isTruncated: boolean;
}

/** Asks what a command would do, or a command for many. */
export function preview<T = Preview>(
  method: string,
  path: string,
  body: unknown,
  signal: AbortSignal,
): Promise<T> {
  return call(method, `${path}?dryRun=true`, { body, signal });
}

/** A line about what would happen. */
export interface Line {
  kind: Kind;
  text: string;
}

const nameOf = (place: Place) => place.elementName || place.elementId;

/** The names of these things, each once with its number. */
function named(texts: string[]): string {
  const counts = new Map<string, number>();
  for (const text of texts) counts.set(text, (counts.get(text) ?? 0) + 1);
  const all = [...counts].map(([text, count]) => (count > 1 ? `${text} (${count})` : text));
  return all.length > 12
    ? `${all.slice(0, 12).join(", ")} and ${all.length - 12} more`
    : all.join(", ");
}

function subject(wait: PreviewedWait): string {
  switch (wait.waitStateType) {
    case "JOB":
      return `job ${wait.jobType}`;
    case "MESSAGE":
      return `message ${wait.messageName}`;
    case "SIGNAL":
      return `signal ${wait.signalName}`;
    case "CONDITION":
      return `condition ${wait.expression}`;
    default:
      return `user task ${nameOf(wait)}`;
  }
}

const isTimer = (wait: PreviewedWait) => wait.waitStateType === "TIMER";
const eventOf = (wait: PreviewedWait) => wait.eventId ?? wait.elementId;
const dates = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "medium" });

/** The old and new due dates of each timer that changes; those of many instances as a range. */
export function timerLines(answers: readonly Preview[], moved = "restarts"): Line[] {
  const ended = answers.flatMap((answer) => answer.waitsEnded).filter(isTimer);
  const begun = answers.flatMap((answer) => answer.waitsBegun).filter(isTimer);
  const events = new Map([...ended, ...begun].map((wait) => [eventOf(wait), wait]));
  return [...events].map(([id, wait]) => {
    const [before, after] = [ended, begun].map((waits) => {
      const due = waits.flatMap((one) => (eventOf(one) === id ? (one.dueDate ?? []) : []));
      // A model can compute dates beyond those of JavaScript.
      const valid = due.map((ms) => Math.max(-8.64e15, Math.min(ms, 8.64e15)));
      return due.length > 0 && dates.formatRange(Math.min(...valid), Math.max(...valid));
    });
    const timer = `Timer ${wait.eventName || wait.eventId || nameOf(wait)}`;
    if (!after) return { kind: "ended", text: `${timer} is cancelled; it was due ${before}` };
    if (!before) return { kind: "waiting", text: `${timer} starts; due ${after}` };
    return { kind: "stuck", text: `${timer} ${moved}: due ${after} instead of ${before}` };
  });
}

/** Says in a few lines what would happen. */
export function inLines(answer: Preview): Line[] {
  if (!answer.accepted) {
    return [{ kind: "stuck", text: `Rejected: ${answer.rejection?.detail ?? "no reason given"}` }];
  }
  const lines: Line[] = [];
  const say = (kind: Kind, lead: string, texts: string[]) => {
    if (texts.length > 0) lines.push({ kind, text: `${lead} ${named(texts)}` });
  };
  const changed = (change: string) =>
    answer.changes.filter((one) => one.change === change).map(nameOf);
  const subjects = (waits: PreviewedWait[]) => waits.filter((one) => !isTimer(one)).map(subject);
  say("ended", "Cancels:", changed("TERMINATED"));
  say("ended", "No longer waits for", subjects(answer.waitsEnded));
  say("done", "Completes:", changed("COMPLETED"));
  say("running", "Activates:", changed("ACTIVATED"));
  say("running", "Migrates:", changed("MIGRATED"));
  say("waiting", "Then waits for", subjects(answer.waitsBegun));
  lines.push(...timerLines([answer]));
  say(
    "done",
    "Sets",
    answer.variablesChanged.map((one) => one.name),
  );
  for (const incident of answer.incidentsCreated) {
    lines.push({ kind: "stuck", text: `${nameOf(incident)} would fail: ${incident.errorMessage}` });
  }
  const sent = answer.sentToPartitions.reduce((sum, one) => sum + one.count, 0);
  if (sent > 0) {
    lines.push({
      kind: "waiting",
      text: "Effects on other partitions are not included.",
    });
  }
  if (answer.isTruncated) lines.push({ kind: "waiting", text: "The preview is truncated." });
  if (lines.length === 0) lines.push({ kind: "done", text: "Nothing else would change." });
  return lines;
}
