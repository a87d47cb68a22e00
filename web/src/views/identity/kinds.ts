// The kinds of identity objects. Their lists, pages and dialogs follow from this table.

import { may } from "../../access/rights.ts";
import { DEFAULT_TENANT } from "../../access/tenant.ts";
import { features } from "../../api/me.ts";
import { address } from "../../router.ts";

/** An identity object, as the API returns it. */
export type Item = Record<string, string | null | undefined>;

export interface Field {
  name: string;
  label: string;
  isRequired?: boolean;
  hint?: string;
}

export interface Kind {
  type: "USER" | "CLIENT" | "GROUP" | "ROLE" | "TENANT" | "MAPPING_RULE";
  /** Its segment in the URLs of the API and the console. */
  path: string;
  noun: string;
  id: Field;
  fields: Field[];
  members: Kind[];
  /** The ids of objects that cannot be changed or deleted. */
  builtIn?: string[];
  /** The effect of a deletion. */
  deletion?: string;
}

const name: Field = { name: "name", label: "Name", isRequired: true };
const described = [name, { name: "description", label: "Description" }];

export const user: Kind = {
  type: "USER",
  path: "users",
  noun: "user",
  id: { name: "username", label: "Username" },
  fields: [
    { name: "name", label: "Name" },
    { name: "email", label: "Email" },
  ],
  members: [],
  deletion: "The user is signed out, and their memberships and authorizations are deleted.",
};

/** Only an id from a token: the cluster stores no clients. */
export const client: Kind = {
  type: "CLIENT",
  path: "clients",
  noun: "client",
  id: { name: "clientId", label: "Client ID" },
  fields: [],
  members: [],
};

const mappingRule: Kind = {
  type: "MAPPING_RULE",
  path: "mapping-rules",
  noun: "mapping rule",
  id: { name: "mappingRuleId", label: "Mapping rule ID" },
  fields: [
    name,
    {
      name: "claimName",
      label: "Claim name",
      isRequired: true,
      hint: "A claim of the OIDC token, or a JSONPath such as $.realm_access.roles",
    },
    {
      name: "claimValue",
      label: "Claim value",
      isRequired: true,
      hint: "The claim must equal this value, or be a list that contains it",
    },
  ],
  members: [],
  deletion: "Callers that it matches lose the memberships and permissions that it gave them.",
};

const group: Kind = {
  type: "GROUP",
  path: "groups",
  noun: "group",
  id: { name: "groupId", label: "Group ID", hint: "Candidate groups of user tasks refer to it" },
  fields: described,
  members: [user, client, mappingRule],
  deletion: "Its members lose the roles, tenants and permissions that it gave them.",
};

export const role: Kind = {
  type: "ROLE",
  path: "roles",
  noun: "role",
  id: { name: "roleId", label: "Role ID" },
  fields: described,
  members: [user, group, client, mappingRule],
  builtIn: ["admin", "readonly-admin", "connectors", "rpa", "app-integrations", "task-worker"],
  deletion: "Its members lose the tenants and permissions that it gave them.",
};

export const tenant: Kind = {
  type: "TENANT",
  path: "tenants",
  noun: "tenant",
  id: { name: "tenantId", label: "Tenant ID", hint: "Up to 31 letters, digits, “-”, “_” or “.”" },
  fields: described,
  members: [user, group, role, client, mappingRule],
  builtIn: [DEFAULT_TENANT],
  deletion:
    "Its members, including job workers, lose access. Its data and instances remain, and belong to any later tenant with this ID.",
};

export const stored = [user, group, role, tenant, mappingRule];
export const owners = tenant.members;
export const kindOf = (type: string) => [tenant, ...owners].find((kind) => kind.type === type);

/** Users and groups may be the identity provider's, and the tenant API may be off. */
const isManaged = (kind: Kind) =>
  (kind !== user || features().managesUsers) &&
  (kind !== group || features().managesGroups) &&
  (kind !== tenant || features().tenantsApiEnabled);

export const mayManage = (
  kind: Kind,
  action: "CREATE" | "READ" | "UPDATE" | "DELETE",
  id?: string,
) => kind.type !== "CLIENT" && isManaged(kind) && may(kind.type, action, id);

export const idOf = (kind: Kind, item: Item) => item[kind.id.name] ?? "";
export const pageOf = (kind: Kind, id: string) => address(["identity", kind.path, id]);
export const labelOf = ({ noun }: Kind) => noun.charAt(0).toUpperCase() + noun.slice(1);

/** The API path of an object. */
export function pathOf(kind: Kind, id: string): string {
  // Browsers resolve these segments, so the request would go to another object.
  if (/^\.{0,2}$/.test(id)) throw new Error(`“${id}” is not a valid ${kind.noun} ID.`);
  return address([kind.path, id]);
}
