// Filter and order of the lists of deployed processes and decisions.

import { useState } from "preact/hooks";
import type { Page, Search } from "../api/client.ts";
import { searchUpTo } from "../form/sources.ts";
import { refine } from "../router.ts";
import type { Sorting } from "../ui/list.tsx";

/** The search that the URL asks for, and the matching properties of a `List`. */
export function latestVersions<T extends { name: string | null }>(
  query: URLSearchParams,
  path: string,
  idField: keyof T & string,
) {
  const text = query.get("q")?.trim();
  const part = { $ilike: `*${text?.replaceAll("\\", "\\\\")}*` };
  const sorting: Sorting = {
    field: query.get("sort") === idField ? idField : "name",
    order: query.get("order") === "DESC" ? "DESC" : "ASC",
  };
  const latest: Search = {
    filter: { isLatestVersion: true, ...(text && { $or: [{ name: part }, { [idField]: part }] }) },
    sort: [{ field: idField }],
  };
  // The API sorts the latest versions only by their ids.
  const load = async (_: unknown, signal: AbortSignal): Promise<Page<T>> => {
    const { items, page } = await searchUpTo<T>(`${path}/search`, latest, Infinity, signal);
    const keyOf = (item: T) => (sorting.field === "name" && item.name) || String(item[idField]);
    const sign = sorting.order === "ASC" ? 1 : -1;
    items.sort((one, other) => sign * keyOf(one).localeCompare(keyOf(other)));
    return {
      items,
      page: { ...page, totalItems: items.length, hasMoreTotalItems: false, endCursor: null },
    };
  };
  const onSort = ({ field, order }: Sorting) => refine({ sort: field, order });
  return { latest, list: { inputs: [latest, sorting], load, sorting, onSort } };
}

export function NameFilter({ query }: { query: URLSearchParams }) {
  const [typed, setTyped] = useState(query.get("q") ?? "");
  return (
    <input
      class="name-filter"
      aria-label="Filter by name or ID"
      placeholder="Filter by name or ID"
      value={typed}
      onInput={({ currentTarget: { value } }) => {
        setTyped(value);
        refine({ q: value });
      }}
    />
  );
}
