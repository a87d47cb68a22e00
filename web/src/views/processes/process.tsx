// One process: a version of it with what happens on its elements, over all running instances.

import { useEffect, useState } from "preact/hooks";
import { may, mayOnInstances } from "../../access/rights.ts";
import { call, type Page, search } from "../../api/client.ts";
import type { ModelElement } from "../../diagram.ts";
import { useLoaded } from "../../live.ts";
import { address, refine } from "../../router.ts";
import { diagrams } from "../../ui/diagram.tsx";
import { Head } from "../../ui/head.tsx";
import { Copy, Empty, Failure, LongText, Title } from "../../ui/parts.tsx";
import { DeleteVersion } from "../deletion.tsx";
import { Start } from "../deploy/start.tsx";
import { Download } from "../download.tsx";
import { xmlOf } from "../instance/data.ts";
import { Count, openHeadings, openStates } from "./count.tsx";
import { type Definition, nameOf, type Running } from "./data.ts";
import { type Differences, differences } from "./differences.ts";
import { Figures } from "./figures.tsx";
import { Overview } from "./overview.tsx";

export function Process({ id, query }: { id: string; query: URLSearchParams }) {
  const { data, error } = useLoaded(
    async (signal) => {
      const filter = { processDefinitionId: id };
      const sort = [{ field: "version", order: "DESC" as const }];
      const found = { filter, sort, page: { limit: 1000 } };
      const statistics = "/process-definitions/statistics/process-instances-by-version";
      const [versions, running] = await Promise.all([
        search<Definition>("/process-definitions", found, signal),
        call<Page<Running>>("POST", statistics, { body: { filter, page: found.page }, signal }),
      ]);
      return { versions: versions.items, running: running.items };
    },
    [id],
  );
  const wanted = query.get("version");
  const shown =
    data?.versions.find((one) => String(one.version) === wanted) ??
    (wanted ? undefined : data?.versions[0]);
  if (!data || !shown) {
    return (
      <>
        <Title trail={<a href="/processes">Processes</a>}>{id}</Title>
        <Failure error={error} />
        {data && (
          <Empty
            title={wanted ? `There is no version ${wanted}.` : "This process is not deployed."}
          >
            <a href="/processes">Show all processes</a>
          </Empty>
        )}
      </>
    );
  }
  return (
    <Version
      key={shown.processDefinitionKey}
      definition={shown}
      versions={data.versions}
      running={data.running}
      query={query}
    />
  );
}

interface Properties {
  definition: Definition;
  versions: Definition[];
  running: Running[];
  query: URLSearchParams;
}

function Version({ definition, versions, running, query }: Properties) {
  const { processDefinitionId: id, processDefinitionKey: key, version } = definition;
  const [model, setModel] = useState<ModelElement[]>([]);
  const [isStarting, setStarting] = useState(query.has("start"));
  const scope = { process: id, version: String(version) };
  const xml = useLoaded(() => xmlOf(key), [key], { live: false });
  const openStart = () => {
    // Otherwise a deployment would replace the version, and with it the form and its input.
    refine({ version: String(version) });
    setStarting(true);
  };
  const actions = (
    <>
      <label class="inline">
        <span class="hidden">Version</span>
        <select
          value={version}
          onChange={(event) =>
            refine({ version: event.currentTarget.value, element: undefined, before: undefined })
          }
        >
          {versions.map((one) => (
            <option key={one.processDefinitionKey} value={one.version}>
              Version {one.version}
              {one.versionTag ? ` (${one.versionTag})` : ""}
              {one === versions[0] ? " (latest)" : ""}
            </option>
          ))}
        </select>
      </label>
      <Download name={definition.resourceName} extension="bpmn" text={xml.data} />
      {may("RESOURCE", "DELETE_PROCESS", id) && (
        <DeleteVersion
          resource={key}
          name={`version ${version} of ${nameOf(definition)}`}
          history="ended instances"
          list="/processes"
        >
          No new instance can start in this version. Its running instances finish first.
        </DeleteVersion>
      )}
      {mayOnInstances("CREATE", id) && (
        <button type="button" class="primary" onClick={openStart}>
          Start an instance
        </button>
      )}
    </>
  );
  return (
    <>
      <Title name={nameOf(definition)} trail={<a href="/processes">Processes</a>} actions={actions}>
        {nameOf(definition)}
      </Title>
      {isStarting && (
        <section class="panel" aria-labelledby="start">
          <header>
            <h2 id="start">Start an instance of version {version}</h2>
            <button type="button" class="plain" onClick={() => setStarting(false)}>
              Close
            </button>
          </header>
          <div class="inside">
            {definition !== versions[0] && <p class="notice">A newer version is deployed.</p>}
            <Start definition={key} process={id} />
          </div>
        </section>
      )}
      <Figures
        definition={key}
        scope={scope}
        running={running.find((one) => one.processDefinitionKey === key)}
      />
      <Failure error={xml.error} />
      {xml.data && (
        <Overview
          definition={definition}
          scope={scope}
          xml={xml.data}
          model={model}
          onModel={setModel}
          query={query}
        />
      )}
      <div class="panes">
        <Versions versions={versions} running={running} shown={version} />
        <div class="pane">
          {versions.length > 1 && (
            <Compared definition={definition} versions={versions} model={model} query={query} />
          )}
          {xml.data && (
            <details class="panel source">
              <summary>XML of {definition.resourceName}</summary>
              <div class="inside">
                <Copy text={xml.data} />
                <LongText text={xml.data} />
              </div>
            </details>
          )}
        </div>
      </div>
    </>
  );
}

function Versions(props: { versions: Definition[]; running: Running[]; shown: number }) {
  const { versions, running, shown } = props;
  const byKey = new Map(running.map((one) => [one.processDefinitionKey, one]));
  return (
    <section class="panel" aria-labelledby="versions">
      <header>
        <h2 id="versions">Versions</h2>
      </header>
      <table class="counts cards">
        <Head of={["Version", ...openHeadings]} />
        <tbody>
          {versions.slice(0, 50).map((one) => {
            const counts = byKey.get(one.processDefinitionKey);
            const scope = { process: one.processDefinitionId, version: String(one.version) };
            return (
              <tr key={one.processDefinitionKey} data-selected={one.version === shown || undefined}>
                <td>
                  <a
                    href={address(["processes", one.processDefinitionId], {
                      version: String(one.version),
                    })}
                  >
                    Version {one.version}
                  </a>{" "}
                  <small class="muted">
                    {one.versionTag} {one.resourceName}
                  </small>
                </td>
                {openStates.map(({ title, state, count }) => (
                  <td key={state} class="number" data-label={title}>
                    <Count value={count(counts)} scope={scope} state={state} />
                  </td>
                ))}
              </tr>
            );
          })}
        </tbody>
      </table>
    </section>
  );
}

/** What is different from another version. */
function Compared(props: {
  definition: Definition;
  versions: Definition[];
  model: ModelElement[];
  query: URLSearchParams;
}) {
  const { definition, versions, model, query } = props;
  const others = versions.filter((one) => one !== definition);
  const before = others.find((one) => one.version < definition.version) ?? others[0];
  const wanted = query.get("before");
  const other = others.find((one) => String(one.version) === wanted) ?? before;
  const [found, setFound] = useState<Differences>();
  useEffect(() => {
    if (!other || model.length === 0) return;
    const compare = async () => {
      const { readModel } = await diagrams();
      const { elements } = await readModel(
        await xmlOf(other.processDefinitionKey),
        definition.processDefinitionId,
      );
      setFound(differences(elements, model));
    };
    compare().catch(() => setFound(undefined));
  }, [other?.processDefinitionKey, model]);
  if (!other) return null;
  const groups = found
    ? ([
        ["Added", found.added],
        ["Changed", found.changed],
        ["Removed", found.removed],
      ] as const)
    : [];
  const isSame = found && groups.every(([, elements]) => elements.length === 0);
  return (
    <section class="panel" aria-labelledby="differences">
      <header>
        <h2 id="differences">Differences</h2>
        <label class="inline">
          from
          <select
            value={other.version}
            onChange={(event) => refine({ before: event.currentTarget.value })}
          >
            {others.map((one) => (
              <option key={one.processDefinitionKey} value={one.version}>
                version {one.version}
              </option>
            ))}
          </select>
        </label>
      </header>
      {isSame && <p class="inside muted">No elements differ.</p>}
      <dl class="facts">
        {groups.map(
          ([title, elements]) =>
            elements.length > 0 && (
              <div key={title} class="difference">
                <dt>{title}</dt>
                <dd>
                  {elements.slice(0, 100).map((element) => (
                    <button
                      key={element.id}
                      type="button"
                      class="plain"
                      disabled={title === "Removed"}
                      onClick={() => refine({ element: element.id })}
                    >
                      {element.name}
                    </button>
                  ))}
                </dd>
              </div>
            ),
        )}
      </dl>
    </section>
  );
}
