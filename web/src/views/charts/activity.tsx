// Started instances, completed instances and incidents over time.

import { refine, usePlace } from "../../router.ts";
import { earliest, incidentSeries, instanceSeries } from "./data.ts";
import { ChartPanel } from "./panel.tsx";
import { covering, DAY, rangeOf } from "./periods.ts";

/** The activity of one process definition, or of the whole cluster. */
export function Activity({ definition }: { definition?: string }) {
  const filter = definition ? { processDefinitionKey: definition } : {};
  const { query } = usePlace();
  return (
    <ChartPanel
      title="Activity"
      filter={filter}
      period={query.get("period")}
      onPeriod={(period) => refine({ period })}
      defaultPeriod={async (signal) =>
        covering(await earliest("/process-instances", "startDate", filter, signal), DAY)
      }
      load={async (period, signal) => {
        const body = { filter, ...rangeOf(period) };
        const [instances, incidents] = await Promise.all([
          instanceSeries(body, signal),
          incidentSeries(body, signal),
        ]);
        return {
          times: instances.map((one) => Date.parse(one.time)),
          step: period.step,
          series: [
            { label: "Started", kind: "running", values: instances.map((one) => one.started) },
            { label: "Completed", kind: "done", values: instances.map((one) => one.completed) },
            { label: "Incidents", kind: "stuck", values: incidents.map((one) => one.created) },
          ],
        };
      }}
    />
  );
}
