// The retry back-off of a job type, as it is typed and described.

import { parseDuration } from "../../moments.ts";
import { duration } from "../../ui/time.tsx";

export interface Backoff {
  initialDelay: number;
  multiplier: number;
  maxDelay: number;
}

const YEAR = 365 * 86_400_000;
/** Delays that a description spells out. */
const LISTED = 5;

/** The policy, or why it is invalid. */
export function parseBackoff(typed: Record<keyof Backoff, string>): Backoff | string {
  const initialDelay = parseDuration(typed.initialDelay.trim());
  const maxDelay = parseDuration(typed.maxDelay.trim());
  const multiplier = Number(typed.multiplier);
  if (!initialDelay) return "The first delay must be a duration such as 500ms, 10s or 5min.";
  if (!(multiplier >= 1 && multiplier <= 100))
    return "The multiplier must be a number from 1 to 100, such as 1.5.";
  if (!maxDelay || maxDelay < initialDelay || maxDelay > YEAR)
    return "The longest delay must be a duration between the first delay and 365d.";
  return { initialDelay, multiplier, maxDelay };
}

export function describeBackoff({ initialDelay, multiplier, maxDelay }: Backoff): string {
  if (multiplier === 1 || initialDelay >= maxDelay) return `Always ${duration(initialDelay)}`;
  const delays = Array.from({ length: LISTED }, (_, retry) => initialDelay * multiplier ** retry);
  const growing = delays.filter((delay) => delay < maxDelay).map(duration);
  return `${growing.join(", ")}, ${growing.length < LISTED ? "then" : "up to"} ${duration(maxDelay)}`;
}
