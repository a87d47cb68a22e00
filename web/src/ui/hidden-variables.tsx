// Explains why a condition on a hidden variable finds nothing.

import { search } from "../api/client.ts";
import { parseVariable, pattern } from "../conditions.ts";
import { useLoaded } from "../live.ts";
import type { Word } from "../words.ts";

/** The variables whose values a word may test. A dot starts a field or is part of the name. */
function testedBy({ name, value }: Word): string[] {
  const parsed = name === "variable" ? parseVariable(value) : "";
  if (typeof parsed === "string") return [];
  const parts = parsed.path.split(".");
  if (parts[0] === "*" || (parsed.operand === "*" && parts.length === 1)) return [];
  return parts.map((_, at) => parts.slice(0, at + 1).join("."));
}

export function HiddenVariables({ words }: { words: readonly Word[] }) {
  const names = words.flatMap(testedBy);
  const { data } = useLoaded(
    async (signal) => {
      for (const name of names) {
        const filter = { name: { $ilike: pattern(name) }, protectionMode: "REDACT" };
        const { items } = await search<{ name: string }>(
          "/variables",
          { filter, page: { limit: 1 } },
          signal,
        );
        if (items[0]) return items[0].name;
      }
      return undefined;
    },
    names,
    { live: false },
  );
  if (!data) return null;
  return (
    <p class="notice hidden-variables" role="status">
      The variable <code>{data}</code> is hidden, so searches and batch operations cannot compare
      its value. Filter by another variable, a business ID or a key.
    </p>
  );
}
