// The operations on many instances, and the instances to which each applies.

type Filter = Record<string, unknown>;

export type Repair = "retry" | "cancel" | "migrate" | "move" | "suspend" | "resume";

const conditions: Record<Repair | "set", Filter> = {
  retry: { state: "ACTIVE", hasIncident: true },
  cancel: { state: { $in: ["ACTIVE", "SUSPENDED"] }, parentProcessInstanceKey: { $exists: false } },
  migrate: { state: "ACTIVE" },
  move: { state: "ACTIVE" },
  suspend: { state: "ACTIVE" },
  resume: { state: "SUSPENDED" },
  // Variables, which the page sets one by one.
  set: { state: "ACTIVE" },
};

/** The instances that match both filters. */
export function both(filter: Filter, further: Filter): Filter {
  return { ...filter, $and: [filter.$and ?? [], further].flat() };
}

/**
 * Adds conditions on single fields. None of the filter's is replaced, since an operation would then
 * change instances that were not selected.
 */
export function narrowed(filter: Filter, further: Filter): Filter {
  const collides = Object.keys(further).some(
    (field) => field in filter && filter[field] !== further[field],
  );
  return collides ? both(filter, further) : { ...filter, ...further };
}

/** The filter for the instances that an operation can change. */
export const repairable = (filter: Filter, repair: Repair | "set") =>
  narrowed(filter, conditions[repair]);
