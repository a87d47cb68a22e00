// Filter and order of the lists of deployed processes and decisions.

import type { Page, Search } from "../api/client.ts";
import { containing } from "../criteria.ts";
import { searchUpTo } from "../form/sources.ts";
import { refine } from "../router.ts";
import { useCriteria } from "../ui/criteria.tsx";
import type { Sorting } from "../ui/list.tsx";

const criteria = [containing("q", "Name or ID", "name")];

/** The properties of a `Listing` for the search that the URL asks for. */
export function useLatestVersions<T extends { name: string | null }>(
  query: URLSearchParams,
  path: string,
  idField: keyof T & string,
) {
  const filters = useCriteria(criteria, ["sort", "order"]);
  const part = filters.filter.name;
  const sorting: Sorting = {
    field: query.get("sort") === idField ? idField : "name",
    order: query.get("order") === "DESC" ? "DESC" : "ASC",
  };
  const latest: Search = {
    filter: {
      isLatestVersion: true,
      ...(!!part && { $or: [{ name: part }, { [idField]: part }] }),
    },
    sort: [{ field: idField }],
  };
  // The API sorts the latest versions only by their ids.
  const source = async (_: unknown, signal: AbortSignal): Promise<Page<T>> => {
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
  return { filters, query: latest, inputs: [sorting], source, sorting, onSort };
}
