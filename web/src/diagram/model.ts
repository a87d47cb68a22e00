// What a process model consists of, read from its XML. Knows no browser.

import { BpmnModdle } from "bpmn-moddle";

/** An element of a process, or the process itself. */
export interface ModelElement {
  id: string;
  name: string;
  /** Its type in BPMN: `ServiceTask`. */
  type: string;
  /** The element that contains it; the process has none. */
  parent: string | undefined;
  /** Whether it runs once for each item of a list. */
  isMulti: boolean;
  /** The variable that holds the current item of a multi-instance activity. */
  inputElement?: string | undefined;
  /** Whether a boundary event, or the start event of an event subprocess, cancels its scope. */
  isInterrupting?: boolean | undefined;
  /** All that its XML says about it, without what it contains: equal for equal elements. */
  content: string;
}

/** The parts of a parsed element that are read here. */
interface Parsed {
  $type: string;
  $descriptor?: { properties: { name: string; isReference?: boolean }[] };
  id?: string;
  name?: string;
  flowElements?: Parsed[];
  loopCharacteristics?: Parsed;
  extensionElements?: { values?: { inputElement?: string }[] };
  cancelActivity?: boolean;
  isInterrupting?: boolean;
  diagrams?: Parsed[];
  rootElements?: Parsed[];
  plane?: { planeElement?: { bpmnElement?: Parsed }[] };
}

/** A parsed file. */
export interface Model {
  elements: ModelElement[];
  /** The diagram that says where the elements are drawn, if the file has one. */
  diagram: string | undefined;
}

/**
 * Reads all elements that can be reached by a token, with the processes that contain them, or with
 * the one that is named: a file can have several.
 */
export async function readModel(xml: string, process?: string): Promise<Model> {
  const { rootElement } = await new BpmnModdle().fromXML(xml);
  const definitions = rootElement as unknown as Parsed;
  const processes = (definitions.rootElements ?? []).filter((root) => isShown(root, process));
  const elements: ModelElement[] = [];
  const open = processes.map((element) => ({ element, parent: undefined as string | undefined }));
  for (let next = open.shift(); next; next = open.shift()) {
    const { element, parent } = next;
    if (element.id) {
      elements.push({
        id: element.id,
        name: element.name?.trim() || element.id,
        type: element.$type.replace(/^\w+:/, ""),
        parent,
        isMulti: element.loopCharacteristics?.$type === "bpmn:MultiInstanceLoopCharacteristics",
        inputElement: element.loopCharacteristics?.extensionElements?.values?.find(
          (one) => one.inputElement,
        )?.inputElement,
        isInterrupting: element.cancelActivity ?? element.isInterrupting,
        content: contentOf(element),
      });
    }
    const inner = element.flowElements ?? [];
    open.unshift(...inner.map((one) => ({ element: one, parent: element.id })));
  }
  const drawn = (definitions.diagrams ?? []).filter(
    (diagram) => (diagram.plane?.planeElement ?? []).length > 0,
  );
  const ids = new Set(elements.map((element) => element.id));
  const isOfProcess = ({ plane }: Parsed) =>
    (plane?.planeElement ?? []).some((one) => ids.has(one.bpmnElement?.id ?? ""));
  return { elements, diagram: drawn.find(isOfProcess)?.id };
}

function isShown(root: Parsed, process: string | undefined): boolean {
  return root.$type === "bpmn:Process" && (process === undefined || root.id === process);
}

/** Parts that are elements of their own, or that follow from the others. */
const apart = new Set(["flowElements", "incoming", "outgoing", "artifacts", "laneSets"]);

function contentOf(element: Parsed): string {
  return JSON.stringify(element, (name, value) => {
    if (apart.has(name)) return undefined;
    const properties = (value as Parsed | null)?.$descriptor?.properties;
    if (!properties) return value;
    // What is referred to, such as the target of a flow, is no part of the JSON.
    const others = properties.filter(
      (one) => one.isReference && !apart.has(one.name.replace(/^\w+:/, "")),
    );
    const ids = others.map((one) => [value.get(one.name)].flat().map((other) => other?.id));
    return { ...value, ids };
  });
}
