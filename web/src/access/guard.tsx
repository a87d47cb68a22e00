// Shows a view if the caller may open it, and otherwise what is missing.

import { type ComponentChildren, Fragment } from "preact";
import { useLayoutEffect } from "preact/hooks";
import { go, type Place, refine } from "../router.ts";
import { Empty, Title } from "../ui/parts.tsx";
import { isReadOnly, rights } from "./rights.ts";
import { rememberTenant, selectedTenant } from "./tenant.ts";
import { isPerTenant, mayOpen, missingComponent, startView } from "./views.ts";

/** Every caller may see their own permissions. */
export const OWN_PERMISSIONS = "/identity/me";

function refusal(view: string, tenant: string | undefined): string | undefined {
  const component = missingComponent(view);
  if (component) return `This page requires the permission ACCESS on the component ${component}.`;
  if (!mayOpen(view)) return "You have no permission for the content of this page.";
  const { tenants } = rights();
  if (!tenants || !isPerTenant(view)) return undefined;
  if (!tenant) return "You are not a member of any tenant.";
  return tenants.includes(tenant) ? undefined : `You are not a member of the tenant ${tenant}.`;
}

export function Guard({ place, children }: { place: Place; children: ComponentChildren }) {
  const view = place.path[0] ?? "";
  const tenant = isPerTenant(view) ? selectedTenant() : undefined;
  const start = view === "" && startView();
  useLayoutEffect(() => {
    if (start) go(`/${start}`, { replace: true });
    else if (tenant && !place.query.get("tenant")) refine({ tenant });
    rememberTenant();
    addEventListener("focus", rememberTenant);
    return () => removeEventListener("focus", rememberTenant);
  }, [place, start, tenant]);
  if (start) return null;
  if (view === "deploy" && isReadOnly()) return <Title>A standby accepts no deployments</Title>;
  const reason = location.pathname !== OWN_PERMISSIONS && refusal(view, tenant);
  // The key discards selections and dialogs of another tenant.
  if (!reason) return <Fragment key={tenant}>{children}</Fragment>;
  return (
    <>
      <Title>Access denied</Title>
      <section class="panel">
        <Empty title={reason}>
          <p>An administrator can grant access. This page then updates automatically.</p>
          <a href={OWN_PERMISSIONS}>Show my permissions</a>
        </Empty>
      </section>
    </>
  );
}
