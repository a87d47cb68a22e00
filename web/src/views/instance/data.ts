// What the page of an instance asks of the API.

import { call, callForText, type Page, search } from "../../api/client.ts";

export interface Instance {
  processInstanceKey: string;
  tenantId: string;
  processDefinitionId: string;
  processDefinitionName: string | null;
  processDefinitionVersion: number;
  processDefinitionKey: string;
  parentProcessInstanceKey: string | null;
  parentElementInstanceKey: string | null;
  startDate: string;
  endDate: string | null;
  state: string;
  hasIncident: boolean;
  businessId: string | null;
  tags: string[];
  /** The ended instance that this one continues, and the one that continues this one. */
  formerProcessInstanceKey?: string | null;
  successorProcessInstanceKey?: string | null;
  rewindDate?: string | null;
}

/** It began after the point of a rewind, or was active then and continues under a new key. */
export type RewindState = "ABANDONED" | "REPLACED";

export interface Element {
  elementInstanceKey: string;
  elementId: string;
  elementName: string;
  type: string;
  state: string;
  startDate: string;
  endDate: string | null;
  hasIncident: boolean;
  rewindState?: RewindState | null;
}

export interface Wait {
  processInstanceKey?: string;
  elementInstanceKey: string;
  elementId: string;
  elementType?: string;
  details: {
    waitStateType: string;
    /** The event that is triggered. Rows written by earlier versions lack it. */
    eventId?: string;
    jobKey?: string;
    jobType?: string;
    messageName?: string;
    correlationKey?: string | null;
    taskKey?: string;
    dueDate?: number;
    signalName?: string;
    expression?: string;
  };
}

export interface Job {
  jobKey: string;
  type: string;
  tenantId?: string;
  worker: string;
  state: string;
  kind: string;
  retries: number;
  hasFailedWithRetriesLeft: boolean;
  /** Absent in earlier releases. */
  backoffEndTime?: string | null;
  /** Whether its type is paused. It comes from the search for job types. */
  isPaused?: boolean;
  errorCode: string | null;
  errorMessage: string | null;
  deadline: string | null;
  creationTime: string | null;
  lastUpdateTime: string | null;
  endTime: string | null;
  elementId: string | null;
  elementInstanceKey: string;
  rewindState?: RewindState | null;
}

export interface Incident {
  incidentKey: string;
  errorType: string;
  errorMessage: string;
  elementId: string;
  elementInstanceKey: string;
  processInstanceKey: string;
  processDefinitionId: string;
  creationTime: string;
  jobKey: string | null;
}

export interface UserTask {
  userTaskKey: string;
  elementInstanceKey: string;
  assignee: string | null;
  candidateGroups: string[];
  candidateUsers: string[];
  dueDate: string | null;
}

export interface Variable {
  variableKey: string;
  name: string;
  value: string;
  scopeKey: string;
  isTruncated?: boolean;
  /** Whether `value` is only a placeholder. */
  isHidden?: boolean;
  setAt?: string | null;
}

/** Numbers of an element's instances by their state; those with an incident are not in `active`. */
export interface Counts {
  elementId: string;
  active: number;
  completed: number;
  canceled: number;
  incidents: number;
  /** Tokens of suspended process instances, where these are counted separately. */
  suspended?: number;
}

/** All items of some elements, by the key of the element instance. */
export async function byElement<T extends { elementInstanceKey: string }>(
  path: string,
  keys: string[],
  filter: Record<string, unknown>,
  signal: AbortSignal,
): Promise<Map<string, T[]>> {
  const found = new Map<string, T[]>();
  // An empty list would be no condition.
  if (keys.length === 0) return found;
  const query = {
    filter: { ...filter, elementInstanceKey: { $in: keys } },
    page: { limit: 1000 },
  };
  for (const item of (await search<T>(path, query, signal)).items) {
    const known = found.get(item.elementInstanceKey);
    if (known) known.push(item);
    else found.set(item.elementInstanceKey, [item]);
  }
  return found;
}

const models = new Map<string, Promise<string>>();

/** The XML of a process definition. It never changes, so the last ones are kept. */
export function xmlOf(definition: string): Promise<string> {
  const known = models.get(definition);
  if (known) return known;
  const xml = callForText(`/process-definitions/${definition}/xml`);
  models.set(definition, xml);
  xml.catch(() => models.delete(definition));
  const oldest = models.keys().next().value;
  if (models.size > 20 && oldest) models.delete(oldest);
  return xml;
}

/** The sequence flows that an instance has taken, without those that a rewind has taken back. */
export async function takenBy(instance: string, signal: AbortSignal): Promise<string[]> {
  const path = `/process-instances/${instance}/sequence-flows`;
  const { items } = await call<{ items: { elementId: string }[] }>("GET", path, { signal });
  return items.map((flow) => flow.elementId);
}

/** The open incidents of an instance and of all that it has called, the oldest first. */
export function incidentsOf(instance: string, signal: AbortSignal): Promise<Page<Incident>> {
  const query = {
    filter: { state: "ACTIVE" },
    sort: [{ field: "creationTime" }],
    page: { limit: 20 },
  };
  return search(`/process-instances/${instance}/incidents`, query, signal);
}
