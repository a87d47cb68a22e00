// Batch operations, and what came of what they have changed.

import { ANY_TENANT } from "../../access/tenant.ts";
import { count, search } from "../../api/client.ts";
import type { Mapping } from "../../migration.ts";
import {
  type Group,
  grouped,
  headline,
  type ItemResult,
  type Job,
  type Retried,
  resultOf,
} from "../../outcome.ts";
import type { Plan } from "../rewind/data.ts";
import type { Change } from "../timers/change.ts";

export interface Operation {
  batchOperationKey: string;
  batchOperationType: string;
  state: string;
  startDate: string | null;
  endDate: string | null;
  actorId: string | null;
  operationsTotalCount: number;
  operationsFailedCount: number;
  operationsCompletedCount: number;
  /** Completed retries whose element raised a new incident. Older brokers lack this and the next three. */
  operationsFailedAgainCount?: number;
  processDefinitionIds?: string[];
  filter?: Record<string, unknown> | null;
  plan?: {
    targetProcessDefinitionKey?: string;
    moveInstructions?: Mapping[];
    timerUpdate?: Change;
    rewind?: Plan;
  } | null;
  errors: { partitionId: number; type: string; message: string }[];
}

export interface Item {
  itemKey: string;
  processInstanceKey: string | null;
  state: string;
  failedAgain?: boolean;
  processedDate: string | null;
  errorMessage: string | null;
}

/** The path of their searches. */
export const OPERATIONS = "/batch-operations";
export const ITEMS = "/batch-operation-items";

const names: Record<string, [string, string]> = {
  RESOLVE_INCIDENT: ["Retry", "retried"],
  CANCEL_PROCESS_INSTANCE: ["Cancel", "cancelled"],
  MIGRATE_PROCESS_INSTANCE: ["Migrate", "migrated"],
  MODIFY_PROCESS_INSTANCE: ["Move tokens", "moved"],
  REWIND: ["Rewind", "rewound"],
  FIRE_TIMER: ["Fire timers", "fired"],
  RESCHEDULE_TIMER: ["Reschedule timers", "rescheduled"],
  SUSPEND_PROCESS_INSTANCE: ["Suspend", "suspended"],
  RESUME_PROCESS_INSTANCE: ["Resume", "resumed"],
  DELETE_PROCESS_INSTANCE: ["Delete instances", "deleted"],
  DELETE_DECISION_INSTANCE: ["Delete decisions", "deleted"],
};

const inWords = (type: string) => type.charAt(0) + type.slice(1).toLowerCase().replaceAll("_", " ");

/** The API reports rewinds and timer batches as modifications: Camunda's clients reject other types. */
function kindOf({ batchOperationType, plan }: Operation): string {
  if (plan?.rewind) return "REWIND";
  if (!plan?.timerUpdate) return batchOperationType;
  return "trigger" in plan.timerUpdate ? "FIRE_TIMER" : "RESCHEDULE_TIMER";
}

/** What an operation does, as people say it. */
export const nameOf = (of: Operation) => names[kindOf(of)]?.[0] ?? inWords(kindOf(of));
/** What has happened to its items. */
export const doneOf = (of: Operation) => names[kindOf(of)]?.[1] ?? "done";
export const isRetry = (type: string) => type === "RESOLVE_INCIDENT";

/** What its items are. */
export function itemOf(operation: Operation): string {
  if (operation.plan?.timerUpdate) return "timer";
  return isRetry(operation.batchOperationType) ? "incident" : "instance";
}

/** Items that were rejected, or retried without success. */
export const failuresOf = (operation: Operation) =>
  operation.operationsFailedCount + (operation.operationsFailedAgainCount ?? 0);

/** What came of the items of an operation. */
export interface Outcome {
  groups: Group[];
  /** Items that were looked at. */
  seen: number;
  /** Items that a rewind has left as they are. The operation counts them as completed. */
  skipped?: number;
}

/** Items of one look; a condition takes so many keys. */
const PART = 1000;
/** Items that are looked at: more would take seconds. The counts of the operation are always whole. */
export const SEEN_MAX = 10_000;

/**
 * Looks at the items of an operation, and where what it has retried is now. Of others only those that
 * were refused are looked at: `withCounts` adds the rest.
 */
export async function outcomeOf(operation: Operation, signal: AbortSignal): Promise<Outcome> {
  const results: ItemResult[] = [];
  const { batchOperationKey } = operation;
  const hasAll = isRetry(operation.batchOperationType);
  const refused = { state: { $in: ["FAILED", "CANCELED"] } };
  const filter = { batchOperationKey, ...(hasAll ? {} : refused) };
  let after: string | undefined;
  while (results.length < SEEN_MAX) {
    const page = { limit: PART, ...(after && { after }) };
    const found = await search<Item>(ITEMS, { filter, page }, signal);
    if (found.items.length === 0) break;
    results.push(...(await resultsOf(found.items, signal)));
    after = found.page.endCursor ?? undefined;
    if (!after || results.length >= found.page.totalItems) break;
  }
  const skipped =
    operation.plan?.rewind && (await count(ITEMS, { batchOperationKey, state: "SKIPPED" }, signal));
  return { groups: grouped(results), seen: results.length, skipped: skipped?.count ?? 0 };
}

async function resultsOf(items: Item[], signal: AbortSignal) {
  const executed = items.filter((item) => item.state === "COMPLETED");
  const others = items
    .filter((item) => item.state !== "COMPLETED")
    .map(({ state, errorMessage }) =>
      state === "ACTIVE"
        ? { result: "not known" as const, about: "" }
        : { result: "refused" as const, about: headline(errorMessage ?? inWords(state)) },
    );
  return [...others, ...(await look(executed, signal))];
}

/** The outcome with what the operation has counted itself, if its items need no look. */
export function withCounts(operation: Operation, outcome: Outcome): Outcome {
  if (isRetry(operation.batchOperationType)) return outcome;
  const { operationsTotalCount: total, operationsCompletedCount: done } = operation;
  // Beyond `SEEN_MAX`, failures are counted without their reasons.
  const unread = Math.max(0, operation.operationsFailedCount - outcome.seen);
  const left = Math.max(0, total - done - outcome.seen - unread);
  const { skipped = 0 } = outcome;
  const counts: Group[] = [
    { result: "refused", about: "", count: unread },
    { result: "done", about: "", count: done - skipped },
    { result: "skipped", about: "", count: skipped },
    { result: "not known", about: "", count: left },
  ];
  return { groups: [...outcome.groups, ...counts.filter(({ count }) => count > 0)], seen: total };
}

/** Where the elements are whose incidents were resolved. */
async function look(items: Item[], signal: AbortSignal) {
  const keys = items.map((item) => item.itemKey);
  const retried = await byKey<Retried>("/incidents", "incidentKey", keys, {}, signal);
  const known = [...retried.values()];
  const elements = known.map((one) => one.elementInstanceKey);
  const jobs = known.flatMap((one) => one.jobKey ?? []);
  const [open, current] = await Promise.all([
    byKey<{ incidentKey: string; elementInstanceKey: string; errorMessage: string; cause: string }>(
      "/incidents",
      "elementInstanceKey",
      elements,
      { state: "ACTIVE" },
      signal,
    ),
    byKey<Job>("/jobs", "jobKey", jobs, {}, signal),
  ]);
  return items.map(({ itemKey, failedAgain }) => {
    const one = retried.get(itemKey);
    if (!one) return { result: "not known" as const, about: "" };
    return resultOf(
      one,
      open.get(one.elementInstanceKey),
      current.get(one.jobKey ?? ""),
      failedAgain,
    );
  });
}

/** What has one of these keys in a field, by that key. */
async function byKey<T>(
  path: string,
  field: keyof T & string,
  keys: string[],
  also: Record<string, unknown>,
  signal: AbortSignal,
): Promise<Map<string, T>> {
  const found = new Map<string, T>();
  // An empty list would be no condition.
  if (keys.length === 0) return found;
  const filter = { ...ANY_TENANT, ...also, [field]: { $in: [...new Set(keys)] } };
  const { items } = await search<T>(path, { filter, page: { limit: 10 * PART } }, signal);
  for (const item of items) found.set(String(item[field]), item);
  return found;
}
