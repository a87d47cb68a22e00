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

/** Restores the long numbers in `submitted`. Removes and names the results that would be wrong. */
export function restoreLongNumbers(
  form: Form,
  options: FormOptions,
  submitted: Variables,
): string[] {
  return [
    ...restoreStrings(form, options, submitted),
    ...restoreDecimals(form, options, submitted),
  ];
}

/** The result of an expression field after replacing values in its context. */
function evaluate(
  form: Form,
  { field, expressionContextInfo }: ReturnType<typeof fieldsOf>[number],
  replace: (name: string, value: unknown) => unknown,
): unknown {
  const context = buildExpressionContext(
    JSON.parse(JSON.stringify(expressionContextInfo), replace),
  );
  const result = service(form, "expressionLanguage").evaluate(field.expression ?? "", context);
  return JSON.parse(JSON.stringify(result) ?? "null");
}

/**
 * Stored decimals are rounded within form-js, so that conditions and calculations work. Evaluating
 * with their digits instead reveals the copies.
 */
function restoreDecimals(form: Form, options: FormOptions, submitted: Variables): string[] {
  const known = new Map<string, string>();
  const ambiguous = new Set<string>();
  const add = (path: Path, digits = "") => {
    const key = `${path.at(-1)}:${Number(digits)}`;
    if ((known.get(key) ?? digits) !== digits) ambiguous.add(digits);
    known.set(key, digits);
  };
  for (const { path, digits } of mismatches(options.exact, options.data, [])) add(path, digits);
  if (known.size === 0) return [];
  const expand = (name: string, value: unknown) =>
    (typeof value === "number" && known.get(`${name}:${value}`)) || value;
  return fieldsOf(form, "expression").flatMap((instance) => {
    const { valuePath } = instance;
    const exact = evaluate(form, instance, expand);
    for (const { path, digits } of mismatches(exact, valueAt(submitted, valuePath), valuePath)) {
      if (!digits) continue;
      if (ambiguous.has(digits)) {
        setAt(submitted, valuePath, undefined);
        return [valuePath.join(".")];
      }
      add(path, digits);
      setAt(submitted, path, options.exactNumber(digits));
    }
    return [];
  });
}

/** Long integers and typed numbers are strings, with which an expression cannot calculate. */
function restoreStrings(form: Form, options: FormOptions, submitted: Variables): string[] {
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
  return fieldsOf(form, "expression").flatMap((instance) => {
    const { valuePath } = instance;
    const rounded = evaluate(form, instance, round);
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
