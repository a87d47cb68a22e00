// User tasks of both implementations in one shape, and what a user can do with them.

import { mayOnTask } from "../../access/rights.ts";
import type { Field } from "../../table.ts";

export interface Task {
  /** The key of the user task, or that of the job for a job-based one. */
  userTaskKey: string;
  isJobBased?: true;
  tenantId: string;
  name: string | null;
  elementId: string;
  elementInstanceKey: string;
  state: string;
  assignee: string | null;
  candidateGroups: string[];
  candidateUsers: string[];
  businessId: string | null;
  processInstanceKey: string;
  processDefinitionId: string;
  processDefinitionKey: string;
  processName: string | null;
  creationDate: string;
  completionDate: string | null;
  dueDate: string | null;
  followUpDate: string | null;
  priority: number;
  formKey: string | null;
  externalFormReference: string | null;
}

export const DEFAULT_PRIORITY = 50;

/** The states in which a task waits for the listener of the same name. */
export const LISTENER_STATES = ["CREATING", "ASSIGNING", "UPDATING", "COMPLETING", "CANCELING"];

export const nameOf = (task: Task) => task.name || task.elementId;
export const processOf = (task: Task) => task.processName || task.processDefinitionId;
export const caseOf = (task: Task) => task.businessId || task.processInstanceKey;
export const isEnded = (task: Task) => task.state === "COMPLETED" || task.state === "CANCELED";
export const isAssignedToOther = (task: Task, user: string) =>
  !!task.assignee && task.assignee !== user;
export const canComplete = (task: Task, user: string) =>
  task.state === "CREATED" && !isAssignedToOther(task, user) && mayOnTask("COMPLETE", task);

/** The columns of an export. */
export const fields: readonly Field<Task>[] = [
  { title: "Task", value: nameOf },
  { title: "State", value: (task) => task.state.toLowerCase() },
  { title: "Process", value: (task) => task.processDefinitionId },
  { title: "Assignee", value: (task) => task.assignee },
  { title: "Priority", value: (task) => task.priority },
  { title: "Created", value: (task) => task.creationDate, isTime: true },
  { title: "Due", value: (task) => task.dueDate, isTime: true },
  { title: "Completed", value: (task) => task.completionDate, isTime: true },
  { title: "Key", value: (task) => task.userTaskKey },
  { title: "Instance", value: (task) => task.processInstanceKey },
  { title: "Business ID", value: (task) => task.businessId },
  { title: "Candidate groups", value: (task) => task.candidateGroups.join(", ") },
];
