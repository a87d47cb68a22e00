// Draws a process with what happens on it. The page loads this file when a diagram is shown. Plain
// functions, so that it does not depend on how the page is built.
//
// The mark of bpmn.io belongs to the diagram: its licence wants it visible, with nothing over it.

import "bpmn-js/dist/assets/diagram-js.css";
import "bpmn-js/dist/assets/bpmn-js.css";
import "./diagram.css";
import NavigatedViewer from "bpmn-js/lib/NavigatedViewer";
import { Camera, type Canvas, type Shape } from "./diagram/camera.ts";
import { layout } from "./diagram/layout.ts";
import { type ModelElement, readModel } from "./diagram/model.ts";
import { keepWordsWhole, type TextRenderer } from "./diagram/text.ts";
import { type Kind, shapes } from "./ui/shapes.ts";

export type { ModelElement } from "./diagram/model.ts";
export { readModel } from "./diagram/model.ts";

/** Something at an element: its shape, a number and what it means. */
export interface Badge {
  kind: Kind;
  count: number;
  text: string;
}

/** What is shown at an element. */
export interface Mark {
  element: string;
  badges: Badge[];
  /** Instances of a subprocess with an incident inside. Shown only if it is collapsed. */
  innerIncidents?: number;
  /** Its colour in a heat map, from 0 to 1, and the value behind that. */
  heat?: { share: number; label: string };
}

/** A diagram on the page. */
export interface Diagram {
  elements: ModelElement[];
  /** Shows these marks instead of those before, and the way that was taken. */
  mark: (marks: Mark[], taken: string[]) => void;
  /** Selects an element and moves it into sight. */
  select: (element: string | undefined) => void;
  /** Makes it larger (1) or smaller (-1), or shows the whole (0). */
  zoom: (direction: -1 | 0 | 1) => void;
  close: () => void;
}

/** The parts of bpmn-js that are used here. */
interface Registry {
  get: (id: string) => Shape | undefined;
  getGraphics: (id: string) => SVGElement;
}
interface Overlays {
  add: (element: string, type: string, overlay: object) => string;
  remove: (filter: { type: string }) => void;
}
interface Selection {
  select: (element: Shape | null) => void;
  get: () => Shape[];
}

/**
 * Draws a process into `container`: the named one, or the first of the file. `onSelect` is told of
 * the element that the reader chooses. An overview does not follow tokens into collapsed
 * subprocesses.
 */
export async function draw(
  container: HTMLElement,
  xml: string,
  process: string | undefined,
  onSelect: (element: string | undefined) => void,
  isOverview: boolean,
): Promise<Diagram> {
  const { elements, diagram } = await readModel(xml, process);
  const viewer = new NavigatedViewer({
    container,
    // Numbers stay legible when the diagram is small.
    overlays: { defaults: { scale: { min: 0.85, max: 1.1 } } },
    bpmnRenderer: {
      defaultFillColor: "var(--diagram-fill)",
      defaultStrokeColor: "var(--diagram-line)",
      defaultLabelColor: "var(--diagram-text)",
    },
  } as object);
  const part = <T>(name: string) => viewer.get(name as never) as T;
  keepWordsWhole(part<TextRenderer>("textRenderer"));
  viewer.on("shape.add", removeColours);
  viewer.on("connection.add", removeColours);
  try {
    if (diagram) await viewer.importXML(xml, diagram);
    else await viewer.importXML(await layout(xml, process));
  } catch (error) {
    viewer.destroy();
    throw error;
  }
  const canvas = part<Canvas>("canvas");
  const registry = part<Registry>("elementRegistry");
  const overlays = part<Overlays>("overlays");
  const selection = part<Selection>("selection");
  const names = new Map(elements.map((element) => [element.id, element]));

  let selected: string | undefined;
  viewer.on("element.click", (event: unknown) => {
    const { element } = event as { element: Shape };
    const id = (element.labelTarget ?? element).id;
    selected = names.has(id) && !element.waypoints && element.parent ? id : undefined;
    onSelect(selected);
  });

  const camera = new Camera(canvas, container);
  viewer.on("canvas.viewbox.changing", () => camera.moved());
  // A low priority, so that this runs after bpmn-js has positioned the new plane.
  viewer.on("root.set", 1, () => camera.planeChanged());
  /** The shape of an element, or of the innermost scope around it that is drawn. */
  const shapeFor = (id: string | undefined): Shape | undefined => {
    if (id === undefined) return undefined;
    const shape = registry.get(id);
    const isDrawn = shape?.parent && !shape.hidden && (!isOverview || camera.isOnPlane(shape));
    return isDrawn ? shape : shapeFor(names.get(id)?.parent);
  };

  let marked: [string, string][] = [];
  let shown = "";
  // When the XML changes, the page may still send its new marks to the closed diagram.
  let isClosed = false;
  const mark = (marks: Mark[], taken: string[]) => {
    // Drawing anew would take a badge from under the pointer.
    const next = JSON.stringify([marks, taken]);
    if (isClosed || next === shown) return;
    shown = next;
    overlays.remove({ type: "badges" });
    for (const [element, marker] of marked) canvas.removeMarker(element, marker);
    marked = [];
    const add = (element: string, marker: string) => {
      if (!registry.get(element)) return;
      canvas.addMarker(element, marker);
      marked.push([element, marker]);
    };
    for (const flow of taken) add(flow, "is-taken");
    for (const one of marks) {
      const { element, heat, innerIncidents: count } = one;
      const isExpanded = registry.get(element)?.children?.some((child) => !child.hidden);
      const badges = [...one.badges];
      if (count && !isExpanded)
        badges.unshift({ kind: "stuck", count, text: `${count} with an incident inside` });
      if (!registry.get(element) || (badges.length === 0 && !heat)) continue;
      if (badges[0]) add(element, `is-${badges[0].kind}`);
      if (isExpanded) add(element, "is-container");
      if (heat?.share) {
        add(element, "is-heated");
        registry.getGraphics(element).style.setProperty("--share", heat.share.toFixed(3));
      }
      const html = row({ ...one, badges }, () => onSelect(element));
      const right = heat ? (registry.get(element)?.width ?? 0) / 2 : 0;
      overlays.add(element, "badges", { position: { top: 0, right }, html });
    }
    if (selected === undefined) camera.follow(shapeFor(focusOf(marks, names)));
  };

  const select = (element: string | undefined) => {
    if (isClosed) return;
    const shape = element === undefined ? undefined : registry.get(element);
    // Entering a collapsed subprocess clears the selection, so this comes first.
    if (shape?.parent && element !== selected) camera.reveal(shape);
    if (selection.get()[0] !== shape) selection.select(shape ?? null);
    selected = shape?.id;
  };

  const isStart = ({ type, parent = "" }: ModelElement) =>
    type === "StartEvent" && !names.get(parent)?.parent;
  camera.follow(shapeFor(elements.find(isStart)?.id));
  const leave = listen(container, camera);
  return {
    elements,
    mark,
    select,
    zoom: (direction) => camera.zoom(direction),
    close: () => {
      isClosed = true;
      leave();
      viewer.destroy();
    },
  };
}

/** Colours from the model would override those of states, heat maps and the dark theme. */
function removeColours(event: unknown): void {
  interface Drawing {
    set: (attribute: string, value: undefined) => void;
    label?: Drawing;
  }
  const { di } = (event as { element: { di?: Drawing } }).element;
  for (const attribute of [
    "bioc:fill",
    "bioc:stroke",
    "color:background-color",
    "color:border-color",
  ]) {
    di?.set(attribute, undefined);
  }
  di?.label?.set("color:color", undefined);
}

/** The element to keep in view: the innermost one in the most urgent state, or the hottest. */
function focusOf(marks: Mark[], model: Map<string, ModelElement>): string | undefined {
  for (const kind of ["stuck", "running", "waiting", "ended", "done"]) {
    const ids = marks.filter((one) => one.badges[0]?.kind === kind).map((one) => one.element);
    const scopes = new Set(ids.map((id) => model.get(id)?.parent));
    const innermost = ids.find((id) => model.has(id) && !scopes.has(id));
    if (innermost) return innermost;
  }
  return marks.find((one) => one.heat?.share === 1)?.element;
}

/** Badges beside each other. They are for the eye: the list beside the diagram says the same. */
function row({ badges, heat }: Mark, choose: () => void): HTMLElement {
  const all = document.createElement("div");
  all.className = "badges";
  all.setAttribute("aria-hidden", "true");
  all.addEventListener("click", choose);
  if (heat) {
    const label = document.createElement("span");
    label.className = "state heat-label";
    label.textContent = heat.label;
    all.append(label);
  }
  for (const { kind, count, text } of badges) {
    const badge = document.createElement("span");
    badge.className = "state";
    badge.dataset.kind = kind;
    badge.title = text;
    const svg = document.createElementNS("http://www.w3.org/2000/svg", "svg");
    svg.setAttribute("viewBox", "0 0 10 10");
    const path = document.createElementNS("http://www.w3.org/2000/svg", "path");
    path.setAttribute("d", shapes[kind]);
    svg.append(path);
    badge.append(svg, count.toLocaleString());
    all.append(badge);
  }
  return all;
}

/** Keys, the wheel and a new size. The wheel scrolls the page until the reader is in the diagram. */
function listen(container: HTMLElement, camera: Camera): () => void {
  const directions: Record<string, -1 | 0 | 1> = { "+": 1, "=": 1, "-": -1, "0": 0 };
  const press = (event: KeyboardEvent) => {
    const direction = directions[event.key];
    if (direction === undefined || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    camera.zoom(direction);
  };
  const wheel = (event: WheelEvent) => {
    const isMeant = event.ctrlKey || event.metaKey || container.contains(document.activeElement);
    if (!isMeant) event.stopPropagation();
  };
  // The camera may change the frame's height, which is not allowed during the observer's callback.
  let pending = 0;
  const resized = new ResizeObserver(() => {
    cancelAnimationFrame(pending);
    pending = requestAnimationFrame(() => camera.resized());
  });
  // bpmn-js pans with a mouse only.
  let finger: PointerEvent | undefined;
  const touch = (event: PointerEvent) => {
    if (event.pointerType !== "touch" || !event.isPrimary) return;
    if (finger && event.type === "pointermove")
      camera.pan(event.clientX - finger.clientX, event.clientY - finger.clientY);
    finger = event;
  };
  const listening = new AbortController();
  const options = { signal: listening.signal };
  resized.observe(container);
  container.addEventListener("keydown", press, options);
  container.addEventListener("wheel", wheel, { ...options, capture: true });
  container.addEventListener("pointerdown", touch, options);
  container.addEventListener("pointermove", touch, options);
  return () => {
    resized.disconnect();
    cancelAnimationFrame(pending);
    listening.abort();
  };
}
