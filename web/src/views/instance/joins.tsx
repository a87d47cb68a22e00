// Tokens that wait at a joining gateway. They have no element instance, so searches do not find them.

import { call } from "../../api/client.ts";
import type { ModelElement } from "../../diagram.ts";
import { type Loaded, useLoaded } from "../../live.ts";
import { counted, Failure } from "../../ui/parts.tsx";
import { Shape } from "../../ui/state.tsx";
import { NONE } from "./counts.ts";
import type { Counts, Instance } from "./data.ts";

interface Flow {
  sourceElementId: string;
  sourceElementName: string | null;
}

interface Join {
  elementId: string;
  elementName: string | null;
  elementType: string;
  tokenCount: number;
  arrived: Flow[];
  missing: Flow[];
}

type Joins = Loaded<{ items: Join[]; isTruncated?: boolean }>;

/** The engine answers this request, so it is sent only if the instance can have such tokens. */
export function useJoins(instance: Instance, model: ModelElement[]): Joins {
  const canJoin = model.some(
    ({ type }) => type === "ParallelGateway" || type === "InclusiveGateway",
  );
  const isNeeded = canJoin && !instance.endDate;
  const path = `/process-instances/${instance.processInstanceKey}/waiting-joins`;
  return useLoaded(
    async (signal) => (isNeeded ? call("GET", path, { signal }) : { items: [] }),
    [path, isNeeded],
    { pause: 1000 },
  );
}

/** Adds the tokens at joins to the counts of the elements. */
export function withJoins(counts: Counts[], joins: Joins): Counts[] {
  const all = new Map(counts.map((one) => [one.elementId, one]));
  for (const { elementId, tokenCount } of joins.data?.items ?? []) {
    const known = all.get(elementId) ?? { elementId, ...NONE };
    all.set(elementId, { ...known, active: known.active + tokenCount });
  }
  return [...all.values()];
}

function describe({ elementType, arrived, missing }: Join): string {
  const sources = (flows: Flow[]) =>
    flows.map((flow) => flow.sourceElementName || flow.sourceElementId).join(", ");
  const awaited =
    elementType === "INCLUSIVE_GATEWAY"
      ? "any token that can still arrive"
      : missing.length === 1
        ? "a token"
        : "tokens";
  const waits = missing.length > 0 ? `waits for ${awaited} from ${sources(missing)}; ` : "";
  return `${waits}arrived from ${sources(arrived)}`;
}

export function WaitingJoins(props: {
  instance: Instance;
  joins: Joins;
  counts: Counts[] | undefined;
  select: (element: string) => void;
}) {
  const { data, error } = props.joins;
  if (!data?.items.length && !error) return null;
  // A multi-instance subprocess can have the same join in thousands of scopes.
  const rows = new Map<string, Join>();
  for (const join of data?.items ?? []) {
    const key = `${join.elementId} ${describe(join)}`;
    rows.set(key, { ...join, tokenCount: join.tokenCount + (rows.get(key)?.tokenCount ?? 0) });
  }
  const isBlocked = rows.size > 0 && props.counts?.every((one) => one.active + one.incidents === 0);
  const kind = props.instance.state === "SUSPENDED" ? "waiting" : "running";
  return (
    <section class="panel joins" aria-labelledby="joins">
      <header>
        <h2 id="joins">Waiting at gateways</h2>
      </header>
      <div class="inside">
        <Failure error={error} />
        {[...rows].map(([key, join]) => (
          <p key={key}>
            <span class="shape" data-kind={kind}>
              <Shape kind={kind} />
            </span>{" "}
            <button type="button" class="plain" onClick={() => props.select(join.elementId)}>
              {join.elementName || join.elementId}
            </button>{" "}
            {describe(join)} <span class="muted">({counted(join.tokenCount, "token")})</span>
          </p>
        ))}
        {data?.isTruncated && <p class="muted">More tokens are waiting than can be listed.</p>}
        {isBlocked && (
          <p class="notice">
            No element is active, so no further token can arrive. Use “Move token” to add one on the
            missing branch, or cancel the instance.
          </p>
        )}
      </div>
    </section>
  );
}
