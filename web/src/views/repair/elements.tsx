// The plans of batch migrations and modifications.

import { useLayoutEffect, useState } from "preact/hooks";
import { useLoaded } from "../../live.ts";
import { type Choices, canActivate, instructions, propose } from "../../migration.ts";
import { counted, Failure } from "../../ui/parts.tsx";
import { activeAt, type Batch, type Source, sourcesOf, type Version } from "./data.ts";
import { MappingRow, MappingTable, TargetVersion, versionsOf } from "./mapping.tsx";
import { elementsOf } from "./model.ts";

interface Properties {
  versions: readonly Version[];
  /**
   * Gets one batch for each version, since the engine rejects instructions for elements that a
   * version lacks. Gets none while the plan is incomplete.
   */
  change: (batches: Batch[]) => void;
}

export function Plan(props: Properties & { repair: "migrate" | "move" }) {
  const [id = "", other] = new Set(props.versions.map((version) => version.id));
  const { data, error } = useLoaded(
    async (signal) => (other ? [] : sourcesOf(props.versions, signal)),
    [props.versions],
    { live: false },
  );
  if (other) {
    return (
      <p class="notice">
        These instances belong to several processes. Filter by one first, such as process:{id}.
      </p>
    );
  }
  if (error) return <Failure error={error} />;
  if (!data) return <p class="muted">Loading elements…</p>;
  return props.repair === "migrate" ? (
    <Migration id={id} sources={data} change={props.change} />
  ) : (
    <Modification sources={data} change={props.change} />
  );
}

type Planner = Pick<Properties, "change"> & { sources: Source[] };

function Migration({ id, sources, change }: Planner & { id: string }) {
  const versions = useLoaded((signal) => versionsOf(id, signal), [id], { live: false });
  const [chosen, setChosen] = useState<string>();
  const [choices, setChoices] = useState<Record<string, Choices>>({});
  const target = chosen ?? versions.data?.[0]?.processDefinitionKey;
  const { data: targets, error } = useLoaded(
    async (signal) => (target ? elementsOf(target, id, signal) : undefined),
    [target],
    { live: false },
  );
  const plans = sources.flatMap((source) => {
    if (!targets || source.key === target) return [];
    const proposals = propose(
      source.elements,
      targets,
      new Set(source.tokens.keys()),
      choices[source.key],
    );
    return { source, proposals, mappings: instructions(proposals) };
  });
  useLayoutEffect(() => {
    const batches = plans.map(({ source: { filter, count, isMore }, mappings }) => {
      const migrationPlan = { targetProcessDefinitionKey: target, mappingInstructions: mappings };
      return { count, isMore, body: { filter, migrationPlan } };
    });
    change(plans.every((plan) => plan.mappings) ? batches : []);
  }, [targets, choices]);
  const chooseVersion = (key: string) => {
    setChosen(key);
    setChoices({});
  };
  return (
    <>
      <Failure error={versions.error ?? error} />
      {target && (
        <TargetVersion versions={versions.data ?? []} value={target} change={chooseVersion} />
      )}
      {targets && plans.length === 0 && (
        <p class="notice">All instances already run in this version.</p>
      )}
      {plans.map(({ source: { key, version }, proposals }) => (
        <MappingTable
          key={key}
          version={version}
          proposals={proposals}
          choose={(from, to) =>
            setChoices({ ...choices, [key]: new Map(choices[key]).set(from, to) })
          }
        />
      ))}
    </>
  );
}

function Modification({ sources, change }: Planner) {
  const [choices, setChoices] = useState<Choices>(new Map());
  const { data, error } = useLoaded(
    async (signal) => {
      const batches: Batch[] = [];
      for (const source of sources) {
        const moves = [...choices].filter(([from, to]) => to && source.tokens.has(from));
        if (moves.length === 0) continue;
        const { filter, ...total } = await activeAt(
          source.filter,
          moves.map(([from]) => from),
          signal,
        );
        const moveInstructions = moves.map(([sourceElementId, targetElementId]) => ({
          sourceElementId,
          targetElementId,
        }));
        if (total.count > 0) batches.push({ ...total, body: { filter, moveInstructions } });
      }
      return batches;
    },
    [...choices],
    { live: false },
  );
  useLayoutEffect(() => change(data ?? []), [data]);
  const byId = new Map(sources.flatMap(({ elements }) => elements.map((one) => [one.id, one])));
  const elements = [...byId.values()];
  const tokensAt = (id: string) =>
    sources.reduce((sum, { tokens }) => sum + (tokens.get(id) ?? 0), 0);
  return (
    <fieldset class="mappings">
      <legend>Source and target elements</legend>
      {elements
        .filter(({ id }) => tokensAt(id) > 0)
        .map((element) => (
          <MappingRow
            key={element.id}
            source={element}
            about={counted(tokensAt(element.id), "token")}
            candidates={elements.filter((one) => one !== element && canActivate(one.type))}
            value={choices.get(element.id)}
            none="Do not move"
            choose={(from, to) => setChoices(new Map(choices).set(from, to))}
          />
        ))}
      <Failure error={error} />
    </fieldset>
  );
}
