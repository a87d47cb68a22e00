// Per-element statistics and the heat map that shows them. Knows no browser.

import type { Mark, ModelElement } from "../../diagram.ts";
import { duration } from "../../ui/time.tsx";
import type { ElementDurations } from "../charts/data.ts";

export interface ElementStatistics {
  elementId: string;
  /** Executions in any state. */
  count: number;
  /** Includes unfinished executions, so that an element where nothing ever completes stands out. */
  meanMs: number;
  completed?: ElementDurations;
  active?: ElementDurations;
}

export interface Metric {
  id: string;
  label: string;
  caption: string;
  value: (of: ElementStatistics) => number;
  format: (value: number) => string;
}

export const metrics: Metric[] = [
  {
    id: "count",
    label: "Executions",
    caption: "executions",
    value: (of) => of.count,
    format: (value) => value.toLocaleString(),
  },
  {
    id: "time",
    label: "Waiting time",
    caption: "average, including active executions",
    value: (of) => Math.round(of.meanMs),
    format: duration,
  },
];

/** Combines the states of each element. */
export function byElement(durations: ElementDurations[]): ElementStatistics[] {
  const all = new Map<string, ElementStatistics>();
  for (const one of durations) {
    const { elementId } = one;
    const known = all.get(elementId) ?? { elementId, count: 0, meanMs: 0 };
    known.meanMs =
      (known.meanMs * known.count + one.meanMs * one.count) / (known.count + one.count);
    known.count += one.count;
    if (one.state === "COMPLETED") known.completed = one;
    if (one.state === "ACTIVE") known.active = one;
    all.set(elementId, known);
  }
  return [...all.values()];
}

/** The marks of a heat map, and the value at the top of its scale. */
export function heatMap(statistics: ElementStatistics[], model: ModelElement[], metric: Metric) {
  // A subprocess includes the time of its contents, and its colour would hide theirs.
  const containers = new Set(model.map((element) => element.parent));
  const coloured = (one: ElementStatistics) =>
    containers.has(one.elementId) ? 0 : metric.value(one);
  const highest = Math.max(0, ...statistics.map(coloured));
  const marks = statistics
    .filter((one) => metric.value(one) > 0)
    .map(
      (one): Mark => ({
        element: one.elementId,
        badges: [],
        heat: { share: coloured(one) / (highest || 1), label: metric.format(metric.value(one)) },
      }),
    );
  return { marks, highest };
}
