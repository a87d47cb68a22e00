// Positions a diagram in its frame. It shows the whole model until the user pans or zooms.

import { type Box, contains, preferredHeight, type Size, viewbox } from "./viewport.ts";

/** The parts of bpmn-js that the console uses. */
export interface Shape extends Box {
  id: string;
  parent?: Shape;
  labelTarget?: Shape;
  waypoints?: { x: number; y: number }[];
  children?: Shape[];
  hidden?: boolean;
}

export interface Canvas {
  zoom: (scale?: number, fixed?: { x: number; y: number }) => number;
  viewbox: (box?: Box | false) => Box & { inner: Box };
  scroll: (delta: { dx: number; dy: number }) => void;
  resized: () => void;
  getSize: () => Size;
  addMarker: (element: string, marker: string) => void;
  removeMarker: (element: string, marker: string) => void;
  getRootElement: () => Shape;
  findRoot: (element: Shape) => Shape | undefined;
  setRootElement: (root: Shape) => void;
}

function boundsOf(shape: Shape): Box {
  // An expanded subprocess can be larger than the frame. Its badges are at the upper right.
  if (shape.children?.length) return { x: shape.x + shape.width, y: shape.y, width: 0, height: 0 };
  const start = shape.waypoints?.[0];
  return start ? { ...start, width: 0, height: 0 } : shape;
}

export class Camera {
  readonly #canvas: Canvas;
  readonly #container: HTMLElement;
  #target: Shape | undefined;
  /** Whether the user has chosen the view. */
  #isManual = false;
  /** Whether the camera itself is changing the view. */
  #isMoving = false;

  constructor(canvas: Canvas, container: HTMLElement) {
    this.#canvas = canvas;
    this.#container = container;
  }

  /** Must be called whenever the canvas pans or zooms. */
  moved(): void {
    if (!this.#isMoving) this.#isManual = true;
  }

  /** Must be called when the canvas enters or leaves a collapsed subprocess. */
  planeChanged(): void {
    if (this.#isMoving) return;
    this.#frame();
    this.#isManual = true;
  }

  resized(): void {
    this.#canvas.resized();
    if (!this.#isManual) this.#frame();
  }

  /** Shows the plane of a shape, unless the user has chosen the view. */
  follow(shape: Shape | undefined): void {
    if (this.#isManual || (shape && shape === this.#target)) return;
    this.#target = shape ?? this.#target;
    this.#frame(shape);
  }

  /** Brings a shape into view if it is not visible. */
  reveal(shape: Shape): void {
    this.#target = shape;
    if (!this.isOnPlane(shape) || !contains(this.#canvas.viewbox(), boundsOf(shape)))
      this.#frame(shape);
  }

  isOnPlane(shape: Shape): boolean {
    return this.#canvas.findRoot(shape) === this.#canvas.getRootElement();
  }

  pan(dx: number, dy: number): void {
    this.#canvas.scroll({ dx, dy });
  }

  /** Zooms in (1) or out (-1), or fits the whole model (0). */
  zoom(direction: -1 | 0 | 1): void {
    if (direction === 0) {
      this.#isManual = false;
      this.#frame();
      return;
    }
    const before = this.#canvas.zoom();
    const after = Math.min(4, Math.max(Math.min(before, 0.1), before * 1.3 ** direction));
    this.#canvas.zoom(after, this.#targetInFrame(before));
  }

  /** Zooming leaves the target where it is, so that it leads to the token of a large model. */
  #targetInFrame(scale: number) {
    const target = this.#target && this.isOnPlane(this.#target) && boundsOf(this.#target);
    const view = this.#canvas.viewbox();
    if (!target || !contains(view, target)) return undefined;
    const [x, y] = [target.x + target.width / 2, target.y + target.height / 2];
    return { x: (x - view.x) * scale, y: (y - view.y) * scale };
  }

  /** Fits the model, after switching to the plane of `enter`. */
  #frame(enter?: Shape): void {
    const canvas = this.#canvas;
    this.#isMoving = true;
    const root = enter && canvas.findRoot(enter);
    if (root && root !== canvas.getRootElement()) canvas.setRootElement(root);
    const model = canvas.viewbox(false).inner;
    const { width } = canvas.getSize();
    if (width > 0 && model.width > 0) {
      this.#container.style.setProperty("--preferred-height", `${preferredHeight(model, width)}px`);
      canvas.viewbox(viewbox(model, canvas.getSize()));
    }
    this.#isMoving = false;
  }
}
