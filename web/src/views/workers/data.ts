// Job types with their backlog, workers and retry back-off.

import { call, type Page, type Search } from "../../api/client.ts";
import { address } from "../../router.ts";
import type { Backoff } from "./policy.ts";

export interface Poller {
  worker: string;
  callerId: string | null;
  isStream: boolean;
  openRequests: number;
  lastSeen: string;
}

export interface JobType {
  jobType: string;
  tenantId: string;
  waiting: number;
  activated: number;
  backingOff: number;
  withIncident: number;
  suspended: number;
  oldestWaitingTime: string | null;
  processDefinitionIds: string[];
  isUnattended: boolean;
  pollers: Poller[];
  retryBackoff: Backoff | null;
  /** Absent in earlier releases. */
  pause?: { since: string; isGlobal: boolean } | null;
}

/** A worker that starts or stops polling announces no change. */
export const REFRESH = { pause: 2000, every: 5000 };

export const jobTypes = (body: Search, signal: AbortSignal) =>
  call<Page<JobType> & { warnings: string[] }>("POST", "/job-types/search", { body, signal });

/** A job type can be any text, including `..`, so it is not part of the path. */
export const pageOf = (type: string) => address(["workers"], { type });
