// What came of things that were retried: whether they went on, failed again or wait for a worker.

import { common, shared } from "./cause.ts";

/** Something that was retried, as the API answers its incident. */
export interface Retried {
  incidentKey: string;
  elementInstanceKey: string;
  jobKey: string | null;
}

/** A job, as far as its state matters here. */
export interface Job {
  jobKey: string;
  state: string;
  type: string;
  deadline: string | null;
  hasFailedWithRetriesLeft: boolean;
  errorMessage: string | null;
}

/** How something is now. */
export type Result =
  "went on" | "failed again" | "waits" | "working" | "refused" | "skipped" | "not known" | "done";

export interface ItemResult {
  result: Result;
  about: string;
  /** The cause of the new incident. */
  cause?: string;
}

/** Things that went the same way. */
export interface Group {
  result: Result;
  /** A message or a job's type. */
  about: string;
  count: number;
}

const ended = new Set(["COMPLETED", "ERROR_THROWN", "CANCELED"]);

/**
 * How an element goes on after its incident was resolved. `open` is the incident that it has now, and
 * `job` the one whose retries were used up. As in the API, failing again means a new incident.
 */
export function resultOf(
  retried: Retried,
  open: { incidentKey: string; errorMessage: string; cause?: string } | undefined,
  job: Job | undefined,
  hasFailedAgain = false,
): ItemResult {
  const failed = (message: string) => ({
    result: "failed again" as const,
    about: headline(message),
  });
  if (open?.incidentKey === retried.incidentKey) return { result: "not known", about: "" };
  if (open) return { ...failed(open.errorMessage), ...(open.cause && { cause: open.cause }) };
  if (hasFailedAgain) return failed("The new incident is no longer open.");
  if (!job || ended.has(job.state)) return { result: "went on", about: "" };
  // A job keeps its state while a worker has it.
  if (job.deadline) return { result: "working", about: job.type };
  return { result: "waits", about: job.type };
}

/** The first line of a message, and the second if the first ends in a colon. */
export function headline(message: string): string {
  const [first = "", second = ""] = message.trim().split(/\r?\n/);
  return first.endsWith(":") ? `${first} ${second.trim()}` : first;
}

/** Counts equal results, in the order in which people want to know them. */
export function grouped(results: Iterable<ItemResult>): Group[] {
  const order: Result[] = [
    "failed again",
    "refused",
    "waits",
    "working",
    "went on",
    "done",
    "not known",
  ];
  const groups = new Map<string, Group>();
  for (const { result, about, cause } of results) {
    const isMessage = result === "failed again" || result === "refused";
    const key = `${result}\n${cause ?? (isMessage ? common(about) : about)}`;
    const known = groups.get(key);
    if (known)
      groups.set(key, { result, about: shared(known.about, about), count: known.count + 1 });
    else groups.set(key, { result, about, count: 1 });
  }
  const place = (group: Group) => order.indexOf(group.result);
  return [...groups.values()].sort((a, b) => place(a) - place(b) || b.count - a.count);
}

/** What a dry run says of one item. */
export interface Tried {
  preview: {
    accepted: boolean;
    rejection: { detail: string } | null;
    incidentsCreated: { errorMessage: string }[];
    waitsBegun: { jobType: string | null }[];
  };
}

/** What would become of an item, by its dry run. */
export function expected({ preview }: Tried): ItemResult {
  const { accepted, rejection, incidentsCreated, waitsBegun } = preview;
  if (!accepted) return { result: "refused", about: headline(rejection?.detail ?? "") };
  const [incident] = incidentsCreated;
  if (incident) return { result: "failed again", about: headline(incident.errorMessage) };
  const type = waitsBegun.find((wait) => wait.jobType)?.jobType;
  return type ? { result: "waits", about: type } : { result: "done", about: "" };
}
