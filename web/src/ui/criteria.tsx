// The fields of a filter above its list. The URL holds their values.

import { useEffect, useId, useMemo, useState } from "preact/hooks";
import { type Criterion, type Filter, filterOf } from "../criteria.ts";
import { refine, usePlace } from "../router.ts";
import type { Filters } from "./listing.tsx";
import { ProcessField, useProcesses } from "./processes.tsx";

/** Milliseconds without a keystroke before a typed filter applies. */
const DEBOUNCE = 250;

/** The filter in the URL. `others` are its parameters that are not part of the filter. */
export function useCriteria(
  criteria: readonly Criterion[],
  others: readonly string[] = [],
): Filters & { filter: Filter } {
  const { query } = usePlace();
  const given = [...query].filter(([name]) => name !== "tenant" && !others.includes(name));
  // A duration such as 2h means the same moment for all pages of a list.
  const filter = useMemo(
    () => filterOf(query, criteria, others, new Date()),
    [JSON.stringify(given)],
  );
  return {
    ...(typeof filter === "string" ? { filter: {}, fault: filter } : { filter }),
    fields: criteria.map((one) => {
      const Control = one.isProcess ? Process : one.options ? SelectField : TextField;
      return <Control key={one.name} {...one} value={query.get(one.name) ?? ""} />;
    }),
    isActive: given.length > 0,
    clear: () => refine(Object.fromEntries(given.map(([name]) => [name, undefined]))),
  };
}

type Properties = Pick<Criterion, "name" | "label"> & Partial<Criterion> & { value: string };

function Process(props: Properties) {
  const processes = useProcesses();
  // Without the whole list of processes, their ids can still be typed.
  if (processes && !processes.isComplete) return <TextField {...props} label="Process ID" />;
  const change = (id: string) => refine({ [props.name]: id });
  return <ProcessField processes={processes?.all ?? []} value={props.value} change={change} />;
}

export function SelectField(props: Properties & { isRequired?: boolean }) {
  const { name, label, value, options = {} } = props;
  return (
    <label class="field">
      <span>{label}</span>
      <select
        aria-label={label}
        value={value}
        onChange={(event) => refine({ [name]: event.currentTarget.value })}
      >
        {!props.isRequired && <option value="">Any</option>}
        {Object.entries(options).map(([option, text]) => (
          <option key={option} value={option}>
            {text}
          </option>
        ))}
      </select>
    </label>
  );
}

export function TextField(props: Properties & { suggestions?: string[] }) {
  const { name, label, value, placeholder, normalize, condition, suggestions } = props;
  const id = useId();
  const [typed, setTyped] = useState<string>();
  const apply = (text: string) => refine({ [name]: normalize?.(text) ?? text });
  useEffect(() => {
    const text = typed?.trim();
    // Half of a date is no mistake until it is entered.
    if (text === undefined || (text && typeof condition?.(text, new Date()) === "string")) return;
    const timer = setTimeout(() => apply(text), DEBOUNCE);
    return () => clearTimeout(timer);
  }, [typed]);
  const finish = () => {
    if (typed !== undefined && typed.trim() !== value) apply(typed.trim());
    setTyped(undefined);
  };
  return (
    <label class="field">
      <span>{label}</span>
      <input
        value={typed ?? value}
        placeholder={placeholder}
        list={suggestions && id}
        autocomplete="off"
        autocapitalize="off"
        enterkeyhint="search"
        onInput={(event) => setTyped(event.currentTarget.value)}
        onChange={finish}
        onBlur={finish}
      />
      {suggestions && (
        <datalist id={id}>
          {suggestions.map((one) => (
            <option key={one} value={one} />
          ))}
        </datalist>
      )}
    </label>
  );
}
