// The audit log: who has changed what. It spans tenants, since identity changes have none.

import { rights } from "../access/rights.ts";
import { mayOpen } from "../access/views.ts";
import type { View } from "../app.tsx";
import { byKey, containing, enumLabel, matching, oneOf, period } from "../criteria.ts";
import { InstanceLink, textColumn } from "../ui/cells.tsx";
import { useCriteria } from "../ui/criteria.tsx";
import { type ListColumn, Listing } from "../ui/listing.tsx";
import { Title } from "../ui/parts.tsx";
import { State } from "../ui/state.tsx";
import { Time } from "../ui/time.tsx";
import { actorOf } from "./instance/setter.ts";

interface Entry {
  auditLogKey: string;
  timestamp: string;
  operationType: string;
  entityType: string;
  entityKey: string;
  entityDescription: string | null;
  relatedEntityKey: string | null;
  result: string;
  actorId: string | null;
  actorType: string;
  tenantId: string | null;
  processDefinitionId: string | null;
  processInstanceKey: string | null;
  decisionDefinitionId: string | null;
  batchOperationKey: string | null;
  batchOperationType: string | null;
  action?: string | null;
  abandonedTimeline?: number | null;
}

const PATH = "/audit-logs";
const OPERATIONS =
  "ASSIGN CANCEL COMPLETE CREATE DELETE EVALUATE MIGRATE MODIFY RESOLVE RESUME SUSPEND UNASSIGN UPDATE";
const ENTITIES =
  "AUTHORIZATION BATCH CLIENT DECISION GROUP INCIDENT JOB MAPPING_RULE PROCESS_INSTANCE RESOURCE ROLE TENANT USER USER_TASK VARIABLE";

const criteria = [
  containing("actor", "Actor", "actorId"),
  oneOf("operation", "Operation", "operationType", OPERATIONS.split(" ")),
  oneOf("entity", "Object type", "entityType", ENTITIES.split(" ")),
  {
    ...oneOf("result", "Result", "result", ["SUCCESS", "FAIL"]),
    options: { SUCCESS: "Accepted", FAIL: "Rejected" },
  },
  containing("description", "Description", "entityDescription"),
  byKey("instance", "Instance key", "processInstanceKey"),
  ...period("Recorded", "timestamp"),
];

const operationOf = (entry: Entry) =>
  enumLabel(entry.action ?? `${entry.operationType}_${entry.entityType}`);
const objectOf = (entry: Entry) =>
  [
    entry.processDefinitionId ?? entry.decisionDefinitionId,
    entry.entityType === "BATCH" && enumLabel(entry.batchOperationType ?? ""),
    entry.entityDescription,
    entry.relatedEntityKey,
    entry.abandonedTimeline && `on abandoned timeline ${entry.abandonedTimeline}`,
  ]
    .filter(Boolean)
    .join(" · ") || entry.entityKey;

function Operation({ entry }: { entry: Entry }) {
  const { processInstanceKey: instance, batchOperationKey: batch } = entry;
  const href =
    (batch && mayOpen("operations") && `/operations/${batch}`) ||
    (instance && mayOpen("instances") && `/instances/${instance}`);
  return href ? <a href={href}>{operationOf(entry)}</a> : <span>{operationOf(entry)}</span>;
}

const rejection = (entry: Entry) => entry.result === "FAIL" && <State kind="stuck">Rejected</State>;
const time = (entry: Entry) => <Time at={entry.timestamp} />;
const text = textColumn<Entry>;

const columns = (): ListColumn<Entry>[] => [
  { title: "Time", width: "140px", cell: time, value: (entry) => entry.timestamp, isTime: true },
  { ...text("Actor", actorOf), width: "12%" },
  {
    title: "Operation",
    width: "20%",
    cell: (entry) => <Operation entry={entry} />,
    value: operationOf,
  },
  text("Object", objectOf),
  ...(rights().tenants ? [{ ...text("Tenant", (entry) => entry.tenantId), width: "10%" }] : []),
  {
    title: "Instance",
    width: "158px",
    isMinor: true,
    cell: (entry) => <InstanceLink of={entry.processInstanceKey} />,
    value: (entry) => entry.processInstanceKey,
  },
  {
    title: "Result",
    width: "124px",
    cell: (entry) => rejection(entry) || "Accepted",
    value: (entry) => entry.result,
  },
];

const Audit: View = () => {
  const filters = useCriteria(
    rights().tenants ? [...criteria, matching("in", "Tenant ID", "tenantId")] : criteria,
  );
  return (
    <>
      <Title>Audit log</Title>
      <Listing<Entry>
        noun="audit log entries"
        filters={filters}
        source={PATH}
        query={{ filter: filters.filter, sort: [{ field: "timestamp", order: "DESC" }] }}
        itemKey={(entry) => entry.auditLogKey}
        columns={columns()}
        brief={(entry) => [
          <Operation key="operation" entry={entry} />,
          rejection(entry),
          [entry.actorId, objectOf(entry)].filter(Boolean).join(" · "),
          time(entry),
        ]}
      />
    </>
  );
};

export const auditView = { audit: Audit };
