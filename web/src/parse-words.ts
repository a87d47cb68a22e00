// Parses a typed line into filter words: `loan stuck amount>5000` has three of them.

import { isKey, parseVariable } from "./conditions.ts";
import { DECIMAL } from "./form/parse.ts";
import type { Known } from "./offers.ts";
import { checked, type Meaning, stateOf, type Word } from "./words.ts";

/** White space separates tokens, except within quotes. */
const TOKEN = /(?:"(?:[^"\\]|\\.)*"|\S)+\s*/g;
/** The API refuses patterns of more than 1,000 characters. */
const LINE_MAX = 990;
const OPERATOR = /^(!=|[<>=])/;
const VARIABLE = /^[^\s=<>"/:?]+\s*(!=|[<>=])/;
/** A comparison or a quoted value, which the next token cannot continue. */
const COMPLETE = /^[^\s=]+\s*[<>]=?\s*\S+$|^[^\s"{[]+\s*[:=]\s*".*"$/;
/** A single token that is not an ordinary word. */
const ID = /^(?=\S*[\d:=])\S+$/;

const unquoted = (text: string) => text.match(/^"([^"]*)"$/)?.[1] ?? text;

function prefixOf(text: string, meanings: readonly Meaning[]): Meaning | undefined {
  const name = text.match(/^(\w+):/)?.[1]?.toLowerCase();
  return meanings.find((one) => one.name === name);
}

/** Parses a single word; a string is the reason why it is invalid. */
export function read(text: string, meanings: readonly Meaning[]): Word | string {
  const given = text.trim();
  const has = (name: string) => meanings.some((one) => one.name === name);
  const prefix = prefixOf(given, meanings);
  const value = prefix ? given.slice(prefix.name.length + 1).trim() : given;
  if (prefix ? prefix.name === "variable" : VARIABLE.test(given)) {
    const parsed = parseVariable(value, DECIMAL);
    if (typeof parsed === "string") return parsed;
    return { name: "variable", value: parsed.path + parsed.operator + parsed.operand };
  }
  if (prefix) return checked(prefix, unquoted(value));
  const state = stateOf(given);
  if (state && has("state")) return { name: "state", value: state };
  if (isKey(given)) return { name: has("key") ? "key" : "instance", value: given };
  return { name: "text", value: unquoted(given) || given };
}

/** The ids of the processes with this id or name. An exact id takes precedence. */
function processesOf(text: string, { process = [] }: Known): string[] {
  if (process.some(({ value }) => value === text)) return [text];
  const fits = (name?: string) => name && name.toLowerCase() === text.toLowerCase();
  return process.filter(({ value, about }) => fits(value) || fits(about)).map(({ value }) => value);
}

/**
 * Resolves the names in a word. `process` and `element` take exact ids, because links and batch
 * operations rely on them.
 */
export function resolve(word: Word, known: Known): Word[] {
  const { name, value } = word;
  if (name === "element") {
    const isId = known.element
      ? known.element.some((one) => one.value === value)
      : !/\s|^\p{Lu}\p{L}*$/u.test(value);
    return [isId ? word : { name: "at", value }];
  }
  const ids = name === "text" || name === "process" ? processesOf(value, known) : [];
  return ids.length > 0 ? ids.map((id) => ({ name: "process", value: id })) : [word];
}

/** Groups the tokens of a line. A value extends to the next `name:` or comparison. */
function segments(line: string, meanings: readonly Meaning[]): string[][] {
  const tokens = line.match(TOKEN) ?? [];
  const all: string[][] = [];
  tokens.forEach((token, at) => {
    const last = all.at(-1);
    const isOperand = /[<>=]\s*$/.test(tokens[at - 1] ?? "");
    const isName = VARIABLE.test(token) || OPERATOR.test(tokens[at + 1] ?? "");
    const starts = prefixOf(token, meanings) || (isName && !isOperand);
    if (last && !starts) last.push(token);
    else all.push([token]);
  });
  return all;
}

/** Splits a segment where a state, a key or a process is evidently a word of its own. */
function split(tokens: string[], meanings: readonly Meaning[], known: Known): string[] {
  const join = (from: number, to?: number) => tokens.slice(from, to).join("").trim();
  const isProcess = (text: string) =>
    processesOf(text.replace(/^process:\s*/i, ""), known).length > 0;
  const isState = (text: string) => stateOf(text) && prefixOf("state:", meanings);
  const whole = join(0);
  if (isProcess(whole) || /^(error|text):\s*[^"\s]/i.test(whole)) return [whole];
  const at = tokens.findIndex((_, index) => {
    const [head, tail] = [join(0, index), join(index)];
    if (!head || /[:<>=]$/.test(head)) return false;
    return (
      isState(head) ||
      isState(tail) ||
      COMPLETE.test(head) ||
      (isKey(head) && isKey(join(index, index + 1))) ||
      // `loan LN-4010` has two words, but `loan app` and `order was closed` are phrases.
      (isProcess(head) && (ID.test(tail) || isProcess(tail))) ||
      (isProcess(tail) && ID.test(head))
    );
  });
  if (at < 0) return [whole];
  return [tokens.slice(0, at), tokens.slice(at)].flatMap((part) => split(part, meanings, known));
}

/** Parses a line; a string is the reason why one of its words is invalid. */
export function readLine(
  line: string,
  meanings: readonly Meaning[],
  known: Known = {},
): Word[] | string {
  if (line.length > LINE_MAX) return `The text is too long. Use at most ${LINE_MAX} characters.`;
  const words: Word[] = [];
  for (const text of segments(line, meanings).flatMap((one) => split(one, meanings, known))) {
    const word = read(text, meanings);
    if (typeof word === "string") return word;
    words.push(...(/^(text:|")/i.test(text) ? [word] : resolve(word, known)));
  }
  return words;
}
