// Requests for time series and durations.

import { call, search } from "../../api/client.ts";

export type Filter = Record<string, unknown>;

/** Charts scan many rows, so they refresh less often than lists. They also change with time alone. */
export const REFRESH = { pause: 5000, every: 30_000 };

/** The durations of all instances in one state. Unfinished ones are measured until now. */
export interface Durations {
  state: string;
  count: number;
  meanMs: number;
  p50Ms: number;
  p95Ms: number;
  maxMs: number;
}

export interface ElementDurations extends Durations {
  elementId: string;
}

const statistic =
  <T>(path: string) =>
  async (body: object, signal: AbortSignal) =>
    (await call<{ items: T[] }>("POST", path, { body, signal })).items;

export const instanceSeries = statistic<{ time: string; started: number; completed: number }>(
  "/process-instances/statistics/time-series",
);

export const incidentSeries = statistic<{
  time: string;
  created: number;
  byCause?: Record<string, number>;
}>("/incidents/statistics/time-series");

export const elementDurations = statistic<ElementDurations>(
  "/element-instances/statistics/durations",
);

export const instanceDurations = (filter: Filter, signal: AbortSignal) =>
  statistic<Durations>("/process-instances/statistics/durations")({ filter }, signal);

/** The earliest value of a timestamp field among the rows that match. */
export async function earliest(path: string, field: string, filter: Filter, signal: AbortSignal) {
  const query = { filter, sort: [{ field }], page: { limit: 1 } };
  return (await search<Record<string, string>>(path, query, signal)).items[0]?.[field];
}
