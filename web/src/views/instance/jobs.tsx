// The jobs of an instance, with each failed attempt and its error.

import { useState } from "preact/hooks";
import { search } from "../../api/client.ts";
import { useLoaded } from "../../live.ts";
import { Head } from "../../ui/head.tsx";
import { Empty, Failure } from "../../ui/parts.tsx";
import type { Kind } from "../../ui/shapes.ts";
import { State } from "../../ui/state.tsx";
import { Time } from "../../ui/time.tsx";
import type { Job } from "./data.ts";
import type { Scoped } from "./details.tsx";
import { USER_TASK_JOB } from "./phrases.ts";
import { Rewound } from "./rewound.tsx";
import { Took } from "./took.tsx";

const PAGE = 50;

interface Attempt {
  jobKey: string;
  state: string;
  worker: string;
  retries: number;
  errorCode: string | null;
  errorMessage: string | null;
  endTime: string;
}

/** How a job is. */
export function stateOf(job: Job, now: number): [Kind, string] {
  if (job.state === "COMPLETED") return ["done", "Completed"];
  if (job.state === "CANCELED") return ["ended", "Cancelled"];
  if (job.state === "ERROR_THROWN") return ["ended", `Error ${job.errorCode ?? ""}`.trim()];
  if (job.deadline && Date.parse(job.deadline) > now) return ["running", "Activated"];
  if (job.retries <= 0) return ["stuck", "No retries left"];
  return ["running", job.type === USER_TASK_JOB ? "Awaiting user" : "Awaiting worker"];
}

export function Jobs({ instance, at, nameOf }: Scoped) {
  const [limit, setLimit] = useState(PAGE);
  const key = instance.processInstanceKey;
  const { data, error } = useLoaded(
    async (signal) => {
      const filter = { processInstanceKey: key, ...(at ? { elementInstanceKey: at } : {}) };
      const sort = [{ field: "jobKey", order: "DESC" as const }];
      const jobs = await search<Job>("/jobs", { filter, sort, page: { limit } }, signal);
      const keys = jobs.items.map((job) => job.jobKey);
      const attempts = keys.length > 0 ? await attemptsAt(keys, signal) : [];
      return { jobs, attempts };
    },
    [key, at, limit],
  );
  if (!data) return <Failure error={error} />;
  const { jobs, attempts } = data;
  if (jobs.items.length === 0) return <Empty title="No jobs." />;
  return (
    <>
      <table class="jobs cards">
        <Head of={["Element and job type", "State", { name: "Duration", kind: "number" }]} />
        {jobs.items.map((job) => (
          <tbody key={job.jobKey}>
            <Line job={job} nameOf={nameOf} />
            {attempts
              .filter((attempt) => attempt.jobKey === job.jobKey)
              .map((attempt) => (
                <Failed key={attempt.endTime} attempt={attempt} />
              ))}
          </tbody>
        ))}
      </table>
      {jobs.page.totalItems > jobs.items.length && (
        <p class="more">
          <button type="button" onClick={() => setLimit(limit + 2 * PAGE)}>
            Show earlier jobs
          </button>
        </p>
      )}
    </>
  );
}

async function attemptsAt(jobs: string[], signal: AbortSignal): Promise<Attempt[]> {
  const query = {
    filter: { jobKey: { $in: jobs } },
    sort: [{ field: "endTime", order: "DESC" as const }],
    page: { limit: 500 },
  };
  // A broker of the release before does not tell them.
  return search<Attempt>("/job-attempts", query, signal).then(
    (page) => page.items,
    () => [],
  );
}

function Line({ job, nameOf }: { job: Job; nameOf: Scoped["nameOf"] }) {
  const [kind, word] = stateOf(job, Date.now());
  return (
    <tr>
      <td>
        {nameOf(job.elementId ?? "")}
        <small class="muted">
          <code>{job.type}</code>
        </small>
      </td>
      <td data-label="State">
        <State kind={kind}>{word}</State>
        <Rewound state={job.rewindState} />
        {job.worker && <small class="muted">Worker: {job.worker}</small>}
      </td>
      <td class="number" data-label="Duration">
        {job.creationTime ? <Took from={job.creationTime} to={job.endTime} /> : "–"}
      </td>
    </tr>
  );
}

function Failed({ attempt }: { attempt: Attempt }) {
  const what = {
    TIMED_OUT: "Timed out",
    ERROR_THROWN: `Threw ${attempt.errorCode ?? "an error"}`,
  };
  return (
    <tr class="attempt">
      <td colSpan={3}>
        <strong>{what[attempt.state as keyof typeof what] ?? "Failed"}</strong>{" "}
        <Time at={attempt.endTime} />
        {attempt.worker && ` on worker ${attempt.worker}`}
        {attempt.errorMessage && <span class="message">{attempt.errorMessage}</span>}
      </td>
    </tr>
  );
}
