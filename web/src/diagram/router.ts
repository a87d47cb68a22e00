// Finds orthogonal routes between shapes, by an A* search on a grid. A route never touches another
// shape, and avoids running along an unrelated route, since both would look like a connection.

import type { Box } from "./viewport.ts";

/** Pixels between grid lines. The centre of each shape must lie on the grid. */
export const STEP = 20;

export interface Point {
  x: number;
  y: number;
}

export interface Shape extends Box {
  /** Flows attach to a rectangle anywhere, but to other shapes only in the middle of a side. */
  isRectangle: boolean;
  /** A boundary event, whose flows leave downwards. */
  isAttached?: true;
}

interface Flow {
  source: Shape;
  target: Shape;
}

const [EAST, SOUTH, WEST, NORTH] = [0, 1, 2, 3] as const;
const DIRECTIONS = [EAST, SOUTH, WEST, NORTH];
const opposite = (direction: number) => (direction + 2) % 4;

/** In grid steps of a detour. */
const COST = { bend: 4, nearShape: 2, crossing: 4, offCentre: 6, backwards: 10, overlap: 200 };
/** Pixels around its two shapes within which a route is sought. */
const DETOUR_MAX = 10 * STEP;

/** A grid point, and the direction in which a route arrives there. */
interface Step extends Point {
  direction: number;
  cost: number;
  previous?: Step;
}

/** The first grid point outside a shape, facing away from it. */
interface Port extends Step {
  anchor: Point;
}

export const centreOf = (box: Box): Point => ({
  x: box.x + box.width / 2,
  y: box.y + box.height / 2,
});

const move = ({ x, y }: Point, direction: number, length = STEP): Point => ({
  x: x + (direction === EAST ? length : direction === WEST ? -length : 0),
  y: y + (direction === SOUTH ? length : direction === NORTH ? -length : 0),
});

const keyOf = ({ x, y }: Point) => (x / STEP) * 2 ** 16 + y / STEP;
const stateOf = (point: Point, direction: number) => keyOf(point) * 4 + direction;

/** The keys of the grid points in a box, or within a margin around it. */
function* keysIn({ x: left, y: top, width, height }: Box, margin: number): Generator<number> {
  const first = (start: number) => Math.ceil((start - margin) / STEP) * STEP;
  for (let x = first(left); x <= left + width + margin; x += STEP)
    for (let y = first(top); y <= top + height + margin; y += STEP) yield keyOf({ x, y });
}

export class Router {
  readonly #blocked: Set<number>;
  readonly #near: Set<number>;
  /** The ends that all flows through a point in one direction have in common. */
  readonly #used = new Map<number, { source: Shape | false; target: Shape | false }>();

  constructor(shapes: Box[]) {
    this.#blocked = new Set(shapes.flatMap((shape) => [...keysIn(shape, STEP / 4)]));
    this.#near = new Set(shapes.flatMap((shape) => [...keysIn(shape, STEP - 1)]));
  }

  /** The waypoints of a flow. Earlier flows get the better routes. */
  route(flow: Flow): Point[] {
    const isLoop = flow.source === flow.target;
    const exits = this.#ports(flow.source, WEST).filter((one) => !isLoop || one.direction === EAST);
    const entries = this.#ports(flow.target, EAST).filter(
      (one) => !isLoop || one.direction === NORTH,
    );
    const steps: Step[] = [];
    for (let step = this.#search(flow, exits, entries); step; step = step.previous)
      steps.push(step);
    steps.reverse();
    const exit = exits.find((port) => port === steps[0]);
    const end = steps.at(-1);
    if (!exit || !end) throw new Error("The automatic layout has no room for a sequence flow.");
    const bends: Point[] = [];
    for (const { previous, direction } of steps) {
      if (!previous) continue;
      this.#occupy(stateOf(previous, previous.direction), flow);
      this.#occupy(stateOf(previous, direction), flow);
      if (direction !== previous.direction) bends.push(previous);
    }
    return [exit.anchor, ...bends, end].map(({ x, y }) => ({ x, y }));
  }

  #occupy(state: number, { source, target }: Flow): void {
    const others = this.#used.get(state) ?? { source, target };
    this.#used.set(state, {
      source: others.source === source && source,
      target: others.target === target && target,
    });
  }

  #ports(shape: Shape, backwards: number): Port[] {
    return (shape.isAttached ? [SOUTH] : DIRECTIONS)
      .flatMap((direction) => {
        const reach = (direction % 2 === 0 ? shape.width : shape.height) / 2;
        const outside = (Math.floor((reach + STEP / 4) / STEP) + 1) * STEP;
        return (shape.isRectangle ? [0, -STEP, STEP] : [0]).map((offset) => {
          const inside = move(centreOf(shape), (direction + 1) % 4, offset);
          const cost =
            (offset ? COST.offCentre : 0) + (direction === backwards ? COST.backwards : 0);
          const anchor = move(inside, direction, reach);
          return { ...move(inside, direction, outside), direction, cost, anchor };
        });
      })
      .filter((port) => !this.#blocked.has(keyOf(port)));
  }

  /** The cost of leaving a step in a direction. Flows may share a line to split or to merge. */
  #cost({ source, target }: Flow, step: Step, direction: number): number {
    let cost = direction === step.direction ? 1 : 1 + COST.bend;
    if (this.#near.has(keyOf(step))) cost += COST.nearShape;
    for (const theirs of DIRECTIONS) {
      const others = this.#used.get(stateOf(step, theirs));
      if (!others || others.source === source || others.target === target) continue;
      const isAcross = direction === step.direction && theirs % 2 !== direction % 2;
      cost += isAcross ? COST.crossing : COST.overlap;
    }
    return cost;
  }

  /** The last step of the cheapest route, which lies on the outline of the target. */
  #search(flow: Flow, exits: Port[], entries: Port[]): Step | undefined {
    const range = (ports: Port[], axis: keyof Point) => {
      const values = ports.map((port) => port[axis]);
      const [min, max] = [Math.min(...values), Math.max(...values)];
      return (point: Point) => Math.max(0, min - point[axis], point[axis] - max);
    };
    const [restX, restY] = [range(entries, "x"), range(entries, "y")];
    const detours = (["x", "y"] as const).map((axis) => range([...exits, ...entries], axis));
    const entryAt = new Map(entries.map((port) => [keyOf(port), port]));
    // Costs are small integers, so an array by estimated total cost serves as the priority queue.
    const queue: Step[][] = [];
    const push = (step: Step) => {
      const [x, y] = [restX(step), restY(step)];
      const mustBend = (step.direction % 2 === 0 ? y : x) > 0;
      const estimate = step.cost + (x + y) / STEP + (mustBend ? COST.bend : 0);
      queue[estimate] ??= [];
      queue[estimate].push(step);
    };
    exits.forEach(push);
    const visited = new Set<number>();
    let best: Step | undefined;
    for (let total = 0; total < Math.min(queue.length, best?.cost ?? Infinity); total++) {
      for (let step = queue[total]?.pop(); step; step = queue[total]?.pop()) {
        if (visited.has(stateOf(step, step.direction))) continue;
        visited.add(stateOf(step, step.direction));
        const entry = entryAt.get(keyOf(step));
        for (const direction of DIRECTIONS) {
          if (direction === opposite(step.direction)) continue;
          const { x, y } = move(step, direction);
          if (visited.has(stateOf({ x, y }, direction))) continue;
          const cost = step.cost + this.#cost(flow, step, direction);
          const next = { x, y, direction, cost, previous: step };
          if (entry?.direction === opposite(direction)) {
            if (!best || cost + entry.cost < best.cost)
              best = { ...next, ...entry.anchor, cost: cost + entry.cost };
          } else if (
            !this.#blocked.has(keyOf(next)) &&
            detours.every((of) => of(next) <= DETOUR_MAX)
          )
            push(next);
        }
      }
    }
    return best;
  }
}
