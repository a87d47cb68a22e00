// Messages and subscriptions, and the cells that their lists share.

import { enumLabel } from "../../criteria.ts";
import { InstanceLink } from "../../ui/cells.tsx";
import { type Kind, State } from "../../ui/state.tsx";

export interface Message {
  messageKey: string;
  name: string;
  correlationKey: string | null;
  messageId: string | null;
  businessId: string | null;
  tenantId: string;
  publicationDate: string;
  expirationDate: string;
  state: string;
}

export interface Subscription {
  messageSubscriptionKey: string;
  messageName: string;
  correlationKey: string | null;
  processDefinitionId: string;
  processDefinitionName: string | null;
  processInstanceKey: string | null;
  elementId: string;
  lastUpdatedDate: string;
  tenantId: string;
}

export const states: Record<string, { kind: Kind; meaning: string }> = {
  BUFFERED: { kind: "waiting", meaning: "It waits for a matching subscription until it expires." },
  CORRELATING: { kind: "running", meaning: "It is on its way to an instance." },
  CORRELATED: { kind: "done", meaning: "It has reached at least one instance." },
  EXPIRED: { kind: "stuck", meaning: "It expired without a receiver, and must be sent again." },
};

export const stateOf = ({ state }: Message) => (
  <State kind={states[state]?.kind ?? "ended"}>{enumLabel(state)}</State>
);

export function correlationKeyOf({ correlationKey: key }: { correlationKey: string | null }) {
  if (!key || key === "***") return <span class="muted">{key ? "Hidden" : "No key"}</span>;
  // Stray spaces are a common reason for a mismatch.
  return <code title={key}>{key === key.trim() ? key : JSON.stringify(key)}</code>;
}

export const processOf = (one: Subscription) =>
  one.processDefinitionName || one.processDefinitionId;

export const subscriberOf = ({ processInstanceKey: key }: Subscription) =>
  key ? <InstanceLink of={key} /> : <span class="muted">Start event</span>;
