// Workers: for each job type, its backlog and who polls for it.

import { useState } from "preact/hooks";
import type { View } from "../../app.tsx";
import { containing } from "../../criteria.ts";
import { refine } from "../../router.ts";
import { Text } from "../../ui/cells.tsx";
import { Filtered } from "../../ui/criteria.tsx";
import { type Column, List, type Sorting } from "../../ui/list.tsx";
import { Empty, number, Title } from "../../ui/parts.tsx";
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
  cell: (item: JobType) => (
    <span class={item[name] ? undefined : "muted"}>{number(item[name])}</span>
  ),
});

const columns: Column<JobType>[] = [
  { title: "Job type", field: "jobType", cell: link },
  { title: "State", width: "132px", cell: status },
  { ...counts("Waiting", "waiting"), field: "waiting" },
  { title: "Oldest", width: "110px", field: "oldestWaitingTime", cell: oldest },
  { ...counts("Activated", "activated"), field: "activated" },
  { ...counts("Incidents", "withIncident"), isMinor: true },
  { title: "Workers", width: "12%", cell: (item) => <Text of={workersOf(item)} /> },
  {
    title: "Last request",
    width: "110px",
    isMinor: true,
    cell: (item) => (
      <Ago
        at={item.pollers
          .map((one) => one.lastSeen)
          .sort()
          .at(-1)}
      />
    ),
  },
  {
    title: "Back-off",
    width: "10%",
    isMinor: true,
    cell: (item) => <Text of={item.retryBackoff && describeBackoff(item.retryBackoff)} />,
  },
];

const Workers: View = ({ place: { query } }) => {
  const [warnings, setWarnings] = useState<string[]>();
  const type = query.get("type");
  if (type) return <OneJobType key={type} type={type} phase={query.get("phase") ?? "WAITING"} />;
  const field = query.get("sort");
  const sort: Sorting[] = field
    ? [{ field, order: query.get("order") === "ASC" ? "ASC" : "DESC" }]
    : [];
  return (
    <>
      <Title>Workers</Title>
      <Warnings of={warnings} />
      <section class="panel">
        <Filtered criteria={criteria} others={["sort", "order"]}>
          {(filter, isFiltered) => (
            <List<JobType>
              name="Job types"
              inputs={[filter, sort]}
              refresh={REFRESH}
              load={async (page, signal) => {
                const found = await jobTypes({ filter, sort, page }, signal);
                setWarnings(found.warnings);
                return found;
              }}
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
              empty={
                <Empty title={isFiltered ? "No job type matches the filter." : "No job types yet."}>
                  A type is listed if it has open jobs, a back-off, or a worker in the last hour.
                </Empty>
              }
            />
          )}
        </Filtered>
      </section>
    </>
  );
};

export const workersView = { workers: Workers };
