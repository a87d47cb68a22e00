// Within form-js, a number with more digits than JavaScript's is a string. To find such numbers in
// the result of an expression, the expression is evaluated again with rounded numbers.

import { buildExpressionContext, type Form } from "@bpmn-io/form-js-viewer";
import type { FormOptions } from "../form.ts";
import { fieldsOf, service } from "./services.ts";
import { member, type Path, setAt, type Variables, valueAt } from "./values.ts";

/** The places at which two values have different types. */
function mismatches(
  value: unknown,
  rounded: unknown,
  path: Path,
): { path: Path; digits?: string }[] {
  if (typeof value === "string" && Number(value) === rounded) return [{ path, digits: value }];
  if (typeof value !== typeof rounded) return rounded == null ? [] : [{ path }];
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([name, item]) =>
    mismatches(item, member(rounded, name), [...path, name]),
  );
}

/** Restores the long numbers in `submitted`. Removes and names the results that calculate with one. */
export function restoreLongNumbers(
  form: Form,
  options: FormOptions,
  submitted: Variables,
): string[] {
  // By name and digits, since a context has the same row under several paths.
  const known = new Set(
    mismatches(options.data, options.rounded, []).map(
      ({ path, digits }) => `${path.at(-1)}:${digits}`,
    ),
  );
  const restore = (path: Path, digits: string) => {
    known.add(`${path.at(-1)}:${digits}`);
    setAt(submitted, path, options.exactNumber(digits));
  };
  for (const { field, valuePath } of fieldsOf(form, "number")) {
    const value = valueAt(submitted, valuePath);
    if (!field.serializeToString && typeof value === "string") restore(valuePath, value);
  }
  if (known.size === 0) return [];
  const round = (name: string, value: unknown) =>
    typeof value === "string" && known.has(`${name}:${value}`) ? Number(value) : value;
  return fieldsOf(form, "expression").flatMap(({ field, valuePath, expressionContextInfo }) => {
    const context = buildExpressionContext(
      JSON.parse(JSON.stringify(expressionContextInfo), round),
    );
    const result = service(form, "expressionLanguage").evaluate(field.expression ?? "", context);
    const rounded: unknown = JSON.parse(JSON.stringify(result) ?? "null");
    for (const { path, digits } of mismatches(valueAt(submitted, valuePath), rounded, valuePath)) {
      if (!digits) {
        setAt(submitted, valuePath, undefined);
        return [valuePath.join(".")];
      }
      restore(path, digits);
    }
    return [];
  });
}
