// What the diagram shows at each element. Knows no browser.

import type { Badge, Mark, ModelElement } from "../../diagram.ts";
import type { Counts } from "./data.ts";

/** The badges for these counts. Each state has the same sign here as in lists. */
export function marksOf(counts: Counts[], model: ModelElement[]): Mark[] {
  const known = new Map(model.map((element) => [element.id, element]));
  const parents = new Set(
    counts.filter((one) => one.incidents > 0).map((one) => known.get(one.elementId)?.parent),
  );
  return counts.map(({ elementId, active, suspended = 0, completed, canceled, incidents }) => {
    const badges: Badge[] = [];
    const add = (kind: Badge["kind"], count: number, state: string) => {
      if (count > 0) badges.push({ kind, count, text: `${count} ${state}` });
    };
    // The API also counts an incident in all enclosing scopes.
    if (!parents.has(elementId)) add("stuck", incidents, "with an incident");
    add("running", active, "running");
    add("waiting", suspended, "suspended");
    const isCounted = completed > 1 || known.get(elementId)?.type === "EndEvent";
    if (isCounted && badges.length === 0) add("done", completed, "completed");
    if (badges.length === 0) add("ended", canceled, "cancelled");
    return { element: elementId, badges, innerIncidents: parents.has(elementId) ? incidents : 0 };
  });
}
