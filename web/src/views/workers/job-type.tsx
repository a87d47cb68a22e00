// One job type: its workers, its retry back-off and its open jobs.

import { search } from "../../api/client.ts";
import { useLoaded } from "../../live.ts";
import { refine } from "../../router.ts";
import { InstanceLink, Text } from "../../ui/cells.tsx";
import { Head } from "../../ui/head.tsx";
import { List } from "../../ui/list.tsx";
import { counted, Empty, Failure, number, Title } from "../../ui/parts.tsx";
import { Ago } from "../../ui/time.tsx";
import type { Job } from "../instance/data.ts";
import { RetryBackoff } from "./backoff.tsx";
import { type JobType, jobTypes, type Poller, REFRESH } from "./data.ts";
import { Status, Warnings } from "./status.tsx";

const phases = [
  ["WAITING", "Waiting", "waiting"],
  ["ACTIVATED", "Activated", "activated"],
  ["BACKING_OFF", "Backing off", "backingOff"],
  ["INCIDENT", "With incident", "withIncident"],
  ["SUSPENDED", "Suspended", "suspended"],
] as const;

export function OneJobType({ type, phase }: { type: string; phase: string }) {
  const { data, error } = useLoaded(
    (signal) => jobTypes({ filter: { jobType: type } }, signal),
    [type],
    REFRESH,
  );
  const item = data?.items[0];
  return (
    <>
      <Title name={type} trail={<a href="/workers">Workers</a>}>
        {type} {item && <Status of={item} />}
      </Title>
      <Failure error={error} />
      <Warnings of={data?.warnings} />
      {!data && !error && <p class="muted">Loading…</p>}
      {item?.pause && (
        <p class="notice">
          This job type was paused <Ago at={item.pause.since} /> in{" "}
          {item.pause.isGlobal ? "all tenants" : "this tenant"}. No worker gets its jobs until it is
          resumed with <code>skep workers resume</code>.
        </p>
      )}
      {item?.isUnattended && (
        <p class="notice">
          {counted(item.waiting, "job waits", "jobs wait")}, and the oldest was created{" "}
          <Ago at={item.oldestWaitingTime} />. Start a worker for exactly this type, or complete a
          job by hand on the page of its instance.
        </p>
      )}
      {data && (
        <>
          <div class="columns">
            <Pollers of={item?.pollers ?? []} />
            <RetryBackoff type={type} policy={item?.retryBackoff ?? null} />
          </div>
          <Jobs type={type} phase={phase} counts={item} />
        </>
      )}
    </>
  );
}

function Pollers({ of }: { of: Poller[] }) {
  return (
    <section class="panel pollers" aria-labelledby="pollers">
      <header>
        <h2 id="pollers">Workers</h2>
      </header>
      {of.length === 0 ? (
        <Empty title="No worker was seen in the last hour." />
      ) : (
        <table class="cards">
          <Head of={["Worker", "Connection", "Last request"]} />
          <tbody>
            {of.map((one, index) => (
              <tr key={index}>
                <td class="card-title">
                  {one.worker || "unnamed"}{" "}
                  {one.callerId && <span class="muted">as {one.callerId}</span>}
                </td>
                <td data-label="Connection">
                  {one.isStream ? "Streaming" : "Polling"}, {number(one.openRequests)} open
                </td>
                <td data-label="Last request">
                  <Ago at={one.lastSeen} />
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}

type OpenJob = Job & { processInstanceKey: string; processDefinitionId: string };

const instance = (job: OpenJob) => <InstanceLink of={job.processInstanceKey} />;
const created = (job: OpenJob) => <Ago at={job.creationTime} />;

function Jobs({
  type,
  phase,
  counts,
}: {
  type: string;
  phase: string;
  counts: JobType | undefined;
}) {
  return (
    <section class="panel" aria-labelledby="jobs">
      <header>
        <h2 id="jobs">Open jobs</h2>
        <div class="choice" role="group" aria-label="Phase">
          {phases.map(([value, label, field]) => (
            <button
              key={value}
              type="button"
              aria-pressed={value === phase}
              onClick={() => refine({ phase: value })}
            >
              {label} <span class="muted">{number(counts?.[field] ?? 0)}</span>
            </button>
          ))}
        </div>
      </header>
      <List<OpenJob>
        name="Open jobs"
        inputs={[type, phase]}
        refresh={REFRESH}
        load={(page, signal) => search("/jobs", { filter: { type, phase }, page }, signal)}
        itemKey={(job) => job.jobKey}
        columns={[
          { title: "Instance", width: "164px", cell: instance },
          { title: "Process", cell: (job) => <Text of={job.processDefinitionId} /> },
          { title: "Element", cell: (job) => <Text of={job.elementId} /> },
          { title: "Worker", isMinor: true, cell: (job) => <Text of={job.worker} /> },
          { title: "Last error", cell: (job) => <Text of={job.errorMessage} /> },
          { title: "Retries", width: "80px", isNumber: true, cell: (job) => job.retries },
          { title: "Created", width: "120px", cell: created },
        ]}
        brief={(job) => [
          instance(job),
          counted(job.retries, "retry", "retries"),
          job.errorMessage || job.processDefinitionId,
          created(job),
        ]}
        empty={<Empty title="No jobs in this phase." />}
      />
    </section>
  );
}
