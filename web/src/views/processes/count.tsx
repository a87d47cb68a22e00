// A count that links to the instances behind it.

import { address } from "../../router.ts";
import { number } from "../../ui/parts.tsx";
import type { Running } from "./data.ts";

/** The words of the instance list's filter. */
export type Scope = Record<string, string>;

/** The states of unfinished instances, as every table of counts shows them. */
export const openStates = [
  {
    title: "Running",
    state: "running",
    count: (of?: Running) => of?.activeInstancesWithoutIncidentCount ?? 0,
  },
  {
    title: "With incident",
    state: "stuck",
    count: (of?: Running) => of?.activeInstancesWithIncidentCount ?? 0,
  },
  {
    title: "Suspended",
    state: "suspended",
    count: (of?: Running) => of?.suspendedInstancesCount ?? 0,
  },
];

export const openHeadings = openStates.map(({ title }) => ({
  name: title,
  kind: "number" as const,
}));

export function Count({ value, scope, state }: { value: number; scope: Scope; state: string }) {
  if (value === 0) return <span class="muted">0</span>;
  return (
    <a class="instance-count" data-state={state} href={address(["instances"], { ...scope, state })}>
      {number(value)}
    </a>
  );
}
