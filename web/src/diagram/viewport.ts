// Chooses which part of a diagram is visible. Knows no browser.

export interface Size {
  width: number;
  height: number;
}

export interface Box extends Size {
  x: number;
  y: number;
}

/** Pixels around the model, which leave room for badges. */
const MARGIN = 24;
/** Small models are enlarged up to this scale. */
const MAX_SCALE = 1.15;
/** Below this scale, labels cannot be read. */
export const READABLE_SCALE = 0.55;
/** A model that must be cropped anyway is shown at a comfortable size. */
const CROPPED_SCALE = 0.75;

/** The frame height at which a model fills a frame of the given width. */
export function preferredHeight(model: Size, frameWidth: number): number {
  const scale = Math.min(MAX_SCALE, (frameWidth - 2 * MARGIN) / model.width);
  return Math.ceil(model.height * (scale < READABLE_SCALE ? CROPPED_SCALE : scale)) + 2 * MARGIN;
}

/**
 * The whole model, if it fits at `minScale`. Otherwise the part around `focus`, moved so that the
 * frame shows no empty space beyond the model's edges.
 */
export function viewbox(model: Box, frame: Size, focus: Box | undefined, minScale: number): Box {
  const fit = (length: keyof Size) => Math.max(1, frame[length] - 2 * MARGIN) / model[length];
  const whole = Math.min(MAX_SCALE, fit("width"), fit("height"));
  const scale = whole < minScale ? CROPPED_SCALE : whole;
  const size = { width: frame.width / scale, height: frame.height / scale };
  const start = (axis: "x" | "y", length: keyof Size) => {
    const first = model[axis] - MARGIN / scale;
    const last = model[axis] + model[length] + MARGIN / scale - size[length];
    if (last <= first) return (first + last) / 2;
    const centred = focus ? focus[axis] + (focus[length] - size[length]) / 2 : first;
    return Math.min(last, Math.max(first, centred));
  };
  return { x: start("x", "width"), y: start("y", "height"), ...size };
}

export function contains(outer: Box, inner: Box): boolean {
  return (
    inner.x >= outer.x &&
    inner.y >= outer.y &&
    inner.x + inner.width <= outer.x + outer.width &&
    inner.y + inner.height <= outer.y + outer.height
  );
}
