// The numbers on a process diagram as tables: current tokens, or the statistics of the heat map.

import type { ComponentChildren } from "preact";
import type { ModelElement } from "../../diagram.ts";
import { refine } from "../../router.ts";
import { Head, type Heading } from "../../ui/head.tsx";
import { Empty, number } from "../../ui/parts.tsx";
import { duration } from "../../ui/time.tsx";
import type { Counts } from "../instance/data.ts";
import { Count, openHeadings, type Scope } from "./count.tsx";
import type { ElementStatistics, Metric } from "./heat.ts";

interface Shared {
  model: ModelElement[];
  selected: string | undefined;
}

export function Tokens({ counts, scope, ...shared }: Shared & { counts: Counts[]; scope: Scope }) {
  const rows = [...counts]
    .sort((one, other) => other.incidents - one.incidents || other.active - one.active)
    .map(({ elementId: element, active, incidents, suspended = 0 }) => ({
      element,
      cells: [
        // Not the state `running`: an instance can have an incident in another branch.
        <Count key="active" value={active} scope={{ ...scope, waiting: element }} state="active" />,
        ...Object.entries({ stuck: incidents, suspended }).map(([state, value]) => (
          <Count key={state} value={value} scope={{ ...scope, element }} state={state} />
        )),
      ],
    }));
  return (
    <Table
      title="Active elements"
      note="Tokens; an instance can have several."
      empty="This version has no active elements."
      headings={openHeadings}
      rows={rows}
      {...shared}
    />
  );
}

const statisticHeadings = [
  "Executions",
  "Completed",
  "Median duration",
  "p95 duration",
  "Active",
  "Median age",
  "Oldest",
].map((name): Heading => ({ name, kind: "number" }));

export function Statistics({
  statistics,
  metric,
  ...shared
}: Shared & { statistics: ElementStatistics[]; metric: Metric }) {
  const time = (ms: number | undefined) => (ms === undefined ? "–" : duration(ms));
  const rows = [...statistics]
    .sort((one, other) => metric.value(other) - metric.value(one))
    .map(({ elementId, count, completed, active }) => ({
      element: elementId,
      cells: [
        number(count),
        number(completed?.count ?? 0),
        ...[completed?.p50Ms, completed?.p95Ms].map(time),
        number(active?.count ?? 0),
        ...[active?.p50Ms, active?.maxMs].map(time),
      ],
    }));
  return (
    <Table
      title="Element statistics"
      note="Durations of completed executions, and ages of active ones."
      empty="This version has no instances."
      headings={statisticHeadings}
      rows={rows}
      {...shared}
    />
  );
}

interface TableProperties extends Shared {
  title: string;
  note?: string;
  empty: string;
  headings: Heading[];
  rows: { element: string; cells: ComponentChildren[] }[];
}

function Table({ title, note, empty, headings, rows, model, selected }: TableProperties) {
  const names = new Map(model.map((element) => [element.id, element.name]));
  const isUnused = selected && names.has(selected) && !rows.some((row) => row.element === selected);
  return (
    <section class="panel" aria-label={title}>
      <header>
        <h2>{title}</h2>
        {note && <small class="muted">{note}</small>}
      </header>
      {isUnused && <p class="inside muted">No instances at {names.get(selected)}.</p>}
      {rows.length === 0 && !isUnused && <Empty title={empty} />}
      {rows.length > 0 && (
        <table class="counts cards">
          <Head of={["Element", ...headings]} />
          <tbody>
            {rows.map(({ element, cells }) => (
              <tr key={element} data-selected={element === selected || undefined}>
                <td>
                  <button
                    type="button"
                    class="plain"
                    aria-pressed={element === selected}
                    onClick={() => refine({ element: element === selected ? undefined : element })}
                  >
                    {names.get(element) ?? element}
                  </button>
                </td>
                {headings.map(({ name }, column) => (
                  <td key={name} class="number" data-label={name}>
                    {cells[column]}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}
