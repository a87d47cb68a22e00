// Counts the instances of a batch operation, previews it and starts it.

import { selectedTenant } from "../../access/tenant.ts";
import { call, count, search, type Total } from "../../api/client.ts";
import { type Preview, preview, timerLines } from "../../api/preview.ts";
import type { FlowElement } from "../../migration.ts";
import { expected, grouped } from "../../outcome.ts";
import { both, narrowed, type Repair, repairable } from "../../repair.ts";
import { INSTANCES, type Instance } from "../instances/data.ts";
import { elementsOf } from "./model.ts";
import { pinned } from "./pinned.ts";

type Filter = Record<string, unknown>;

/** The affected instances of one process version. */
export interface Version extends Total {
  key: string;
  id: string;
  name: string;
  version: number;
  filter: Filter;
}

/** The instances that an operation would change. */
export interface Affected extends Total {
  filter: Filter;
  versions: Version[];
  /** There are further versions. */
  isPart: boolean;
  /** Selected instances to which it does not apply; 0 if there are too many to count. */
  skipped: number;
  /** The number of those that only need to be resumed, and their filter. */
  suspended: (Total & { filter: Filter }) | undefined;
}

/** A request that starts a batch operation, and the number of its instances. */
export interface Batch extends Total {
  body: { filter: Filter; migrationPlan?: object; moveInstructions?: object };
}

/** Versions that a dialog lists, and that one migration or modification handles. */
const VERSIONS_MAX = 20;

export async function matching(filter: Filter, signal?: AbortSignal) {
  return { ...(await count(INSTANCES, filter, signal)), filter };
}

export async function affected(
  given: Filter,
  repair: Repair,
  signal: AbortSignal,
): Promise<Affected> {
  // The operation must keep the counted tenant, even if the user navigates while it starts.
  const filter = { ...repairable(given, repair), tenantId: selectedTenant() };
  const needsResume = ["retry", "move", "migrate"].includes(repair);
  const resumable = narrowed(given, {
    state: "SUSPENDED",
    ...(repair === "retry" && { hasIncident: true }),
  });
  const [total, applicable, all, suspended] = await Promise.all([
    pinned(filter, signal),
    matching(filter, signal),
    matching(given, signal),
    needsResume ? matching(resumable, signal) : undefined,
  ]);
  const versions = await versionsIn(total.filter, signal);
  return {
    ...total,
    versions: versions.slice(0, VERSIONS_MAX),
    isPart: versions.length > VERSIONS_MAX,
    skipped: all.isMore ? 0 : Math.max(0, all.count - applicable.count),
    suspended,
  };
}

/** Finds the versions one by one: a sample of instances would miss the rare ones. */
export async function versionsIn(given: Filter, signal: AbortSignal): Promise<Version[]> {
  const versions: Version[] = [];
  let rest = given;
  while (versions.length <= VERSIONS_MAX) {
    const found = await search<Instance>(INSTANCES, { filter: rest, page: { limit: 1 } }, signal);
    const [item] = found.items;
    if (!item) break;
    const filter = narrowed(given, { processDefinitionKey: item.processDefinitionKey });
    versions.push({
      ...(await count(INSTANCES, filter, signal)),
      key: item.processDefinitionKey,
      id: item.processDefinitionId,
      name: item.processDefinitionName || item.processDefinitionId,
      version: item.processDefinitionVersion,
      filter,
    });
    rest = narrowed(given, { processDefinitionKey: { $notIn: versions.map(({ key }) => key) } });
  }
  return versions.sort((a, b) => b.count - a.count);
}

/** The instances with a token at one of these elements. */
export function activeAt(filter: Filter, elements: string[], signal: AbortSignal) {
  const there = { elementId: { $in: elements }, elementInstanceState: "ACTIVE" };
  return pinned(both(filter, there), signal);
}

const paths: Record<Repair, string> = {
  retry: "incident-resolution",
  cancel: "cancellation",
  migrate: "migration",
  move: "modification",
  suspend: "suspension",
  resume: "resumption",
};

/** Starts a batch operation and returns its key. */
export async function begin(repair: Repair, { body }: Batch): Promise<string> {
  const path = `${INSTANCES}/${paths[repair]}`;
  const { batchOperationKey } = await call<{ batchOperationKey: string }>("POST", path, { body });
  return batchOperationKey;
}

/** Runs the batches as dry runs, each on a sample of its instances. */
export async function tryOut(repair: Repair, batches: readonly Batch[], signal: AbortSignal) {
  const path = `${INSTANCES}/${paths[repair]}`;
  const tried: { preview: Preview }[] = [];
  for (const { body } of batches) {
    tried.push(...(await preview<{ sample: typeof tried }>("POST", path, body, signal)).sample);
  }
  return {
    size: tried.length,
    groups: grouped(tried.map(expected)),
    timers: timerLines(tried.map((one) => one.preview)),
  };
}

/** A version with its elements, and the number of tokens at each active one. */
export interface Source extends Version {
  elements: FlowElement[];
  tokens: Map<string, number>;
}

export async function sourcesOf(
  versions: readonly Version[],
  signal: AbortSignal,
): Promise<Source[]> {
  const sources: Source[] = [];
  for (const version of versions) {
    const [elements, { items }] = await Promise.all([
      elementsOf(version.key, version.id, signal),
      call<{ items: { elementId: string; active: number; incidents: number }[] }>(
        "POST",
        `/process-definitions/${version.key}/statistics/element-instances`,
        { body: { filter: version.filter }, signal },
      ),
    ]);
    const tokens = items.map((one) => [one.elementId, one.active + one.incidents] as const);
    sources.push({ ...version, elements, tokens: new Map(tokens.filter(([, sum]) => sum > 0)) });
  }
  return sources;
}
