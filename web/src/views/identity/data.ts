// Explanations of access decisions.

import { call } from "../../api/client.ts";
import type { Authorization } from "./authorizations.tsx";

export interface Link {
  type: string;
  id: string;
}

export interface Explanation {
  allowed: boolean;
  reason: string;
  grants: { chain: Link[]; authorization: Authorization }[];
  tenantChain: Link[];
  memberships: Link[];
  sufficientOwners: Link[];
}

export const explain = (body: object, signal: AbortSignal) =>
  call<Explanation>("POST", "/authorizations/explanation", { body, signal });

/** The direct and inherited memberships of a user. Every explanation has them. */
export async function membershipsOf(ownerId: string, signal: AbortSignal): Promise<Link[]> {
  const question = { ownerId, resourceType: "COMPONENT", permissionType: "ACCESS" };
  return (await explain(question, signal)).memberships;
}
