// Incidents grouped by cause.

import { call, type Page } from "../../api/client.ts";

/** Incidents whose messages differ only in numbers, keys and addresses, or in one word. */
export interface Cause {
  /** One number, or several with commas. Filters accept both. */
  cause: string;
  /** What the messages have in common, with # for what differs. */
  message: string | null;
  errorType: string;
  incidentCount: number;
  /** `null` if there are too many to tell. */
  processInstanceCount: number | null;
  firstCreationTime: string;
  /** Unlike `firstCreationTime`, a failed retry does not reset it. */
  firstSeenTime?: string;
  lastCreationTime: string;
  processDefinitionIds: string[];
  elementIds: string[];
  /** Older brokers lack the names and the variants. */
  processNames?: string[];
  elementNames?: string[];
  /** The most frequent messages. */
  variants?: { message: string; incidentCount: number }[];
  variantCount?: number | null;
  /** The newest of them. */
  example: { errorMessage: string } | null;
}

/** The causes of incidents, the most frequent one first. */
export function causes(
  filter: Record<string, unknown>,
  limit: number,
  signal: AbortSignal,
): Promise<Page<Cause> & { isMergeIncomplete?: boolean }> {
  const body = { filter, page: { limit } };
  return call("POST", "/incidents/statistics/by-cause?mergeSimilar=true", { body, signal });
}

/** The numbers that the incidents of a cause have. */
export const numbersOf = (cause: string) => cause.split(",");

/** The sum of the trends of a cause's numbers. */
export function trendOf<T extends { values: number[] }>(
  cause: string,
  trends: Map<string, T>,
): T | undefined {
  const [first, ...others] = numbersOf(cause).flatMap((number) => trends.get(number) ?? []);
  const sum = (value: number, at: number) =>
    others.reduce((total, other) => total + (other.values[at] ?? 0), value);
  return first && { ...first, values: first.values.map(sum) };
}

const types: Record<string, string> = {
  EXECUTION_LISTENER_NO_RETRIES: "Execution listener: no retries left",
  IO_MAPPING_ERROR: "I/O mapping error",
  JOB_NO_RETRIES: "Job: no retries left",
  TASK_LISTENER_NO_RETRIES: "Task listener: no retries left",
};

/** A type of errors, as people say it. */
export const typeInWords = (type: string) =>
  types[type] ?? type.charAt(0) + type.slice(1).toLowerCase().replaceAll("_", " ");
