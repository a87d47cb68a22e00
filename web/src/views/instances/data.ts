// Process instances as their list shows them: with variables and errors, which the API has elsewhere.

import { search } from "../../api/client.ts";

export interface Instance {
  processInstanceKey: string;
  processDefinitionId: string;
  processDefinitionName: string | null;
  processDefinitionVersion: number;
  processDefinitionKey: string;
  state: string;
  hasIncident: boolean;
  startDate: string;
  endDate: string | null;
  businessId: string | null;
  parentProcessInstanceKey: string | null;
  tags: string[];
  /** By name; only those that the list shows. */
  variables?: Record<string, string>;
  /** What the first of its incidents says. */
  error?: string;
  /** The names of its innermost active elements. */
  elements?: string[];
}

/** The path of their searches. */
export const INSTANCES = "/process-instances";

/** Keys in one condition. */
const KEYS = 1000;

/** What a list needs besides the instances themselves. */
export interface Wanted {
  variables: readonly string[];
  errors: boolean;
  elements: boolean;
}

/** Adds variables, errors and active elements to the instances of a page. */
export async function complete(
  items: Instance[],
  wanted: Wanted,
  signal: AbortSignal,
): Promise<Instance[]> {
  const keys = (some: Instance[]) => some.map((item) => item.processInstanceKey);
  const open = items.filter((item) => item.endDate === null);
  const failed = open.filter((item) => item.hasIncident);
  const [variables, incidents, elements] = await Promise.all([
    wanted.variables.length > 0 ? variablesOf(keys(items), wanted.variables, signal) : undefined,
    wanted.errors
      ? activeRows<{ errorMessage: string }>("/incidents", keys(failed), signal)
      : undefined,
    wanted.elements
      ? activeRows<ElementInstance>("/element-instances", keys(open), signal)
      : undefined,
  ]);
  return items.map((item) => {
    const key = item.processInstanceKey;
    const error = incidents?.get(key)?.[0]?.errorMessage;
    return {
      ...item,
      ...(variables && { variables: variables.get(key) ?? {} }),
      ...(error && { error }),
      ...(elements && { elements: innermost(elements.get(key) ?? []) }),
    };
  });
}

interface ElementInstance {
  elementId: string;
  elementName: string | null;
  type: string;
}

function innermost(elements: ElementInstance[]): string[] {
  const leaves = elements.filter(({ type }) => !type.includes("PROCESS"));
  const shown = leaves.length > 0 ? leaves : elements;
  return [...new Set(shown.map((one) => one.elementName || one.elementId))];
}

interface Variable {
  name: string;
  value: string;
  scopeKey: string;
  processInstanceKey: string;
}

async function variablesOf(keys: string[], names: readonly string[], signal: AbortSignal) {
  const found = new Map<string, Record<string, string>>();
  for (const part of parts(keys)) {
    // Those of the instance itself have its key as their scope.
    const filter = { scopeKey: { $in: part }, name: { $in: names } };
    const limit = Math.min(part.length * names.length, 10_000);
    const page = await search<Variable>("/variables", { filter, page: { limit } }, signal);
    for (const { name, value, processInstanceKey } of page.items) {
      found.set(processInstanceKey, { ...found.get(processInstanceKey), [name]: value });
    }
  }
  return found;
}

/** The active rows of each instance. Of an instance with very many, only the first are read. */
async function activeRows<T>(path: string, keys: string[], signal: AbortSignal) {
  const found = new Map<string, T[]>();
  for (let pending of parts(keys)) {
    while (pending.length > 0) {
      const filter = { processInstanceKey: { $in: pending }, state: "ACTIVE" };
      const query = { filter, sort: [{ field: "processInstanceKey" }], page: { limit: KEYS } };
      const { items, page } = await search<T & { processInstanceKey: string }>(path, query, signal);
      for (const item of items) {
        const rows = found.get(item.processInstanceKey);
        if (rows) rows.push(item);
        else found.set(item.processInstanceKey, [item]);
      }
      const last = items.at(-1)?.processInstanceKey;
      if (!last || items.length >= page.totalItems) break;
      // The page may end within its last instance.
      if (last !== items[0]?.processInstanceKey) found.delete(last);
      pending = pending.filter((key) => !found.has(key));
    }
  }
  return found;
}

/** An empty list would be no condition, so there is no part without keys. */
function parts(keys: string[]): string[][] {
  const count = Math.ceil(keys.length / KEYS);
  return Array.from({ length: count }, (_, at) => keys.slice(at * KEYS, (at + 1) * KEYS));
}
