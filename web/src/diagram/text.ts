// Makes bpmn-js draw labels with whole words.

import type { Size } from "./viewport.ts";
import { wrap } from "./wrap.ts";

interface Options {
  box?: Size;
  align?: string;
  padding?: number;
  style?: { fontSize?: number };
}

/** The part of bpmn-js that lays out texts. */
export interface TextRenderer {
  createText: (text: string, options: Options) => SVGElement;
  getDimensions: (text: string, options: Options) => Size;
  getDefaultStyle: () => { fontSize: number };
}

/** The text in a shape shrinks down to this share of its size, so that a long word fits. */
const SMALLEST = 0.75;
/** Pixels. A text without any place to break is cut after all at this width. */
const WORD_MAX = 240;
const UNLIMITED = { width: 1e6, height: 0 };

export function keepWordsWhole(renderer: TextRenderer): void {
  const create = renderer.createText;
  renderer.createText = (text, options) => {
    const { box, padding = 0, style = {} } = options;
    const room = (box?.width ?? 0) - 2 * padding;
    if (!box || room <= 0 || !text) return create(text, options);
    const measure = (line: string) => renderer.getDimensions(line, { box: UNLIMITED, style }).width;
    const isInShape = padding > 0;
    const longest = isInShape ? room / SMALLEST : WORD_MAX / 2;
    const widest = Math.max(...wrap(text, { width: room, longest }, measure).map(measure));
    const scale = isInShape ? Math.max(SMALLEST, Math.min(1, room / widest)) : 1;
    const lines = wrap(text, { width: room / scale, longest }, measure);
    // What still does not fit protrudes on both sides. Rounding must not make bpmn-js wrap again.
    const excess = Math.max(0, Math.min(WORD_MAX, widest * scale) - room) + 2;
    const fontSize = (style.fontSize ?? renderer.getDefaultStyle().fontSize) * scale;
    const element = create(lines.join("\n"), {
      ...options,
      box: { ...box, width: box.width + excess },
      style: { ...style, fontSize },
    });
    if (!options.align?.startsWith("left")) {
      for (const line of element.children)
        line.setAttribute("x", String(Number(line.getAttribute("x")) - excess / 2));
    }
    return element;
  };
}
