// Turns the state of a form into variables, so that whatever the user has not changed keeps its
// exact value. form-js alone would drop members that have no field, and convert the others to the
// types of their fields.

import { plain } from "../json.ts";

export type Variables = Record<string, unknown>;
export type Path = (string | number)[];

/** The state of a valid form. */
export interface Submission {
  /** All data as the form showed it before any input, without the removed rows. */
  initial: Variables;
  /** All data after the input. */
  current: Variables;
  /** The part of `current` that belongs to visible, enabled fields. */
  submitted: Variables;
  /** The rows that the user has removed, in that order. */
  removed?: Path[];
  /** The checklists and tag lists in `submitted`. */
  selections?: Path[];
}

export const isRecord = (value: unknown): value is Variables =>
  typeof value === "object" && value !== null && !Array.isArray(value);

export const isEqual = (one: unknown, other: unknown) =>
  JSON.stringify(one) === JSON.stringify(other);

/** An own member of an object or a list. */
export const member = (value: unknown, name: string | number): unknown =>
  typeof value === "object" && value !== null && Object.hasOwn(value, name)
    ? (value as Variables)[name]
    : undefined;

export const valueAt = (data: unknown, path: Path) => path.reduce(member, data);

export function setAt(data: Variables, path: Path, value: unknown): void {
  const parent = valueAt(data, path.slice(0, -1));
  if (typeof parent === "object" && parent) (parent as Variables)[path.at(-1) ?? ""] = value;
}

/** A copy of `value` without the row at a path. */
export function withoutRow(value: unknown, [step, ...rest]: Path): unknown {
  if (typeof step === "string")
    return { ...(isRecord(value) && value), [step]: withoutRow(member(value, step), rest) };
  const rows: unknown[] = Array.isArray(value) ? value : [];
  if (rest.length === 0) return rows.filter((_, index) => index !== step);
  return rows.map((row, index) => (index === step ? withoutRow(row, rest) : row));
}

/** The variables of a form. A hidden variable is among them only if the user has replaced it. */
export function formVariables(
  stored: Variables,
  hidden: readonly string[],
  { initial, current, submitted, removed = [], selections = [] }: Submission,
): Variables {
  // New rows are appended, so each remaining row now has the same index everywhere.
  const remaining = removed.reduce<unknown>(withoutRow, stored);
  const entries = Object.entries(current).flatMap(([name, now]) => {
    const [before, shown, sent] = [remaining, initial, submitted].map((all) => member(all, name));
    if (hidden.includes(name) && isEqual(shown, now)) return [];
    const value = merge(before, shown, now, sent);
    return sent === undefined && isEqual(value, member(stored, name)) ? [] : [[name, value]];
  });
  const variables = structuredClone(Object.fromEntries(entries));
  for (const path of selections) {
    const [before, shown, sent] = [remaining, initial, submitted].map((all) => valueAt(all, path));
    if (Array.isArray(before) && Array.isArray(shown) && Array.isArray(sent))
      setAt(variables, path, mergeSelection(before, shown, sent));
  }
  return variables;
}

/** A stored value that was not shown cannot have been deselected. */
function mergeSelection(stored: unknown[], shown: unknown[], selected: unknown[]): unknown[] {
  const has = (list: unknown[], value: unknown) =>
    list.some((one) => isEqual(plain(one), plain(value)));
  if (isEqual(shown, selected)) return stored;
  return [
    ...selected.map((value) => stored.find((one) => isEqual(plain(one), value)) ?? value),
    ...stored.filter((value) => !has(shown, value) && !has(selected, value)),
  ];
}

/** The variables that are new or differ from the stored ones. */
export function changes(stored: Variables, variables: Variables): Variables {
  return Object.fromEntries(
    Object.entries(variables).filter(([name, value]) => !isEqual(member(stored, name), value)),
  );
}

function merge(stored: unknown, initial: unknown, current: unknown, submitted: unknown): unknown {
  const isUnchanged = isEqual(initial, current);
  if (isUnchanged && submitted === undefined) return stored;
  if (isRecord(current)) {
    if (isUnchanged && stored != null && !isRecord(stored)) return stored;
    const merged = mergeMembers(stored, initial, current, submitted);
    return submitted === undefined && Object.keys(merged).length === 0 ? stored : merged;
  }
  if (isRows(initial) && isRows(current) && initial.length + current.length > 0) {
    if (isUnchanged && stored != null && !isRows(stored)) return stored;
    if (submitted === undefined) return stored;
    return current.map((row, index) =>
      mergeMembers(member(stored, index), initial[index], row, member(submitted, index)),
    );
  }
  if (submitted === undefined) return stored;
  // An unchecked box is an answer, even where the variable is null.
  const isUnset = stored === undefined || (stored === null && current === false);
  return isUnchanged && !isUnset ? stored : submitted;
}

function mergeMembers(stored: unknown, initial: unknown, current: Variables, submitted: unknown) {
  const names = new Set([...Object.keys(isRecord(stored) ? stored : {}), ...Object.keys(current)]);
  const entries = [...names].flatMap((name) => {
    const [before, shown, now, sent] = [stored, initial, current, submitted].map((all) =>
      member(all, name),
    );
    const isRemoved = now === undefined && shown !== undefined;
    const value = isRemoved ? undefined : merge(before, shown, now, sent);
    return value === undefined ? [] : [[name, value]];
  });
  return Object.fromEntries(entries);
}

const isRows = (value: unknown): value is Variables[] =>
  Array.isArray(value) && value.every(isRecord);

/** A copy of `value` with each string in it replaced. */
export function mapStrings(
  value: unknown,
  replace: (text: string) => unknown,
  rename = (name: string) => name,
): unknown {
  if (typeof value === "string") return replace(value);
  if (Array.isArray(value)) return value.map((item) => mapStrings(item, replace, rename));
  if (!isRecord(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, item]) => [rename(name), mapStrings(item, replace, rename)]),
  );
}
