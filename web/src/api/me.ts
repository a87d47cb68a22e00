// Loads who is signed in and what they may do, and follows changes.

import { type Grant, type Rights, rights, rightsVersion, setRights } from "../access/rights.ts";
import { noteChange, useLoaded } from "../live.ts";
import { call } from "./client.ts";

/** Milliseconds between checks. A revocation must reach the page within five seconds. */
const EVERY = 2000;

interface Me {
  username: string;
  canLogout: boolean;
  groups: string[];
  roles: string[];
  tenants: { tenantId: string }[];
}

/** What the cluster manages and can grant. */
interface Features {
  canChangePassword: boolean;
  managesUsers: boolean;
  managesGroups: boolean;
  tenantsApiEnabled: boolean;
  resourceTypes: { resourceType: string; permissionTypes: string[] }[];
}

interface Permissions extends Features {
  authorizationsEnabled: boolean;
  multiTenancyEnabled: boolean;
  permissions: Grant[];
}

let known: Partial<Features & Pick<Me, "canLogout">> = {};
export const features = () => known;

async function refresh(signal: AbortSignal): Promise<void> {
  const [me, granted] = await Promise.all([
    call<Me>("GET", "/authentication/me", { signal }),
    call<Permissions>("GET", "/authentication/me/permissions", { signal }),
  ]);
  const next: Rights = {
    // A proxy may supply the credentials, so that there is a user but no session.
    username: me.canLogout || granted.authorizationsEnabled ? me.username : null,
    groups: me.groups,
    roles: me.roles,
    tenants: granted.multiTenancyEnabled ? me.tenants.map(({ tenantId }) => tenantId) : null,
    grants: granted.authorizationsEnabled ? granted.permissions : null,
  };
  known = { ...granted, canLogout: me.canLogout };
  if (rightsVersion() > 0) {
    if (JSON.stringify(next) === JSON.stringify(rights())) return;
    // Somebody else has signed in, in another tab. Nothing on this page is theirs.
    if (next.username !== rights().username) return location.reload();
  }
  setRights(next);
  noteChange();
}

/** Keeps `rights()` current, and calls `changed` with each version or failure. */
export function RightsLoader({ changed }: { changed: (state: number | Error) => void }) {
  useLoaded(
    (signal) =>
      refresh(signal).then(
        () => changed(rightsVersion()),
        // During an outage, the last known rights keep the page usable.
        (error: Error) => signal.aborted || changed(rightsVersion() || error),
      ),
    [],
    { live: false, every: EVERY },
  );
  return null;
}
