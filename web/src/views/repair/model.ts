// Reads the elements of a deployed process with the browser's XML parser, so that lists and dialogs
// need no diagram library.

import { callForText } from "../../api/client.ts";
import type { FlowElement } from "../../migration.ts";

const BPMN = "http://www.omg.org/spec/BPMN/20100524/MODEL";
const FLOW_ELEMENT = /(task|event|gateway|subProcess|callActivity|sequenceFlow)$/i;

/** The flow nodes of a process version, and the sequence flows on which tokens can wait. */
export async function elementsOf(
  key: string,
  processId: string,
  signal: AbortSignal,
): Promise<FlowElement[]> {
  const xml = await callForText(`/process-definitions/${key}/xml`, signal);
  const model = new DOMParser().parseFromString(xml, "application/xml");
  // A file can contain several processes.
  const process = [...model.getElementsByTagNameNS(BPMN, "process")].find(
    ({ id }) => id === processId,
  );
  if (!process) throw new Error(`The model of process ${processId} cannot be read.`);
  const tags = [...process.getElementsByTagNameNS(BPMN, "*")].filter(
    (tag) => tag.id && FLOW_ELEMENT.test(tag.localName),
  );
  const gateways = new Map<Element | null, string>();
  for (const flow of tags) {
    const source = referenced(flow, "sourceRef");
    if (source?.localName === "eventBasedGateway")
      gateways.set(referenced(flow, "targetRef"), source.id);
  }
  return tags.flatMap((tag) =>
    tag.localName === "sequenceFlow" ? joiningFlow(tag) : flowNode(tag, gateways.get(tag)),
  );
}

function referenced(tag: Element, attribute: string): Element | null {
  const id = tag.getAttribute(attribute)?.replace(/^.*:/, "");
  return id ? tag.ownerDocument.getElementById(id) : null;
}

const nameOf = (tag: Element) => tag.getAttribute("name")?.trim() || tag.id;
const scopeOf = ({ parentElement: parent }: Element) =>
  parent?.localName === "process" ? undefined : parent?.id;
const isEventSubProcess = (tag: Element) =>
  /^(true|1)$/.test(tag.getAttribute("triggeredByEvent") ?? "");
const eventDefinition = (tag: Element | undefined) =>
  [...(tag?.children ?? [])].find((child) => child.localName.endsWith("EventDefinition"));

function joiningFlow(tag: Element): FlowElement[] {
  const [source, target] = [referenced(tag, "sourceRef"), referenced(tag, "targetRef")];
  if (!source || !target || !/^(parallel|inclusive)Gateway$/.test(target.localName)) return [];
  const name = `${nameOf(source)} → ${nameOf(target)}`;
  return [{ id: tag.id, name, type: tag.localName, owner: target.id }];
}

function flowNode(tag: Element, gateway: string | undefined): FlowElement[] {
  // An event sub-process has the trigger of its start event, which tells it from its siblings.
  const start = [...tag.children].find((child) => child.localName === "startEvent");
  const event = eventDefinition(isEventSubProcess(tag) ? start : tag);
  const trigger = event?.localName.replace("EventDefinition", "");
  const own = eventDefinition(tag) ?? tag;
  const subject = referenced(own, "messageRef") ?? referenced(own, "signalRef");
  const timer = own.localName === "timerEventDefinition" ? own.lastElementChild : null;
  const host = referenced(tag, "attachedToRef")?.id ?? gateway;
  const parent = tag.parentElement;
  const isStart = tag.localName === "startEvent" && parent && isEventSubProcess(parent);
  return [
    {
      id: tag.id,
      name: nameOf(tag),
      type: tag.localName,
      owner: host ?? scopeOf(tag),
      trigger,
      definition: subject ? nameOf(subject) : timer?.textContent?.trim(),
      subscriber: isStart ? (scopeOf(parent) ?? "") : host,
    },
  ];
}
