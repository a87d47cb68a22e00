// What the selected element does, and at a gateway why it took its branch.

import { Fragment } from "preact";
import { search } from "../../api/client.ts";
import { modelOf } from "../../form/sources.ts";
import { useLoaded } from "../../live.ts";
import { Failure } from "../../ui/parts.tsx";
import { State } from "../../ui/state.tsx";
import { Time } from "../../ui/time.tsx";
import type { Element } from "../instance/data.ts";
import { type Branch, branchesOf, propertiesOf } from "./model.ts";
import { readingsOf } from "./values.ts";

/** The instance in which an element is shown. */
interface Run {
  instance: string;
  /** The selected element instance; otherwise the latest one is meant. */
  at: string | null;
  /** The sequence flows that the instance has taken. */
  taken: string[];
}

export function ElementProperties({
  definition,
  id,
  run,
}: {
  definition: string;
  id: string;
  run?: Run;
}) {
  const { data: model } = useLoaded((signal) => modelOf(definition, signal), [definition], {
    live: false,
  });
  const element = model?.getElementById(id);
  if (!element) return null;
  const branches = branchesOf(element);
  return (
    <section class="panel properties" aria-labelledby="properties">
      <header>
        <h2 id="properties">Properties</h2>
      </header>
      <div class="inside work">
        <dl class="facts">
          {propertiesOf(element).map(([label, value], index) => (
            <Fragment key={index}>
              <dt>{label}</dt>
              <dd>
                {label === "Type" || label === "Documentation" ? value : <code>{value}</code>}
              </dd>
            </Fragment>
          ))}
        </dl>
        {branches.length > 0 && <Conditions id={id} branches={branches} run={run} />}
        {branches.length > 0 && run && <Readings id={id} branches={branches} run={run} />}
      </div>
    </section>
  );
}

function Conditions({
  id,
  branches,
  run,
}: {
  id: string;
  branches: Branch[];
  run: Run | undefined;
}) {
  const taken = branches.filter((branch) => run?.taken.includes(branch.id)).map(({ id }) => id);
  // The index does not record which pass through the gateway took a flow.
  const { data: mark } = useLoaded(
    async (signal) => {
      if (taken.length === 0) return undefined;
      const filter = { processInstanceKey: run?.instance, elementId: id };
      const passes = await search("/element-instances", { filter, page: { limit: 2 } }, signal);
      return passes.items.length > 1 ? "Taken in at least one pass" : "Taken";
    },
    [run?.instance, id, taken.length],
    { pause: 1000 },
  );
  return (
    <div>
      <h3>Conditions</h3>
      <ul class="conditions">
        {branches.map(({ id, label, condition, isDefault }) => (
          <li key={id}>
            {label} {isDefault && <span class="muted">(default) </span>}
            {mark && taken.includes(id) && <State kind="done">{mark}</State>}
            {condition && <code>{condition}</code>}
          </li>
        ))}
      </ul>
    </div>
  );
}

function Readings({ id, branches, run }: { id: string; branches: Branch[]; run: Run }) {
  const { instance, at } = run;
  const { data, error } = useLoaded(
    async (signal) => {
      const filter = {
        processInstanceKey: instance,
        elementId: id,
        elementInstanceKey: at ?? undefined,
      };
      const sort = [{ field: "elementInstanceKey", order: "DESC" as const }];
      const found = await search<Element>(
        "/element-instances",
        { filter, sort, page: { limit: 1 } },
        signal,
      );
      const [gateway] = found.items;
      const conditions = branches.flatMap((branch) => branch.condition ?? []);
      return (
        gateway && { gateway, readings: await readingsOf(conditions, instance, gateway, signal) }
      );
    },
    [instance, id, at],
    { pause: 1000 },
  );
  if (!data) return <Failure error={error} />;
  const { gateway, readings } = data;
  return (
    <div>
      <h3>
        {gateway.endDate ? (
          <>
            Values at <Time at={gateway.endDate} />
          </>
        ) : (
          "Current values"
        )}
      </h3>
      <dl class="facts">
        {readings.map(({ name, value, before, isAmbiguous }) => (
          <Fragment key={name}>
            <dt>{name}</dt>
            <dd>
              {isAmbiguous ? (
                "Unknown: it changed several times in this millisecond"
              ) : (
                <code>{value ?? "null"}</code>
              )}
              {value === undefined && <span class="muted"> (set later)</span>}
              {before && (
                <span class="muted"> (changed from {before} in the same millisecond)</span>
              )}
            </dd>
          </Fragment>
        ))}
      </dl>
      <p class="muted">Only variables of this instance are listed.</p>
    </div>
  );
}
