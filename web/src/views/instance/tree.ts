// The elements of an instance as a tree of scopes. Of each scope the newest are loaded, older ones
// when somebody asks for them, so that an instance with 20,000 elements costs as much as a small one.

import { search } from "../../api/client.ts";
import { type JobType, jobTypes } from "../workers/data.ts";
import {
  byElement,
  type Element,
  type Incident,
  type Instance,
  type Job,
  type UserTask,
  type Variable,
  type Wait,
} from "./data.ts";
import { isAttached } from "./phrases.ts";

/** An element instance with what is known about it. */
export interface Row extends Element {
  waits: { wait: Wait; job?: Job | undefined; task?: UserTask | undefined }[];
  incidents: Incident[];
  /** The instances that a call activity has started. */
  called: Instance[];
  /** Its number among the instances of a multi-instance activity. */
  counter: string | undefined;
  /** Whether it can contain others. */
  isScope: boolean;
  /** What it contains, if it is open. */
  inner: Scope | undefined;
}

/** The newest elements of a scope, in the order in which they began. */
export interface Scope {
  key: string;
  rows: Row[];
  /** How many older ones are not shown. */
  older: number;
}

/** What the reader has chosen to see. */
export interface Choice {
  /** Scopes that were opened or closed by hand. */
  toggled: Record<string, boolean>;
  /** How many elements of a scope are wanted, where more than the first page. */
  wanted: Record<string, number>;
  /** Which elements: what has ended can be left out, or all that has no incident. */
  show: Show;
}

export type Show = "all" | "open" | "stuck";

/** Elements of a scope that are shown at first, and that each request for older ones adds. */
export const PAGE = 50;
/** Scopes that open by themselves. */
const OPEN_BY_THEMSELVES = 8;
/** Of more beside each other, the reader chooses which to open. */
const BESIDE_EACH_OTHER = 3;
/** Scopes within each other, as the command line shows them. */
const DEPTH = 64;

const containers = new Set([
  "SUB_PROCESS",
  "EVENT_SUB_PROCESS",
  "MULTI_INSTANCE_BODY",
  "AD_HOC_SUB_PROCESS",
  "AD_HOC_SUB_PROCESS_INNER_INSTANCE",
]);

/** Where elements come from. */
export interface Source {
  /** The newest elements of a scope, the newest first, and the number of all. */
  newest: (
    scope: string,
    limit: number,
    show: Show,
  ) => Promise<{ items: Element[]; total: number }>;
}

/** The tree below an instance, level by level. What elements wait for is added by `explain`. */
export async function treeOf(source: Source, instance: string, choice: Choice): Promise<Scope> {
  const root: Scope = { key: instance, rows: [], older: 0 };
  let level = [root];
  let budget = OPEN_BY_THEMSELVES;
  for (let depth = 0; depth < DEPTH && level.length > 0; depth += 1) {
    const loaded = level.map(async (scope) => {
      const limit = choice.wanted[scope.key] ?? PAGE;
      const { items, total } = await source.newest(scope.key, limit, choice.show);
      scope.rows = items.map(asRow).reverse();
      scope.older = Math.max(0, total - items.length);
    });
    await Promise.all(loaded);
    const next: Scope[] = [];
    for (const { rows } of level) {
      const scopes = rows.filter((row) => row.isScope);
      const areFew = scopes.filter((row) => row.state === "ACTIVE").length <= BESIDE_EACH_OTHER;
      for (const row of scopes) {
        const chosen = choice.toggled[row.elementInstanceKey];
        const opensItself = row.state === "ACTIVE" && areFew && budget > 0;
        if (!(chosen ?? opensItself)) continue;
        if (chosen === undefined) budget -= 1;
        row.inner = { key: row.elementInstanceKey, rows: [], older: 0 };
        next.push(row.inner);
      }
    }
    level = next;
  }
  return root;
}

function asRow(element: Element): Row {
  return {
    ...element,
    waits: [],
    incidents: [],
    called: [],
    counter: undefined,
    isScope: containers.has(element.type),
    inner: undefined,
  };
}

/** All rows of a tree, from above to below. */
export function rowsOf(scope: Scope): Row[] {
  const found: Row[] = [];
  const open = [...scope.rows];
  for (let row = open.shift(); row; row = open.shift()) {
    found.push(row);
    if (row.inner) open.unshift(...row.inner.rows);
  }
  return found;
}

/** Adds to rows what they wait for, their incidents and the instances that they have called. */
export async function explain(rows: Row[], signal: AbortSignal): Promise<void> {
  const open = rows.filter((row) => row.state === "ACTIVE").map((row) => row.elementInstanceKey);
  const calls = rows.filter((row) => row.type === "CALL_ACTIVITY");
  const repeated = rows.flatMap((row) =>
    row.type === "MULTI_INSTANCE_BODY" && row.inner ? row.inner.rows : [],
  );
  const [waits, incidents, called, counters] = await Promise.all([
    byElement<Wait>("/element-instances/wait-states", open, {}, signal),
    byElement<Incident>("/incidents", open, { state: "ACTIVE" }, signal),
    calledBy(
      calls.map((row) => row.elementInstanceKey),
      signal,
    ),
    countersOf(
      repeated.map((row) => row.elementInstanceKey),
      signal,
    ),
  ]);
  const keysOf = (type: string) =>
    [...waits].flatMap(([key, all]) =>
      all.some((wait) => wait.details.waitStateType === type) ? [key] : [],
    );
  const types = [...waits.values()].flat().flatMap((wait) => wait.details.jobType ?? []);
  const [jobs, tasks, paused] = await Promise.all([
    byElement<Job>("/jobs", keysOf("JOB"), {}, signal),
    byElement<UserTask>("/user-tasks", keysOf("USER_TASK"), {}, signal),
    pausedAmong([...new Set(types)], signal),
  ]);
  for (const job of [...jobs.values()].flat())
    job.isPaused = paused.some((one) => one.jobType === job.type && one.tenantId === job.tenantId);
  for (const row of rows) {
    const key = row.elementInstanceKey;
    row.incidents = incidents.get(key) ?? [];
    row.counter = counters.get(key);
    row.called = called.filter((instance) => instance.parentElementInstanceKey === key);
    row.waits = (waits.get(key) ?? [])
      // A job with an incident waits for a person.
      .filter((wait) => row.incidents.length === 0 || wait.details.waitStateType !== "JOB")
      .sort((one, other) => Number(isAttached(one)) - Number(isAttached(other)))
      .map((wait) => ({
        wait,
        job: jobs.get(key)?.find((job) => job.jobKey === wait.details.jobKey),
        task: tasks.get(key)?.find((task) => task.userTaskKey === wait.details.taskKey),
      }));
  }
}

/** The tree is shown even if this search fails or is not permitted. */
async function pausedAmong(types: string[], signal: AbortSignal): Promise<JobType[]> {
  if (types.length === 0) return [];
  const query = { filter: { jobType: { $in: types } }, page: { limit: 1000 } };
  const found = await jobTypes(query, signal).catch(() => undefined);
  return found?.items.filter((one) => one.pause) ?? [];
}

async function calledBy(elements: string[], signal: AbortSignal): Promise<Instance[]> {
  if (elements.length === 0) return [];
  const query = { filter: { parentElementInstanceKey: { $in: elements } }, page: { limit: 1000 } };
  return (await search<Instance>("/process-instances", query, signal)).items;
}

async function countersOf(scopes: string[], signal: AbortSignal): Promise<Map<string, string>> {
  if (scopes.length === 0) return new Map();
  const filter = { name: "loopCounter", scopeKey: { $in: scopes } };
  const found = await search<Variable>("/variables", { filter, page: { limit: 1000 } }, signal);
  return new Map(found.items.map((variable) => [variable.scopeKey, variable.value]));
}

/** Asks the API for elements. */
export const api = (signal: AbortSignal): Source => ({
  newest: async (scope, limit, show) => {
    const filter = {
      elementInstanceScopeKey: scope,
      ...(show === "all" ? {} : { state: "ACTIVE" }),
      ...(show === "stuck" ? { hasIncident: true } : {}),
    };
    const sort = [{ field: "elementInstanceKey", order: "DESC" as const }];
    const query = { filter, sort, page: { limit } };
    const { items, page } = await search<Element>("/element-instances", query, signal);
    return { items, total: page.totalItems };
  },
});
