// Processes by their names, in filters and cells.

import type { ComponentChildren } from "preact";
import { may } from "../access/rights.ts";
import { useLoaded } from "../live.ts";
import { LIMIT, latest } from "../views/definitions.ts";

/** The id of a process, and its name. */
export type Named = readonly [id: string, name: string];

/** The deployed processes; undefined while they load. */
export function useProcesses() {
  const isPermitted = may("PROCESS_DEFINITION", "READ_PROCESS_DEFINITION");
  const { data, error } = useLoaded(
    async (signal) => (isPermitted ? latest(signal) : []),
    [isPermitted],
    { live: false },
  );
  if (!data && !error) return undefined;
  const all = (data ?? []).map((one): Named => [one.processDefinitionId, one.name ?? ""]);
  const readsAll = may("PROCESS_DEFINITION", "READ_PROCESS_DEFINITION", "*");
  return { all, isComplete: readsAll && !error && all.length < LIMIT };
}

/** A function that gives the name of a process, or its id if no name is known. */
export function useProcessName(): (id: string) => string {
  const names = new Map(useProcesses()?.all);
  return (id) => names.get(id) || id;
}

export function ProcessField(props: {
  processes: readonly Named[];
  value: string;
  change: (id: string) => void;
  /** Further options. */
  children?: ComponentChildren;
}) {
  const names = new Map([...(props.value ? [[props.value, ""] as const] : []), ...props.processes]);
  const all = [...names.values()];
  const options = [...names]
    .map(([id, name]) => {
      const isAmbiguous = all.indexOf(name) !== all.lastIndexOf(name);
      return { id, label: name && isAmbiguous ? `${name} (${id})` : name || id };
    })
    .sort((one, other) => one.label.localeCompare(other.label));
  return (
    <label class="field">
      <span>Process</span>
      <select
        aria-label="Process"
        value={props.value}
        onChange={(event) => props.change(event.currentTarget.value)}
      >
        <option value="">Any</option>
        {options.map(({ id, label }) => (
          <option key={id} value={id}>
            {label}
          </option>
        ))}
        {props.children}
      </select>
    </label>
  );
}
