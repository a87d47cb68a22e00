// The instance history: every element with its time, and what it waits for. It says all that
// the diagram shows, so nobody needs the diagram.

import { Fragment } from "preact";
import { useRef, useState } from "preact/hooks";
import type { ModelElement } from "../../diagram.ts";
import { useLoaded } from "../../live.ts";
import { address, type Place } from "../../router.ts";
import { Empty, Failure, Loading } from "../../ui/parts.tsx";
import type { Kind } from "../../ui/shapes.ts";
import { InstanceState, Shape } from "../../ui/state.tsx";
import { duration, exact, Time } from "../../ui/time.tsx";
import { WaitActions } from "../play/waits.tsx";
import { byElement, type Instance, type Wait } from "./data.ts";
import { awaited, firstLine, nameOf, type Part, shapeOf, typeInWords } from "./phrases.ts";
import { Rewound } from "./rewound.tsx";
import { useNow } from "./took.tsx";
import {
  api,
  type Choice,
  explain,
  PAGE,
  type Row,
  rowsOf,
  type Scope,
  type Show,
  treeOf,
} from "./tree.ts";

type Select = (element: string | undefined, at?: string) => void;

/** All that rows have in common. */
interface Shared {
  model: ModelElement[];
  instance: Instance;
  selected: { element: string | null; at: string | null };
  now: number;
  select: Select;
  toggle: (row: Row) => void;
  more: (scope: Scope) => void;
}

const shows: [Show, string][] = [
  ["all", "All"],
  ["open", "Active"],
  ["stuck", "Incidents"],
];
const nothing = { all: "No elements yet.", open: "No active elements.", stuck: "No incidents." };

export function Elements(props: {
  instance: Instance;
  model: ModelElement[];
  place: Place;
  select: Select;
}) {
  const { instance, model, place, select } = props;
  const key = instance.processInstanceKey;
  const [choice, setChoice] = useState<Choice>({ toggled: {}, wanted: {}, show: "all" });
  const { data, error } = useLoaded(
    async (signal) => {
      const root = await treeOf(api(signal), key, choice);
      await explain(rowsOf(root), signal);
      return root;
    },
    [key, choice],
    { pause: 1000 },
  );
  // While a scope opens, the list stays as it was.
  const last = useRef<Scope | undefined>(undefined);
  if (data) last.current = data;
  const root = data ?? last.current;
  const now = useNow();
  const shared: Shared = {
    model,
    instance,
    selected: { element: place.query.get("element"), at: place.query.get("at") },
    now,
    select,
    toggle: (row) => {
      const toggled = { ...choice.toggled, [row.elementInstanceKey]: !row.inner };
      setChoice({ ...choice, toggled });
    },
    more: (scope) => {
      const wanted = { ...choice.wanted, [scope.key]: scope.rows.length + PAGE * 2 };
      setChoice({ ...choice, wanted });
    },
  };
  return (
    <section class="panel elements" aria-labelledby="elements">
      <header>
        <h2 id="elements">Instance history</h2>
        <div class="choice" role="group" aria-label="Filter">
          {shows.map(([show, title]) => (
            <button
              key={show}
              type="button"
              aria-pressed={choice.show === show}
              onClick={() => setChoice({ ...choice, show })}
            >
              {title}
            </button>
          ))}
        </div>
      </header>
      <Failure error={error} />
      {!root && !error && <Loading what="the history" />}
      {root && root.rows.length === 0 && <Empty title={nothing[choice.show]} />}
      {root && root.rows.length > 0 && <Axis length={lengthOf(instance, now)} />}
      <div role="group" aria-labelledby="elements" onKeyDown={walk}>
        {root && <Rows scope={root} {...shared} />}
      </div>
      {!instance.endDate && choice.show !== "stuck" && <ProcessEvents {...shared} />}
    </section>
  );
}

/** The event subprocesses of the process itself, which has no row. */
function ProcessEvents({ instance, model, now }: Shared) {
  const key = instance.processInstanceKey;
  const { data } = useLoaded(
    (signal) => byElement<Wait>("/element-instances/wait-states", [key], {}, signal),
    [key],
    { pause: 1000 },
  );
  return (
    <>
      {data?.get(key)?.map((wait, index) => (
        <Fragment key={wait.details.eventId ?? index}>
          <p class="why">
            <strong>Process:</strong>{" "}
            <Phrase parts={awaited(wait, undefined, undefined, now, model)} />
          </p>
          <WaitActions instance={instance} wait={wait} />
        </Fragment>
      ))}
    </>
  );
}

/** Up and down go through the list, left and right close and open. */
function walk(event: KeyboardEvent & { currentTarget: HTMLElement }): void {
  const picks = [...event.currentTarget.querySelectorAll<HTMLElement>("button.pick")];
  const here = picks.indexOf(document.activeElement as HTMLElement);
  if (here < 0) return;
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (step) {
    event.preventDefault();
    picks[here + step]?.focus();
  }
  const toggle = picks[here]?.parentElement?.querySelector<HTMLElement>("button.toggle");
  const isOpen = toggle?.getAttribute("aria-expanded") === "true";
  if ((event.key === "ArrowRight" && !isOpen) || (event.key === "ArrowLeft" && isOpen)) {
    toggle?.click();
  }
}

function Rows({ scope, ...shared }: { scope: Scope } & Shared) {
  return (
    <ul>
      {scope.older > 0 && (
        <li class="older">
          <button type="button" class="plain" onClick={() => shared.more(scope)}>
            Show earlier elements ({scope.older.toLocaleString()})
          </button>
        </li>
      )}
      {scope.rows.map((row) => (
        <Item key={row.elementInstanceKey} row={row} {...shared} />
      ))}
    </ul>
  );
}

/** How a row is: its shape and the word for it. */
function kindOf(row: Row, instance: Instance): [Kind, string] {
  if (row.state === "COMPLETED") return [row.rewindState ? "ended" : "done", "completed"];
  if (row.state === "TERMINATED") return ["ended", "cancelled"];
  if (row.hasIncident || row.incidents.length > 0) return ["stuck", "has an incident"];
  if (instance.state === "SUSPENDED") return ["waiting", "suspended"];
  return ["running", "running"];
}

function Item({ row, ...shared }: { row: Row } & Shared) {
  const { selected, select, toggle, now } = shared;
  const [kind, word] = kindOf(row, shared.instance);
  const isSelected = selected.at
    ? selected.at === row.elementInstanceKey
    : selected.element === row.elementId;
  const name = nameOf(row);
  return (
    <li>
      <div class="row" data-selected={isSelected || undefined}>
        {row.isScope ? (
          <button
            type="button"
            class="toggle"
            aria-expanded={!!row.inner}
            aria-label={`Contents of ${name}`}
            onClick={() => toggle(row)}
          >
            {row.inner ? "▾" : "▸"}
          </button>
        ) : (
          <span class="toggle" />
        )}
        <button
          type="button"
          class="pick"
          aria-pressed={isSelected}
          title={`${name} (${typeInWords(row.type)} ${row.elementId})`}
          onClick={() =>
            isSelected ? select(undefined) : select(shapeOf(row), row.elementInstanceKey)
          }
        >
          <span class="shape" data-kind={kind}>
            <Shape kind={kind} />
          </span>
          <span class="hidden">{word}: </span>
          <span class="name">{row.rewindState ? <s>{name}</s> : name}</span>
          <Rewound state={row.rewindState} />
          {row.counter && <small>item {row.counter}</small>}
          {row.type === "MULTI_INSTANCE_BODY" && <small>multi-instance</small>}
        </button>
        <Span row={row} kind={kind} instance={shared.instance} now={now} />
      </div>
      {row.incidents.map((incident) => (
        <p key={incident.incidentKey} class="why" data-kind="stuck">
          {firstLine(incident.errorMessage)}
        </p>
      ))}
      {row.waits.map(({ wait, job, task }, index) => (
        <Fragment key={job?.jobKey ?? wait.details.eventId ?? index}>
          <p class="why">
            <Phrase parts={awaited(wait, job, task, now, shared.model)} />
          </p>
          <WaitActions instance={shared.instance} wait={wait} job={job} />
        </Fragment>
      ))}
      {row.called.map((called) => (
        <p key={called.processInstanceKey} class="why">
          <a href={address(["instances", called.processInstanceKey])}>
            {called.processDefinitionName || called.processDefinitionId}
          </a>{" "}
          <InstanceState {...called} />
        </p>
      ))}
      {row.inner && <Rows scope={row.inner} {...shared} />}
    </li>
  );
}

/** A sentence with its names and moments. */
export function Phrase({ parts }: { parts: Part[] }) {
  const shown = parts.map((part, index) => {
    if (typeof part === "string") return part;
    if ("href" in part)
      return (
        <a key={index} href={part.href}>
          {part.text}
        </a>
      );
    return "name" in part ? (
      <code key={index}>{part.name}</code>
    ) : (
      <Time key={index} at={part.at} />
    );
  });
  return <>{shown}</>;
}

function lengthOf({ startDate, endDate }: Instance, now: number): number {
  return Math.max(1, (endDate ? Date.parse(endDate) : now) - Date.parse(startDate));
}

/** The time since the start of the instance, above the bars. */
function Axis({ length }: { length: number }) {
  return (
    <div class="time-axis" aria-hidden="true">
      Element
      <span class="span">
        <span class="time-ticks">
          <span>0</span>
          <span>{duration(length / 2)}</span>
          <span>{duration(length)}</span>
        </span>
        <span>Duration</span>
      </span>
    </div>
  );
}

/** When an element ran, as a bar within the time of the instance, and how long. */
function Span(props: { row: Row; kind: Kind; instance: Instance; now: number }) {
  const { row, kind, instance, now } = props;
  const begin = Date.parse(instance.startDate);
  const whole = lengthOf(instance, now);
  const start = Date.parse(row.startDate);
  const end = row.endDate ? Date.parse(row.endDate) : Math.max(now, start);
  const share = (ms: number) => `${Math.min(100, Math.max(0, (100 * ms) / whole)).toFixed(2)}%`;
  const took = end - start;
  return (
    <span class="span">
      <span class="track" aria-hidden="true">
        <i
          data-kind={kind}
          style={{ left: `min(${share(start - begin)}, 100% - 3px)`, width: share(took) }}
        />
      </span>
      <time
        dateTime={row.startDate}
        title={`From ${exact(row.startDate)}${row.endDate ? ` to ${exact(row.endDate)}` : ""}`}
      >
        {duration(row.endDate || took < 1000 ? took : took - (took % 1000))}
      </time>
    </span>
  );
}
