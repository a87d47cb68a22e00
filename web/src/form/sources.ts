// Loads forms and their data.

import { call, callForText, type Page, type Search } from "../api/client.ts";
import { read } from "../json.ts";
import { member, type Variables } from "./values.ts";

export interface Variable {
  name: string;
  value: string;
  scopeKey?: string;
  isHidden?: boolean;
  setAt?: string | null;
}

/** The values of variables, and the names of those whose values the API does not reveal. */
export interface FormInput {
  data: Variables;
  hidden: string[];
}

/** For each variable, a checksum of its value, or of the time at which a hidden one was set. */
export type Versions = Record<string, number>;

/** FNV-1a. */
function checksum(text: string): number {
  let sum = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) sum = Math.imul(sum ^ text.charCodeAt(at), 0x01000193);
  return sum;
}

export const versionsOf = (variables: Variable[]): Versions =>
  Object.fromEntries(
    variables.map(({ name, value, isHidden, setAt }) => [
      name,
      checksum(isHidden ? `${setAt}` : value),
    ]),
  );

export const changedVariables = (before: Versions, after: Versions) =>
  Object.keys({ ...before, ...after }).filter(
    (name) => member(before, name) !== member(after, name),
  );

export function formInput(variables: Variable[]): FormInput {
  const visible = variables.filter((variable) => !variable.isHidden);
  return {
    data: Object.fromEntries(visible.map(({ name, value }) => [name, read(value)])),
    hidden: variables.filter((variable) => variable.isHidden).map(({ name }) => name),
  };
}

const PAGE = 1000;

/** Up to `limit` results of a search. A page can end early, at a number of bytes. */
export async function searchUpTo<T>(
  path: string,
  query: Search,
  limit: number,
  signal?: AbortSignal,
): Promise<Page<T>> {
  const items: T[] = [];
  let after: string | null = null;
  while (true) {
    const page = { limit: Math.min(PAGE, limit - items.length), ...(after && { after }) };
    const found: Page<T> = await call("POST", path, { body: { ...query, page }, signal });
    items.push(...found.items);
    after = found.page.endCursor;
    const hasAll = !found.page.hasMoreTotalItems && items.length >= found.page.totalItems;
    if (hasAll || !after || found.items.length === 0 || items.length >= limit)
      return { items, page: found.page };
  }
}

/** All variables at a path such as `/variables`, with their whole values. */
export async function allVariables(
  path: string,
  query: Search,
  signal?: AbortSignal,
): Promise<Variable[]> {
  return (
    await searchUpTo<Variable>(`${path}/search?truncateValues=false`, query, Infinity, signal)
  ).items;
}

function parseSchema(text: string): unknown {
  try {
    return JSON.parse(text.trim());
  } catch (cause) {
    throw new Error(`The form is not valid JSON: ${(cause as Error).message}`, { cause });
  }
}

/** The deployed form at a path; `undefined` if there is none. */
export async function deployedForm(path: string, signal: AbortSignal): Promise<unknown> {
  const form = await call<{ schema: string } | undefined>("GET", path, { signal });
  return form && parseSchema(form.schema);
}

const MODELS_MAX = 200;
const models = new Map<string, Document>();

/** The XML of a process definition. */
export async function modelOf(definition: string, signal: AbortSignal): Promise<Document> {
  const known = models.get(definition);
  if (known) return known;
  const xml = await callForText(`/process-definitions/${definition}/xml`, signal);
  const model = new DOMParser().parseFromString(xml, "application/xml");
  if (models.size >= MODELS_MAX) models.clear();
  models.set(definition, model);
  return model;
}

const EMBEDDED = "camunda-forms:bpmn:";

/** The form that a key such as `camunda-forms:bpmn:ID` names in the model itself. */
export async function embeddedForm(
  definition: string,
  key: string | null | undefined,
  signal: AbortSignal,
): Promise<unknown> {
  if (!key?.startsWith(EMBEDDED)) return undefined;
  const text = (await modelOf(definition, signal)).getElementById(
    key.slice(EMBEDDED.length),
  )?.textContent;
  return text?.trim() ? parseSchema(text) : undefined;
}

/** The deployed or embedded form of a process's start event. */
export async function startForm(
  definition: string,
  process: string,
  signal: AbortSignal,
): Promise<unknown> {
  const deployed = await deployedForm(`/process-definitions/${definition}/form`, signal);
  if (deployed) return deployed;
  const root = (await modelOf(definition, signal)).getElementById(process);
  const key = root?.querySelector(":scope > startEvent formDefinition")?.getAttribute("formKey");
  return embeddedForm(definition, key, signal);
}
