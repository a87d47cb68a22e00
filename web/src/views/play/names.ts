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
