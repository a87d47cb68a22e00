// Chooses the variables that a row of the inbox shows. Knows no browser.

import type { Variable } from "../../form/sources.ts";
import { valueAt } from "../../form/values.ts";
import { plain, read } from "../../json.ts";

export type Listed = Variable & { isTruncated?: boolean };
export type Entry = [path: string, text: string];

/** Values in a row, unless the user names them. */
const AUTOMATIC = 3;
/** Characters that are kept before a match in a long text. */
const CONTEXT = 16;
/** Names that usually tell one case from another. */
const IDENTIFYING = /(\b|_)id$|Id$|ID$|[Nn](ame|umber)$|[Tt]itle$|[Ss]ubject$|[Rr]eference$/;

/** The scalars in a value. The items of a list have the path of the list; a document is its name. */
function scalars(path: string, value: unknown): Entry[] {
  if (value === null || value === "") return [];
  if (typeof value !== "object") return [[path, String(plain(value, (digits) => digits))]];
  if ("camunda.document.type" in value)
    return scalars(path, valueAt(value, ["metadata", "fileName"]) ?? null);
  return Object.entries(value).flatMap(([name, member]) =>
    scalars(Array.isArray(value) ? path : `${path}.${name}`, member),
  );
}

const rank = ([path, text]: Entry) =>
  (IDENTIFYING.test(path) ? 0 : /^(true|false)$/.test(text) ? 4 : 2) + path.split(".").length;

/** The `chosen` paths or a default choice, after the value that the text filter has found. */
export function summarize(variables: Listed[], chosen: string[], filter: string): Entry[] {
  const all = variables
    .filter((one) => !one.isHidden && !one.isTruncated)
    .flatMap(({ name, value }) => scalars(name, read(value)))
    .sort((one, other) => rank(one) - rank(other));
  const entryOf = (path: string): Entry => {
    if (variables.some((one) => one.isHidden && `${path}.`.startsWith(`${one.name}.`)))
      return [path, "(hidden value)"];
    const below = all.filter(([other]) => `${other}.`.startsWith(`${path}.`));
    return [path, below.map(([, text]) => text).join(", ") || "–"];
  };
  const paths = chosen.length > 0 ? chosen : [...new Set(all.map(([path]) => path))];
  const position = (text: string) => text.toLowerCase().indexOf(filter.toLowerCase());
  const match = filter ? all.find(([, text]) => position(text) >= 0) : undefined;
  const others = paths
    .filter((path) => path !== match?.[0])
    .slice(0, chosen.length || AUTOMATIC - (match ? 1 : 0))
    .map(entryOf);
  if (!match) return others;
  const start = position(match[1]) - CONTEXT;
  return [[match[0], start > 0 ? `…${match[1].slice(start)}` : match[1]], ...others];
}
