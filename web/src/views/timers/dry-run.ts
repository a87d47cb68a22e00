// Describes the dry run of a change of one timer, or of the sample of a batch.

import { inLines, type Line, type Preview, timerLines } from "../../api/preview.ts";
import type { Change } from "./change.ts";

export interface BatchPreview {
  sample: { preview: Preview }[];
  rejections: { detail: string; count: number }[];
}

/** `fired` has the ids of the events that the change selects. */
export function dryRunLines(
  answer: Preview | BatchPreview,
  change: Change,
  fired: readonly string[],
  now: number,
): Line[] {
  const isBatch = "sample" in answer;
  if (!isBatch && !answer.accepted) return inLines(answer);
  const accepted = isBatch
    ? answer.sample.map((one) => one.preview).filter((one) => one.accepted)
    : [answer];
  const rejected = (isBatch ? answer.rejections : []).map(
    ({ count, detail }): Line => ({ kind: "stuck", text: `${count} rejected: ${detail}` }),
  );
  if ("trigger" in change) return [...rejected, ...effects(accepted, fired)];
  const lines = [
    ...rejected,
    ...timerLines(accepted, "is rescheduled").map((line): Line => ({ ...line, kind: "waiting" })),
  ];
  if (
    accepted.some((one) => one.waitsBegun.some(({ dueDate }) => dueDate !== null && dueDate <= now))
  )
    lines.push({ kind: "stuck", text: "A due date is in the past, so the timer fires at once." });
  return lines;
}

function effects(all: Preview[], fired: readonly string[]): Line[] {
  if (!all[0]) return [];
  const lines = inLines({
    ...all[0],
    changes: all.flatMap((one) => one.changes),
    // The wait of a timer that fires ends too, but it is not cancelled.
    waitsEnded: all
      .flatMap((one) => one.waitsEnded)
      .filter((wait) => !fired.includes(wait.eventId ?? wait.elementId)),
    waitsBegun: all.flatMap((one) => one.waitsBegun),
    incidentsCreated: all.flatMap((one) => one.incidentsCreated),
    variablesChanged: all.flatMap((one) => one.variablesChanged),
    sentToPartitions: all.flatMap((one) => one.sentToPartitions),
    isTruncated: all.some((one) => one.isTruncated),
  });
  return [...new Map(lines.map((line) => [line.text, line])).values()].map((line) => {
    const count = lines.filter(({ text }) => text === line.text).length;
    return count > 1 ? { ...line, text: `${line.text} (${count})` } : line;
  });
}
