// Draws a process that has no diagram. Subprocesses are collapsed, each with a plane of its own.

import { BpmnModdle } from "bpmn-moddle";
import { arrange, type Node } from "./grid.ts";
import { Labels } from "./labels.ts";
import { centreOf, type Point, Router, type Shape, STEP } from "./router.ts";
import type { Box } from "./viewport.ts";

interface Element {
  $parent: Element;
  $instanceOf: (type: string) => boolean;
  id: string;
  name?: string;
  flowElements?: Element[];
  attachedToRef?: Element;
  sourceRef?: Element;
  targetRef?: Element;
}

/** A `BPMNShape` or `BPMNEdge`. */
export interface Drawing {
  bpmnElement: Element;
  bounds?: Box;
  waypoint?: Point[];
}

export interface Definitions {
  rootElements?: Element[];
  diagrams: { plane: { planeElement?: Drawing[] } }[];
}

type Moddle = BpmnModdle & { create: <T>(type: string, properties: T) => T };

/** Pixels. They keep all centres on the router's grid, and leave room for flows between shapes. */
const [ROW, COLUMN_GAP, TASK_WIDTH, TASK_HEIGHT] = [8 * STEP, 4 * STEP, 5 * STEP, 4 * STEP];
const [EVENT, GATEWAY] = [36, 50];

/** The XML with a new diagram of the named process, or of the first. */
export async function layout(xml: string, process?: string): Promise<string> {
  const moddle = new BpmnModdle() as Moddle;
  const definitions = (await moddle.fromXML(xml)).rootElement as Definitions;
  const scopes = (definitions.rootElements ?? [])
    .filter((root) => root.$instanceOf("bpmn:Process") && root.id === (process ?? root.id))
    .slice(0, 1);
  definitions.diagrams = [];
  for (const scope of scopes) {
    const elements = scope.flowElements ?? [];
    scopes.push(...elements.filter((one) => one.$instanceOf("bpmn:SubProcess")));
    const planeElement = drawingsOf(moddle, elements);
    const plane = moddle.create("bpmndi:BPMNPlane", { bpmnElement: scope, planeElement });
    definitions.diagrams.push(moddle.create("bpmndi:BPMNDiagram", { plane }));
  }
  return (await moddle.toXML(definitions)).xml;
}

function drawingsOf(moddle: Moddle, elements: Element[]): Drawing[] {
  const shapes = place(elements);
  const routes = connect(elements, shapes);
  const labels = new Labels([...shapes.values()], [...routes.values()]);
  const bounds = ({ x, y, width, height }: Box) => ({
    bounds: moddle.create("dc:Bounds", { x, y, width, height }),
  });
  const label = ({ name }: Element, at: (text: string) => Box) =>
    name?.trim() ? { label: moddle.create("bpmndi:BPMNLabel", bounds(at(name))) } : {};
  return [
    ...[...shapes].map(([bpmnElement, shape]) =>
      moddle.create("bpmndi:BPMNShape", {
        bpmnElement,
        isMarkerVisible: true,
        ...bounds(shape),
        ...(!shape.isRectangle && label(bpmnElement, (text) => labels.atShape(text, shape))),
      }),
    ),
    ...[...routes].map(([bpmnElement, route]) =>
      moddle.create("bpmndi:BPMNEdge", {
        bpmnElement,
        waypoint: route.map((point) => moddle.create("dc:Point", point)),
        ...label(bpmnElement, (text) => labels.atRoute(text, route)),
      }),
    ),
  ];
}

/** An activity is as wide as its boundary events and their labels need. */
function nodeOf(element: Element, siblings: Element[]) {
  const events = siblings.filter((one) => one.attachedToRef === element);
  const spacing = (events.some((one) => one.name) ? 6 : 2) * STEP;
  const isRectangle = element.$instanceOf("bpmn:Activity");
  const side = element.$instanceOf("bpmn:Gateway") ? GATEWAY : EVENT;
  const width = isRectangle ? Math.max(TASK_WIDTH, (events.length - 1) * spacing + 3 * STEP) : side;
  const size = { width, height: isRectangle ? TASK_HEIGHT : side, isRectangle };
  const node: Node = { next: [], exceptional: [], column: 0, row: 0 };
  return { ...node, element, events, spacing, size };
}

function place(elements: Element[]): Map<Element, Shape> {
  const nodes = elements
    .filter((one) => one.$instanceOf("bpmn:FlowNode") && !one.attachedToRef)
    .map((one) => nodeOf(one, elements));
  const byElement = new Map<Element | undefined, Node>(nodes.map((node) => [node.element, node]));
  for (const { sourceRef, targetRef } of elements) {
    const target = byElement.get(targetRef);
    if (!target) continue;
    byElement.get(sourceRef)?.next.push(target);
    byElement.get(sourceRef?.attachedToRef)?.exceptional.push(target);
  }
  arrange(nodes);
  const shapes = new Map<Element, Shape>();
  const put = (element: Element, x: number, y: number, size: Omit<Shape, keyof Point>) =>
    shapes.set(element, { x: x - size.width / 2, y: y - size.height / 2, ...size });
  const last = Math.max(...nodes.map((node) => node.column));
  for (let index = 0, left = STEP / 2; index <= last; index++) {
    const column = nodes.filter((node) => node.column === index);
    const width = Math.max(3 * STEP, ...column.map((node) => node.size.width));
    for (const { element, row, size, events, spacing } of column) {
      const [x, y] = [left + width / 2, row * ROW];
      put(element, x, y, size);
      // From the right, since the branches of later events lie further down.
      for (const [at, event] of events.entries()) {
        const offset = ((events.length - 1) / 2 - at) * spacing;
        put(event, x + offset, y + TASK_HEIGHT / 2, {
          width: EVENT,
          height: EVENT,
          isRectangle: false,
          isAttached: true,
        });
      }
    }
    left += width + COLUMN_GAP;
  }
  return shapes;
}

function connect(elements: Element[], shapes: Map<Element, Shape>): Map<Element, Point[]> {
  const flows = elements.flatMap((element) => {
    const [source, target] = [element.sourceRef, element.targetRef].map(
      (end) => end && shapes.get(end),
    );
    if (!source || !target) return [];
    const [from, to] = [centreOf(source), centreOf(target)];
    const length = Math.abs(to.x - from.x) + 2 * Math.abs(to.y - from.y);
    // A boundary event has a single exit, which no other flow may take first.
    const rank = source.isAttached ? 1 : length <= 2 * ROW && to.x > from.x ? 0 : 2;
    return [{ element, source, target, length, rank }];
  });
  // Short flows come first, so that they are straight.
  flows.sort((one, other) => one.rank - other.rank || one.length - other.length);
  const router = new Router([...shapes.values()]);
  return new Map(flows.map((flow) => [flow.element, router.route(flow)]));
}
