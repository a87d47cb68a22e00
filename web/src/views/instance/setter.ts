// Says who gave a command, and finds out who has set the value of a variable. Records of one command
// have the same time, so the command or the completed job of that moment has set it. Knows no browser.

import type { Job } from "./data.ts";

export interface Command {
  timestamp: string;
  actorId: string | null;
  entityType: string;
  operationType: string;
}

/** Who gave a command, as people say it. The index knows this of batch operations alone. */
export function actorOf(command: { actorId: string | null; actorType: string }): string {
  if (command.actorId) return command.actorId;
  if (command.actorType === "CLIENT") return "API client";
  return command.actorType === "ANONYMOUS" ? "Anonymous" : "Not recorded";
}

/** Who set a value at this moment, if there is only one who can have. */
export function setterOf(
  at: string,
  commands: Command[],
  jobs: Job[],
  nameOf: (element: string) => string,
): string | undefined {
  const moment = Date.parse(at);
  const given = commands.filter((one) => Date.parse(one.timestamp) === moment);
  const done = jobs.filter((job) => job.endTime && Date.parse(job.endTime) === moment);
  if (given.length + done.length !== 1) return undefined;
  const [command] = given;
  if (command) {
    const isStart = command.entityType === "PROCESS_INSTANCE" && command.operationType === "CREATE";
    const who = command.actorId ? ` by ${command.actorId}` : "";
    return isStart ? `at the start${who}` : `manually${who}`;
  }
  const job = done[0];
  return (
    job && `by ${nameOf(job.elementId ?? job.type)}${job.worker ? `, worker ${job.worker}` : ""}`
  );
}
