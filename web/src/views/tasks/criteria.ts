// The filter and order of the inbox. Each exists twice: as a search for user tasks, and as a
// function for job-based tasks, whose properties are in headers that the API cannot search.

import type { Search } from "../../api/client.ts";
import { LISTENER_STATES, nameOf, type Task } from "./task.ts";

export const shows = {
  open: "All open",
  mine: "Assigned to me",
  free: "Unassigned",
  done: "Completed",
};

type SortField = "priority" | "creationDate" | "dueDate" | "followUpDate" | "completionDate";

export const orders = {
  priority: { label: "Priority", field: "priority", order: "DESC" },
  due: { label: "Due date", field: "dueDate", order: "ASC" },
  followUp: { label: "Follow-up date", field: "followUpDate", order: "ASC" },
  oldest: { label: "Oldest first", field: "creationDate", order: "ASC" },
  newest: { label: "Newest first", field: "creationDate", order: "DESC" },
  completed: { label: "Completion date", field: "completionDate", order: "DESC" },
} as const;

export interface Criteria {
  show: keyof typeof shows;
  sort: keyof typeof orders;
  user: string;
  process: string;
  group: string;
  text: string;
}

/** The criteria in the query of an address. */
export function criteriaOf(query: URLSearchParams, user: string): Criteria {
  const get = (name: string) => query.get(name)?.trim() ?? "";
  const oneOf = <T extends object>(all: T, name: string) =>
    Object.hasOwn(all, get(name)) ? (get(name) as keyof T) : undefined;
  const show = oneOf(shows, "show") ?? "open";
  const sort = oneOf(orders, "sort") ?? "completed";
  return {
    show,
    sort: sort === "completed" && show !== "done" ? "priority" : sort,
    user: show === "mine" ? user : "",
    process: get("process"),
    group: get("group"),
    text: get("q"),
  };
}

export const isKey = (text: string) => /^[1-9]\d{0,17}$/.test(text);

/** The pattern of all texts that contain this one. */
export const containing = (text: string) => `*${text.replace(/[\\*?]/g, "\\$&")}*`;

export function filterOf({ show, user, process, group, text }: Criteria): Record<string, unknown> {
  const contains = { $ilike: containing(text) };
  const anyVariable = [{ path: "*", value: { $matches: containing(text) } }];
  const alternatives = [
    { name: contains },
    { name: { $exists: false }, elementId: contains },
    { businessId: contains },
    { assignee: contains },
    { processInstanceVariables: anyVariable },
    { subProcessVariables: anyVariable },
    { localVariables: anyVariable },
    ...(isKey(text) ? [{ processInstanceKey: text }, { userTaskKey: text }] : []),
  ];
  return {
    state: show === "done" ? "COMPLETED" : { $in: ["CREATED", ...LISTENER_STATES] },
    ...(show === "mine" && { assignee: user }),
    ...(show === "free" && { assignee: { $exists: false } }),
    ...(process && { processDefinitionId: process }),
    ...(group && { candidateGroup: group }),
    ...(text && { $or: alternatives }),
  };
}

/** `filterOf` for a task that is known to have the right state and process, without variables. */
export function matches({ show, user, group, text }: Criteria, task: Task): boolean {
  if (show === "mine" && task.assignee !== user) return false;
  if (show === "free" && task.assignee) return false;
  if (group && !task.candidateGroups.includes(group)) return false;
  return (
    [task.processInstanceKey, task.userTaskKey].includes(text) ||
    [nameOf(task), task.businessId, task.assignee].some((value) =>
      value?.toLowerCase().includes(text.toLowerCase()),
    )
  );
}

/** The searches that together find all matching user tasks, each in the order of the inbox. */
export function searchesOf(criteria: Criteria): Search[] {
  const { field, order } = orders[criteria.sort];
  const sort = [{ field, order }, ...(field === "creationDate" ? [] : [{ field: "creationDate" }])];
  const filter = filterOf(criteria);
  if (field !== "dueDate" && field !== "followUpDate") return [{ filter, sort }];
  // The API sorts tasks without a date first, but they are the least urgent.
  return [true, false].map(($exists) => ({ filter: { ...filter, [field]: { $exists } }, sort }));
}

export function comparator({ sort }: Criteria): (one: Task, other: Task) => number {
  const { field, order } = orders[sort];
  const sign = order === "ASC" ? 1 : -1;
  return (one, other) =>
    sign * (rank(one, field) - rank(other, field)) ||
    rank(one, "creationDate") - rank(other, "creationDate") ||
    Number(BigInt(one.userTaskKey) - BigInt(other.userTaskKey));
}

function rank(task: Task, field: SortField): number {
  const value = task[field] ?? Number.MAX_SAFE_INTEGER;
  return typeof value === "string" ? Date.parse(value) : value;
}
