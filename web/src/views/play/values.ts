// The variables that expressions read. They come from the index, which also has those of ended
// instances, and never reveals hidden ones.

import { search } from "../../api/client.ts";
import { allVariables, type Variable as Loaded } from "../../form/sources.ts";
import type { Element, Variable } from "../instance/data.ts";
import { mentions } from "./names.ts";

/** The latest variables that expressions name, as an instance or one of its elements sees them. */
export async function variablesIn(
  expressions: string[],
  instance: string,
  at?: string,
  signal?: AbortSignal,
): Promise<Loaded[]> {
  const all = await (at
    ? allVariables(`/element-instances/${at}/effective-variables`, {}, signal)
    : allVariables("/variables", { filter: { scopeKey: instance } }, signal));
  return all.filter(({ name }) => expressions.some((source) => mentions(source, name)));
}

/** A variable at the time when a gateway decided. */
export interface Reading {
  name: string;
  /** `undefined` if it did not exist yet. */
  value: string | undefined;
  /** Its value before a change in the same millisecond, which may have come after the gateway. */
  before?: string | undefined;
  /** It changed more than once in that millisecond, as in a loop without a wait. */
  isAmbiguous?: boolean;
}

type Stored = Pick<Variable, "value" | "isHidden" | "isTruncated"> & { setAt?: string | null };

const CHARACTERS_MAX = 500;

function shown({ value, isHidden, isTruncated }: Stored): string {
  if (isHidden) return "Hidden";
  return isTruncated || value.length > CHARACTERS_MAX
    ? `${value.slice(0, CHARACTERS_MAX)}…`
    : value;
}

export async function readingsOf(
  expressions: string[],
  instance: string,
  gateway: Element,
  signal: AbortSignal,
): Promise<Reading[]> {
  const { elementInstanceKey: key, endDate: decided } = gateway;
  const variables = (await variablesIn(expressions, instance, key, signal)) as Variable[];
  const read = async (variable: Variable): Promise<Reading> => {
    const { name, variableKey } = variable;
    if (!decided) return { name, value: shown(variable) };
    // Keys grow. A gateway that has ended at once cannot have seen a variable with a later key.
    if (decided === gateway.startDate && BigInt(variableKey) > BigInt(key))
      return { name, value: undefined };
    const filter = { variableKey, setAt: { $lte: decided } };
    const query = {
      filter,
      sort: [{ field: "setAt", order: "DESC" as const }],
      page: { limit: 3 },
    };
    const age = (one: Stored) => Date.parse(decided) - Date.parse(one.setAt ?? decided);
    const earlier = (await search<Stored>("/variable-values", query, signal)).items;
    const [last, previous, third] = [variable, ...earlier].filter((one) => age(one) >= 0);
    if (last && previous && third && age(previous) === 0)
      return { name, value: shown(last), isAmbiguous: true };
    const before = last && previous && age(last) === 0 ? shown(previous) : undefined;
    return { name, value: last && shown(last), before };
  };
  return Promise.all(variables.map(read));
}
