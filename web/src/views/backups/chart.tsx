// Draws timelines on a common axis. Each one is a slider that chooses a restore point.

import { exact, Time } from "../../ui/time.tsx";
import { afterKey, clamp, iso, type Lane, type Point, pointAt, type Span } from "./history.ts";

/** The height of a lane in pixels. Branches are drawn across lanes. */
const HEIGHT = 52;
const MIDDLE = HEIGHT / 2;
/** A click within this many pixels of a backup chooses it. */
const SNAP = 7;
const TICKS = [0, 0.25, 0.5, 0.75, 1];

const causes: Record<string, string> = {
  START: "first start",
  RESTORE: "restore",
  UNDO: "undo",
  TAKE_OVER: "take-over",
  EMPTY_START: "empty start",
  PROMOTION: "promotion",
  SWITCHOVER: "switchover",
};

interface Properties {
  lanes: Lane[];
  axis: Span;
  point: Point | undefined;
  choose: (point: Point) => void;
}

export function Chart(props: Properties) {
  const { fromMs, toMs } = props.axis;
  return (
    <div class="lanes">
      {props.lanes.map((lane) => (
        <Track key={lane.timeline} lane={lane} {...props} />
      ))}
      <div class="ticks muted">
        {TICKS.map((share) => (
          <span key={share}>
            <Time at={iso(fromMs + share * (toMs - fromMs))} />
          </span>
        ))}
      </div>
      <Legend />
    </div>
  );
}

function Track({ lane, lanes, axis, point, choose }: Properties & { lane: Lane }) {
  const own = point?.timeline === lane.timeline ? point : undefined;
  const value = clamp(own?.timeMs ?? lane.toMs, lane);
  const click = (event: MouseEvent) => {
    const box = (event.currentTarget as Element).getBoundingClientRect();
    const perPixel = (axis.toMs - axis.fromMs) / box.width;
    choose(pointAt(lane, axis.fromMs + (event.clientX - box.left) * perPixel, SNAP * perPixel));
  };
  const press = (event: KeyboardEvent) => {
    const timeMs = afterKey(lane, value, event.key, event.shiftKey);
    if (timeMs === undefined || event.altKey || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    choose(pointAt(lane, timeMs));
  };
  const id = `timeline-${lane.timeline}`;
  return (
    <>
      <div id={id} class="name">
        <span>
          <strong>Timeline {lane.timeline}</strong> {lane.relation.toLowerCase()}
        </span>{" "}
        <small class="muted">
          {causes[lane.cause] ?? lane.cause}
          {lane.parent != null && `, from timeline ${lane.parent}`}
        </small>
      </div>
      <div
        role="slider"
        tabIndex={0}
        aria-labelledby={id}
        aria-describedby="chart-help"
        aria-valuemin={lane.fromMs}
        aria-valuemax={lane.toMs}
        aria-valuenow={value}
        aria-valuetext={`${own?.backupId ? `Backup ${own.backupId}, ` : ""}${exact(iso(value))}`}
        onClick={click}
        onKeyDown={press}
      >
        <Drawing lane={lane} lanes={lanes} axis={axis} point={own} />
      </div>
    </>
  );
}

function Drawing({ lane, lanes, axis, point }: Omit<Properties, "choose"> & { lane: Lane }) {
  const x = (ms: number) =>
    `${(100 * (clamp(ms, axis) - axis.fromMs)) / (axis.toMs - axis.fromMs)}%`;
  const along = (from: number, to: number) => ({ x1: x(from), x2: x(to), y1: MIDDLE, y2: MIDDLE });
  const parent = lanes.findIndex((one) => one.timeline === lane.parent);
  const branchMs = lane.branchMs ?? lane.fromMs;
  const parentY = MIDDLE - (lanes.indexOf(lane) - parent) * HEIGHT;
  return (
    <svg width="100%" height={HEIGHT} aria-hidden="true">
      {lane.parent != null && <line data-mark="branch" {...along(branchMs, lane.fromMs)} />}
      {parent >= 0 && branchMs >= axis.fromMs && (
        <line data-mark="branch" {...along(branchMs, branchMs)} y1={parentY + SNAP} />
      )}
      <line data-mark="period" {...along(lane.fromMs, lane.toMs)} />
      {lane.idle && <line data-mark="idle" {...along(lane.idle.fromMs, lane.idle.toMs)} />}
      {lane.ranges.map(({ fromMs, toMs }) => (
        <line key={fromMs} data-mark="range" {...along(fromMs, toMs)} />
      ))}
      {lane.gaps.map(({ fromMs, toMs, damaged }) => (
        <line
          key={fromMs}
          data-mark={damaged ? "damaged-range" : "gap"}
          {...along(fromMs, toMs ?? lane.toMs)}
        />
      ))}
      {point && (
        <line data-mark="chosen" {...along(point.timeMs, point.timeMs)} y1={6} y2={HEIGHT - 6} />
      )}
      {lane.backups.map(({ backupId, timeMs, damaged, relation }) => (
        <svg key={backupId} x={x(timeMs)} y={MIDDLE}>
          <title>{`Backup ${backupId}, ${exact(iso(timeMs))}`}</title>
          <Marker isDamaged={damaged} isAbandoned={relation === "ABANDONED"} />
        </svg>
      ))}
    </svg>
  );
}

function Marker(props: { isDamaged?: boolean; isAbandoned?: boolean }) {
  if (props.isDamaged) return <path data-mark="damaged" d="M0-9 9 7H-9Z" />;
  return <circle data-mark={props.isAbandoned ? "abandoned" : "backup"} r={6} />;
}

function Legend() {
  const line = (mark: string) => <line data-mark={mark} x1={-10} x2={10} />;
  const symbols = {
    Backup: <Marker />,
    "Abandoned backup": <Marker isAbandoned />,
    "Damaged backup": <Marker isDamaged />,
    Restorable: line("range"),
    "Idle, all work archived": line("idle"),
    "Nothing archived": line("period"),
    Gap: line("gap"),
    "Damaged archive": line("damaged-range"),
    Branch: line("branch"),
  };
  return (
    <ul class="symbols muted" aria-label="Legend">
      {Object.entries(symbols).map(([name, symbol]) => (
        <li key={name}>
          <svg viewBox="-10 -10 20 20" width={18} height={18} aria-hidden="true">
            {symbol}
          </svg>
          {name}
        </li>
      ))}
    </ul>
  );
}
