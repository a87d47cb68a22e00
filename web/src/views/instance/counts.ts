// Token counts for each element. The API counts the body of a multi-instance activity beside its
// inner instances, so bodies are subtracted if the model has any (`hasBodies`).

import { call } from "../../api/client.ts";
import { elementDurations, type Filter } from "../charts/data.ts";
import type { Counts } from "./data.ts";

export const NONE = { active: 0, completed: 0, canceled: 0, incidents: 0 };

/** The counts of one process instance. */
export async function countsOf(
  instance: string,
  hasBodies: boolean,
  signal: AbortSignal,
): Promise<Counts[]> {
  const path = `/process-instances/${instance}/statistics/element-instances`;
  const { items } = await call<{ items: Counts[] }>("GET", path, { signal });
  const filter = { processInstanceKey: instance, rewindState: { $exists: false } };
  return hasBodies ? subtractBodies(items, { filter }, signal) : items;
}

/** The elements of a process definition that hold tokens. */
export async function tokensOf(
  definition: string,
  hasBodies: boolean,
  signal: AbortSignal,
): Promise<Counts[]> {
  const inState = async (state: string) => {
    const path = `/process-definitions/${definition}/statistics/element-instances`;
    const { items } = await call<{ items: Counts[] }>("POST", path, {
      body: { filter: { state } },
      signal,
    });
    const open = items.filter((one) => one.active + one.incidents > 0);
    const filter = { processDefinitionKey: definition, state: "ACTIVE" };
    return hasBodies
      ? subtractBodies(open, { filter, processInstanceFilter: { state } }, signal)
      : open;
  };
  const [running, suspended] = await Promise.all([inState("ACTIVE"), inState("SUSPENDED")]);
  const all = new Map(running.map((one) => [one.elementId, { ...one, completed: 0, canceled: 0 }]));
  for (const { elementId, active, incidents } of suspended) {
    all.set(elementId, {
      elementId,
      ...NONE,
      ...all.get(elementId),
      suspended: active + incidents,
    });
  }
  return [...all.values()];
}

async function subtractBodies(
  counts: Counts[],
  request: { filter: Filter; processInstanceFilter?: Filter },
  signal: AbortSignal,
): Promise<Counts[]> {
  if (counts.length === 0) return counts;
  const bodies = (more: Filter) =>
    elementDurations(
      { ...request, filter: { ...request.filter, type: "MULTI_INSTANCE_BODY", ...more } },
      signal,
    );
  const [all, failed] = await Promise.all([bodies({}), bodies({ hasIncident: true })]);
  return counts.map((one) => {
    const count = (state: string, among = all) =>
      among.find((body) => body.elementId === one.elementId && body.state === state)?.count ?? 0;
    const incidents = count("ACTIVE", failed);
    return withoutBodies(one, {
      elementId: one.elementId,
      active: count("ACTIVE") - incidents,
      incidents,
      completed: count("COMPLETED"),
      canceled: count("TERMINATED"),
    });
  });
}

/**
 * The numbers of a multi-instance activity without its bodies. Where nothing is inside of a body, the
 * body itself is what runs or is stuck.
 */
export function withoutBodies(all: Counts, bodies: Counts): Counts {
  const inner = (field: "active" | "completed" | "canceled" | "incidents") =>
    Math.max(0, all[field] - bodies[field]);
  const [active, incidents] = [inner("active"), inner("incidents")];
  const isEmpty = active + incidents === 0;
  return {
    elementId: all.elementId,
    active: isEmpty ? bodies.active : active,
    incidents: isEmpty ? bodies.incidents : incidents,
    completed: inner("completed"),
    canceled: inner("canceled"),
  };
}
