// Whether anybody works on a job type.

import { State } from "../../ui/state.tsx";
import { USER_TASK_JOB } from "../instance/phrases.ts";
import type { JobType } from "./data.ts";

export function Status({ of }: { of: JobType }) {
  if (of.pause) return <State kind="stuck">Paused</State>;
  if (of.isUnattended) return <State kind="stuck">No worker</State>;
  if (of.jobType === USER_TASK_JOB) return <State kind="waiting">User tasks</State>;
  if (of.activated > 0) return <State kind="running">Working</State>;
  if (of.pollers.some((one) => one.openRequests > 0)) return <State kind="done">Connected</State>;
  if (of.backingOff > 0) return <State kind="waiting">Backing off</State>;
  return of.waiting > 0 ? <State kind="waiting">Waiting</State> : <State kind="ended">Idle</State>;
}

export const Warnings = ({ of }: { of: string[] | undefined }) =>
  of?.length ? <p class="notice">{of.join(" ")}</p> : null;
