// Proposes the mapping of a migration. Needs no browser.
//
// Inactive elements are mapped too. The engine restarts an unmapped timer, drops the compensation of
// an unmapped activity, and rejects an instance whose token has reached an unmapped element.

/** A flow node or sequence flow of a process. */
export interface FlowElement {
  id: string;
  /** Its name, or its id if it has none. */
  name: string;
  /** The name of its tag, such as `serviceTask`. */
  type: string;
  /**
   * The element that it must stay with: the activity of a boundary event, the event-based gateway
   * before a catch event, the target of a sequence flow, or else its sub-process, if any.
   */
  owner?: string | undefined;
  /** The type of an event, such as `timer`. */
  trigger?: string | undefined;
  /** The expression of a timer, or the name of a message or signal. */
  definition?: string | undefined;
  /** An event is subscribed while this element is active; "" is the process. */
  subscriber?: string | undefined;
}

/** A mapping or move instruction of the API. */
export interface Mapping {
  sourceElementId: string;
  targetElementId: string;
}

export interface Proposal {
  source: FlowElement;
  /** Active elements need a target; waiting events keep their subscription only with one. */
  role: "active" | "waiting" | "other";
  candidates: FlowElement[];
  target?: FlowElement | undefined;
  reason?: string;
}

/** Targets that the user has chosen, by source id; "" leaves the element unmapped. */
export type Choices = ReadonlyMap<string, string>;

const SUBSCRIBED = ["timer", "message", "signal", "conditional"];

function roleOf(element: FlowElement, active: ReadonlySet<string>): Proposal["role"] {
  const { id, subscriber, trigger = "" } = element;
  if (active.has(id)) return "active";
  const isOpen = subscriber !== undefined && (subscriber === "" || active.has(subscriber));
  return isOpen && SUBSCRIBED.includes(trigger) ? "waiting" : "other";
}

const isAlike = (a: FlowElement, b: FlowElement) => a.type === b.type && a.trigger === b.trigger;

/** A proposal for each source element. Owners are mapped first, since they limit the candidates. */
export function propose(
  sources: readonly FlowElement[],
  targets: readonly FlowElement[],
  active: ReadonlySet<string>,
  choices: Choices = new Map(),
): Proposal[] {
  const all = sources.map(
    (source): Proposal => ({ source, role: roleOf(source, active), candidates: [] }),
  );
  const mapWithin = (from: string | undefined, to: string | undefined) => {
    const siblings = all.filter(({ source }) => source.owner === from);
    const available = targets.filter((target) => target.owner === to);
    for (const one of siblings) {
      one.candidates = available.filter((target) => isAlike(target, one.source));
    }
    match(siblings, choices);
    for (const { source, target } of siblings) if (target) mapWithin(source.id, target.id);
  };
  mapWithin(undefined, undefined);
  return all;
}

/** Assigns the user's choices, then targets by id, name and event definition, each at most once. */
function match(siblings: Proposal[], choices: Choices): void {
  const open = new Set(siblings);
  for (const one of siblings) {
    const choice = choices.get(one.source.id);
    one.target = one.candidates.find((target) => target.id === choice);
    if (one.target || choice === "") open.delete(one);
  }
  const taken = new Set(siblings.map((one) => one.target));
  const pass = (reason: string, fits: (source: FlowElement, target: FlowElement) => boolean) => {
    for (const one of open) {
      const [target, second] = one.candidates.filter(
        (to) => !taken.has(to) && fits(one.source, to),
      );
      if (!target || second) continue;
      const isRival = ({ source }: Proposal) =>
        source !== one.source && isAlike(source, target) && fits(source, target);
      if ([...open].some(isRival)) continue;
      Object.assign(one, { target, reason });
      taken.add(target);
      open.delete(one);
    }
  };
  pass("same id", (source, target) => source.id === target.id);
  pass("same name", (source, target) => source.name === target.name);
  // The type alone is no evidence: an added element need not replace a removed one.
  const waiting = new Set(
    siblings.filter((one) => one.role === "waiting").map((one) => one.source),
  );
  pass(
    "same event definition",
    (source, target) =>
      waiting.has(source) && !!source.definition && source.definition === target.definition,
  );
}

/** The instructions, or `undefined` while an active element has no target. */
export function instructions(proposals: readonly Proposal[]): Mapping[] | undefined {
  if (proposals.some(({ role, target }) => role === "active" && !target)) return undefined;
  return proposals.flatMap(({ source, target }) =>
    target ? { sourceElementId: source.id, targetElementId: target.id } : [],
  );
}

/** What a proposal means for running instances, unless that is obvious. */
export function effectOf({ source, role, target }: Proposal): string | undefined {
  const { trigger, definition } = source;
  if (!target) {
    if (role === "active") return "An active element needs a target.";
    if (trigger === "compensate" && source.subscriber) return "Its compensation may be lost.";
    if (role === "other") return undefined;
    return trigger === "timer" ? "The due date is not kept." : "The subscription is closed.";
  }
  if (role === "other" || !definition) return undefined;
  const kept = trigger === "timer" ? "Keeps its due date" : `Keeps waiting for ${definition}`;
  return definition === target.definition
    ? `${kept}.`
    : `${kept}; ${target.definition} of the target version does not apply.`;
}

/** Whether a token can be moved to an element of this type. */
export const canActivate = (type: string) =>
  /(task|(intermediate\w+|end)Event|gateway|subProcess|callActivity)$/i.test(type);
