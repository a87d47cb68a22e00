// What the caller may do. This only decides what the console offers: the API checks each request.

import type { Repair } from "../repair.ts";

type Basic = "CREATE" | "READ" | "UPDATE" | "DELETE";
type TaskAction = "CLAIM" | "COMPLETE" | "UPDATE";
type InstanceAction = "CREATE" | "READ" | "UPDATE" | "CANCEL" | "MODIFY" | "SUSPEND" | "DELETE";

/** The permissions that the console asks about, by resource type. */
interface Permissions
  extends Record<"USER" | "GROUP" | "ROLE" | "TENANT" | "MAPPING_RULE" | "AUTHORIZATION", Basic> {
  AUDIT_LOG: "READ";
  BACKUP: Basic | "RESTORE";
  BATCH: Basic | `CREATE_BATCH_OPERATION_${string}`;
  CLUSTER_VARIABLE: Basic;
  COMPONENT: "ACCESS";
  DECISION_DEFINITION: "READ_DECISION_DEFINITION" | "CREATE_DECISION_INSTANCE";
  EXPRESSION: "EVALUATE";
  MESSAGE: "READ";
  PROCESS_DEFINITION:
    | "READ_PROCESS_DEFINITION"
    | `${InstanceAction}_PROCESS_INSTANCE`
    | `${TaskAction}_USER_TASK`;
  RESOURCE: "CREATE" | "READ" | "DELETE_PROCESS" | "DELETE_DRD" | "DELETE_FORM";
  SYSTEM: "READ" | "UPDATE";
  USER_TASK: TaskAction;
}

/** The union of the caller's authorizations for one permission. */
export interface Grant {
  resourceType: string;
  permissionType: string;
  resourceIds: string[];
  resourcePropertyNames: string[];
}

export interface Rights {
  /** `null` without authentication. */
  username: string | null;
  groups: string[];
  roles: string[];
  /** `null` if tenant checks are off. */
  tenants: string[] | null;
  /** `null` if authorizations are off. */
  grants: Grant[] | null;
}

let current: Rights = { username: null, groups: [], roles: [], tenants: null, grants: [] };

/** The caller's rights. The whole page is rendered again when they change. */
export const rights = () => current;

let version = 0;

/** An input for data that is kept across refreshes, but not across a change of rights. */
export const rightsVersion = () => version;

export function setRights(next: Rights): void {
  current = next;
  version++;
}

let readOnly = false;

/** Whether the site is a standby, which executes no commands. */
export const isReadOnly = () => readOnly;

export function setReadOnly(next: boolean): void {
  readOnly = next;
}

const grantOf = (type: string, permission: string) =>
  current.grants?.find((one) => one.resourceType === type && one.permissionType === permission);

/** Whether the caller has a permission on a resource, on all for `*`, or on any without an id. */
export function may<T extends keyof Permissions>(
  type: T,
  permission: Permissions[T],
  id?: string,
): boolean {
  if (readOnly && !/^(READ|ACCESS)/.test(permission)) return false;
  if (!current.grants) return true;
  const grant = grantOf(type, permission);
  if (!grant || id === undefined) return !!grant;
  return grant.resourceIds.includes("*") || grant.resourceIds.includes(id);
}

/** `may` for the instances of a process. */
export const mayOnInstances = (action: InstanceAction, process?: string) =>
  may("PROCESS_DEFINITION", `${action}_PROCESS_INSTANCE`, process);

/** The kind of each batch operation, and what it needs for its items. */
const batches = {
  retry: ["RESOLVE_INCIDENT", "UPDATE"],
  cancel: ["CANCEL_PROCESS_INSTANCE", "CANCEL"],
  migrate: ["MIGRATE_PROCESS_INSTANCE", "UPDATE"],
  move: ["MODIFY_PROCESS_INSTANCE", "MODIFY"],
  rewind: ["MODIFY_PROCESS_INSTANCE", "MODIFY"],
  suspend: ["SUSPEND_PROCESS_INSTANCE", "SUSPEND"],
  resume: ["SUSPEND_PROCESS_INSTANCE", "SUSPEND"],
} as const;

export function mayBatch(repair: Repair | "set" | "rewind", process?: string): boolean {
  if (repair === "set") return mayOnInstances("UPDATE", process);
  const [kind, action] = batches[repair];
  return (
    (may("BATCH", "CREATE", "*") || may("BATCH", `CREATE_BATCH_OPERATION_${kind}`, "*")) &&
    mayOnInstances(action, process)
  );
}

interface Task {
  userTaskKey: string;
  isJobBased?: true;
  processDefinitionId: string;
  assignee: string | null;
  candidateUsers: string[];
  candidateGroups: string[];
}

/** `UPDATE` implies the other two actions. */
export function mayOnTask(action: TaskAction, task: Task): boolean {
  if (readOnly) return false;
  if (task.isJobBased) return mayOnInstances("UPDATE", task.processDefinitionId);
  const { username, groups } = current;
  const namesCaller: Record<string, boolean> = {
    assignee: !!username && task.assignee === username,
    candidateUsers: !!username && task.candidateUsers.includes(username),
    candidateGroups: task.candidateGroups.some((group) => groups.includes(group)),
  };
  return (
    may("PROCESS_DEFINITION", `${action}_USER_TASK`, task.processDefinitionId) ||
    may("USER_TASK", action, task.userTaskKey) ||
    !!grantOf("USER_TASK", action)?.resourcePropertyNames.some((name) => namesCaller[name]) ||
    (action !== "UPDATE" && mayOnTask("UPDATE", task))
  );
}
