// The history of a backup store, and its layout on a time axis. Times are epoch milliseconds.

import type { Recovery } from "./data.ts";

export type Relation = "CURRENT" | "ANCESTOR" | "ABANDONED";

export interface Timeline {
  timeline: number;
  parent: number | null;
  cause: string;
  relation: Relation;
  beganMs: number | null;
  branchMs: number | null;
}

export interface Base {
  backupId: string;
  timeline: number;
  timeMs: number;
  relation: Relation;
  damaged: boolean;
}

export interface Span {
  fromMs: number;
  toMs: number;
}

export interface Gap {
  timeline: number;
  fromMs: number;
  toMs: number | null;
  reason: string;
  damaged: boolean;
}

/** The response of `GET /v2/backups/timelines`. */
export interface History {
  timelines: Timeline[];
  backups: Base[];
  ranges: (Span & { timeline: number })[];
  gaps: Gap[];
  examinedSinceMs: number;
}

/** A timeline with its contents, and the period in which it was current. */
export interface Lane extends Timeline, Span {
  backups: Base[];
  ranges: Span[];
  gaps: Gap[];
  /** The period after the newest restore point in which there was no work to archive. */
  idle?: Span;
}

/** A chosen time on a timeline, which may be that of a backup. */
export interface Point {
  timeline: number;
  timeMs: number;
  backupId?: string | undefined;
}

export const iso = (ms: number) => new Date(ms).toISOString();

export const clamp = (ms: number, span: Span) => Math.min(span.toMs, Math.max(span.fromMs, ms));

/** Extends the current range to the restore point of the status, which is read more often. */
export function extended(history: History, status: Recovery | undefined): History {
  const base = history.backups.find((backup) => backup.backupId === status?.baseBackupId);
  const last = history.ranges.findLast((range) => range.timeline === status?.timeline);
  // A gap may lie between the range and a later base backup.
  if (!base || !last || base.timeMs > last.toMs) return history;
  const toMs = Math.max(last.toMs, status?.restorePointMs ?? 0);
  return {
    ...history,
    ranges: history.ranges.map((one) => (one === last ? { ...one, toMs } : one)),
  };
}

/** The timelines of the examined period, and an axis that covers them. */
export function layout(history: History, nowMs: number): { lanes: Lane[]; axis: Span } {
  const since = history.examinedSinceMs;
  const all = history.timelines.map((timeline, index): Lane => {
    const isOwn = (one: { timeline: number }) => one.timeline === timeline.timeline;
    const backups = history.backups.filter(isOwn).sort((a, b) => a.timeMs - b.timeMs);
    const ranges = history.ranges.filter(isOwn);
    const next = history.timelines[index + 1];
    const times = [
      timeline.beganMs,
      next ? next.beganMs : nowMs,
      backups[0]?.timeMs,
      backups.at(-1)?.timeMs,
      ...ranges.flatMap((range) => [range.fromMs, range.toMs]),
    ].filter((time) => time != null);
    return {
      ...timeline,
      fromMs: Math.max(since, Math.min(...times)),
      toMs: Math.max(...times),
      backups: backups.filter((backup) => backup.timeMs >= since),
      ranges: ranges.filter((range) => range.toMs >= since),
      gaps: history.gaps.filter(isOwn),
    };
  });
  const lanes = all.filter((lane) => lane.toMs >= since);
  const toMs = Math.max(nowMs, ...lanes.map((lane) => lane.toMs));
  const fromMs = Math.min(toMs - 1000, ...lanes.map((lane) => lane.fromMs));
  return { lanes, axis: { fromMs, toMs } };
}

/** Marks the idle end of the current timeline. The store alone cannot tell it from missing work. */
export function withIdle(lane: Lane, status: Recovery | undefined): Lane {
  if (!status?.continuous || !status.restorable || status.timeline !== lane.timeline) return lane;
  if (status.restorePointMs == null || status.millisecondsBehind == null) return lane;
  const fromMs = Math.max(lane.fromMs, status.restorePointMs);
  const toMs = lane.toMs - status.millisecondsBehind;
  return fromMs < toMs ? { ...lane, idle: { fromMs, toMs } } : lane;
}

/** The point at a time, or the nearest backup within `snapMs`. */
export function pointAt(lane: Lane, timeMs: number, snapMs = 0): Point {
  const distance = (backup: Base) => Math.abs(backup.timeMs - timeMs);
  const near = lane.backups.filter((backup) => distance(backup) <= snapMs);
  const backup = near.sort((a, b) => distance(a) - distance(b))[0];
  return {
    timeline: lane.timeline,
    timeMs: backup?.timeMs ?? Math.round(clamp(timeMs, lane)),
    backupId: backup?.backupId,
  };
}

/** The time that a key moves to; undefined for a key without a meaning. */
export function afterKey(lane: Lane, timeMs: number, key: string, isShifted: boolean) {
  const step = isShifted ? 60_000 : 1000;
  const targets: Record<string, number> = {
    ArrowLeft: timeMs - step,
    ArrowDown: timeMs - step,
    ArrowRight: timeMs + step,
    ArrowUp: timeMs + step,
    PageDown: lane.backups.findLast((backup) => backup.timeMs < timeMs)?.timeMs ?? timeMs,
    PageUp: lane.backups.find((backup) => backup.timeMs > timeMs)?.timeMs ?? lane.toMs,
    Home: lane.fromMs,
    End: lane.toMs,
    Enter: timeMs,
  };
  return targets[key];
}
