// Positions a diagram in its frame. The view follows its target until the user pans or zooms.

import {
  type Box,
  contains,
  preferredHeight,
  READABLE_SCALE,
  type Size,
  viewbox,
} from "./viewport.ts";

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
  zoom: (scale?: number) => number;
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
  #minScale = READABLE_SCALE;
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

  /** Keeps a shape in view, unless the user has chosen the view. */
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
      this.#minScale = 0;
      this.#isManual = false;
      this.#frame();
    } else this.#canvas.zoom(Math.min(4, Math.max(0.1, this.#canvas.zoom() * 1.3 ** direction)));
  }

  /** Frames the target, after switching to the plane of `enter`. */
  #frame(enter?: Shape): void {
    const canvas = this.#canvas;
    this.#isMoving = true;
    const root = enter && canvas.findRoot(enter);
    if (root && root !== canvas.getRootElement()) canvas.setRootElement(root);
    const model = canvas.viewbox(false).inner;
    const { width } = canvas.getSize();
    if (width > 0 && model.width > 0) {
      this.#container.style.setProperty("--preferred-height", `${preferredHeight(model, width)}px`);
      const target = this.#target;
      const focus = target && this.isOnPlane(target) ? boundsOf(target) : undefined;
      canvas.viewbox(viewbox(model, canvas.getSize(), focus, this.#minScale));
    }
    this.#isMoving = false;
  }
}
