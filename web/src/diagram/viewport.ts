// Fits a diagram into its frame. Knows no browser.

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
/** Further pixels below it, so that the mark of bpmn.io covers nothing. */
const FOOTER = 16;
/** Small models are enlarged up to this scale. */
const MAX_SCALE = 1.15;

/** The frame height at which a model fills a frame of the given width. */
export function preferredHeight(model: Size, frameWidth: number): number {
  const scale = Math.min(MAX_SCALE, (frameWidth - 2 * MARGIN) / model.width);
  return Math.ceil(model.height * scale) + 2 * MARGIN + FOOTER;
}

/** The whole model, in the middle of the frame. */
export function viewbox(model: Box, frame: Size): Box {
  const room = { width: frame.width, height: frame.height - FOOTER };
  const fit = (length: keyof Size) => Math.max(1, room[length] - 2 * MARGIN) / model[length];
  const scale = Math.min(MAX_SCALE, fit("width"), fit("height"));
  const [width, height] = [frame.width / scale, frame.height / scale];
  const x = model.x + (model.width - width) / 2;
  const y = model.y + (model.height - room.height / scale) / 2;
  return { x, y, width, height };
}

export function contains(outer: Box, inner: Box): boolean {
  return (
    inner.x >= outer.x &&
    inner.y >= outer.y &&
    inner.x + inner.width <= outer.x + outer.width &&
    inner.y + inner.height <= outer.y + outer.height
  );
}
