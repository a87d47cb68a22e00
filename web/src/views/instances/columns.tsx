// The columns that a list of process instances can have, on the screen and in files.

import { textOf } from "../../json.ts";
import type { Field } from "../../table.ts";
import type { Brief, Column } from "../../ui/list.tsx";
import { InstanceState } from "../../ui/state.tsx";
import { duration, Time } from "../../ui/time.tsx";
import type { Word } from "../../words.ts";
import type { Instance, Wanted } from "./data.ts";

/** A column with its name in the address. */
export interface Known extends Column<Instance>, Field<Instance> {
  name: string;
  title: string;
  /** The heading in exported files, if it differs. */
  fileTitle?: string;
}

const none = <span class="muted">–</span>;
const stateOf = ({ state, hasIncident }: Instance) => {
  if (state === "ACTIVE") return hasIncident ? "incident" : "running";
  return state === "TERMINATED" ? "cancelled" : state.toLowerCase();
};
const lasted = ({ startDate, endDate }: Instance) =>
  (endDate ? Date.parse(endDate) : Date.now()) - Date.parse(startDate);

const link = (item: Instance) => (
  <a href={`/instances/${item.processInstanceKey}`} title={item.processDefinitionId}>
    {item.processDefinitionName || item.processDefinitionId}
    <span class="muted"> v{item.processDefinitionVersion}</span>
  </a>
);

export const brief = (item: Instance): Brief => [
  link(item),
  <InstanceState key="state" {...item} />,
  [
    item.businessId || item.processInstanceKey,
    ...Object.values(item.variables ?? {}),
    item.error ?? item.elements?.join(", "),
  ]
    .filter(Boolean)
    .join(" · "),
  <Time key="started" at={item.startDate} />,
];

/** All columns that have a fixed name. */
export const columns: readonly Known[] = [
  {
    name: "state",
    title: "State",
    width: "132px",
    field: "state",
    cell: (item) => <InstanceState {...item} />,
    value: stateOf,
  },
  {
    name: "process",
    title: "Process",
    isTitle: true,
    field: "processDefinitionId",
    cell: link,
    value: (item) => item.processDefinitionId,
  },
  {
    name: "version",
    title: "Version",
    width: "84px",
    isNumber: true,
    field: "processDefinitionVersion",
    cell: (item) => item.processDefinitionVersion,
    value: (item) => item.processDefinitionVersion,
  },
  {
    name: "key",
    title: "Key",
    width: "158px",
    isMinor: true,
    field: "processInstanceKey",
    cell: (item) => (
      <a class="key" href={`/instances/${item.processInstanceKey}`}>
        {item.processInstanceKey}
      </a>
    ),
    value: (item) => item.processInstanceKey,
  },
  {
    name: "business",
    title: "Business ID",
    field: "businessId",
    cell: (item) =>
      item.businessId ? <span title={item.businessId}>{item.businessId}</span> : none,
    value: (item) => item.businessId,
  },
  {
    name: "element",
    title: "Current element",
    cell: ({ elements = [] }) =>
      elements.length > 0 ? <span title={elements.join(", ")}>{elements.join(", ")}</span> : none,
    value: (item) => item.elements?.join(", "),
  },
  {
    name: "error",
    title: "Error",
    width: "22%",
    cell: ({ error, hasIncident, endDate }) => {
      if (error) return <span title={error}>{error}</span>;
      return hasIncident && !endDate ? <span class="muted">In a called instance</span> : none;
    },
    value: (item) => item.error,
  },
  {
    name: "started",
    title: "Started",
    width: "132px",
    field: "startDate",
    cell: (item) => <Time at={item.startDate} />,
    value: (item) => item.startDate,
    isTime: true,
  },
  {
    name: "ended",
    title: "Ended",
    width: "132px",
    field: "endDate",
    isMinor: true,
    cell: (item) => <Time at={item.endDate} />,
    value: (item) => item.endDate,
    isTime: true,
  },
  {
    name: "duration",
    title: "Duration",
    fileTitle: "Duration (s)",
    width: "112px",
    isNumber: true,
    isMinor: true,
    cell: (item) => duration(lasted(item)),
    value: (item) => (lasted(item) / 1000).toFixed(3),
  },
  {
    name: "tags",
    title: "Tags",
    cell: (item) => item.tags.join(", ") || none,
    value: (item) => item.tags.join(", "),
  },
  {
    name: "parent",
    title: "Parent instance",
    width: "158px",
    field: "parentProcessInstanceKey",
    cell: (item) =>
      item.parentProcessInstanceKey ? (
        <a class="key" href={`/instances/${item.parentProcessInstanceKey}`}>
          {item.parentProcessInstanceKey}
        </a>
      ) : (
        none
      ),
    value: (item) => item.parentProcessInstanceKey,
  },
];

/** The column of a variable. */
function ofVariable(variable: string): Known {
  const value = (item: Instance) => item.variables?.[variable];
  return {
    name: `=${variable}`,
    title: variable,
    cell: (item) => {
      const text = value(item);
      return text === undefined ? none : <code title={text}>{text}</code>;
    },
    value: (item) => textOf(value(item)),
  };
}

/** The names of the columns in the address, or those that fit the filter. */
export function chosen(query: URLSearchParams, words: readonly Word[]): string[] {
  const given = query.get("columns");
  if (given) return given.split(",").filter(Boolean);
  const has = (name: string, ...values: string[]) =>
    words.some(
      (word) => word.name === name && (values.length === 0 || values.includes(word.value)),
    );
  const isStuck = has("state", "stuck", "incident") || has("cause") || has("error");
  const variables = words
    .filter((word) => word.name === "variable")
    .map((word) => `=${word.value.split(/!=|[.<>=]/)[0]}`)
    .filter((name) => name !== "=*");
  return [
    "state",
    "process",
    "key",
    "business",
    "element",
    ...new Set(variables),
    ...(has("tag") ? ["tags"] : []),
    ...(isStuck ? ["error"] : []),
    "started",
    ...(isStuck ? [] : ["duration"]),
  ];
}

/** The room that a column without a width needs at least. */
const ROOM = 150;

/** The room that these columns need, with that for choosing rows. */
export const roomFor = (shown: readonly Known[]) =>
  shown.reduce(
    (sum, { width = "" }) => sum + (width.endsWith("px") ? parseInt(width, 10) : ROOM),
    40,
  );

/** The columns with these names; unknown names are left out. */
export function columnsOf(names: readonly string[]): Known[] {
  return names.flatMap((name) =>
    name.startsWith("=")
      ? ofVariable(name.slice(1))
      : (columns.find((column) => column.name === name) ?? []),
  );
}

/** What these columns need besides the instances. */
export function wantedBy(names: readonly string[]): Wanted {
  const variables = names.filter((name) => name.startsWith("=")).map((name) => name.slice(1));
  return { variables, errors: names.includes("error"), elements: names.includes("element") };
}
