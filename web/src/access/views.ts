// Which views the caller may open: each needs access to its component, and something to show.

import { may, mayOnInstances } from "./rights.ts";

const hasComponent = (id: string) => may("COMPONENT", "ACCESS", id);
const readsInstances = () => mayOnInstances("READ");

/** In the order in which one is chosen as the start page. */
const requirements = new Map<string, [component: string, isUseful: () => boolean]>([
  ["", ["operate", readsInstances]],
  ["tasks", ["tasklist", () => true]],
  ["incidents", ["operate", readsInstances]],
  ["instances", ["operate", readsInstances]],
  ["processes", ["operate", () => may("PROCESS_DEFINITION", "READ_PROCESS_DEFINITION")]],
  ["decisions", ["operate", () => may("DECISION_DEFINITION", "READ_DECISION_DEFINITION")]],
  ["expressions", ["operate", () => may("EXPRESSION", "EVALUATE", "*")]],
  ["operations", ["operate", () => may("BATCH", "READ")]],
  ["deploy", ["operate", () => may("RESOURCE", "CREATE", "*")]],
  ["backups", ["operate", () => may("BACKUP", "READ", "*")]],
  ["cluster", ["operate", () => may("SYSTEM", "READ", "*")]],
  ["workers", ["operate", readsInstances]],
  ["timers", ["operate", readsInstances]],
  ["messages", ["operate", () => readsInstances() || may("MESSAGE", "READ")]],
  ["forms", ["operate", () => may("RESOURCE", "READ")]],
  ["variables", ["operate", () => may("CLUSTER_VARIABLE", "READ")]],
  ["audit", ["operate", () => may("AUDIT_LOG", "READ")]],
  ["identity", ["admin", () => true]],
  ["search", ["operate", () => true]],
]);

/** The component of a view, if the caller has no access to it. `identity` is the old name of `admin`. */
export function missingComponent(view: string): string | undefined {
  const id = requirements.get(view)?.[0];
  return !id || hasComponent(id) || (id === "admin" && hasComponent("identity")) ? undefined : id;
}

export const mayOpen = (view: string) =>
  !missingComponent(view) && (requirements.get(view)?.[1]() ?? true);

export const mayOpenInstance = (of: { processDefinitionId: string }) =>
  mayOpen("instances") && mayOnInstances("READ", of.processDefinitionId);

export const startView = () => [...requirements.keys()].find(mayOpen);

/** Whether a view shows the data of the selected tenant only. */
export const isPerTenant = (view: string) =>
  requirements.has(view) &&
  !["operations", "backups", "cluster", "identity", "audit"].includes(view);
