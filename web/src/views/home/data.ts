// What the home page counts.

import { call, count, type Page, search, type Total } from "../../api/client.ts";
import { INSTANCES } from "../instances/data.ts";

/**
 * Milliseconds between two looks: counting costs the cluster more than listing. With the half second
 * that a change needs to be told, the page is at most two seconds old.
 */
export const PAUSE = 1000;

/** A process with the numbers of its instances. */
export interface Process {
  id: string;
  name: string;
  running: number;
  /** With an incident, in the instance itself or in a called one. */
  stuck: number;
  /** Those of `stuck` that only wait for a called instance. */
  callers: number;
  suspended: number;
  finished: Total;
}

interface Statistics {
  processDefinitionId: string;
  latestProcessDefinitionName: string | null;
  activeInstancesWithIncidentCount: number;
  activeInstancesWithoutIncidentCount: number;
  /** Older brokers lack these two. */
  activeInstancesWithOwnIncidentCount?: number;
  suspendedInstancesCount?: number;
}

export interface Overview {
  items: Process[];
  /** The number of deployed processes. */
  total: number;
  /** Instances with an incident of their own: those that the causes count. */
  stuck: Total;
  /** Those of `stuck` that are suspended. */
  suspended: number;
  callers: number;
}

/** The largest page of the API. Sums of the statistics are exact, while search totals are capped. */
const PROCESSES_MAX = 10_000;

function figuresOf(item: Statistics) {
  const stuck = item.activeInstancesWithIncidentCount;
  return {
    id: item.processDefinitionId,
    name: item.latestProcessDefinitionName || item.processDefinitionId,
    running: item.activeInstancesWithoutIncidentCount,
    stuck,
    callers: stuck - (item.activeInstancesWithOwnIncidentCount ?? stuck),
    suspended: item.suspendedInstancesCount ?? 0,
  };
}

/** The totals, and the processes with the most incidents, suspended and running instances. */
export async function overview(limit: number, signal: AbortSignal): Promise<Overview> {
  const [statistics, deployed, suspended] = await Promise.all([
    call<Page<Statistics>>("POST", "/process-definitions/statistics/process-instances", {
      body: { page: { limit: PROCESSES_MAX } },
      signal,
    }),
    search<{ processDefinitionId: string; name: string | null }>(
      "/process-definitions",
      { filter: { isLatestVersion: true }, page: { limit: 2 * limit } },
      signal,
    ),
    count(INSTANCES, { state: "SUSPENDED", incidentCause: { $exists: true } }, signal),
  ]);
  const busy = statistics.items
    .map(figuresOf)
    .sort((a, b) => b.stuck - a.stuck || b.suspended - a.suspended || b.running - a.running);
  const none = { running: 0, stuck: 0, callers: 0, suspended: 0 };
  const idle = deployed.items
    .filter((item) => !busy.some(({ id }) => id === item.processDefinitionId))
    .map(({ processDefinitionId: id, name }) => ({ id, name: name || id, ...none }));
  const items = [...busy, ...idle].slice(0, limit).map(async (item) => {
    const filter = { processDefinitionId: item.id, state: { $in: ["COMPLETED", "TERMINATED"] } };
    return { ...item, finished: await count(INSTANCES, filter, signal) };
  });
  const sum = (field: "stuck" | "callers") => busy.reduce((all, item) => all + item[field], 0);
  return {
    items: await Promise.all(items),
    total: deployed.page.totalItems,
    stuck: { count: sum("stuck") - sum("callers") + suspended.count, isMore: suspended.isMore },
    suspended: suspended.count,
    callers: sum("callers"),
  };
}
