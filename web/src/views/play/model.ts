// Reads from a model's XML what its elements do.

const childrenOf = (element: Element | null | undefined, name: string | RegExp) =>
  [...(element?.children ?? [])].filter((child) =>
    typeof name === "string" ? child.localName === name : name.test(child.localName),
  );

/** `taskDefinition` becomes `Task definition`. */
const inWords = (name: string) =>
  name.charAt(0).toUpperCase() +
  name
    .slice(1)
    .replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`)
    .replace(/\bid\b/, "ID");

const nameOf = (element: Element | null) => element?.getAttribute("name") || element?.id || "";

/** The message, signal, error or escalation that an event definition or a receive task names. */
function referred(element: Element): Element | null {
  const reference = [...element.attributes].find(({ name }) =>
    /^(message|signal|error|escalation)Ref$/.test(name),
  );
  return reference ? element.ownerDocument.getElementById(reference.value) : null;
}

export interface StartEvent {
  id: string;
  name: string;
  /** Such as `message`; empty for an event without a trigger. */
  trigger: string;
  /** The name of its message or signal, or the expression of its timer or condition. */
  subject: string;
}

export function startEventsOf(model: Document, process: string): StartEvent[] {
  return childrenOf(model.getElementById(process), "startEvent").map((event) => {
    const [definition] = childrenOf(event, /EventDefinition$/);
    return {
      id: event.id,
      name: nameOf(event),
      trigger: definition?.localName.replace("EventDefinition", "") ?? "",
      subject: definition
        ? nameOf(referred(definition)) || (definition.textContent?.trim() ?? "")
        : "",
    };
  });
}

export type Property = [label: string, value: string];

/** Labels that the XML's names would not suggest. */
const LABELS = new Map(
  Object.entries({
    "taskDefinition.type": "Job type",
    "message.name": "Message",
    "signal.name": "Signal",
    "script.expression": "Script",
    isSequential: "Sequential",
    conditionExpression: "Condition",
  }),
);

/** Elements that are one item of a list, with the attributes of their name and value. */
const PAIRS: Record<string, [label: string, name: string, value: string]> = {
  input: ["Input", "target", "source"],
  output: ["Output", "target", "source"],
  header: ["Header", "key", "value"],
  property: ["Property", "name", "value"],
  executionListener: ["Execution listener", "eventType", "type"],
  taskListener: ["Task listener", "eventType", "type"],
};

/** Children that describe an element, unlike the elements that it contains. */
const PARTS =
  /^(extensionElements|\w+EventDefinition|\w+LoopCharacteristics|conditionExpression|completionCondition)$/;

function describe(part: Element): Property[] {
  const tag = part.localName;
  // An embedded form is long, and is shown with its task.
  if (tag === "userTaskForm") return [];
  const pair = Object.hasOwn(PAIRS, tag) ? PAIRS[tag] : undefined;
  if (pair)
    return [[`${pair[0]} ${part.getAttribute(pair[1]) ?? ""}`, part.getAttribute(pair[2]) ?? ""]];
  const labelOf = (name: string) =>
    LABELS.get(`${tag}.${name}`) ?? LABELS.get(name) ?? inWords(name);
  const attributes = [...part.attributes].filter(
    ({ name }) => !/^(id$|xmlns|xsi:)|Ref$/.test(name),
  );
  const text = part.children.length === 0 && part.textContent?.trim();
  const target = referred(part);
  return [
    ...attributes.map(({ localName, value }): Property => [labelOf(localName), value]),
    ...(text ? [[labelOf(tag), text] as Property] : []),
    ...(target ? describe(target) : []),
    ...[...part.children].flatMap(describe),
  ];
}

export function propertiesOf(element: Element): Property[] {
  const message = referred(element);
  const documentation = childrenOf(element, "documentation").map((one) => one.textContent?.trim());
  return [
    ["Type", inWords(element.localName)],
    ["ID", element.id],
    ...documentation.flatMap((text): Property[] => (text ? [["Documentation", text]] : [])),
    ...[...(message ? [message] : []), ...childrenOf(element, PARTS)].flatMap(describe),
  ];
}

/** The expressions of an element's output mappings. */
export const outputsOf = (element: Element | null) =>
  childrenOf(element, "extensionElements")
    .flatMap((extensions) => childrenOf(extensions, "ioMapping"))
    .flatMap((mapping) => childrenOf(mapping, "output"))
    .map((output) => output.getAttribute("source") ?? "")
    .filter((source) => source.startsWith("="));

export interface Branch {
  id: string;
  /** Its name, if it has one, and that of its target. */
  label: string;
  condition: string | undefined;
  isDefault: boolean;
}

/** The outgoing flows of an element, if one of them has a condition. */
export function branchesOf(element: Element): Branch[] {
  const flows = childrenOf(element.parentElement, "sequenceFlow");
  const branches = flows
    .filter((flow) => flow.getAttribute("sourceRef") === element.id)
    .map((flow) => {
      const target = element.ownerDocument.getElementById(flow.getAttribute("targetRef") ?? "");
      return {
        id: flow.id,
        label: `${flow.getAttribute("name") ?? ""} → ${nameOf(target)}`.trim(),
        condition: childrenOf(flow, "conditionExpression")[0]?.textContent?.trim() || undefined,
        isDefault: element.getAttribute("default") === flow.id,
      };
    });
  return branches.some((branch) => branch.condition) ? branches : [];
}
