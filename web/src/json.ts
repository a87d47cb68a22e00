// JSON in which numbers keep all their digits. JavaScript's have 15, and an order number has more: a
// value that somebody only looks at, or changes beside it, must stay what it is. Knows no browser.

/** A number that JavaScript would change is kept as a text that begins so, which nobody types. */
const KEPT = `${Math.random().toString(36).slice(2)}:`;
const TOKEN = /"(?:[^"\\]|\\.)*"|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/g;
const WRITTEN = new RegExp(`"${KEPT}([^"]*)"`, "g");

/** Reads JSON; `write` gives its numbers back as they were. */
export function read(text: string): unknown {
  const plain: unknown = JSON.parse(text);
  const marked = text.replace(TOKEN, (token) =>
    token.startsWith('"') || String(Number(token)) === token ? token : `"${KEPT}${token}"`,
  );
  return marked === text ? plain : JSON.parse(marked);
}

/** Writes JSON, with a line for each member if there is an indent. */
export function write(value: unknown, indent = 0): string {
  return JSON.stringify(value, null, indent).replace(WRITTEN, "$1");
}

/** The number of `read` as others take it: as a text if it would lose digits. */
function plainOf(digits: string): number | string {
  const isExact = /[.eE]/.test(digits) || Number.isSafeInteger(Number(digits));
  return isExact ? Number(digits) : digits;
}

/** A value of `read` for code that knows only JavaScript's own values. */
export function plain(value: unknown, convert = plainOf): unknown {
  if (typeof value === "string")
    return value.startsWith(KEPT) ? convert(value.slice(KEPT.length)) : value;
  if (Array.isArray(value)) return value.map((item) => plain(item, convert));
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, member]) => [name, plain(member, convert)]),
  );
}

/** A text without its quotes, as a spreadsheet shows it; other JSON as it is. */
export function textOf(json: string | undefined): string | undefined {
  if (!json?.startsWith('"')) return json;
  try {
    return String(JSON.parse(json));
  } catch {
    // A long value is cut.
    return json;
  }
}
