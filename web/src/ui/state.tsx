// States as a shape, a word and a colour.

import type { ComponentChildren } from "preact";
import { type Kind, shapes } from "./shapes.ts";

export type { Kind } from "./shapes.ts";

/** The shape of a state alone; the word must stand beside it. */
export function Shape({ kind }: { kind: Kind }) {
  const isLine = kind === "done";
  return (
    <svg viewBox="0 0 10 10" aria-hidden="true">
      <path
        d={shapes[kind]}
        fill={isLine ? "none" : "currentColor"}
        fill-rule="evenodd"
        stroke={isLine ? "currentColor" : "none"}
        stroke-width="2"
      />
    </svg>
  );
}

/** A state with its shape. */
export function State({ kind, children }: { kind: Kind; children: ComponentChildren }) {
  return (
    <span class="state" data-kind={kind}>
      <Shape kind={kind} />
      {children}
    </span>
  );
}

/** How an instance, or an element of one, is. */
export function InstanceState({ state, hasIncident }: { state: string; hasIncident: boolean }) {
  if (state === "COMPLETED") return <State kind="done">Completed</State>;
  if (state === "TERMINATED") return <State kind="ended">Cancelled</State>;
  if (state === "SUSPENDED") return <State kind="waiting">Suspended</State>;
  if (hasIncident) return <State kind="stuck">Incident</State>;
  return <State kind="running">Running</State>;
}
