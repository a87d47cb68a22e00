// Turns the state of a form into variables, so that whatever the user has not changed keeps its
// exact value. form-js alone would drop members that have no field, and convert the others to the
// types of their fields.

export type Variables = Record<string, unknown>;

/** The state of a valid form. */
export interface Submission {
  /** All data as the form showed it before any input. */
  initial: Variables;
  /** All data after the input. */
  current: Variables;
  /** The part of `current` that belongs to visible, enabled fields. */
  submitted: Variables;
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

/** The variables of a form. A hidden variable is among them only if the user has replaced it. */
export function formVariables(
  stored: Variables,
  hidden: readonly string[],
  { initial, current, submitted }: Submission,
): Variables {
  const entries = Object.entries(current).flatMap(([name, now]) => {
    const [before, shown, sent] = [stored, initial, submitted].map((all) => member(all, name));
    if (hidden.includes(name) && isEqual(shown, now)) return [];
    const value = merge(before, shown, now, sent);
    return sent === undefined && isEqual(value, before) ? [] : [[name, value]];
  });
  return Object.fromEntries(entries);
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
    // A list that a condition hides is not submitted, but neither is one without rows.
    if (submitted === undefined && current.length >= initial.length) return stored;
    return mergeRows(stored, initial, current, submitted);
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

/** Removing a row shifts the later ones, so a row is matched by its content. */
function mergeRows(
  stored: unknown,
  initial: Variables[],
  current: Variables[],
  submitted: unknown,
) {
  return current.map((row, index) => {
    const sent = member(submitted, index);
    const from = isEqual(row, initial[index]) ? index : closestRow(initial, row, sent);
    return mergeMembers(member(stored, from), initial[from], row, sent);
  });
}

/** The index of the row that has most in common with `row`, or -1 if `row` is new. */
function closestRow(rows: Variables[], row: Variables, submitted: unknown): number {
  const scores = rows.map((other) => similarity(other, row, submitted));
  const best = scores.reduce((one, other) => Math.max(one, other), 0);
  return best > 0 ? scores.indexOf(best) : -1;
}

/** A member without a field cannot be edited, so it identifies a row better than any field. */
const UNEDITABLE_WEIGHT = 1000;

function similarity(initial: unknown, current: unknown, submitted: unknown): number {
  if (typeof current !== "object" || current === null) {
    if (initial !== current) return 0;
    return submitted === undefined ? UNEDITABLE_WEIGHT : 1;
  }
  return Object.entries(current).reduce(
    (sum, [name, value]) => sum + similarity(member(initial, name), value, member(submitted, name)),
    0,
  );
}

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
