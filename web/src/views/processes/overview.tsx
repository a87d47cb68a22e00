// The diagram of a process version with its tokens or a heat map, and the matching table.

import { useMemo } from "preact/hooks";
import type { ModelElement } from "../../diagram.ts";
import { useLoaded } from "../../live.ts";
import { refine } from "../../router.ts";
import { Diagram } from "../../ui/diagram.tsx";
import { Failure } from "../../ui/parts.tsx";
import { Activity } from "../charts/activity.tsx";
import { elementDurations, REFRESH } from "../charts/data.ts";
import { tokensOf } from "../instance/counts.ts";
import { marksOf } from "../instance/marks.ts";
import { ElementProperties } from "../play/properties.tsx";
import type { Scope } from "./count.tsx";
import type { Definition } from "./data.ts";
import { Statistics, Tokens } from "./elements.tsx";
import { byElement, heatMap, type Metric, metrics } from "./heat.ts";

export function Overview(props: {
  definition: Definition;
  scope: Scope;
  xml: string;
  model: ModelElement[];
  onModel: (model: ModelElement[]) => void;
  query: URLSearchParams;
}) {
  const { definition, model, query } = props;
  const key = definition.processDefinitionKey;
  const selected = query.get("element") ?? undefined;
  const metric = metrics.find((one) => one.id === query.get("heat"));
  const hasBodies = model.some((element) => element.isMulti);
  const tokens = useLoaded(
    async (signal) => (metric ? undefined : tokensOf(key, hasBodies, signal)),
    [key, hasBodies, !metric],
    { pause: 1000 },
  );
  const durations = useLoaded(
    async (signal) => metric && elementDurations({ filter: { processDefinitionKey: key } }, signal),
    [key, !metric],
    REFRESH,
  );
  const statistics = useMemo(() => {
    // The activations of an ad-hoc subprocess have ids that are not in the model.
    const ids = new Set(model.map((element) => element.id));
    return byElement(durations.data ?? []).filter(
      (one) => ids.size === 0 || ids.has(one.elementId),
    );
  }, [durations.data, model]);
  const heat = metric && heatMap(statistics, model, metric);
  return (
    <>
      <section class="panel" aria-label="Diagram">
        <Diagram
          xml={props.xml}
          process={definition.processDefinitionId}
          marks={heat?.marks ?? marksOf(tokens.data ?? [], model)}
          isLoading={!(metric ? durations : tokens).data && !tokens.error && !durations.error}
          isOverview
          selected={selected}
          onSelect={(element) => refine({ element })}
          onModel={props.onModel}
          label="Process diagram. The table below has the numbers of each element."
        >
          <Overlays metric={metric} highest={heat?.highest ?? 0} />
        </Diagram>
        <Failure error={tokens.error ?? durations.error} />
      </section>
      <div class={metric ? "pane" : "panes"}>
        <div class="pane">
          {tokens.data && (
            <Tokens counts={tokens.data} scope={props.scope} model={model} selected={selected} />
          )}
          {metric && durations.data && (
            <Statistics statistics={statistics} metric={metric} model={model} selected={selected} />
          )}
          {selected && <ElementProperties definition={key} id={selected} />}
        </div>
        <Activity definition={key} />
      </div>
    </>
  );
}

function Overlays({ metric, highest }: { metric: Metric | undefined; highest: number }) {
  return (
    <>
      <div class="choice" role="group" aria-label="Overlay">
        {[{ id: undefined, label: "Tokens" }, ...metrics].map(({ id, label }) => (
          <button
            key={label}
            type="button"
            aria-pressed={id === metric?.id}
            onClick={() => refine({ heat: id })}
          >
            {label}
          </button>
        ))}
      </div>
      {metric && highest > 0 && (
        <small class="heat-scale">
          0 <i /> {metric.format(highest)} <span>({metric.caption})</span>
        </small>
      )}
    </>
  );
}
