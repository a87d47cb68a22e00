// The fields of a filter above its list. The URL holds their values.

import type { ComponentChildren } from "preact";
import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { type Criterion, type Filter, filterOf } from "../criteria.ts";
import { refine, usePlace } from "../router.ts";
import { Failure } from "./parts.tsx";

/** Shows its content only for a valid filter, so that no condition is ignored. */
export function Filtered(props: {
  criteria: readonly Criterion[];
  /** Parameters of the URL that are not part of the filter. */
  others?: readonly string[];
  actions?: (filter: Filter) => ComponentChildren;
  children: (filter: Filter, isFiltered: boolean) => ComponentChildren;
}) {
  const { criteria, others = [] } = props;
  const { query } = usePlace();
  const given = [...query].filter(([name]) => name !== "tenant" && !others.includes(name));
  // A duration such as 2h means the same moment for all pages of a list.
  const filter = useMemo(
    () => filterOf(query, criteria, others, new Date()),
    [JSON.stringify(given)],
  );
  const clear = () => refine(Object.fromEntries(given.map(([name]) => [name, undefined])));
  return (
    <>
      <div class="criteria">
        {criteria.map((one) => (
          <Field key={one.name} criterion={one} value={query.get(one.name) ?? ""} />
        ))}
        <div class="finish">
          {typeof filter !== "string" && props.actions?.(filter)}
          {given.length > 0 && (
            <button type="button" class="plain" onClick={clear}>
              Clear
            </button>
          )}
        </div>
      </div>
      {typeof filter === "string" ? (
        <Failure error={new Error(filter)} />
      ) : (
        props.children(filter, given.length > 0)
      )}
    </>
  );
}

function Field({ criterion, value }: { criterion: Criterion; value: string }) {
  const { name, label, options, placeholder, normalize } = criterion;
  const [typed, setTyped] = useState(value);
  useLayoutEffect(() => setTyped(value), [value]);
  const apply = (text: string) => refine({ [name]: normalize?.(text) ?? text });
  return options ? (
    <label class="field">
      <span>{label}</span>
      <select
        aria-label={label}
        value={value}
        onChange={(event) => apply(event.currentTarget.value)}
      >
        <option value="">Any</option>
        {Object.entries(options).map(([option, text]) => (
          <option key={option} value={option}>
            {text}
          </option>
        ))}
      </select>
    </label>
  ) : (
    <label class="field">
      <span>{label}</span>
      <input
        value={typed}
        placeholder={placeholder}
        autocapitalize="off"
        enterkeyhint="search"
        onInput={(event) => setTyped(event.currentTarget.value)}
        onChange={(event) => apply(event.currentTarget.value.trim())}
      />
    </label>
  );
}
