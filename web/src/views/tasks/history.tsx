// Who has done what with a task, from its audit log.

import { useLoaded } from "../../live.ts";
import { Failure, Loading } from "../../ui/parts.tsx";
import { Time } from "../../ui/time.tsx";
import { type AuditEntry, auditLog } from "./data.ts";
import type { Task } from "./task.ts";

const OPERATIONS: Record<string, [done: string, rejected: string]> = {
  ASSIGN: ["Assigned", "Assignment rejected"],
  UNASSIGN: ["Unassigned", "Unassignment rejected"],
  UPDATE: ["Updated", "Update rejected"],
  COMPLETE: ["Completed", "Completion rejected"],
};

function describe({ operationType, result, relatedEntityKey, actorId }: AuditEntry): string {
  const [done, rejected] = OPERATIONS[operationType] ?? [
    operationType,
    `${operationType} rejected`,
  ];
  if (result !== "SUCCESS") return actorId ? `${rejected} (requested by ${actorId})` : rejected;
  return `${done}${relatedEntityKey ? ` to ${relatedEntityKey}` : ""}${actorId ? ` by ${actorId}` : ""}`;
}

export function History({ task }: { task: Task }) {
  const { data: log, error } = useLoaded((signal) => auditLog(task, signal), []);
  if (!log) return error ? <Failure error={error} /> : <Loading what="the history" />;
  const row = (key: string, at: string | null, text: string) => (
    <li key={key}>
      <Time at={at} /> <span>{text}</span>
    </li>
  );
  const isLogged = log.some((one) => one.operationType === "COMPLETE" && one.result === "SUCCESS");
  return (
    <div class="inside">
      <Failure error={error} />
      <ol class="task-history" aria-label="History">
        {row("start", task.creationDate, "Created")}
        {log.map((entry) => row(entry.auditLogKey, entry.timestamp, describe(entry)))}
        {task.state === "COMPLETED" && !isLogged && row("end", task.completionDate, "Completed")}
        {task.state === "CANCELED" && row("end", task.completionDate, "Cancelled")}
      </ol>
    </div>
  );
}
