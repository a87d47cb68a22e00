// The key figures of a process version: instances by state, and how long completed ones took.

import { useLoaded } from "../../live.ts";
import { Failure } from "../../ui/parts.tsx";
import { duration } from "../../ui/time.tsx";
import { instanceDurations, REFRESH } from "../charts/data.ts";
import { Count, openStates, type Scope } from "./count.tsx";
import type { Running } from "./data.ts";

export function Figures(props: { definition: string; scope: Scope; running: Running | undefined }) {
  const { definition, scope, running } = props;
  const { data, error } = useLoaded(
    (signal) => instanceDurations({ processDefinitionKey: definition }, signal),
    [definition],
    REFRESH,
  );
  const completed = data?.find((one) => one.state === "COMPLETED");
  const cancelled = data?.find((one) => one.state === "TERMINATED");
  const link = (state: string, value = 0) => <Count value={value} scope={scope} state={state} />;
  const figures = [
    ...openStates.map(({ title, state, count }) => ({ title, value: link(state, count(running)) })),
    { title: "Completed", value: data && link("completed", completed?.count) },
    { title: "Cancelled", value: data && link("cancelled", cancelled?.count) },
    { title: "Median duration", value: completed && duration(completed.p50Ms) },
    { title: "p95 duration", value: completed && duration(completed.p95Ms) },
  ];
  return (
    <>
      <dl class="panel figures process-figures">
        {figures.map(({ title, value }) => (
          <div key={title}>
            <dt>{title}</dt>
            <dd>{value ?? <span class="muted">–</span>}</dd>
          </div>
        ))}
      </dl>
      <Failure error={error} />
    </>
  );
}
