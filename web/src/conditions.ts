// Conditions of the REST API for what people type.

import { parseNumber } from "./form/parse.ts";
import { read, write } from "./json.ts";

/** Shorter numbers are ids or values rather than keys. */
const KEY_DIGITS_MIN = 10;

/** Whether this is the key of something. */
export function isKey(text: string): boolean {
  return /^\d+$/.test(text) && text.length >= KEY_DIGITS_MIN && text.length <= 19;
}

/** Whether a text contains `*` or `?`. */
export const hasWildcards = (text: string) => /[*?]/.test(text);

/** The condition for a text, in which * and ? stand for letters. */
export function condition(text: string): unknown {
  return hasWildcards(text) ? { $like: text } : text;
}

/** The JSON texts that somebody can mean: 4711 is both a number and a text. */
export function jsonTexts(text: string): string[] {
  const quoted = JSON.stringify(text);
  try {
    const written = write(read(text));
    return written.startsWith('"') ? [written] : [written, quoted];
  } catch {
    return [quoted];
  }
}

/** A typed text as a pattern: wildcards keep their meaning, a backslash does not. */
export const pattern = (text: string) => text.replaceAll("\\", "\\\\");

const COMPARISONS: Record<string, string> = { ">": "$gt", ">=": "$gte", "<": "$lt", "<=": "$lte" };

/** A condition on a variable, such as `customer.age>=18`. */
export interface VariableCondition {
  path: string;
  operator: string;
  operand: string;
}

/**
 * Parses a condition on a variable; a string is the reason why it is invalid. Typed text has the
 * `decimal` separator of its locale. In URLs, numbers are always JSON.
 */
export function parseVariable(text: string, decimal?: "." | ","): VariableCondition | string {
  const parts = text.match(/^([^=<>]+?)(!=|[<>=]=?)(.*)$/s)?.map((part) => part.trim());
  const [, path, operator, given = ""] = parts ?? [];
  if (!path || !operator) return "A variable needs a name, = and a value, such as orderId=4711.";
  let operand = given;
  const isLocal =
    given.includes(",") || (decimal === "," && /^-?[1-9]\d{0,2}(\.\d{3})+$/.test(given));
  if (decimal && isLocal && (parseNumber(given, ".") ?? parseNumber(given, ","))) {
    // With a fourth decimal, nobody takes the point for a thousands separator.
    const number = parseNumber(given, decimal)?.replace(/\.\d{3}$/, (digits) => `${digits}0`);
    if (!number || !COMPARISONS[operator]) {
      const numbers = number ?? `${given.replace(/[.,]/, "")} or ${given.replace(",", ".")}0`;
      const quoted = COMPARISONS[operator] ? "" : `, or "${given}" with quotes for text`;
      return `${given} is ambiguous. Enter ${numbers}${quoted}.`;
    }
    operand = number;
  }
  if (COMPARISONS[operator] && !/^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d{1,9})?$/i.test(operand)) {
    return `Only numbers can be compared with ${operator}, as in ${path}${operator}5000.`;
  }
  return { path, operator: operator === "==" ? "=" : operator, operand };
}

function valueCondition({ path, operator, operand }: VariableCondition): unknown {
  const comparison = COMPARISONS[operator];
  if (comparison) return { [comparison]: operand };
  const isEqual = operator === "=";
  if (operand === "*") return { $exists: isEqual };
  const texts = jsonTexts(operand);
  // JSON is compared exactly. Without a name, a number may also be a field of an object.
  const isExact = texts[0] !== JSON.stringify(operand) && (path !== "*" || /^["{[]/.test(operand));
  if (isExact) return { [isEqual ? "$in" : "$notIn"]: texts };
  return { [isEqual ? "$matches" : "$notMatches"]: pattern(operand) };
}

/** The API's condition for `name=value` or a comparison. An invalid one matches nothing. */
export function ofVariable(text: string): { path: string; value: unknown } {
  const parsed = parseVariable(text);
  if (typeof parsed === "string") return { path: text, value: { $in: [] } };
  return { path: parsed.path, value: valueCondition(parsed) };
}
