// What came of incidents that were retried. Knows no browser.

import type { Incident, Job } from "./data.ts";
import { firstLine } from "./phrases.ts";

/** Where a retried element is now. */
export interface Outcome {
  kind: "open" | "continued" | "failed again" | "waits" | "works";
  text: string;
}

const ended = new Set(["COMPLETED", "ERROR_THROWN", "CANCELED"]);

/**
 * The outcome for an element, from its open incidents and its job, if the incident had one.
 * `before` is the key of the incident that was retried.
 */
export function outcomeOf(before: string, incidents: Incident[], job: Job | undefined): Outcome {
  if (incidents.some((incident) => incident.incidentKey === before)) {
    return { kind: "open", text: "is being retried" };
  }
  const again = incidents[0];
  if (again)
    return { kind: "failed again", text: `failed again: ${firstLine(again.errorMessage)}` };
  if (!job || ended.has(job.state)) return { kind: "continued", text: "continued" };
  if (job.deadline) {
    return { kind: "works", text: `was activated by ${job.worker || "a worker"}` };
  }
  if (job.state === "FAILED") {
    return { kind: "failed again", text: `failed again: ${firstLine(job.errorMessage ?? "")}` };
  }
  return { kind: "waits", text: `waits for a worker of job type ${job.type}` };
}

/** Whether nothing will change any more. */
export function isFinal({ kind }: Outcome): boolean {
  return kind === "continued" || kind === "failed again";
}
