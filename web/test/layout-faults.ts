// Finds what makes a diagram show connections that its model does not have.

import { BpmnModdle } from "bpmn-moddle";
import type { Definitions, Drawing } from "../src/diagram/layout.ts";
import { readModel } from "../src/diagram/model.ts";
import type { Box } from "../src/diagram/viewport.ts";

/** The width and height that two boxes share; negative if they are apart. */
const shared = (a: Box, b: Box) => [
  Math.min(a.x + a.width, b.x + b.width) - Math.max(a.x, b.x),
  Math.min(a.y + a.height, b.y + b.height) - Math.max(a.y, b.y),
];
const touch = (a: Box, b: Box) => Math.min(...shared(a, b)) >= 0;
const overlap = (a: Box, b: Box) => touch(a, b) && Math.max(...shared(a, b)) > 0;

function boxesOf({ bounds, waypoint = [] }: Drawing): Box[] {
  if (bounds) return [bounds];
  return waypoint.slice(1).map((to, index) => {
    const { x, y } = waypoint[index] ?? to;
    const [width, height] = [Math.abs(x - to.x), Math.abs(y - to.y)];
    return { x: Math.min(x, to.x), y: Math.min(y, to.y), width, height };
  });
}

function faultOf(one: Drawing, other: Drawing): string | false {
  const [a, b] = [one.bpmnElement, other.bpmnElement];
  if (a === b || a.$parent !== b.$parent) return false;
  const any = (test: typeof touch) =>
    boxesOf(one).some((box) => boxesOf(other).some((theirs) => test(box, theirs)));
  if (one.bounds)
    return (
      !!other.bounds && a.attachedToRef !== b && b.attachedToRef !== a && any(touch) && "covers"
    );
  if (!other.bounds)
    return a.sourceRef !== b.sourceRef && a.targetRef !== b.targetRef && any(overlap) && "follows";
  if (a.sourceRef !== b && a.targetRef !== b) return any(touch) && "crosses";
  return any(overlap) ? "crosses" : !any(touch) && "misses";
}

export async function faultsOf(xml: string, process?: string): Promise<string[]> {
  const { rootElement } = await new BpmnModdle().fromXML(xml);
  const all = (rootElement as Definitions).diagrams.flatMap((one) => one.plane.planeElement ?? []);
  const faults = (await readModel(xml, process)).elements
    .filter(({ parent, type }) => parent && !type.startsWith("Data"))
    .filter(({ id }) => !all.some((one) => one.bpmnElement.id === id))
    .map(({ id }) => `${id} absent`);
  for (const one of all) {
    for (const other of all) {
      const fault = faultOf(one, other);
      if (fault) faults.push(`${one.bpmnElement.id} ${fault} ${other.bpmnElement.id}`);
    }
  }
  return faults;
}
