// Finds the names of variables in FEEL. Knows no browser.

const WORD = /[\p{L}\p{N}_]/u;

/** Whether a name occurs in an expression, other than as a part of a longer word. */
export function mentions(source: string, name: string): boolean {
  if (!name) return false;
  for (let at = source.indexOf(name); at >= 0; at = source.indexOf(name, at + 1)) {
    if (!WORD.test(source[at - 1] ?? "") && !WORD.test(source[at + name.length] ?? "")) return true;
  }
  return false;
}

const NAME = /[\p{L}_][\p{L}\p{N}_]*/u.source;
/** A string or comment; a call of a function, whose name can have spaces; or a path. */
const TOKEN = new RegExp(
  `"(?:\\\\.|[^"\\\\])*"|//.*|/\\*[^]*?\\*/|(?:${NAME} ){0,3}${NAME}\\(|[.\\d]*${NAME}(?:\\.${NAME})*(?:\\s*:|\\s+in\\b)?`,
  "gu",
);
const KEYWORD =
  /^(and|or|if|then|else|for|in|return|some|every|satisfies|between|instance|of|true|false|null|item|camunda)$/;

/**
 * An object with `null` at each path that the expressions read, apart from the variables that are
 * `known`. It is a guess, which takes neither the keys of contexts nor the variables of loops.
 */
export function templateFor(expressions: string[], known: string[]): object {
  const tokens = expressions.flatMap((source) => source.match(TOKEN) ?? []);
  const bound = tokens.flatMap((token) => token.match(/^(\S+?)(?:\s*:|\s+in)$/)?.[1] ?? []);
  const template: Record<string, unknown> = Object.create(null);
  for (const token of tokens.filter((one) => /^[\p{L}_][\p{L}\p{N}_.]*$/u.test(one))) {
    const path = token.split(".");
    const [name = ""] = path;
    if (KEYWORD.test(name) || known.includes(name) || bound.includes(name)) continue;
    let parent = template;
    for (const [depth, key] of path.entries()) {
      parent[key] ??= depth < path.length - 1 ? Object.create(null) : null;
      parent = parent[key] as Record<string, unknown>;
    }
  }
  return template;
}
