// The requests of the task views.

import { mayOnTask } from "../../access/rights.ts";
import { ANY_TENANT } from "../../access/tenant.ts";
import { call, type Page, Problem, search } from "../../api/client.ts";
import {
  allVariables,
  deployedForm,
  embeddedForm,
  type FormInput,
  formInput,
  searchUpTo,
  type Versions,
  versionsOf,
} from "../../form/sources.ts";
import type { Variables } from "../../form/values.ts";
import {
  type Criteria,
  comparator,
  containing,
  filterOf,
  isKey,
  matches,
  searchesOf,
} from "./criteria.ts";
import { JOBS_MAX, jobTask, jobTasks } from "./jobs.ts";
import type { Changeset } from "./schedule.ts";
import type { Listed } from "./summary.ts";
import { isAssignedToOther, type Task } from "./task.ts";

export const TASKS = "/user-tasks";

export interface Inbox {
  /** The first of the matching tasks. */
  tasks: Task[];
  total: number;
  /** Whether there are more than `total`. */
  isMore: boolean;
  /** Whether there are too many job-based tasks to consider them all. */
  isPartial: boolean;
}

export const TOO_MANY_JOBS = `Only ${JOBS_MAX.toLocaleString()} job-based tasks can be listed at a time. Filter by process to see the others.`;

async function matchingJobs(criteria: Criteria, signal: AbortSignal) {
  const { tasks, isPartial } = await jobTasks(criteria.show === "done", criteria.process, signal);
  const candidates = tasks.filter((task) => matches({ ...criteria, text: "" }, task));
  const scopesOf = (task: Task) => [task.processInstanceKey, task.elementInstanceKey];
  const found = await scopesWith(criteria.text, candidates.flatMap(scopesOf), signal);
  const isMatch = (task: Task) =>
    matches(criteria, task) || scopesOf(task).some((scope) => found.has(scope));
  return { tasks: candidates.filter(isMatch), isPartial };
}

/** Those of `scopes` that have a variable whose value contains a text. */
async function scopesWith(text: string, scopes: string[], signal: AbortSignal) {
  const found = new Set<string>();
  for (let at = 0; text && at < scopes.length; at += KEYS_MAX) {
    const scopeKey = { $in: scopes.slice(at, at + KEYS_MAX) };
    const filter = { scopeKey, value: { $matches: containing(text) } };
    const { items } = await searchUpTo<{ scopeKey: string }>(
      "/variables/search",
      { filter },
      Infinity,
      signal,
    );
    for (const item of items) found.add(item.scopeKey);
  }
  return found;
}

export async function loadInbox(
  criteria: Criteria,
  limit: number,
  signal: AbortSignal,
): Promise<Inbox> {
  if (criteria.show === "mine" && !criteria.user)
    return { tasks: [], total: 0, isMore: false, isPartial: false };
  const [jobs, ...pages] = await Promise.all([
    matchingJobs(criteria, signal),
    ...searchesOf(criteria).map((query) =>
      searchUpTo<Task>(`${TASKS}/search`, query, limit, signal),
    ),
  ]);
  const all = [...jobs.tasks, ...pages.flatMap((page) => page.items)];
  return {
    tasks: await markSuspended(all.sort(comparator(criteria)).slice(0, limit), signal),
    total: pages.reduce((sum, { page }) => sum + page.totalItems, jobs.tasks.length),
    isMore: pages.some(({ page }) => page.hasMoreTotalItems),
    isPartial: jobs.isPartial,
  };
}

/** A page of an export. The first one also has all job-based tasks. */
export async function exportPage(
  criteria: Criteria,
  page: { limit: number; after?: string },
  signal: AbortSignal,
): Promise<Page<Task>> {
  const jobs = await matchingJobs(criteria, signal);
  if (jobs.isPartial) throw new Error(TOO_MANY_JOBS);
  const found = await search<Task>(
    TASKS,
    { ...searchesOf(criteria)[0], filter: filterOf(criteria), page },
    signal,
  );
  return {
    items: page.after ? found.items : [...jobs.tasks, ...found.items].sort(comparator(criteria)),
    page: { ...found.page, totalItems: found.page.totalItems + jobs.tasks.length },
  };
}

/** The user task or job-based task with this key. */
export async function loadTask(key: string, signal: AbortSignal): Promise<Task> {
  const find = async () =>
    (await search<Task>(TASKS, { filter: { ...ANY_TENANT, userTaskKey: key } }, signal)).items[0] ??
    jobTask(key, signal);
  const task = isKey(key) && (await find());
  if (!task) throw new Problem(404, "NOT_FOUND", `There is no task with the key ${key}.`);
  return (await markSuspended([task], signal))[0] ?? task;
}

/** Keys in one filter. */
const KEYS_MAX = 1000;

/** Gives the open tasks of suspended instances the state `SUSPENDED`, which the API does not have. */
async function markSuspended(tasks: Task[], signal: AbortSignal): Promise<Task[]> {
  const keys = tasks
    .filter((task) => task.state === "CREATED")
    .map((task) => task.processInstanceKey);
  const suspended = new Set<string>();
  while (keys.length > 0) {
    const filter = { state: "SUSPENDED", processInstanceKey: { $in: keys.splice(0, KEYS_MAX) } };
    const { items } = await searchUpTo<{ processInstanceKey: string }>(
      "/process-instances/search",
      { filter },
      KEYS_MAX,
      signal,
    );
    for (const item of items) suspended.add(item.processInstanceKey);
  }
  return tasks.map((task) =>
    task.state === "CREATED" && suspended.has(task.processInstanceKey)
      ? { ...task, state: "SUSPENDED" }
      : task,
  );
}

export interface Content extends FormInput {
  schema: unknown;
  versions: Versions;
  /** The variables of the task's own scope, which end with it. */
  local: string[];
  /** Why the task's form could not be loaded. */
  formError?: Error;
}

export async function loadContent(task: Task, signal: AbortSignal): Promise<Content> {
  const schema = isKey(task.formKey ?? "")
    ? deployedForm(task.isJobBased ? `/forms/${task.formKey}` : `${pathOf(task)}/form`, signal)
    : embeddedForm(task.processDefinitionKey, task.externalFormReference, signal);
  const [form, variables] = await Promise.all([
    schema.then(
      (schema) => ({ schema }),
      (formError: Error) => ({ schema: undefined, formError }),
    ),
    loadVariables(task, signal),
  ]);
  return { ...form, ...variables };
}

export async function loadVariables(task: Task, signal?: AbortSignal) {
  const variables = await allVariables(variablesPath(task), {}, signal);
  const local = variables.filter((one) => one.scopeKey === task.elementInstanceKey);
  return {
    ...formInput(variables),
    versions: versionsOf(variables),
    local: local.map((one) => one.name),
  };
}

/** A row chooses its values among this many variables. */
const ROW_VARIABLES = 100;

/** The variables that contain the `chosen` paths, or without any the first ones, cut if long. */
export async function rowVariables(
  task: Task,
  chosen: string[],
  signal: AbortSignal,
): Promise<Listed[]> {
  const path = variablesPath(task);
  const names = chosen.flatMap((one) => [one, one.split(".")[0]]);
  if (names.length > 0) return allVariables(path, { filter: { name: { $in: names } } }, signal);
  const query = { sort: [{ field: "name" }], page: { limit: ROW_VARIABLES } };
  return (await search<Listed>(path, query, signal)).items;
}

export interface AuditEntry {
  auditLogKey: string;
  timestamp: string;
  operationType: string;
  result: string;
  actorId: string | null;
  /** The new assignee. */
  relatedEntityKey: string | null;
  abandonedTimeline?: number | null;
}

/** The commands about a task, the oldest first, without those that a restore has dropped. */
export async function auditLog(task: Task, signal: AbortSignal): Promise<AuditEntry[]> {
  if (task.isJobBased) return [];
  const path = `${pathOf(task)}/audit-logs/search`;
  const query = { sort: [{ field: "timestamp" }] };
  const { items } = await searchUpTo<AuditEntry>(path, query, Infinity, signal);
  return items.filter((entry) => !entry.abandonedTimeline);
}

const variablesPath = (task: Task) =>
  `${task.isJobBased ? `/element-instances/${task.elementInstanceKey}` : pathOf(task)}/effective-variables`;

const pathOf = (task: Task) => `${task.isJobBased ? "/jobs" : TASKS}/${task.userTaskKey}`;

export const assign = (task: Task, assignee: string, allowOverride: boolean) =>
  call<void>("POST", `${pathOf(task)}/assignment`, { body: { assignee, allowOverride } });

export const update = (task: Task, changeset: Changeset) =>
  call<void>("PATCH", pathOf(task), { body: { changeset } });

export const unassign = (task: Task) => call<void>("DELETE", `${pathOf(task)}/assignee`);

/** Completes a task, and claims it first if it is unassigned. */
export async function complete(task: Task, user: string, variables: Variables): Promise<void> {
  if (!task.isJobBased) {
    // The page may be out of date, and a listener may correct the claim.
    const reload = () => call<Task>("GET", pathOf(task));
    let current = await reload();
    if (!current.assignee && user && mayOnTask("CLAIM", current))
      current = await assign(task, user, false).then(reload);
    if (isAssignedToOther(current, user)) {
      throw new Error(
        `The task was not completed, because it is now assigned to ${current.assignee}.`,
      );
    }
  }
  await call("POST", `${pathOf(task)}/completion`, { body: { variables } });
}
