// Says in words what an element waits for and what an incident asks of people. Knows no browser.

import type { ModelElement } from "../../diagram.ts";
import { address } from "../../router.ts";
import { duration } from "../../ui/time.tsx";
import type { Element, Incident, Job, UserTask, Wait } from "./data.ts";

/** What an ad-hoc sub-process begins for each element that it activates. */
const ACTIVATION = "AD_HOC_SUB_PROCESS_INNER_INSTANCE";

/** The job type of user tasks without `zeebe:userTask`. */
export const USER_TASK_JOB = "io.camunda.zeebe:userTask";

/** A part of a sentence: plain text, a name from the model or the data, a time, or a link. */
export type Part = string | { name: string } | { at: string } | { href: string; text: string };

/** The text of a sentence, for titles and tests. */
export function plain(parts: Part[]): string {
  const text = (part: Part) => {
    if (typeof part === "string") return part;
    if ("href" in part) return part.text;
    return "name" in part ? part.name : part.at;
  };
  return parts.map(text).join("");
}

function retriesLeft(job: Job): string {
  if (job.retries === 1) return "1 retry left";
  return `${Math.max(0, job.retries)} retries left`;
}

/** What an element waits for. `now` is in epoch milliseconds. */
export function awaited(
  wait: Wait,
  job: Job | undefined,
  task: UserTask | undefined,
  now: number,
  model: ModelElement[] = [],
): Part[] {
  const { details } = wait;
  if (isAttached(wait))
    return attachedEvent(
      details,
      model.find((one) => one.id === details.eventId),
      now,
    );
  if (details.jobType === USER_TASK_JOB)
    return ["waits for a user to complete the task", ...taskLink(wait, details.jobKey)];
  switch (details.waitStateType) {
    case "JOB":
      return job
        ? awaitedJob(job, now)
        : ["waits for a worker of job type ", { name: details.jobType ?? "?" }];
    case "MESSAGE":
      return [
        "waits for message ",
        { name: details.messageName ?? "?" },
        ...(details.correlationKey
          ? [" with correlation key ", { name: details.correlationKey }]
          : []),
      ];
    case "TIMER":
      return awaitedTimer(details.dueDate, now);
    case "USER_TASK":
      return [...awaitedPerson(task), ...taskLink(wait, details.taskKey)];
    case "SIGNAL":
      return ["waits for signal ", { name: details.signalName ?? "?" }];
    case "CONDITION":
      return ["waits until ", { name: details.expression ?? "?" }];
    default:
      return [`waits for ${details.waitStateType.toLowerCase().replaceAll("_", " ")}`];
  }
}

/** The completion of the task leads back to the instance. */
const taskLink = ({ processInstanceKey: from }: Wait, key: string | undefined): Part[] =>
  key ? [" · ", { href: address(["tasks", key], { from }), text: "Open task" }] : [];

/** Whether this is a boundary event or an event subprocess: the element can complete without it. */
export function isAttached({ elementId, elementType, details }: Wait): boolean {
  const { waitStateType: type, eventId = elementId } = details;
  if (!elementType || !["TIMER", "MESSAGE", "SIGNAL", "CONDITION"].includes(type)) return false;
  if (elementType === "RECEIVE_TASK") return type !== "MESSAGE" || eventId !== elementId;
  return elementType !== "INTERMEDIATE_CATCH_EVENT" && elementType !== "EVENT_BASED_GATEWAY";
}

function attachedEvent(
  details: Wait["details"],
  event: ModelElement | undefined,
  now: number,
): Part[] {
  const name = event ? ` (${event.name}${event.isInterrupting ? "" : ", non-interrupting"})` : "";
  if (details.dueDate !== undefined) {
    const rest = details.dueDate - now;
    return [
      "time limit at ",
      { at: new Date(details.dueDate).toISOString() },
      name,
      rest > 0 ? `, in ${duration(whole(rest) || rest)}` : ", overdue",
    ];
  }
  return [
    event?.isInterrupting ? "can be interrupted by " : "also listens for ",
    `${details.waitStateType.toLowerCase()} `,
    { name: details.messageName ?? details.signalName ?? details.expression ?? "?" },
    ...(details.correlationKey ? [" with correlation key ", { name: details.correlationKey }] : []),
    name,
  ];
}

function awaitedJob(job: Job, now: number): Part[] {
  const failed: Part[] = job.errorMessage ? [`; last error: ${firstLine(job.errorMessage)}`] : [];
  const end: Part[] = [`, ${retriesLeft(job)}`, ...failed];
  if (job.deadline && Date.parse(job.deadline) > now) {
    const worker: Part[] = job.worker ? ["worker ", { name: job.worker }] : ["a worker"];
    return [...worker, " has job ", { name: job.type }, " until ", { at: job.deadline }, ...end];
  }
  if (job.retries <= 0) return ["job ", { name: job.type }, " has no retries left", ...failed];
  if (job.isPaused) return ["waits because job type ", { name: job.type }, " is paused", ...end];
  if (job.backoffEndTime)
    return ["job ", { name: job.type }, " backs off until ", { at: job.backoffEndTime }, ...end];
  // A worker that asks gets the job, so nobody has asked since the job last changed.
  const since = job.deadline ?? job.lastUpdateTime ?? job.creationTime;
  const idle = since ? now - Date.parse(since) : 0;
  const nobody = idle < 10_000 ? "" : `, not activated for ${duration(whole(idle))}`;
  return ["waits for a worker of job type ", { name: job.type }, nobody, ...end];
}

/** A duration without parts that change with every look. */
function whole(ms: number): number {
  return ms < 60_000 ? ms - (ms % 1000) : ms - (ms % 60_000);
}

function awaitedTimer(due: number | undefined, now: number): Part[] {
  if (due === undefined) return ["waits for a timer"];
  const at = new Date(due).toISOString();
  const rest = due - now;
  if (rest <= 0) return ["overdue since ", { at }];
  return ["waits until ", { at }, `, for another ${duration(whole(rest) || rest)}`];
}

function awaitedPerson(task: UserTask | undefined): Part[] {
  if (!task) return ["waits for a user to complete the task"];
  if (task.assignee) return ["waits for ", { name: task.assignee }, " to complete the task"];
  const candidates = [...task.candidateUsers, ...task.candidateGroups];
  if (candidates.length === 0) return ["waits for a user to claim the task"];
  return ["unassigned, candidates: ", { name: candidates.join(", ") }];
}

/** The first line of a message, which is what people read in a list. */
export function firstLine(message: string): string {
  const line = message.trim().split("\n", 1)[0] ?? "";
  return line.length > 200 ? `${line.slice(0, 200)}…` : line;
}

const advice: Record<string, string> = {
  JOB_NO_RETRIES: "The job has no retries left. Fix the error, then retry.",
  EXECUTION_LISTENER_NO_RETRIES:
    "The listener's job has no retries left. Fix the error, then retry.",
  TASK_LISTENER_NO_RETRIES: "The listener's job has no retries left. Fix the error, then retry.",
  AD_HOC_SUB_PROCESS_NO_RETRIES:
    "The ad-hoc subprocess's job has no retries left. Fix the error, then retry.",
  SECRET_RESOLUTION_ERROR: "A secret cannot be read. Add it to the gateways' secrets, then retry.",
  IO_MAPPING_ERROR:
    "An input or output mapping has no result. Correct the variables that it reads, then retry.",
  EXTRACT_VALUE_ERROR:
    "An expression has no usable value. Correct the variables that it reads, then retry.",
  CONDITION_ERROR:
    "No sequence flow can be taken. Correct the variables in the conditions, then retry.",
  UNHANDLED_ERROR_EVENT:
    "Nothing in the process catches this error. Move the token, or migrate to a version that catches it.",
  CALLED_ELEMENT_ERROR: "The called process cannot be started. Deploy it, then retry.",
  CALLED_DECISION_ERROR: "The decision cannot be evaluated. Deploy it, then retry.",
  DECISION_EVALUATION_ERROR:
    "The decision has no result. Correct its inputs, or deploy a corrected version, then retry.",
  FORM_NOT_FOUND: "The task's form is not deployed. Deploy it, then retry.",
  RESOURCE_NOT_FOUND: "A required resource is not deployed. Deploy it, then retry.",
  MESSAGE_SIZE_EXCEEDED: "The variables are too large. Make them smaller, then retry.",
};

/** What somebody can do about an incident. */
export function adviceFor({ errorType }: Pick<Incident, "errorType">): string {
  return advice[errorType] ?? "Fix the error, then retry.";
}

/** The id of the shape that stands for an element. An activation is within its sub-process. */
export function shapeOf({ elementId, type }: Pick<Element, "elementId" | "type">): string {
  return type === ACTIVATION ? elementId.replace(/#innerInstance$/, "") : elementId;
}

/** What an element is called. */
export function nameOf(element: Pick<Element, "elementId" | "elementName" | "type">): string {
  if (element.type === ACTIVATION) return typeInWords(ACTIVATION);
  return element.elementName || element.elementId;
}

/** The type of an element, as people say it: `service task`. */
export function typeInWords(type: string): string {
  if (type === "MULTI_INSTANCE_BODY") return "multi-instance";
  if (type === ACTIVATION) return "activation";
  return type.toLowerCase().replaceAll("_", " ");
}
