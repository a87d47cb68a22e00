// Filters that consist of a few labelled fields: how the URL becomes the filter of a search.

import { pattern } from "./conditions.ts";
import { moment, withZone } from "./moments.ts";

export type Filter = Record<string, unknown>;

export interface Criterion {
  /** The parameter of the URL. */
  name: string;
  label: string;
  placeholder?: string;
  /** The values that it can have, with their labels. */
  options?: Record<string, string>;
  /** Whether its values are the ids of processes, which are offered by name. */
  isProcess?: boolean;
  /** A typed value as the URL has it. */
  normalize?: (value: string) => string;
  /** The field of the search. Several criteria may share one, with different operators. */
  field: string;
  /** The operators for a value, or what was expected instead of it. */
  condition: (value: string, now: Date) => Filter | string;
}

const criterion =
  (rest: Omit<Criterion, "name" | "label" | "field">) =>
  (name: string, label: string, field: string): Criterion => ({ name, label, field, ...rest });

export const containing = criterion({
  placeholder: "contains",
  condition: (value) => ({ $ilike: `*${pattern(value)}*` }),
});

/** For ids, where `order` must not select `reorder`. */
export const matching = criterion({
  placeholder: "exact, or with *",
  condition: (value) => (value.includes("*") ? { $like: pattern(value) } : { $eq: value }),
});

export const byProcess: Criterion = {
  ...matching("process", "Process", "processDefinitionId"),
  isProcess: true,
};

export const byKey = criterion({
  condition: (value) => (/^\d{1,19}$/.test(value) ? { $eq: value } : "a key of up to 19 digits"),
});

export function oneOf(name: string, label: string, field: string, values: string[]): Criterion {
  const options = Object.fromEntries(values.map((value) => [value, enumLabel(value)]));
  const condition = (value: string) =>
    values.includes(value) ? { $eq: value } : `one of ${values.join(", ")}`;
  return { name, label, field, options, condition };
}

/** `USER_TASK` as `User task`. */
export const enumLabel = (value: string) =>
  value.charAt(0) + value.slice(1).toLowerCase().replaceAll("_", " ");

/** The two ends of a period. `parse` decides whether `2h` is in the past or the future. */
export function period(label: string, field: string, parse = moment): Criterion[] {
  return Object.entries({ after: "$gte", before: "$lt" }).map(([name, operator]) => ({
    name,
    label: `${label} ${name}`,
    field,
    placeholder: "2h or 2026-12-24",
    normalize: withZone,
    condition: (value, now) => {
      const date = parse(value, now);
      return date
        ? { [operator]: date.toISOString() }
        : "a duration such as 2h or 3d, or a date such as 2026-12-24 or 2026-12-24T18:00";
    },
  }));
}

/** The filter in a URL, or why it is invalid. `others` are the page's other parameters. */
export function filterOf(
  query: URLSearchParams,
  criteria: readonly Criterion[],
  others: readonly string[],
  now: Date,
): Filter | string {
  const filter: Record<string, Filter> = {};
  for (const [name, value] of query) {
    if (name === "tenant" || others.includes(name)) continue;
    const found = criteria.find((one) => one.name === name);
    if (!found) return `The URL has the unknown parameter “${name}”.`;
    if (query.getAll(name).length > 1) return `The URL has “${name}” more than once.`;
    const condition = found.condition(value, now);
    if (typeof condition === "string")
      return `${found.label}: expected ${condition}, but found “${value}”.`;
    filter[found.field] = { ...filter[found.field], ...condition };
  }
  return filter;
}
