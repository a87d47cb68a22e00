// Places the labels of an automatic layout where they cover the least.

import { centreOf, type Point } from "./router.ts";
import { type Box, contains, type Size } from "./viewport.ts";

/** Pixels. bpmn-js wraps labels at `WIDTH`; the width of a character is an estimate. */
const [WIDTH, CHARACTER, LINE, GAP] = [90, 6, 14, 5];

function sizeOf(text: string): Size {
  const lines = text.match(/\S.{0,15}(?=\s|$)|\S{1,16}/g) ?? [];
  const longest = Math.max(...lines.map((line) => line.length));
  return { width: Math.min(WIDTH, (longest + 2) * CHARACTER), height: lines.length * LINE };
}

/** The straight parts of an orthogonal route. */
const segmentsOf = (route: Point[]): Box[] =>
  route.slice(1).map((to, index) => {
    const from = route[index] ?? to;
    const [width, height] = [Math.abs(to.x - from.x), Math.abs(to.y - from.y)];
    return { x: Math.min(from.x, to.x), y: Math.min(from.y, to.y), width, height };
  });

const intersects = (one: Box, other: Box) =>
  one.x < other.x + other.width &&
  other.x < one.x + one.width &&
  one.y < other.y + other.height &&
  other.y < one.y + one.height;

/** The positions of a label around a box, the preferred one first. */
function around(box: Box, size: Size): Box[] {
  const { x, y } = centreOf(box);
  const [left, centre, right] = [x - GAP - size.width, x - size.width / 2, x + GAP];
  const rows = [box.y + box.height + GAP, box.y - GAP - size.height];
  return [centre, right, left]
    .flatMap((x) => rows.map((y) => ({ x, y, ...size })))
    .concat({ x: box.x + box.width + GAP, y: y - size.height / 2, ...size });
}

export class Labels {
  readonly #lines: Box[];
  readonly #taken: Box[];

  constructor(shapes: Box[], routes: Point[][]) {
    this.#lines = routes.flatMap(segmentsOf);
    this.#taken = [...shapes, ...this.#lines];
  }

  atShape(text: string, shape: Box): Box {
    return this.#choose(around(shape, sizeOf(text)));
  }

  atRoute(text: string, route: Point[]): Box {
    const middles = segmentsOf(route).map((one) => ({ ...centreOf(one), width: 0, height: 0 }));
    // On a shared line, a label could belong to either flow.
    const own = middles.filter((at) => this.#lines.filter((one) => contains(one, at)).length === 1);
    return this.#choose((own.length > 0 ? own : middles).flatMap((at) => around(at, sizeOf(text))));
  }

  #choose(candidates: Box[]): Box {
    const { box } = candidates
      .map((box) => ({ box, covered: this.#taken.filter((one) => intersects(box, one)).length }))
      .reduce((best, one) => (one.covered < best.covered ? one : best));
    this.#taken.push(box);
    return box;
  }
}
