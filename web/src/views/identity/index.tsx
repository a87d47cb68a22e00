// The Identity view: `/identity/KIND` lists objects, and `/identity/KIND/ID` shows one.

import { may, rights } from "../../access/rights.ts";
import type { View } from "../../app.tsx";
import { Empty, Title } from "../../ui/parts.tsx";
import { Tabs } from "../../ui/tabs.tsx";
import { Authorizations } from "./authorizations.tsx";
import { Explain } from "./explain.tsx";
import { labelOf, mayManage, stored, tenant } from "./kinds.ts";
import { Objects, OneObject } from "./objects.tsx";
import { OwnPermissions } from "./own.tsx";

function offeredTabs(): { path: string; label: string }[] {
  const kinds = stored.filter((kind) => mayManage(kind, "READ") || mayManage(kind, "CREATE"));
  const hasGrants = may("AUTHORIZATION", "READ") || may("AUTHORIZATION", "CREATE");
  return [
    ...kinds.map((kind) => ({ path: kind.path, label: `${labelOf(kind)}s` })),
    ...(hasGrants ? [{ path: "authorizations", label: "Authorizations" }] : []),
    { path: "explain", label: "Check access" },
  ];
}

const Identity: View = ({ place: { path, query } }) => {
  const tabs = offeredTabs();
  const [, name = tabs[0]?.path, id] = path;
  if (name === "me") return <OwnPermissions query={query} />;
  const kind = stored.find((one) => one.path === name);
  if (kind && id) return <OneObject key={path.join("/")} kind={kind} id={id} />;
  const tab = tabs.find((one) => one.path === name);
  const content = () => {
    if (!tab) return <Empty title="This page does not exist, or you have no permission for it." />;
    if (kind) return <Objects key={name} kind={kind} query={query} />;
    if (name === "authorizations") return <Authorizations query={query} />;
    return <Explain query={query} isOwn={!may("AUTHORIZATION", "READ", "*")} />;
  };
  return (
    <>
      <Tabs
        label="Identity"
        tabs={Object.fromEntries(tabs.map((one) => [one.label, `/identity/${one.path}`]))}
        current={tab?.label ?? ""}
      />
      <Title>{tab?.label ?? "Identity"}</Title>
      {!rights().grants && (
        <p class="notice">
          Authorizations are not enforced: every caller has all permissions. Enforcing them requires
          authentication and <code>camunda.security.authorizations.enabled</code>.
        </p>
      )}
      {kind === tenant && !rights().tenants && (
        <p class="notice">
          Only the default tenant can be used until{" "}
          <code>camunda.security.multiTenancy.checksEnabled</code> is set.
        </p>
      )}
      {content()}
    </>
  );
};

export const identityView = { identity: Identity };
