// How the resources of authorizations are named and entered.

import { features } from "../../api/me.ts";
import { useLoaded } from "../../live.ts";
import { latest } from "../definitions.ts";
import { Input } from "./parts.tsx";

export const permissionsOf = (type: string): readonly string[] =>
  features().resourceTypes?.find((one) => one.resourceType === type)?.permissionTypes ?? [];

export const resourceTypes = () => features().resourceTypes?.map((one) => one.resourceType) ?? [];

/** The properties of a user task that can name the caller. */
export const properties: Record<string, string> = {
  assignee: "Tasks as assignee",
  candidateUsers: "Tasks as candidate user",
  candidateGroups: "Tasks of a candidate group",
};

export function resourceOf(of: {
  resourceId?: string | null;
  resourcePropertyName?: string | null;
}): string {
  const { resourceId: id, resourcePropertyName: property } = of;
  if (property) return properties[property] ?? property;
  return id === "*" ? "* (all)" : (id ?? "");
}

/** What the id of each type is. The other types have only the wildcard. */
const hints: Record<string, string> = {
  AUDIT_LOG: "A category",
  BATCH: "A batch operation key",
  CLUSTER_VARIABLE: "A variable name",
  COMPONENT: "operate, tasklist, admin",
  DECISION_DEFINITION: "A decision ID",
  DECISION_REQUIREMENTS_DEFINITION: "A DRD ID",
  GLOBAL_LISTENER: "A listener ID",
  GROUP: "A group ID",
  MAPPING_RULE: "A mapping rule ID",
  MESSAGE: "A message name",
  PROCESS_DEFINITION: "A process ID",
  RESOURCE: "A process, form or resource ID",
  ROLE: "A role ID",
  SECRET: "camunda.secrets.NAME",
  TENANT: "A tenant ID",
  USER: "A username",
  USER_TASK: "A user task key",
};

async function knownIds(type: string, signal: AbortSignal): Promise<string[]> {
  if (type === "AUDIT_LOG") return ["ADMIN", "DEPLOYED_RESOURCES", "USER_TASKS"];
  if (type === "COMPONENT") return ["operate", "tasklist", "admin"];
  if (type !== "PROCESS_DEFINITION") return [];
  return (await latest(signal)).map((one) => one.processDefinitionId);
}

export function ResourceInput({
  type,
  ...props
}: {
  type: string;
  value: string;
  change: (id: string) => void;
}) {
  const { data = [] } = useLoaded((signal) => knownIds(type, signal), [type], { live: false });
  const hint = hints[type] ? `${hints[type]}, or * for all` : "* for all";
  return (
    <Input label="Resource ID" hint={hint} isRequired suggestions={["*", ...data]} {...props} />
  );
}
