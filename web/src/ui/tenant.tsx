// Selects a tenant, and points to work in the others.

import { useLayoutEffect } from "preact/hooks";
import { rights } from "../access/rights.ts";
import { selectedTenant } from "../access/tenant.ts";
import { search } from "../api/client.ts";
import { useLoaded } from "../live.ts";
import { address, go, refine } from "../router.ts";

/** Opens the list of a view in another tenant, where keys and filters would not apply. */
export function TenantSelect({ view }: { view: string }) {
  const { tenants } = rights();
  const selected = selectedTenant();
  if (!tenants || !selected) return null;
  return (
    <label class="inline tenant">
      <span>Tenant</span>
      <select
        aria-label="Tenant"
        value={selected}
        onChange={(event) => go(address([view], { tenant: event.currentTarget.value }))}
      >
        {[...new Set([...tenants, selected])].map((id) => (
          <option key={id} value={id} disabled={!tenants.includes(id)}>
            {id}
          </option>
        ))}
      </select>
    </label>
  );
}

/** Selects the tenant of an object that was opened by its key. */
export function useTenantOf(object: { tenantId?: unknown } | undefined): void {
  const tenant = rights().tenants?.find((id) => id === object?.tenantId);
  useLayoutEffect(() => {
    if (tenant && tenant !== selectedTenant()) refine({ tenant });
  }, [tenant]);
}

/** Tenants that a hint names. Each costs a search. */
const NAMED_MAX = 5;
/** Milliseconds between refreshes of a hint. */
const PAUSE = 5000;

/** Names the caller's other tenants in which a search has results. */
export function OtherTenants(props: { label: string; view: string; path: string; filter: object }) {
  const { data = [] } = useLoaded(
    async (signal) => {
      const found: string[] = [];
      const others = (rights().tenants?.length ?? 0) - 1;
      while (found.length < Math.min(others, NAMED_MAX + 1)) {
        const filter = { ...props.filter, tenantId: { $notIn: [selectedTenant(), ...found] } };
        const query = { filter, page: { limit: 1 } };
        const [item] = (await search<{ tenantId: string }>(props.path, query, signal)).items;
        if (!item) break;
        found.push(item.tenantId);
      }
      return found.sort();
    },
    [],
    { pause: PAUSE },
  );
  if (data.length === 0) return null;
  return (
    <p class="other-tenants muted">
      {props.label} in other tenants:
      {data.slice(0, NAMED_MAX).map((tenant) => (
        <a key={tenant} href={address([props.view], { tenant })}>
          {tenant}
        </a>
      ))}
      {data.length > NAMED_MAX && "and more"}
    </p>
  );
}
