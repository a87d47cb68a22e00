// Job-based user tasks: those without `zeebe:userTask`, for which the engine creates a job.

import { rightsVersion } from "../../access/rights.ts";
import { ANY_TENANT, selectedTenant } from "../../access/tenant.ts";
import { count, Problem, type Search, search } from "../../api/client.ts";
import { modelOf, searchUpTo } from "../../form/sources.ts";
import { isKey } from "./criteria.ts";
import { DEFAULT_PRIORITY, type Task } from "./task.ts";

interface Job
  extends Pick<
    Task,
    | "state"
    | "tenantId"
    | "elementId"
    | "elementInstanceKey"
    | "businessId"
    | "processInstanceKey"
    | "processDefinitionId"
    | "processDefinitionKey"
  > {
  jobKey: string;
  retries: number;
  customHeaders: Record<string, string> | null;
  creationTime: string;
  endTime: string | null;
}

const USER_TASK_JOBS = { type: "io.camunda.zeebe:userTask", kind: "BPMN_ELEMENT" };

/** The browser filters and sorts these tasks, so it holds at most this many. */
export const JOBS_MAX = 5000;
/** A refresh reads this many of the most recently changed jobs. */
const RECENT = 25;
/** Milliseconds after which all jobs are read again, in case a refresh has missed a change. */
const RELOAD_AFTER = 60_000;

function stateOf(job: Job): string {
  if (job.endTime) return job.state === "COMPLETED" ? "COMPLETED" : "CANCELED";
  return job.retries > 0 ? "CREATED" : "FAILED";
}

/** Headers have dates as FEEL writes them, which may end in the name of a time zone. */
function instant(text: string | null): string | null {
  const time = Date.parse(text?.replace(/[[@].*/, "") ?? "");
  return Number.isNaN(time) ? null : new Date(time).toISOString();
}

function taskOf(job: Job, model: Document | undefined): Task {
  const header = (name: string) => job.customHeaders?.[`io.camunda.zeebe:${name}`] || null;
  const element = model?.getElementById(job.elementId);
  const form = header("formKey");
  const isDeployed =
    isKey(form ?? "") && !element?.querySelector("formDefinition")?.getAttribute("formKey");
  return {
    userTaskKey: job.jobKey,
    isJobBased: true,
    tenantId: job.tenantId,
    name: element?.getAttribute("name") ?? null,
    elementId: job.elementId,
    elementInstanceKey: job.elementInstanceKey,
    state: stateOf(job),
    assignee: header("assignee"),
    candidateGroups: JSON.parse(header("candidateGroups") ?? "[]"),
    candidateUsers: JSON.parse(header("candidateUsers") ?? "[]"),
    businessId: job.businessId,
    processInstanceKey: job.processInstanceKey,
    processDefinitionId: job.processDefinitionId,
    processDefinitionKey: job.processDefinitionKey,
    processName: model?.getElementById(job.processDefinitionId)?.getAttribute("name") ?? null,
    creationDate: job.creationTime,
    completionDate: job.endTime,
    dueDate: instant(header("dueDate")),
    followUpDate: instant(header("followUpDate")),
    priority: DEFAULT_PRIORITY,
    formKey: isDeployed ? form : null,
    externalFormReference: isDeployed ? null : form,
  };
}

/** For `catch`: turns "forbidden" and "not found" into `undefined`. */
function ignoreUnreadable(error: unknown): undefined {
  if (error instanceof Problem && [403, 404].includes(error.status)) return undefined;
  throw error;
}

async function tasksOf(jobs: Job[], signal: AbortSignal): Promise<Task[]> {
  const keys = [...new Set(jobs.map((job) => job.processDefinitionKey))];
  // A deleted definition has no model, and reading one needs a permission of its own.
  const models = await Promise.all(keys.map((key) => modelOf(key, signal).catch(ignoreUnreadable)));
  return jobs.map((job) => taskOf(job, models[keys.indexOf(job.processDefinitionKey)]));
}

export async function jobTask(jobKey: string, signal: AbortSignal): Promise<Task | undefined> {
  const { items } = await search<Job>(
    "/jobs",
    { filter: { ...USER_TASK_JOBS, ...ANY_TENANT, jobKey } },
    signal,
  );
  return (await tasksOf(items, signal))[0];
}

let cache: { scope: string; loadedAt: number; tasks: Map<string, Task> } | undefined;

/**
 * The open or the completed tasks, of one process or of all. Above `JOBS_MAX`, the result has the
 * oldest open or the latest completed ones.
 */
export async function jobTasks(
  isCompleted: boolean,
  process: string,
  signal: AbortSignal,
): Promise<{ tasks: Task[]; isPartial: boolean }> {
  const all = { ...USER_TASK_JOBS, ...(process && { processDefinitionId: process }) };
  const filter = {
    ...all,
    ...(isCompleted ? { state: "COMPLETED" } : { endTime: { $exists: false } }),
  };
  const scope = JSON.stringify([filter, selectedTenant(), rightsVersion()]);
  const total = (await count("/jobs", filter, signal)).count;
  const isPartial = total > JOBS_MAX;
  if (total === 0) return { tasks: [], isPartial };
  const load = async (query: Search, limit: number) =>
    tasksOf((await searchUpTo<Job>("/jobs/search", query, limit, signal)).items, signal);
  if (cache?.scope === scope && Date.now() - cache.loadedAt < RELOAD_AFTER) {
    const { tasks } = cache;
    for (const task of await load(
      { filter: all, sort: [{ field: "lastUpdateTime", order: "DESC" }] },
      RECENT,
    )) {
      const isListed = isCompleted ? task.state === "COMPLETED" : !task.completionDate;
      if (isListed) tasks.set(task.userTaskKey, task);
      else tasks.delete(task.userTaskKey);
    }
    if (tasks.size === total || (isPartial && tasks.size > JOBS_MAX - RECENT))
      return { tasks: [...tasks.values()], isPartial };
  }
  const sort = [
    isCompleted ? { field: "endTime", order: "DESC" as const } : { field: "creationTime" },
  ];
  const tasks = await load({ filter, sort }, JOBS_MAX);
  cache = {
    scope,
    loadedAt: Date.now(),
    tasks: new Map(tasks.map((task) => [task.userTaskKey, task])),
  };
  return { tasks, isPartial };
}
