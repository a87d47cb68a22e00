// Proposes the input variables of a decision, from the expressions in its model.

import { isRecord, member, type Variables } from "../../form/values.ts";

const EXAMPLES: Variables = {
  string: "",
  boolean: false,
  number: 0,
  integer: 0,
  long: 0,
  double: 0,
};

const KEYWORDS = new Set(
  "and or if then else for in return some every satisfies between true false null item partial".split(
    " ",
  ),
);
const NAME = "[\\p{L}_][\\p{L}\\p{N}_]*";
const PATH = new RegExp(`(?<![\\p{L}\\p{N}_]|[^.]\\.)${NAME}(?:\\.${NAME})*`, "gu");
/** Strings, comments, types, and the functions whose names contain a keyword. */
const IGNORED =
  /"(?:[^"\\]|\\.)*"|\/\/.*|\/\*[\s\S]*?\*\/|instance of \w+|date and time|years and months duration|get or else/g;
/** A name that the expression defines: an iterator, a context key or a named argument. */
const DEFINED = new RegExp(`\\b(?:for|some|every)\\s+(${NAME})|(${NAME})\\s*:`, "gu");

/** The variable paths that a FEEL expression appears to read. It is not parsed. */
export function pathsIn(expression: string): string[] {
  const text = expression.replace(IGNORED, " 0 ");
  const defined = [...text.matchAll(DEFINED)].map((match) => match[1] ?? match[2]);
  const isVariable = ({ 0: path, index }: RegExpExecArray) => {
    if (KEYWORDS.has(path) || defined.includes(path.split(".")[0])) return false;
    // The name of a function can have several words.
    const call = /^([a-z ]*)\(/.exec(text.slice(index + path.length));
    return !call || !!call[1]?.split(" ").some((word) => KEYWORDS.has(word));
  };
  return [...text.matchAll(PATH)].filter(isVariable).map(([path]) => path);
}

function withPath(value: unknown, [name, ...rest]: string[], example: unknown): unknown {
  if (name === undefined) return value ?? example;
  return {
    ...(isRecord(value) ? value : {}),
    [name]: withPath(member(value, name), rest, example),
  };
}

/** The inputs of a decision and of those that it requires, each with a value of its type. */
export function exampleInputs(xml: string, id: string): unknown {
  const model = new DOMParser().parseFromString(xml, "application/xml");
  const decisions = new Set([id]);
  const computed = new Set<string | null>();
  const expressions: Element[] = [];
  for (const one of decisions) {
    const all = (selector: string) => [
      ...(model.getElementById(one)?.querySelectorAll(selector) ?? []),
    ];
    for (const required of all("requiredDecision"))
      decisions.add(required.getAttribute("href")?.replace(/.*#/, "") ?? "");
    if (one !== id) computed.add(one);
    for (const variable of all(one === id ? "contextEntry > variable" : "variable"))
      computed.add(variable.getAttribute("name"));
    expressions.push(
      ...all(":is(inputExpression, inputEntry, outputEntry, literalExpression) > text"),
    );
  }
  let inputs: unknown = {};
  for (const { textContent, parentElement } of expressions) {
    const text = textContent?.trim() ?? "";
    for (const path of pathsIn(text)) {
      const names = path.split(".");
      const type = path === text ? parentElement?.getAttribute("typeRef") : undefined;
      if (!computed.has(names[0] ?? ""))
        inputs = withPath(inputs, names, member(EXAMPLES, type ?? "") ?? null);
    }
  }
  return inputs;
}
