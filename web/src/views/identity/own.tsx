// The caller's own memberships and permissions. Every caller may open this page.

import { rights } from "../../access/rights.ts";
import { Head } from "../../ui/head.tsx";
import { Empty, Title } from "../../ui/parts.tsx";
import { Explain } from "./explain.tsx";
import { ChangePassword } from "./password.tsx";
import { resourceOf } from "./resources.tsx";

export function OwnPermissions({ query }: { query: URLSearchParams }) {
  const { username, groups, roles, tenants, grants } = rights();
  const facts = { User: username && [username], Groups: groups, Roles: roles, Tenants: tenants };
  return (
    <>
      <Title actions={<ChangePassword />}>My permissions</Title>
      <dl class="facts">
        {Object.entries(facts).flatMap(([label, ids]) =>
          ids
            ? [<dt key={label}>{label}</dt>, <dd key={`${label} ids`}>{ids.join(", ") || "–"}</dd>]
            : [],
        )}
      </dl>
      {username && <Explain query={query} isOwn />}
      <section class="panel" aria-label="Permissions">
        {grants?.length ? (
          <table class="cards">
            <Head of={["Resource type", "Permission", "Resources"]} />
            <tbody>
              {grants.map((grant) => (
                <tr key={`${grant.resourceType} ${grant.permissionType}`}>
                  <td class="card-title">
                    <code>{grant.resourceType}</code>
                  </td>
                  <td data-label="Permission">
                    <code>{grant.permissionType}</code>
                  </td>
                  <td data-label="Resources">
                    {[
                      ...grant.resourceIds.map((resourceId) => resourceOf({ resourceId })),
                      ...grant.resourcePropertyNames.map((resourcePropertyName) =>
                        resourceOf({ resourcePropertyName }),
                      ),
                    ].join(", ")}
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        ) : (
          <Empty
            title={
              grants
                ? "You have no permissions."
                : "Authorizations are not enforced, so you have all permissions."
            }
          />
        )}
      </section>
    </>
  );
}
