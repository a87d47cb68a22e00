// Finds out with which variables an instance was started. Knows no browser.

import type { Variable } from "../../form/sources.ts";

/**
 * The values that variables had at the start, from all values that they have had. Whoever does not
 * know when values were set takes those that there are.
 */
export function firstValues(start: string, values: Variable[]): Variable[] {
  const begin = Date.parse(start);
  const isFirst = ({ setAt }: Variable) => !setAt || Date.parse(setAt) <= begin;
  const found = new Map<string, Variable>();
  for (const variable of values.filter(isFirst)) {
    if (!found.has(variable.name)) found.set(variable.name, variable);
  }
  return [...found.values()];
}
