// How the buttons, choosers and diagram above the list change the words of its filter.

import type { Word } from "../../words.ts";

/** The words that lose their meaning when another one changes. */
const dependents: Record<string, string[]> = { process: ["version", "element", "waiting"] };

/** The words with this value in place of all of its kind. No value removes them. */
export function replaced(words: readonly Word[], name: string, value: string | undefined): Word[] {
  const kept = words.filter((word) => word.name !== name && !dependents[name]?.includes(word.name));
  return value ? [...kept, { name, value }] : kept;
}

export const valuesOf = (words: readonly Word[], name: string) =>
  words.filter((word) => word.name === name).map((word) => word.value);

const aliases: Record<string, string[]> = { stuck: ["incident"], active: ["running", "incident"] };

/** The state buttons that these words press. */
export const statesOf = (words: readonly Word[]) =>
  valuesOf(words, "state").flatMap((state) => aliases[state] ?? state);
