// What messages have in common: for grouping rejections, to which the API assigns no cause.

/** Stands for whatever was taken out. */
const LEFT_OUT = "#";
/** A word with digits in several places is a key if it has so many letters. */
const KEY_LETTERS_MIN = 8;

/** The message without numbers and keys. */
export function common(message: string): string {
  const words = message.replace(/[\p{L}\p{N}]+/gu, (word) => {
    const groups = word.match(/[0-9]+/g)?.length ?? 0;
    const isHexadecimal = groups > 0 && /^[0-9a-f]{4,}$/i.test(word);
    const isKey = isHexadecimal || (groups > 1 && word.length >= KEY_LETTERS_MIN);
    return isKey ? LEFT_OUT : word.replace(/[0-9]+/g, LEFT_OUT);
  });
  // One mark for several with a sign between them, as in addresses, times and UUIDs.
  return words.replace(/#(?:[-.:,/]#)+/g, LEFT_OUT);
}

/** What two messages of one cause share: only the words in which they differ are blanked. */
export function shared(a: string, b: string): string {
  const others = b.split(" ");
  const words = a.split(" ").map((word, at) => {
    const other = others[at] ?? "";
    if (word === other) return word;
    return common(word) === common(other) ? common(word) : LEFT_OUT;
  });
  return words.join(" ");
}
