// Batch operations: what was changed for many at once, by whom, and how far it is.

import type { View } from "../../app.tsx";
import { refine } from "../../router.ts";
import type { Field } from "../../table.ts";
import { textColumn } from "../../ui/cells.tsx";
import type { Column } from "../../ui/list.tsx";
import { Listing } from "../../ui/listing.tsx";
import { number, Title } from "../../ui/parts.tsx";
import { Ago } from "../../ui/time.tsx";
import { failuresOf, nameOf, OPERATIONS, type Operation } from "./data.ts";
import { Description } from "./description.tsx";
import { describeFilter } from "./filter.ts";
import { OneOperation } from "./operation.tsx";
import { OperationState, Progress } from "./state.tsx";

/** The width in pixels that the columns need. */
const ROOM = 1000;

const columns: (Column<Operation> & Field<Operation>)[] = [
  {
    title: "Operation",
    width: "160px",
    cell: (item) => <a href={`/operations/${item.batchOperationKey}`}>{nameOf(item)}</a>,
    value: (item) => nameOf(item),
  },
  {
    ...textColumn("Process", (item: Operation) => item.processDefinitionIds?.join(", ")),
    width: "130px",
  },
  {
    title: "Filter",
    isMinor: true,
    cell: (item) => <Description operation={item} />,
    value: (item) => describeFilter(item.filter),
  },
  {
    title: "State",
    width: "180px",
    cell: (item) => <OperationState operation={item} />,
    value: (item) => item.state.toLowerCase(),
  },
  {
    title: "Items",
    width: "130px",
    isNumber: true,
    cell: (item) => <Progress operation={item} />,
    value: (item) => item.operationsTotalCount,
  },
  {
    title: "Failed",
    width: "80px",
    isNumber: true,
    cell: (item) => number(failuresOf(item)),
    value: failuresOf,
  },
  { ...textColumn("User", (item: Operation) => item.actorId), width: "100px" },
  {
    title: "Started",
    width: "116px",
    field: "startDate",
    isTime: true,
    cell: (item) => <Ago at={item.startDate} />,
    value: (item) => item.startDate,
  },
];

const Operations: View = ({ place }) => {
  const [, key] = place.path;
  if (key) return <OneOperation key={key} of={key} />;
  const isAscending = place.query.get("sort") === "startDate";
  const sorting = { field: "startDate", order: isAscending ? "ASC" : "DESC" } as const;
  return (
    <>
      <Title>Batch operations</Title>
      <Listing<Operation>
        noun="batch operations"
        source={OPERATIONS}
        query={{ sort: [sorting] }}
        itemKey={(item) => item.batchOperationKey}
        columns={columns}
        fields={[...columns, { title: "Key", value: (item) => item.batchOperationKey }]}
        room={ROOM}
        sorting={sorting}
        onSort={({ order }) => refine({ sort: order === "ASC" ? "startDate" : undefined })}
        hint={
          <>
            Retries, cancellations, moves and migrations of <a href="/instances">instances</a> are
            listed here, with their results.
          </>
        }
      />
    </>
  );
};

export const operationViews = { operations: Operations };
