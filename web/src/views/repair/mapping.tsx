// The controls that both migration dialogs share: the target version and the element mapping.

import { useState } from "preact/hooks";
import { search } from "../../api/client.ts";
import { effectOf, type FlowElement, type Proposal } from "../../migration.ts";
import { number } from "../../ui/parts.tsx";
import type { Definition } from "../definitions.ts";

/** The number of versions offered as targets. */
const VERSIONS = 100;

/** The versions of a process, newest first. */
export async function versionsOf(id: string, signal: AbortSignal): Promise<Definition[]> {
  const found = await search<Definition>(
    "/process-definitions",
    {
      filter: { processDefinitionId: id },
      sort: [{ field: "version", order: "DESC" }],
      page: { limit: VERSIONS },
    },
    signal,
  );
  return found.items;
}

export function TargetVersion(props: {
  versions: readonly Definition[];
  value: string;
  change: (key: string) => void;
}) {
  return (
    <label class="field">
      Target version
      <select value={props.value} onChange={(event) => props.change(event.currentTarget.value)}>
        {props.versions.map(({ processDefinitionKey, version, name }) => (
          <option key={processDefinitionKey} value={processDefinitionKey}>
            Version {version} {name && `· ${name}`}
          </option>
        ))}
      </select>
    </label>
  );
}

/** A source element with the choice of its target. */
export function MappingRow(props: {
  source: FlowElement;
  about: string;
  candidates: readonly FlowElement[];
  value: string | undefined;
  /** The label of the empty choice. */
  none: string;
  note?: string;
  choose: (source: string, target: string) => void;
}) {
  const { source, value = "" } = props;
  return (
    <div class="mapping-row">
      <span>
        {source.name}
        <small class="muted">{props.about}</small>
      </span>
      <span>
        <select
          aria-label={`Target of ${source.name}`}
          value={value}
          onChange={(event) => props.choose(source.id, event.currentTarget.value)}
        >
          <option value="">{props.none}</option>
          {props.candidates.map(({ id, name }) => (
            <option key={id} value={id}>
              {name === id ? id : `${name} (${id})`}
            </option>
          ))}
        </select>
        {props.note && <small class={value ? "muted" : "wrong"}>{props.note}</small>}
      </span>
    </div>
  );
}

/** Such as `timer boundary event`. */
const typeOf = ({ trigger = "", type }: FlowElement) =>
  `${trigger} ${type.replace(/[A-Z]/g, " $&").toLowerCase()}`.trim();

export function MappingTable(props: {
  version: number;
  proposals: readonly Proposal[];
  choose: (source: string, target: string) => void;
}) {
  const [isOpen, setOpen] = useState(false);
  // An event can be mapped only after its owner.
  const owners = new Set(props.proposals.filter(effectOf).map((one) => one.source.owner));
  const isRelevant = (one: Proposal) =>
    one.role !== "other" ||
    !!effectOf(one) ||
    (owners.has(one.source.id) && one.target?.id !== one.source.id);
  const others = props.proposals.filter((one) => !isRelevant(one));
  const row = (one: Proposal) => (
    <MappingRow
      key={one.source.id}
      source={one.source}
      about={[typeOf(one.source), one.reason].filter(Boolean).join(" · ")}
      candidates={one.candidates}
      value={one.target?.id}
      none={one.candidates.length > 0 ? "Not mapped" : "No matching element in this scope"}
      note={effectOf(one) ?? ""}
      choose={props.choose}
    />
  );
  return (
    <fieldset class="mappings">
      <legend>Element mapping from version {props.version}</legend>
      {props.proposals.filter(isRelevant).map(row)}
      {others.length > 0 && (
        <details onToggle={(event) => setOpen(event.currentTarget.open)}>
          <summary>
            Other elements: {number(others.filter((one) => one.target).length)} of{" "}
            {number(others.length)} mapped
          </summary>
          {isOpen && others.map(row)}
        </details>
      )}
    </fieldset>
  );
}
