// The diagram of the chosen process above its instances. A click on an element filters by it.

import { useMemo, useState } from "preact/hooks";
import type { ModelElement } from "../../diagram.ts";
import { searchUpTo } from "../../form/sources.ts";
import { useLoaded } from "../../live.ts";
import { Diagram } from "../../ui/diagram.tsx";
import { Empty, Failure, Loading } from "../../ui/parts.tsx";
import type { Word } from "../../words.ts";
import type { Definition } from "../definitions.ts";
import { tokensOf } from "../instance/counts.ts";
import { xmlOf } from "../instance/data.ts";
import { marksOf } from "../instance/marks.ts";
import { valuesOf } from "./choices.ts";

/** Milliseconds between refreshes. */
const PAUSE = 3000;

export function FilterDiagram(props: {
  process: string;
  words: readonly Word[];
  choose: (name: string, value: string | undefined) => void;
}) {
  const { process, words, choose } = props;
  const [model, setModel] = useState<ModelElement[]>([]);
  const versions = useLoaded(
    (signal) =>
      searchUpTo<Definition>(
        "/process-definitions/search",
        { filter: { processDefinitionId: process }, sort: [{ field: "version", order: "DESC" }] },
        Infinity,
        signal,
      ),
    [process],
    { pause: PAUSE },
  );
  const wanted = valuesOf(words, "version").map(Number);
  const shown = versions.data?.items.find(
    (one) => wanted.length === 0 || wanted.includes(one.version),
  );
  const key = shown?.processDefinitionKey;
  const xml = useLoaded(async () => key && xmlOf(key), [key], { live: false });
  const hasBodies = model.some((element) => element.isMulti);
  const tokens = useLoaded(
    async (signal) => (key ? tokensOf(key, hasBodies, signal) : []),
    [key, hasBodies],
    { pause: PAUSE },
  );
  const marks = useMemo(() => marksOf(tokens.data ?? [], model), [tokens.data, model]);
  const error = versions.error ?? xml.error ?? tokens.error;
  if (error) return <Failure error={error} />;
  if (versions.data && !shown) return <Empty title="This process or version was not found." />;
  if (!shown || !xml.data) return <Loading what="the diagram" />;
  return (
    <Diagram
      xml={xml.data}
      process={process}
      marks={marks}
      isLoading={!tokens.data}
      isOverview
      selected={valuesOf(words, "element")[0] ?? valuesOf(words, "waiting")[0]}
      onSelect={(element) => choose("element", element)}
      onModel={setModel}
      label="Process diagram. The filter word element: selects an element too."
    >
      <select
        aria-label="Version"
        value={wanted.join()}
        onChange={(event) => choose("version", event.currentTarget.value)}
      >
        <option value="">All versions</option>
        {wanted.length > 1 && <option value={wanted.join()}>Versions {wanted.join(", ")}</option>}
        {versions.data?.items.map(({ version }) => (
          <option key={version} value={version}>
            Version {version}
          </option>
        ))}
      </select>
      <small class="muted">All tokens of v{shown.version}. Click an element to filter.</small>
    </Diagram>
  );
}
