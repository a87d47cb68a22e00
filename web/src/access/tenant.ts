// The selected tenant. Ids of processes and decisions are unique only within a tenant, so the console
// shows one at a time, and the URL names it.

import { rights } from "./rights.ts";

export const DEFAULT_TENANT = "<default>";
/** A condition that lifts the limit to the selected tenant, for a search by key. */
export const ANY_TENANT = { tenantId: { $exists: true } };
const LAST = "tenant";

/**
 * `undefined` if tenant checks are off or the caller has no tenant. A tenant in the URL is never
 * replaced, even if the caller is not a member: an action would then go to another one.
 */
export function selectedTenant(): string | undefined {
  const { tenants } = rights();
  if (!tenants) return undefined;
  const last = localStorage.getItem(LAST);
  return (
    new URLSearchParams(location.search).get("tenant") ||
    tenants.find((id) => id === last) ||
    // The default roles make most callers members of the default tenant, even if it is unused.
    tenants.find((id) => id !== DEFAULT_TENANT) ||
    tenants[0]
  );
}

/** Makes the selected tenant that of new tabs. */
export function rememberTenant(): void {
  const tenant = selectedTenant();
  if (tenant && rights().tenants?.includes(tenant)) localStorage.setItem(LAST, tenant);
}

/** Searches, statistics and batch operations that would span tenants. */
const FILTERED =
  /^\/((process|decision)-(instances|definitions)|element-instances|forms|incidents|jobs|job-types|messages|timers|user-tasks|variables|message-subscriptions)\/(search|statistics\/[a-z-]+|incident-resolution|cancellation|migration|modification|suspension|resumption|batch-trigger|batch-update)$/;
/** Commands that name a tenant. */
const NAMED = [
  "/deployments",
  "/process-instances",
  "/decision-definitions/evaluation",
  "/expression/evaluation",
  "/conditionals/evaluation",
  "/messages/correlation",
  "/signals/broadcast",
];

/** The body of a request, limited to a tenant. A filter's own condition on the tenant is kept. */
export function inTenant(tenantId: string | undefined, path: string, body: unknown): unknown {
  if (!tenantId || !body) return body;
  const route = path.replace(/\?.*/, "");
  if (FILTERED.test(route)) {
    return { ...body, filter: { tenantId, ...(body as { filter?: object }).filter } };
  }
  if (!NAMED.includes(route)) return body;
  if (!(body instanceof FormData)) return { ...body, tenantId };
  body.set("tenantId", tenantId);
  return body;
}
