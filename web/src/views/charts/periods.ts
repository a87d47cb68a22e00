// The periods that charts offer, and their division into intervals.

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

export interface Period {
  id: string;
  label: string;
  /** Length of an interval in milliseconds. */
  step: number;
  intervals: number;
}

export const DAY: Period = { id: "24h", label: "24 hours", step: HOUR, intervals: 24 };
const MONTH: Period = { id: "30d", label: "30 days", step: 24 * HOUR, intervals: 30 };

export const periods: Period[] = [
  { id: "30min", label: "30 minutes", step: MINUTE, intervals: 30 },
  { id: "6h", label: "6 hours", step: 10 * MINUTE, intervals: 36 },
  DAY,
  { id: "7d", label: "7 days", step: 6 * HOUR, intervals: 28 },
  MONTH,
];

/** The range of a time series request: the period in whole local intervals, plus the current one. */
export function rangeOf({ step, intervals }: Period, now = Date.now()) {
  const local = now - new Date(now).getTimezoneOffset() * MINUTE;
  const current = now - (local % step);
  return {
    from: new Date(current - intervals * step).toISOString(),
    to: new Date(current + step).toISOString(),
    resolution: `PT${step / MINUTE}M`,
  };
}

/** The shortest period that reaches back to `since`, up to `longest`. */
export function covering(since: string | undefined, longest = MONTH, now = Date.now()): Period {
  const age = since ? now - Date.parse(since) : 0;
  return periods.find((one) => one === longest || one.step * one.intervals >= age) ?? longest;
}
