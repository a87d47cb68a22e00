// Filters as words that people read and type, such as `process:order`, `stuck` and `orderId=4711`:
// how they stand in an address, and what they ask the REST API for. No browser is needed here.

import { condition, hasWildcards, ofVariable, parseVariable, pattern } from "./conditions.ts";
import { moment, withZone } from "./moments.ts";

/** One condition: `{ name: "process", value: "order" }`. */
export interface Word {
  name: string;
  value: string;
}

/** What a word stands for. */
export interface Meaning {
  name: string;
  /** Said beside it where words are offered. */
  about: string;
  /** Shown as a hint. */
  example: string;
  /** All values that it can have. */
  values?: readonly string[];
  /** It can stand only once: a second one takes its place. */
  isSingle?: boolean;
  /** A typed value as it stands in addresses. */
  exact?: (value: string) => string;
  /** Why a value cannot be used. */
  fault?: (value: string) => string | undefined;
}

type Filter = Record<string, unknown>;

const expected = (what: string) => (isRight: (value: string) => boolean) => (value: string) =>
  isRight(value) ? undefined : `Expected ${what} instead of “${value}”.`;
const key = expected("a key, which is a number of 16 digits or so")((value) =>
  /^\d{1,19}$/.test(value),
);
const time = expected("an age such as 2h or 3d, or a date such as 2026-12-24 or 2026-12-24T18:00")(
  (value) => moment(value, new Date()) !== undefined,
);
const whole = expected("a whole number")((value) => /^\d{1,9}$/.test(value));

const states: Record<string, Filter> = {
  stuck: { state: "ACTIVE", hasIncident: true },
  incident: { state: "ACTIVE", hasIncident: true },
  running: { state: "ACTIVE", hasIncident: false },
  active: { state: "ACTIVE" },
  suspended: { state: "SUSPENDED" },
  completed: { state: "COMPLETED" },
  cancelled: { state: "TERMINATED" },
};
const ended = new Set<unknown>(["COMPLETED", "TERMINATED"]);
const synonyms = new Map([
  ["incidents", "incident"],
  ["canceled", "cancelled"],
  ["terminated", "cancelled"],
]);

/** The state that a text names, in any case. */
export function stateOf(text: string): string | undefined {
  const name = text.toLowerCase();
  return Object.hasOwn(states, name) ? name : synonyms.get(name);
}

const process: Meaning = { name: "process", about: "Process id or name", example: "order" };
const cause: Meaning = { name: "cause", about: "Number of a cause", example: "7c41d09e" };
const error: Meaning = { name: "error", about: "Part of the message", example: "card is empty" };
const at: Meaning = {
  name: "at",
  about: "Element name or id, in any case",
  example: "Collect money",
};
const text: Meaning = {
  name: "text",
  about: "Name, business id, value or error",
  example: "Eva Novak",
};
const business: Meaning = { name: "business", about: "Business id", example: "A-4711" };
const variable: Meaning = {
  name: "variable",
  about: "Variable value or comparison",
  example: "orderId=4711",
};
const from = { example: "2h", fault: time, exact: withZone, isSingle: true };
const until = { example: "2026-12-24", fault: time, exact: withZone, isSingle: true };

/** The words for process instances. */
export const instanceWords: readonly Meaning[] = [
  process,
  {
    name: "state",
    about: "Instance state",
    example: "stuck",
    values: Object.keys(states),
    fault: (value) =>
      Object.hasOwn(states, value)
        ? undefined
        : `There is no state “${value}”, but ${Object.keys(states).join(", ")}.`,
  },
  { name: "element", about: "Element id", example: "collect-money" },
  at,
  variable,
  text,
  { ...from, name: "after", about: "Started since then" },
  { ...until, name: "before", about: "Started before then" },
  { ...from, name: "since", about: "Has an incident that began since then" },
  { ...until, name: "until", about: "Has an incident that began before then" },
  error,
  business,
  { name: "tag", about: "Tag", example: "vip" },
  { name: "version", about: "Version of its process", example: "3", fault: whole },
  { name: "parent", about: "Key of the instance that called it", example: "2251…", fault: key },
  { name: "key", about: "Instance key", example: "2251…", fault: key },
  { name: "waiting", about: "Element id, without an incident there", example: "collect-money" },
  cause,
  { name: "operation", about: "Changed by this operation", example: "2251…", fault: key },
];

/** The words for incidents. */
export const incidentWords: readonly Meaning[] = [
  process,
  { name: "element", about: "Element id", example: "collect-money" },
  at,
  { ...error, isSingle: true },
  business,
  variable,
  text,
  { ...from, name: "after", about: "Happened since then" },
  { ...until, name: "before", about: "Happened before then" },
  { name: "instance", about: "Key of its instance", example: "2251…", fault: key },
  cause,
];

/** The words in the query of an address; what is no word is left out. */
export function wordsOf(query: URLSearchParams, meanings: readonly Meaning[]): Word[] {
  const known = new Set(meanings.map((meaning) => meaning.name));
  return [...query]
    .filter(([name, value]) => known.has(name) && value !== "")
    .map(([name, value]) => ({ name, value: (name === "state" && stateOf(value)) || value }));
}

/** What an address may have besides words. */
const others = new Set(["tenant", "sort", "columns"]);

/**
 * Why an address cannot be a filter. A condition that nobody understands must not be left out: what
 * is found would be more, and might be cancelled.
 */
export function faultIn(query: URLSearchParams, meanings: readonly Meaning[]): string | undefined {
  for (const [name, value] of query) {
    const meaning = meanings.find((one) => one.name === name);
    if (meaning?.isSingle && query.getAll(name).length > 1) {
      return `The address has “${name}” several times, but only one can hold.`;
    }
    if (!meaning && !others.has(name)) return `The address has “${name}”, which no filter knows.`;
    const word = meaning && checked(meaning, value);
    if (typeof word === "string") return word;
  }
  return undefined;
}

/** The words with one more, which takes the place of one that it cannot stand beside. */
export function joined(
  words: readonly Word[],
  word: Word,
  meanings: readonly Meaning[],
): readonly Word[] {
  const isSingle = meanings.find((one) => one.name === word.name)?.isSingle;
  const isSame = ({ name, value }: Word) =>
    name === word.name && (isSingle || value === word.value);
  return [...words.filter((one) => !isSame(one)), word];
}

/** The query with these words in place of those that it has. */
export function withWords(
  query: URLSearchParams,
  words: readonly Word[],
  meanings: readonly Meaning[],
): URLSearchParams {
  const known = new Set(meanings.map((meaning) => meaning.name));
  const rest = [...query].filter(([name]) => !known.has(name));
  return new URLSearchParams([...words.map(({ name, value }) => [name, value]), ...rest]);
}

/** A word as it is shown and typed. */
export function typed({ name, value }: Word): string {
  if (name === "variable") return value;
  if (name === "state") return value;
  return `${name}:${value}`;
}

/** The word with this value, or the reason why it is invalid. */
export function checked(meaning: Meaning, given: string): Word | string {
  const value = (meaning.name === "state" && stateOf(given)) || given;
  if (!value)
    return `What should ${meaning.name} be? For example ${meaning.name}:${meaning.example}`;
  const parsed = meaning === variable && parseVariable(value);
  if (typeof parsed === "string") return parsed;
  const fault = meaning.fault?.(value);
  return fault ?? { name: meaning.name, value: meaning.exact?.(value) ?? value };
}

const valuesOf = (words: readonly Word[], name: string) =>
  words.filter((word) => word.name === name).map((word) => word.value);

/** An id matches whole values only, so that `LN-1` does not select `LN-10`. */
const isId = (value: string) => /\d/.test(value) && !/\s/.test(value);

const anyCase = (value: string) => ({ $ilike: pattern(value) });

/** The alternatives for a field that has one of these ids, which may contain wildcards. */
function ids(field: string, values: string[]): Filter[] {
  if (values.length > 1 && !values.some(hasWildcards)) return [{ [field]: { $in: values } }];
  return values.map((value) => ({ [field]: condition(value) }));
}

/** A filter in which one alternative of each list holds. An empty list is a word not given. */
function allOf(lists: Filter[][]): Filter {
  const choices = lists.filter((list) => list.length > 1).map(($or) => ({ $or }));
  const single = lists.filter((list) => list.length === 1).flat();
  return Object.assign({}, ...single, choices.length > 1 ? { $and: choices } : choices[0]);
}

/** The alternatives for the words that instances and incidents share. */
function common(words: readonly Word[], ofElement: Filter[]): Filter[][] {
  const located = (element: Filter) => ofElement.map((one) => ({ ...one, ...element }));
  const given = (name: string) => valuesOf(words, name);
  const elements = [
    ...ids("elementId", given("element")),
    ...ids("elementId", given("waiting")).map((id) => ({
      ...id,
      elementInstanceState: "ACTIVE",
      hasElementInstanceIncident: false,
    })),
    ...given("at").flatMap((name) => [
      { elementId: anyCase(name) },
      { elementName: anyCase(name) },
    ]),
  ];
  const anywhere = (value: string): Filter[] => [
    { processDefinitionId: anyCase(value) },
    { processDefinitionName: anyCase(`*${value}*`) },
    { businessId: anyCase(value) },
    { errorMessage: anyCase(`*${value}*`) },
    ...located({ elementId: anyCase(value) }),
    ...located({ elementName: anyCase(`*${value}*`) }),
    {
      variables: [{ path: "*", value: { $matches: pattern(isId(value) ? value : `*${value}*`) } }],
    },
  ];
  return [
    ids("processDefinitionId", given("process")),
    elements.flatMap(located),
    given("error").map((part) => ({ errorMessage: anyCase(`*${part}*`) })),
    given("business").map((id) => ({ businessId: anyCase(id) })),
    given("variable").length > 0 ? [{ variables: given("variable").map(ofVariable) }] : [],
    ...given("text").map(anywhere),
  ];
}

/** The filter of a search for process instances. */
export function instanceFilter(words: readonly Word[], now: Date): Filter {
  const given = (name: string) => valuesOf(words, name);
  const asked = given("state").flatMap((name): Filter[] => (states[name] ? [states[name]] : []));
  const isIncident = ["cause", "error", "since", "until"].flatMap(given).length > 0;
  // An element has its own meaning for each state, so that several states give the union of each.
  const ofElement = (state: Filter): Filter =>
    ended.has(state.state)
      ? state
      : {
          ...state,
          elementInstanceState: "ACTIVE",
          ...((isIncident || state.hasIncident === true) && { hasElementInstanceIncident: true }),
        };
  const filter = allOf([
    ...common(words, (asked.length > 0 ? asked : [{}]).map(ofElement)),
    asked,
    ids("incidentCause", given("cause")),
    ids("parentProcessInstanceKey", given("parent")),
    ids("processInstanceKey", given("key")),
    ids("batchOperationKey", given("operation")),
  ]);
  const versions = given("version").map(Number);
  if (versions.length > 0) filter.processDefinitionVersion = { $in: versions };
  if (given("tag").length > 0) filter.tags = given("tag");
  setTimes(filter, "startDate", words, now);
  setTimes(filter, "incidentCreationTime", words, now, ["since", "until"]);
  return filter;
}

/** The filter of a search for incidents that are open. */
export function incidentFilter(words: readonly Word[], now: Date): Filter {
  const filter = allOf([
    [{ state: "ACTIVE" }],
    ...common(words, [{}]),
    ids("cause", valuesOf(words, "cause")),
    ids("processInstanceKey", valuesOf(words, "instance")),
  ]);
  setTimes(filter, "creationTime", words, now);
  return filter;
}

function setTimes(
  filter: Filter,
  field: string,
  words: readonly Word[],
  now: Date,
  names = ["after", "before"],
): void {
  const [from, until] = names.map((name) => valuesOf(words, name)[0]);
  const $gte = from && moment(from, now)?.toISOString();
  const $lt = until && moment(until, now)?.toISOString();
  if ($gte || $lt) filter[field] = { ...($gte && { $gte }), ...($lt && { $lt }) };
}

/** The words for the instances that have these incidents. */
export function instancesOf(words: readonly Word[]): Word[] {
  // What is about incidents there is about instances here.
  const names: Record<string, string> = { after: "since", before: "until", instance: "key" };
  return words.map(({ name, value }) => ({ name: names[name] ?? name, value }));
}
