// The request of a rewind, and its preview.

import { selectedTenant } from "../../access/tenant.ts";
import { call, Problem } from "../../api/client.ts";
import { preview } from "../../api/preview.ts";
import type { Filter } from "../../criteria.ts";
import { moment } from "../../moments.ts";
import { versionsIn } from "../repair/data.ts";
import { pinned } from "../repair/pinned.ts";

export const REWIND = "/process-instances/rewind";
/** Milliseconds between requests for a preview. */
const POLL = 500;

/** A request without its filter, which is also the plan of its batch operation. */
export interface Plan {
  beforeJob: string | null;
  worker: string | null;
  beforeElement: string | null;
  to: string | null;
  after: string | null;
  withoutMessages: boolean;
  again: boolean;
  reason: string | null;
}

export const points = [
  ["beforeJob", "Just before a job"],
  ["beforeElement", "Just before an element"],
  ["to", "A time"],
] as const;

export const blank = {
  point: "beforeJob",
  beforeJob: "",
  worker: "",
  beforeElement: "",
  to: "",
  after: "",
  withoutMessages: false,
  again: false,
  reason: "",
};

/** What is typed into the dialog. */
export type Form = typeof blank;

/** Leaves out the fields of the other points. Throws if the point is missing or a time is invalid. */
export function planOf(form: Form, now: Date): Plan {
  const text = (typed: string, applies = true) => (applies && typed.trim()) || null;
  const time = (typed: string | null) => {
    if (typed === null) return null;
    const date = moment(typed, now);
    if (!date) throw new Error(`“${typed}” is no time. Write 2h or 2026-12-24 18:00.`);
    return date.toISOString();
  };
  const plan = {
    beforeJob: text(form.beforeJob, form.point === "beforeJob"),
    worker: text(form.worker, form.point === "beforeJob"),
    beforeElement: text(form.beforeElement, form.point === "beforeElement"),
    to: time(text(form.to, form.point === "to")),
    after: time(text(form.after, form.point !== "to")),
    withoutMessages: form.withoutMessages,
    again: form.again,
    reason: text(form.reason),
  };
  if (plan.beforeJob || plan.beforeElement || plan.to) return plan;
  throw new Error("Enter the job type, element or time to return to.");
}

/** The instances that a filter finds now, and their versions. */
export async function selectionOf(given: Filter, signal: AbortSignal) {
  const found = await pinned({ ...given, tenantId: selectedTenant() }, signal);
  // An empty list of keys would be no condition.
  if (found.count === 0) throw new Error("No instance matches any more.");
  return { ...found, versions: await versionsIn(found.filter, signal) };
}

type Counted<T> = (T & { count: number })[];
type Named = Counted<{ name: string }>;
type Reasons = Counted<{ detail: string; processInstanceKey: string }>;

/** What a rewind would do. Each list has its most frequent entries first. */
export interface Result {
  runningCount: number;
  endedCount: number;
  skippedCount: number;
  refusedCount: number;
  points: Counted<{
    processDefinitionKey: string;
    processDefinitionId: string;
    processDefinitionVersion: number;
    elementId: string;
  }>;
  repeatedJobs: Named;
  repeatedUserTasks: Named;
  consumedMessages: Named;
  warnings: Counted<{ detail: string }>;
  skipped: Reasons;
  refused: Reasons;
}

interface Job {
  previewId: string;
  result: Result | null;
  failure: { message: string } | null;
}

/** Waits for a preview. A broker computes one at a time, and answers 409 meanwhile. */
export async function previewOf(body: object, signal: AbortSignal): Promise<Result> {
  let job: Job | undefined;
  for (;;) {
    try {
      job = await (job
        ? call<Job>("GET", `/rewind-previews/${encodeURIComponent(job.previewId)}`, { signal })
        : preview<Job>("POST", REWIND, body, signal));
    } catch (error) {
      if (!(error instanceof Problem && error.status === 409)) throw error;
    }
    if (job?.failure) throw new Error(job.failure.message);
    if (job?.result) return job.result;
    await new Promise((resolve) => setTimeout(resolve, POLL));
  }
}
