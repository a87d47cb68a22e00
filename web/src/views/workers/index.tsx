// Workers: for each job type, its backlog and who polls for it.

import { useState } from "preact/hooks";
import type { View } from "../../app.tsx";
import { containing } from "../../criteria.ts";
import { refine } from "../../router.ts";
import { textColumn } from "../../ui/cells.tsx";
import { useCriteria } from "../../ui/criteria.tsx";
import type { Sorting } from "../../ui/list.tsx";
import { type ListColumn, Listing } from "../../ui/listing.tsx";
import { number, Title } from "../../ui/parts.tsx";
import { Ago } from "../../ui/time.tsx";
import { type JobType, jobTypes, pageOf, REFRESH } from "./data.ts";
import { OneJobType } from "./job-type.tsx";
import { describeBackoff } from "./policy.ts";
import { Status, Warnings } from "./status.tsx";

const criteria = [containing("q", "Job type", "jobType")];

const link = ({ jobType }: JobType) => (
  <a href={pageOf(jobType)} title={jobType}>
    {jobType}
  </a>
);
const status = (item: JobType) => <Status of={item} />;
const oldest = (item: JobType) => <Ago at={item.oldestWaitingTime} />;
const workersOf = (item: JobType) =>
  [...new Set(item.pollers.map((one) => one.worker || "unnamed"))].join(", ");
const counts = (title: string, name: "waiting" | "activated" | "withIncident") => ({
  title,
  width: "96px",
  isNumber: true,
  value: (item: JobType) => item[name],
  cell: (item: JobType) => (
    <span class={item[name] ? undefined : "muted"}>{number(item[name])}</span>
  ),
});

const lastRequest = (item: JobType) =>
  item.pollers
    .map((one) => one.lastSeen)
    .sort()
    .at(-1);
const backoffOf = (item: JobType) => item.retryBackoff && describeBackoff(item.retryBackoff);

const columns: ListColumn<JobType>[] = [
  { title: "Job type", field: "jobType", cell: link, value: (item) => item.jobType },
  { title: "State", width: "132px", cell: status },
  { ...counts("Waiting", "waiting"), field: "waiting" },
  {
    title: "Oldest",
    width: "110px",
    field: "oldestWaitingTime",
    isTime: true,
    cell: oldest,
    value: (item) => item.oldestWaitingTime,
  },
  { ...counts("Activated", "activated"), field: "activated" },
  { ...counts("Incidents", "withIncident"), isMinor: true },
  { ...textColumn("Workers", workersOf), width: "12%" },
  {
    title: "Last request",
    width: "110px",
    isMinor: true,
    isTime: true,
    cell: (item) => <Ago at={lastRequest(item)} />,
    value: lastRequest,
  },
  { ...textColumn("Back-off", backoffOf), width: "10%", isMinor: true },
];

const Workers: View = ({ place: { query } }) => {
  const type = query.get("type");
  if (type) return <OneJobType key={type} type={type} phase={query.get("phase") ?? "WAITING"} />;
  return <All query={query} />;
};

function All({ query }: { query: URLSearchParams }) {
  const [warnings, setWarnings] = useState<string[]>();
  const filters = useCriteria(criteria, ["sort", "order"]);
  const field = query.get("sort");
  const sort: Sorting[] = field
    ? [{ field, order: query.get("order") === "ASC" ? "ASC" : "DESC" }]
    : [];
  return (
    <>
      <Title>Workers</Title>
      <Warnings of={warnings} />
      <Listing<JobType>
        noun="job types"
        filters={filters}
        source={async (asked, signal) => {
          const found = await jobTypes(asked, signal);
          setWarnings(found.warnings);
          return found;
        }}
        query={{ filter: filters.filter, sort }}
        refresh={REFRESH}
        itemKey={(item) => `${item.tenantId} ${item.jobType}`}
        columns={columns}
        brief={(item) => [
          link(item),
          status(item),
          `${number(item.waiting)} waiting · ${number(item.activated)} activated`,
          oldest(item),
        ]}
        sorting={sort[0]}
        onSort={(next) => refine({ sort: next.field, order: next.order })}
        hint="A type is listed if it has open jobs, a back-off, a pause, or a worker in the last hour."
      />
    </>
  );
}

export const workersView = { workers: Workers };
