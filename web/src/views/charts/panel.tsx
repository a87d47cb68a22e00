// A panel with counts over time: period picker, legend, chart, and the same data as a table.

import { useEffect, useRef, useState } from "preact/hooks";
import type { Chart, ChartData } from "../../chart.ts";
import { useLoaded } from "../../live.ts";
import { Head } from "../../ui/head.tsx";
import { loadPart } from "../../ui/part.ts";
import { Failure, Loading, number } from "../../ui/parts.tsx";
import { duration } from "../../ui/time.tsx";
import { type Filter, REFRESH } from "./data.ts";
import { type Period, periods } from "./periods.ts";

const dates = new Intl.DateTimeFormat(undefined, {
  day: "numeric",
  month: "short",
  hour: "2-digit",
  minute: "2-digit",
});

export const sum = (values: number[]) => values.reduce((total, value) => total + value, 0);

export function ChartPanel(props: {
  title: string;
  filter: Filter;
  /** The id of the period that the user has chosen. */
  period: string | null;
  onPeriod: (id: string) => void;
  defaultPeriod: (signal: AbortSignal) => Promise<Period>;
  load: (period: Period, signal: AbortSignal) => Promise<ChartData>;
}) {
  const chosen = periods.find((one) => one.id === props.period);
  const { data, error } = useLoaded(
    async (signal) => {
      const period = chosen ?? (await props.defaultPeriod(signal));
      return { period, ...(await props.load(period, signal)) };
    },
    [props.filter, chosen],
    REFRESH,
  );
  const [isTable, setTable] = useState(false);
  return (
    <section class="panel time-chart" aria-label={props.title}>
      <header>
        <h2>{props.title}</h2>
        <button type="button" class="plain" onClick={() => setTable(!isTable)}>
          {isTable ? "Show chart" : "Show table"}
        </button>
        <select
          aria-label="Period"
          value={(chosen ?? data?.period)?.id}
          onChange={(event) => props.onPeriod(event.currentTarget.value)}
        >
          {periods.map(({ id, label }) => (
            <option key={id} value={id}>
              Last {label}
            </option>
          ))}
        </select>
      </header>
      <Failure error={error} />
      <div class="chart-body">
        {!data && !error && <Loading what="the chart" />}
        {data && (isTable ? <Table data={data} /> : <Bars data={data} />)}
      </div>
    </section>
  );
}

function Bars({ data }: { data: ChartData }) {
  const container = useRef<HTMLDivElement>(null);
  const chart = useRef<Chart | undefined>(undefined);
  const [hovered, setHovered] = useState<number>();
  const library = useLoaded(() => loadPart<typeof import("../../chart.ts")>("chart"), [], {
    live: false,
  });
  useEffect(() => {
    if (chart.current) chart.current.update(data);
    else if (container.current)
      chart.current = library.data?.draw(container.current, data, setHovered);
  }, [library.data, data]);
  useEffect(() => () => chart.current?.close(), []);
  const start = data.times[hovered ?? -1];
  const isEmpty = data.series.every((one) => sum(one.values) === 0);
  const caption = isEmpty ? "No data in this period" : `${duration(data.step)} per bar`;
  return (
    <>
      <div class="chart-legend">
        <dl>
          {data.series.map(({ label, kind, values }) => (
            <div key={label} style={{ "--swatch": `var(--chart-${kind})` }}>
              <dt>{label}</dt>
              <dd>{number(values[hovered ?? -1] ?? sum(values))}</dd>
            </div>
          ))}
        </dl>
        <small class="muted">
          {start === undefined ? caption : dates.formatRange(start, start + data.step)}
        </small>
      </div>
      <Failure error={library.error} />
      {!library.data && !library.error && <Loading what="the chart" />}
      <div
        class="chart-plot"
        ref={container}
        role="img"
        aria-label="Bar chart. The table has the same data."
      />
    </>
  );
}

function Table({ data: { times, step, series } }: { data: ChartData }) {
  const rows = times.map((time, interval) => (
    <tr key={time}>
      <td>{dates.formatRange(time, time + step)}</td>
      {series.map(({ label, values }) => (
        <td key={label} class="number">
          {number(values[interval] ?? 0)}
        </td>
      ))}
    </tr>
  ));
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: it must be scrollable by keyboard.
    <div class="chart-table" tabIndex={0}>
      <table>
        <Head
          of={["Interval", ...series.map((one) => ({ name: one.label, kind: "number" as const }))]}
        />
        <tbody>{rows.reverse()}</tbody>
      </table>
    </div>
  );
}
