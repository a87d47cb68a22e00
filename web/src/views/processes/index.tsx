// Processes: what is deployed, with how much of it runs and is stuck.

import { mayOpen } from "../../access/views.ts";
import { call, type Page } from "../../api/client.ts";
import type { View } from "../../app.tsx";
import { useLoaded } from "../../live.ts";
import { address } from "../../router.ts";
import type { Field } from "../../table.ts";
import type { Column } from "../../ui/list.tsx";
import { Listing } from "../../ui/listing.tsx";
import { Failure, Title } from "../../ui/parts.tsx";
import { DeployButton } from "../deploy/button.tsx";
import { useLatestVersions } from "../latest-versions.tsx";
import { Count, openStates } from "./count.tsx";
import { type Definition, nameOf, type Running } from "./data.ts";
import { Process } from "./process.tsx";

const Processes: View = ({ place }) => {
  const id = place.path[1];
  if (id) return <Process key={id} id={id} query={place.query} />;
  return <All query={place.query} />;
};

const DEFINITIONS = "/process-definitions";

function All({ query }: { query: URLSearchParams }) {
  const list = useLatestVersions<Definition>(query, DEFINITIONS, "processDefinitionId");
  const running = useLoaded(async (signal) => {
    const body = { page: { limit: 10_000 } };
    const path = "/process-definitions/statistics/process-instances";
    const { items } = await call<Page<Running>>("POST", path, { body, signal });
    return new Map(items.map((item) => [item.processDefinitionId, item]));
  }, []);
  const columns: (Column<Definition> & Field<Definition>)[] = [
    {
      title: "Process",
      field: "name",
      cell: (item) => <a href={address(["processes", item.processDefinitionId])}>{nameOf(item)}</a>,
      value: nameOf,
    },
    {
      title: "Process ID",
      field: "processDefinitionId",
      cell: (item) => <code>{item.processDefinitionId}</code>,
      value: (item) => item.processDefinitionId,
    },
    {
      title: "Version",
      width: "90px",
      isNumber: true,
      cell: (item) => item.version,
      value: (item) => item.version,
    },
    ...openStates.map(({ title, state, count }) => {
      const value = (item: Definition) => count(running.data?.get(item.processDefinitionId));
      const cell = (item: Definition) =>
        running.data ? (
          <Count value={value(item)} scope={{ process: item.processDefinitionId }} state={state} />
        ) : (
          "–"
        );
      return { title, width: "120px", isNumber: true, cell, value };
    }),
  ];
  return (
    <>
      <Title actions={<DeployButton />}>Processes</Title>
      <Failure error={running.error} />
      <Listing<Definition>
        noun="processes"
        {...list}
        itemKey={(item) => item.processDefinitionKey}
        columns={columns}
        // The numbers come apart from the list, and the file has them, too.
        fields={!!running.data && columns}
        empty="No process is deployed yet."
        hint={
          mayOpen("deploy") && (
            <p>
              Drop a BPMN file anywhere on this page, or <a href="/deploy">choose one</a>.
            </p>
          )
        }
      />
    </>
  );
}

export const processesView = { processes: Processes };
