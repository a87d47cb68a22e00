// Incidents over time: a chart for a filter, and a sparkline for each cause in a list.

import { useState } from "preact/hooks";
import { useLoaded } from "../../live.ts";
import { counted } from "../../ui/parts.tsx";
import { earliest, type Filter, incidentSeries, REFRESH } from "./data.ts";
import { ChartPanel, sum } from "./panel.tsx";
import { covering, type Period, rangeOf } from "./periods.ts";

/** When the incidents that match a search filter were created. */
export function IncidentChart({
  filter,
  title = "Incidents over time",
}: {
  filter: Filter;
  title?: string;
}) {
  const [chosen, choose] = useState<string | null>(null);
  const label = filter.state === "ACTIVE" ? "Created and still open" : "Created";
  return (
    <ChartPanel
      title={title}
      filter={filter}
      period={chosen}
      onPeriod={choose}
      defaultPeriod={async (signal) =>
        covering(await earliest("/incidents", "creationTime", filter, signal))
      }
      load={async (period, signal) => {
        const items = await incidentSeries({ filter, ...rangeOf(period) }, signal);
        return {
          times: items.map((one) => Date.parse(one.time)),
          step: period.step,
          series: [{ label, kind: "stuck", values: items.map((one) => one.created) }],
        };
      }}
    />
  );
}

export interface Trend {
  period: Period;
  values: number[];
}

/** The trend of each cause, from one request and on a common time axis. */
export function useCauseTrends(
  items: readonly { cause: string; firstCreationTime: string }[],
  filter: Filter,
): Map<string, Trend> {
  const causes = items.map((one) => one.cause).sort();
  const { data } = useLoaded(
    async (signal) => {
      if (causes.length === 0) return [];
      const period = covering(items.map((one) => one.firstCreationTime).sort()[0]);
      const body = {
        filter: { ...filter, cause: { $in: causes } },
        groupBy: "cause",
        ...rangeOf(period),
      };
      const series = await incidentSeries(body, signal);
      return causes.map((cause): [string, Trend] => [
        cause,
        { period, values: series.map((one) => one.byCause?.[cause] ?? 0) },
      ]);
    },
    [causes, filter],
    REFRESH,
  );
  return new Map(data);
}

export function Sparkline({ trend }: { trend: Trend | undefined }) {
  if (!trend) return <span class="sparkline" />;
  const { values, period } = trend;
  const highest = Math.max(1, ...values);
  const bars = values.map((value, at) =>
    value > 0 ? `M${at + 0.5} 24v${-Math.max(2, (24 * value) / highest)}` : "",
  );
  return (
    <svg
      class="sparkline"
      viewBox={`0 0 ${values.length} 24`}
      preserveAspectRatio="none"
      role="img"
    >
      <title>{`${counted(sum(values), "incident")} in the last ${period.label}`}</title>
      <path d={bars.join("")} />
    </svg>
  );
}
