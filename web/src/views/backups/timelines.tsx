// The history panel: the chart, its ranges as text, and the preview of the chosen point.

import { useEffect, useState } from "preact/hooks";
import { moment } from "../../moments.ts";
import { refine } from "../../router.ts";
import { Failure } from "../../ui/parts.tsx";
import { Time } from "../../ui/time.tsx";
import { Chart } from "./chart.tsx";
import type { Recovery } from "./data.ts";
import { type History, iso, type Lane, layout, type Point, withIdle } from "./history.ts";
import { RestorePreview } from "./preview.tsx";

/** Milliseconds without a key press before a point is previewed, which lists the log archive. */
const SETTLE = 300;

export const DEFAULT_PERIOD = "2d";
const periods = {
  "1h": "Last hour",
  "2d": "Last 2 days",
  "7d": "Last 7 days",
  "30d": "Last 30 days",
};

function pointOf(query: URLSearchParams): Point | undefined {
  const timeMs = Date.parse(query.get("to") ?? "");
  if (Number.isNaN(timeMs)) return undefined;
  const backupId = query.get("backupId") ?? undefined;
  return { timeline: Number(query.get("timeline")), timeMs, backupId };
}

function targetOf({ timeline, timeMs, backupId }: Point): Record<string, string> {
  if (backupId) return { backupId };
  return timeline ? { to: iso(timeMs), timeline: String(timeline) } : { to: iso(timeMs) };
}

export function Timelines(props: {
  history: History | undefined;
  status: Recovery | undefined;
  error: Error | undefined;
  query: URLSearchParams;
}) {
  const { history, status, error, query } = props;
  const [moving, setMoving] = useState<Point>();
  useEffect(() => {
    if (!moving) return;
    const timer = setTimeout(() => {
      const { timeline, timeMs, backupId } = moving;
      refine({ timeline: String(timeline), to: iso(timeMs), backupId });
      setMoving((latest) => (latest === moving ? undefined : latest));
    }, SETTLE);
    return () => clearTimeout(timer);
  }, [moving]);
  const point = moving ?? pointOf(query);
  const drawn = history && layout(history, Date.now());
  const lanes = drawn?.lanes.map((lane) => withIdle(lane, status)) ?? [];
  return (
    <section class="panel timelines" aria-labelledby="timelines">
      <header>
        <h2 id="timelines">Timelines</h2>
        <TimeField />
        <select
          aria-label="Period"
          value={query.get("since") ?? DEFAULT_PERIOD}
          onChange={(event) => refine({ since: event.currentTarget.value })}
        >
          {Object.entries(periods).map(([age, name]) => (
            <option key={age} value={age}>
              {name}
            </option>
          ))}
        </select>
      </header>
      <div class="inside work">
        <Failure error={error} />
        {!drawn && !error && <p class="muted">Reading the backup store…</p>}
        {drawn && <Chart lanes={lanes} axis={drawn.axis} point={point} choose={setMoving} />}
        {drawn && <Ranges lanes={lanes} />}
        <p id="chart-help" class="muted">
          Click a timeline to preview a restore. Arrow keys move by a second, or by a minute with
          Shift; Page Up and Page Down move between backups.
        </p>
      </div>
      {point && (
        <section class="inside work" aria-label="Restore preview">
          <h3>
            Restore {point.backupId ? `backup ${point.backupId} of` : "to"}{" "}
            <Time at={iso(point.timeMs)} />
          </h3>
          {moving ? <div class="plan" /> : <RestorePreview target={targetOf(point)} />}
        </section>
      )}
    </section>
  );
}

/** An exact time. The planner chooses its timeline, as it does for `--to`. */
function TimeField() {
  const [text, setText] = useState("");
  const time = moment(text, new Date());
  const submit = (event: Event) => {
    event.preventDefault();
    refine({ to: time?.toISOString(), timeline: undefined, backupId: undefined });
  };
  return (
    <form onSubmit={submit}>
      <input
        type="datetime-local"
        step={1}
        aria-label="Time to restore to"
        onInput={(event) => setText(event.currentTarget.value)}
      />
      <button type="submit" disabled={!time}>
        Preview
      </button>
    </form>
  );
}

function Ranges({ lanes }: { lanes: Lane[] }) {
  const items = lanes.flatMap(({ timeline, ranges, gaps }) => [
    ...ranges.map(({ fromMs, toMs }) => (
      <li key={`${timeline} ${fromMs}`}>
        Timeline {timeline} is restorable from <Time at={iso(fromMs)} /> to <Time at={iso(toMs)} />.
      </li>
    )),
    ...gaps.map(({ fromMs, toMs, damaged, reason }) => (
      <li key={`${timeline} gap ${fromMs}`} class="wrong">
        Timeline {timeline} has {damaged ? "a damaged log archive" : "a gap"} from{" "}
        <Time at={iso(fromMs)} /> to {toMs == null ? "its end" : <Time at={iso(toMs)} />}: {reason}
      </li>
    )),
  ]);
  return items.length > 0 && <ul class="ranges">{items}</ul>;
}
