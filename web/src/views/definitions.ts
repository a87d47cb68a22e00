// The processes that are deployed, for filters and choices.

import { call, search } from "../api/client.ts";
import { useLoaded } from "../live.ts";
import type { Known } from "../offers.ts";
import { counted } from "../ui/parts.tsx";
import type { Word } from "../words.ts";

/** A version of a process. */
export interface Definition {
  processDefinitionKey: string;
  processDefinitionId: string;
  name: string | null;
  version: number;
}

/** Nobody reads more of them in a list of offers. */
export const LIMIT = 500;

/** The latest version of each process. */
export function latest(signal?: AbortSignal): Promise<Definition[]> {
  const filter = { isLatestVersion: true };
  const page = { limit: LIMIT };
  const sort = [{ field: "processDefinitionId" }];
  return search<Definition>("/process-definitions", { filter, page, sort }, signal).then(
    (found) => found.items,
  );
}

/** Where instances of a process are or have been, by the ids of its elements. */
async function elementsOf(definition: Definition, signal: AbortSignal) {
  const path = `/process-definitions/${definition.processDefinitionKey}/statistics/element-instances`;
  const found = await call<{ items: { elementId: string; active: number; incidents: number }[] }>(
    "POST",
    path,
    { body: {}, signal },
  );
  return found.items.map(({ elementId: value, active, incidents }) => {
    const tokens = active + incidents;
    return { value, about: tokens > 0 ? counted(tokens, "token") : "" };
  });
}

/** What a filter can offer: ids of processes with their names, and elements of the chosen one. */
export function useDefinitions(words: readonly Word[]): Known {
  const { data = [] } = useLoaded(latest, [], { live: false });
  const [chosen, ...others] = words.filter((word) => word.name === "process");
  const definition = data.find(
    (one) => others.length === 0 && one.processDefinitionId === chosen?.value,
  );
  const elements = useLoaded(
    async (signal) => (definition ? elementsOf(definition, signal) : undefined),
    [definition?.processDefinitionKey],
    { live: false },
  );
  const process = data.map(({ processDefinitionId, name }) => ({
    value: processDefinitionId,
    about: name && name !== processDefinitionId ? name : "",
  }));
  return { process, ...(elements.data && { element: elements.data }) };
}
