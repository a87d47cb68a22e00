// Describes the filter of a batch operation. It can come from any client, so unknown fields and
// operators are shown under their API names.

const labels = new Map([
  ["processDefinitionId", "process"],
  ["processDefinitionVersion", "version"],
  ["processInstanceKey", "key"],
  ["parentProcessInstanceKey", "parent"],
  ["tenantId", "tenant"],
  ["elementId", "element"],
  ["incidentCause", "cause"],
  ["$ilike", "like"],
  ["$matches", "matches"],
  ["$notMatches", "does not match"],
  ["$eq", "="],
  ["$neq", "≠"],
  ["$gt", ">"],
  ["$gte", "≥"],
  ["$lt", "<"],
  ["$lte", "≤"],
]);

/** Values of a list that are spelled out. */
const LISTED = 3;
/** The index replaces the whole condition on a hidden variable, including its operator. */
const HIDDEN = '"***"';

const label = (name: string) =>
  labels.get(name) ?? name.replace("$", "").replace(/[A-Z]/g, " $&").toLowerCase();
const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value);

function text(value: unknown): string {
  if (!Array.isArray(value)) return isObject(value) ? JSON.stringify(value) : String(value);
  const more = value.length > LISTED ? ` and ${value.length - LISTED} more` : "";
  return `(${value.slice(0, LISTED).map(text).join(", ")}${more})`;
}

function comparisons(name: string, condition: unknown): string[] {
  if (condition === HIDDEN) return [`${name} (condition hidden)`];
  return Object.entries(isObject(condition) ? condition : { $eq: condition }).map(
    ([operator, value]) => {
      if (operator === "$exists") return `${name} is ${value ? "set" : "not set"}`;
      return value === true && operator === "$eq"
        ? name
        : `${name} ${label(operator)} ${text(value)}`;
    },
  );
}

/** The length of a list of keys. Of a long list, the index records only that. */
function keyCount(condition: unknown): number {
  if (!isObject(condition) || Object.keys(condition).length > 1) return 0;
  return Array.isArray(condition.$in) ? condition.$in.length : Number(condition.$count ?? 0);
}

/** The conditions of a filter, such as `process = order`. */
function conditionsOf(filter: Record<string, unknown>): string[] {
  return Object.entries(filter).flatMap(([field, condition]) => {
    if (condition === null) return [];
    const selected = ["processInstanceKey", "timerKey"].includes(field) && keyCount(condition);
    if (selected) return `${selected.toLocaleString()} selected by key`;
    if (!Array.isArray(condition) || !condition.every(isObject))
      return comparisons(label(field), condition);
    if (field === "variables")
      return condition.flatMap(({ name, path, value }) => comparisons(String(name ?? path), value));
    if (field !== "$or") return condition.flatMap(conditionsOf);
    return condition.map((one) => `(${conditionsOf(one).join(", ")})`).join(" or ") || [];
  });
}

export function describeFilter(filter: Record<string, unknown> | null | undefined): string {
  return filter
    ? [...new Set(conditionsOf(filter))].join(" · ") || "All instances"
    : "Not recorded";
}
