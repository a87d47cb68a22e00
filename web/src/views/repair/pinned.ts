// Restricts a filter to the instances that it finds now. The broker evaluates the filter of a batch
// operation only after the user has confirmed it, when it may find more.

import { count, search, type Total } from "../../api/client.ts";
import { narrowed } from "../../repair.ts";
import { INSTANCES, type Instance } from "../instances/data.ts";

type Filter = Record<string, unknown>;

/** The largest page of a search. */
export const PINNED_MAX = 10_000;

/**
 * Counts the instances, and adds their keys to the filter. If they are too many, it only excludes
 * those that start later, and the caller must count again before it changes them.
 */
export async function pinned(
  given: Filter,
  signal?: AbortSignal,
): Promise<Total & { filter: Filter }> {
  const sort = [{ field: "startDate", order: "DESC" as const }];
  const newest = (limit: number) =>
    search<Instance>(INSTANCES, { filter: given, sort, page: { limit } }, signal);
  const first = await newest(1);
  const { items, page } = first.page.totalItems > PINNED_MAX ? first : await newest(PINNED_MAX);
  if (items[0] && (page.hasMoreTotalItems || page.totalItems > items.length)) {
    const filter = narrowed(given, { startDate: { $lte: items[0].startDate } });
    return { ...(await count(INSTANCES, filter, signal)), filter };
  }
  // These keys satisfy any condition on the key that they replace.
  const processInstanceKey = { $in: items.map((item) => item.processInstanceKey) };
  return { count: items.length, isMore: false, filter: { ...given, processInstanceKey } };
}
