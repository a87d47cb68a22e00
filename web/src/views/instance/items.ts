// Tells similar incidents apart by the multi-instance item that each belongs to.

import { search } from "../../api/client.ts";
import type { ModelElement } from "../../diagram.ts";
import type { Element, Incident, Variable } from "./data.ts";

/** Enclosing multi-instance scopes that are examined. Each costs a request. */
const SCOPES = 40;
const VALUE_CHARACTERS = 60;

/** Labels such as `item 2: "B-7"`, by incident key. */
export async function itemsOf(
  instance: string,
  incidents: Incident[],
  model: ModelElement[],
  signal: AbortSignal,
): Promise<Map<string, string>> {
  const labels = new Map<string, string>();
  const multiple = model.filter((element) => element.isMulti);
  if (incidents.length === 0 || multiple.length === 0) return labels;
  const scopes = await scopesOf(instance, incidents, multiple, signal);
  if (scopes.length === 0) return labels;
  const filter = {
    scopeKey: { $in: scopes.map((scope) => scope.elementInstanceKey) },
    name: { $in: ["loopCounter", ...multiple.flatMap((element) => element.inputElement ?? [])] },
  };
  const { items } = await search<Variable>("/variables", { filter, page: { limit: 1000 } }, signal);
  for (const { elementId, elementInstanceKey, inside } of scopes) {
    const local = (name: string | undefined) =>
      items.find((one) => one.scopeKey === elementInstanceKey && one.name === name);
    const counter = local("loopCounter");
    if (!counter) continue;
    const input = local(multiple.find((element) => element.id === elementId)?.inputElement);
    const label = `item ${counter.value}${input && !input.isHidden ? `: ${shortened(input.value)}` : ""}`;
    for (const { incidentKey } of inside) {
      const outer = labels.get(incidentKey);
      labels.set(incidentKey, outer ? `${outer} › ${label}` : label);
    }
  }
  return labels;
}

const shortened = (text: string) =>
  text.length > VALUE_CHARACTERS ? `${text.slice(0, VALUE_CHARACTERS)}…` : text;

/** The instances of multi-instance activities with the incidents inside each, outermost first. */
async function scopesOf(
  instance: string,
  incidents: Incident[],
  multiple: ModelElement[],
  signal: AbortSignal,
) {
  const isTask = (element: ModelElement) => element.type.endsWith("Task");
  const tasks = incidents
    .filter((one) => one.processInstanceKey === instance)
    .filter((one) => multiple.some((element) => element.id === one.elementId && isTask(element)))
    .map((one) => ({ ...one, inside: [one] }));
  const containers = multiple.filter((element) => !isTask(element)).map((element) => element.id);
  if (containers.length === 0) return tasks;
  const filter = {
    processInstanceKey: instance,
    elementId: { $in: containers },
    state: "ACTIVE",
    hasIncident: true,
  };
  const { items } = await search<Element>(
    "/element-instances",
    { filter, page: { limit: SCOPES } },
    signal,
  );
  const query = { filter: { incidentKey: { $in: incidents.map((one) => one.incidentKey) } } };
  const enclosing = items.map(async (scope) => {
    const path = `/element-instances/${scope.elementInstanceKey}/incidents`;
    return { ...scope, inside: (await search<Incident>(path, query, signal)).items };
  });
  return [...(await Promise.all(enclosing)), ...tasks];
}
