// Checks a value while somebody types it, and writes it out for reading. Knows no browser.

import { read, write } from "../../json.ts";

/** The value of a JSON text, or what is wrong with it and how to mend it. */
export function check(text: string): { value?: unknown; problem?: string } {
  const trimmed = text.trim();
  if (!trimmed) return { problem: 'Type a value, such as 5, true or "text"' };
  try {
    return { value: read(trimmed) };
  } catch (error) {
    if (/^[\p{L}\d][^{}[\]"\n]*$/u.test(trimmed)) {
      return { problem: `A string needs quotation marks: ${JSON.stringify(trimmed)}` };
    }
    const reason = error instanceof Error ? error.message : String(error);
    return { problem: `Invalid JSON: ${reason}` };
  }
}

/** JSON with a line for each member; what is no JSON stays as it is. */
export function indented(text: string): string {
  try {
    return write(read(text), 2);
  } catch {
    return text;
  }
}
