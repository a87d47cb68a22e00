// Breaks the text of a label into lines. bpmn-js would cut any word that it takes for too long.

/** A line may end after a space, a hyphen, or a character of a script without spaces. */
const BETWEEN_WORDS = /(?<=[\s\u00ad\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}]|\S-)(?!\s)/u;
/** The parts of an identifier or a URL. */
const BETWEEN_PARTS = /(?<=[^\p{L}\p{M}\p{N}])(?=[\p{L}\p{N}])|(?<=\p{Ll})(?=\p{Lu})/u;

const shown = (line: string) =>
  line
    .trim()
    .replace(/\u00ad$/, "-")
    .replaceAll("\u00ad", "");

/**
 * Lines of at most `width`. A longer word has a line of its own, up to `longest`; beyond that it is
 * broken into its parts, if it has any.
 */
export function wrap(
  text: string,
  { width, longest }: { width: number; longest: number },
  measure: (text: string) => number,
): string[] {
  return text.split(/\r?\n/).flatMap((paragraph) => {
    const pieces = paragraph
      .split(BETWEEN_WORDS)
      .flatMap((word) => (measure(shown(word)) > longest ? word.split(BETWEEN_PARTS) : word));
    const lines: string[] = [];
    let line = "";
    for (const piece of pieces) {
      if (line.trim() && measure(shown(line + piece)) > width) {
        lines.push(line);
        line = "";
      }
      line += piece;
    }
    return [...lines, line].map(shown);
  });
}
