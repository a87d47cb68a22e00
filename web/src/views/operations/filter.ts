// Describes the filter of a batch operation. It can come from any client, so unknown fields and
// operators are shown under their API names.

const labels = new Map([
  ["processDefinitionId", "process"],
  ["processDefinitionVersion", "version"],
  ["processInstanceKey", "key"],
  ["parentProcessInstanceKey", "parent"],
  ["elementId", "element"],
  ["incidentCause", "cause"],
  ["$ilike", "like"],
  ["$matches", "="],
  ["$notMatches", "≠"],
  ["$eq", "="],
  ["$neq", "≠"],
  ["$gt", ">"],
  ["$gte", "≥"],
  ["$lt", "<"],
  ["$lte", "≤"],
]);

/** Values of a list that are spelled out. */
const LISTED = 3;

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
  return Object.entries(isObject(condition) ? condition : { $eq: condition }).map(
    ([operator, value]) => {
      if (operator === "$exists") return `${name} is ${value ? "set" : "not set"}`;
      return value === true ? name : `${name} ${label(operator)} ${text(value)}`;
    },
  );
}

/** The conditions of a filter, such as `process = order`. */
function conditionsOf(filter: Record<string, unknown>): string[] {
  return Object.entries(filter).flatMap(([field, condition]) => {
    if (condition === null) return [];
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
