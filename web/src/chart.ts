// Draws counts over time with uPlot. The page loads this file when it shows a chart.

import "uplot/dist/uPlot.min.css";
import Plot from "uplot";
import type { Kind } from "./ui/shapes.ts";

export interface Series {
  label: string;
  kind: Kind;
  values: number[];
}

/** Counts in consecutive intervals. Times are the intervals' starts, in epoch milliseconds. */
export interface ChartData {
  times: number[];
  step: number;
  series: Series[];
}

export interface Chart {
  /** Replaces the values. The series must be the same. */
  update: (data: ChartData) => void;
  close: () => void;
}

const FONT = '12px system-ui, "Liberation Sans", sans-serif';
/** Counts have no fractions, so neither has their axis. */
const COUNT_STEPS = Array.from({ length: 12 }, (_, power) =>
  [1, 2, 5].map((digit) => digit * 10 ** power),
).flat();
/** The share of an interval that its bars fill. */
const BARS_WIDTH = 0.8;

const compact = new Intl.NumberFormat(undefined, { notation: "compact" });
const clock = new Intl.DateTimeFormat(undefined, { timeStyle: "short" });
const day = new Intl.DateTimeFormat(undefined, { day: "numeric", month: "short" });

function tick(time: number): string {
  const date = new Date(time);
  return (date.getHours() + date.getMinutes() === 0 ? day : clock).format(date);
}

/** Draws grouped bars that fill `container`. `onHover` gets the interval under the pointer. */
export function draw(
  container: HTMLElement,
  first: ChartData,
  onHover: (interval: number | undefined) => void,
): Chart {
  let data = first;
  // A canvas cannot resolve CSS variables or light-dark().
  const colour = (name: string) => () => {
    container.style.color = `var(--${name})`;
    return getComputedStyle(container).color;
  };
  const size = () => ({ width: container.clientWidth, height: container.clientHeight });
  const columns = (): Plot.AlignedData => [
    data.times.map((time) => time + data.step / 2),
    ...data.series.map((one) => one.values),
  ];
  const bars = ({ kind }: Series, index: number): Plot.Series => {
    const width = () => (data.step * BARS_WIDTH) / data.series.length;
    const left = (time: number) => time + (data.step * (1 - BARS_WIDTH)) / 2 + index * width();
    const paths = Plot.paths.bars?.({
      disp: {
        x0: { unit: 1, values: () => data.times.map(left) },
        size: { unit: 1, values: () => [width()] },
      },
    });
    return {
      fill: colour(`chart-${kind}`),
      width: 0,
      points: { show: false },
      ...(paths && { paths }),
    };
  };
  const axis = { font: FONT, stroke: colour("muted"), ticks: { show: false } };
  const plot = new Plot(
    {
      ...size(),
      ms: 1,
      padding: [8, 34, 0, 0],
      legend: { show: false },
      cursor: { y: false, points: { show: false }, drag: { x: false, y: false } },
      scales: {
        x: { range: () => [data.times[0] ?? 0, (data.times.at(-1) ?? 0) + data.step] },
        y: { range: (_plot, _min, max) => [0, Math.max(4, max * 1.1)] },
      },
      axes: [
        {
          ...axis,
          size: 32,
          gap: 12,
          space: 80,
          grid: { show: false },
          values: (_, at) => at.map(tick),
        },
        {
          ...axis,
          size: 44,
          incrs: COUNT_STEPS,
          grid: { stroke: colour("line"), width: 1 },
          values: (_, at) => at.map((count) => compact.format(count)),
        },
      ],
      series: [{}, ...data.series.map(bars)],
      hooks: { setCursor: [({ cursor }) => onHover(cursor.idx ?? undefined)] },
    },
    columns(),
    container,
  );
  const resized = new ResizeObserver(() => plot.setSize(size()));
  resized.observe(container);
  const stopWatching = watchTheme(() => plot.redraw());
  return {
    update: (next) => {
      data = next;
      plot.setData(columns());
    },
    close: () => {
      resized.disconnect();
      stopWatching();
      plot.destroy();
    },
  };
}

function watchTheme(onChange: () => void): () => void {
  const system = matchMedia("(prefers-color-scheme: dark)");
  system.addEventListener("change", onChange);
  const chosen = new MutationObserver(onChange);
  chosen.observe(document.documentElement, { attributeFilter: ["data-theme"] });
  return () => {
    system.removeEventListener("change", onChange);
    chosen.disconnect();
  };
}
