// What a text in the search box can mean: a key, an id, a value or a part of an error. Each guess is
// a search, and says where its hits are shown.

import { hasWildcards, isKey, ofVariable, pattern } from "./conditions.ts";
import { readLine } from "./parse-words.ts";
import { instanceFilter, instanceWords, type Word, withWords } from "./words.ts";

/** An item of any search. */
export type Item = Record<string, string | null>;

/** Something that was found. */
export interface Hit {
  title: string;
  about: string;
  address: string;
}

/** A search for one meaning of the text. */
export interface Guess {
  /** What its hits are. */
  title: string;
  path: string;
  filter: Record<string, unknown>;
  /** The text is the whole of what was looked for, so a single hit is what was meant. */
  isExact: boolean;
  /** It looks up a key, which is quick and unambiguous. */
  isByKey?: boolean;
  /** The query string of the search. */
  parameters?: string;
  /** A cluster refuses it during a rolling upgrade, which is no failure of the whole search. */
  isOptional?: boolean;
  hit: (item: Item) => Hit;
  /** The address of a list with all of them. */
  all?: string;
}

const list = (path: string, query: Record<string, string>) =>
  `/${path}?${new URLSearchParams(query)}`;
const instanceAt = (item: Item) => `/instances/${item.processInstanceKey}`;
const inInstance = (item: Item) =>
  [item.processDefinitionName || item.processDefinitionId, item.businessId, item.processInstanceKey]
    .filter(Boolean)
    .join(" · ");

const instance = (item: Item): Hit => ({
  title: item.processDefinitionName || item.processDefinitionId || "",
  about: [item.businessId, item.processInstanceKey].filter(Boolean).join(" · "),
  address: instanceAt(item),
});

/** What the text can mean, the likeliest first. */
export function guesses(given: string): Guess[] {
  // Exported keys have a tab behind them, and texts are often copied with their quotes.
  const text = given.trim();
  if (!text) return [];
  if (/^\d{10,19}-\d+$/.test(text)) return [ofEvaluation("decisionEvaluationInstanceKey", text)];
  if (isKey(text)) return [...ofKey(text), ...ofText(text)];
  const words = readLine(text, instanceWords);
  const plain = text.match(/^"([^"]+)"$/)?.[1] ?? text;
  if (typeof words === "string" || words.every(({ name }) => name === "text")) return ofText(plain);
  const isVariable = words.every(({ name }) => name === "variable");
  const title = isVariable ? "Instances with this variable" : "Instances matching this filter";
  const filtered = ofWords(title, words, isVariable);
  // An error message can look like a filter.
  return isVariable && !/\s/.test(text) ? [filtered] : [filtered, ...ofText(plain)];
}

/** The instances that the list shows for these words. */
function ofWords(title: string, words: Word[], isExact: boolean): Guess {
  return {
    title,
    path: "/process-instances",
    filter: instanceFilter(words, new Date()),
    isExact,
    hit: instance,
    all: `/instances?${withWords(new URLSearchParams(), words, instanceWords)}`,
  };
}

/** One evaluation can have decided several things; each has the key with a number behind it. */
function ofEvaluation(field: string, key: string): Guess {
  return {
    title: "Evaluated decision",
    path: "/decision-instances",
    filter: { [field]: key },
    isExact: true,
    isByKey: true,
    hit: (item) => ({
      title: item.decisionDefinitionName || item.decisionDefinitionId || key,
      about: item.evaluationFailure || item.result || "",
      address: list(`decisions/${encodeURIComponent(item.decisionDefinitionId ?? "")}`, {
        evaluated: item.decisionEvaluationInstanceKey ?? "",
      }),
    }),
  };
}

function ofKey(key: string): Guess[] {
  const guess = (
    title: string,
    path: string,
    field: string,
    hit: (item: Item) => Partial<Hit>,
  ): Guess => ({
    title,
    path,
    filter: { [field]: key },
    isExact: true,
    isByKey: true,
    hit: (item) => ({
      title: key,
      about: inInstance(item),
      address: instanceAt(item),
      ...hit(item),
    }),
  });
  const titled = (field: string) => (item: Item) => ({ title: item[field] || key });
  return [
    guess("Process instance", "/process-instances", "processInstanceKey", instance),
    guess("Element", "/element-instances", "elementInstanceKey", (item) => {
      const at = `?${new URLSearchParams({ element: item.elementId ?? "", at: key })}`;
      // An instance is an element, too: that of its process.
      const isProcess = item.processInstanceKey === key;
      return {
        title: item.elementName || key,
        address: `${instanceAt(item)}${isProcess ? "" : at}`,
      };
    }),
    guess("Job", "/jobs", "jobKey", titled("type")),
    guess("Incident", "/incidents", "incidentKey", titled("errorMessage")),
    guess("User task", "/user-tasks", "userTaskKey", (item) => ({
      title: item.name || item.elementId || key,
      address: `/tasks/${key}`,
    })),
    guess("Variable", "/variables", "variableKey", (item) => ({
      title: item.name || key,
    })),
    guess("Process", "/process-definitions", "processDefinitionKey", definition),
    guess("Decision", "/decision-definitions", "decisionDefinitionKey", decision),
    ofEvaluation("decisionEvaluationKey", key),
    guess("Operation", "/batch-operations", "batchOperationKey", () => ({
      about: "Changes many instances",
      address: `/operations/${key}`,
    })),
    { ...guess("Message", "/messages", "messageKey", message), isOptional: true },
    // These say where a form or deployment is used.
    {
      ...guess("User tasks with this form", "/user-tasks", "formKey", (item) => ({
        title: item.name || item.elementId || key,
        address: `/tasks/${item.userTaskKey}`,
      })),
      isExact: false,
    },
    {
      ...guess("Deployment", "/audit-logs", "deploymentKey", (item) => ({
        title: item.entityDescription || key,
        about: `deployed ${new Date(item.timestamp ?? "").toLocaleString()}`,
        address: /\.dmn$/i.test(item.entityDescription ?? "") ? "/decisions" : "/processes",
      })),
      isExact: false,
    },
  ];
}

const definition = (item: Item): Hit => ({
  title: item.name || item.processDefinitionId || "",
  about: `${item.processDefinitionId}, version ${item.version}`,
  address: `/processes/${encodeURIComponent(item.processDefinitionId ?? "")}?version=${item.version}`,
});

const decision = (item: Item): Hit => ({
  title: item.name || item.decisionDefinitionId || "",
  about: `${item.decisionDefinitionId}, version ${item.version}`,
  address: list(`decisions/${encodeURIComponent(item.decisionDefinitionId ?? "")}`, {
    version: item.decisionDefinitionKey ?? "",
  }),
});

const message = (item: Item): Hit => ({
  title: item.name ?? "",
  about: [item.state?.toLowerCase(), item.correlationKey].filter(Boolean).join(" · "),
  address: `/messages/${item.messageKey}`,
});

/** Job types and messages. None is exact, since elements often have the same names. */
function ofWaits(text: string): Guess[] {
  const part = { $ilike: pattern(`*${text}*`) };
  const common = { isExact: false, isOptional: true };
  return [
    {
      ...common,
      title: "Job types",
      path: "/job-types",
      filter: { jobType: part },
      hit: (item) => ({
        title: item.jobType ?? "",
        about: `${item.waiting} waiting${item.pause ? " · paused" : ""}${item.isUnattended ? " · no worker" : ""}`,
        address: list("workers", { type: item.jobType ?? "" }),
      }),
      all: list("workers", { q: text }),
    },
    {
      ...common,
      title: "Published messages",
      path: "/messages",
      filter: { name: part },
      hit: message,
      all: list("messages", { name: text }),
    },
    {
      ...common,
      title: "Messages with this correlation key",
      path: "/messages",
      filter: { correlationKey: text },
      hit: message,
      all: list("messages", { key: text }),
    },
    {
      ...common,
      title: "Open message subscriptions",
      path: "/message-subscriptions",
      parameters: "?open=true",
      filter: { messageName: part },
      hit: (item) => ({
        title: item.messageName ?? "",
        about: inInstance(item),
        address: item.processInstanceKey
          ? instanceAt(item)
          : `/processes/${encodeURIComponent(item.processDefinitionId ?? "")}`,
      }),
      all: list("messages/subscriptions", { name: text }),
    },
  ];
}

/** Characters of a value that a hit shows. */
const EXCERPT = 120;

/** The part of a long value around the text that was found. */
function excerpt(value: string, text: string): string {
  if (value.length <= EXCERPT) return value;
  const at = value.toLowerCase().indexOf(text.replaceAll("*", "").toLowerCase());
  const from = Math.max(0, at - EXCERPT / 3);
  const to = from + EXCERPT;
  return `${from > 0 ? "…" : ""}${value.slice(from, to)}${to < value.length ? "…" : ""}`;
}

function ofValue(title: string, text: string): Guess {
  return {
    title,
    path: "/variables",
    filter: { value: ofVariable(`*= ${text}`).value },
    isExact: !hasWildcards(text),
    hit: (item) => ({
      title: `${item.name} = ${excerpt(item.value ?? "", text)}`,
      about: inInstance(item),
      address: instanceAt(item),
    }),
    all: list("instances", { variable: `*=${text}` }),
  };
}

function ofDefinition(title: string, kind: "process" | "decision", text: string): Guess {
  const like = { $ilike: pattern(text) };
  return {
    title,
    path: `/${kind}-definitions`,
    filter: { $or: [{ [`${kind}DefinitionId`]: like }, { name: like }], isLatestVersion: true },
    isExact: !hasWildcards(text),
    hit: kind === "process" ? definition : decision,
  };
}

function ofText(text: string): Guess[] {
  const part = `*${text}*`;
  const ofWord = (title: string, name: string, value: string) =>
    ofWords(title, [{ name, value }], !hasWildcards(value));
  const like = { $ilike: pattern(text) };
  return [
    ofDefinition("Processes", "process", text),
    ofDefinition("Processes with a similar name", "process", part),
    ofDefinition("Decisions", "decision", text),
    ofDefinition("Decisions with a similar name", "decision", part),
    ...ofWaits(text),
    ofWord("Instances with this business id", "business", text),
    ofWord("Instances with a similar business id", "business", part),
    ofValue("Variables with this value", text),
    ofValue("Variables containing this text", part),
    ofWord("Instances at this element", "at", text),
    ofWord("Instances at a similar element", "at", part),
    {
      title: "Finished elements",
      path: "/element-instances",
      filter: {
        $or: [{ elementId: like }, { elementName: { $ilike: pattern(part) } }],
        state: { $neq: "ACTIVE" },
        type: { $neq: "PROCESS" },
      },
      isExact: false,
      hit: (item) => ({
        title: item.elementName || text,
        about: inInstance(item),
        address: `${instanceAt(item)}?${new URLSearchParams({ element: item.elementId ?? "" })}`,
      }),
    },
    {
      title: "Instances that wait for a message with this key",
      path: "/message-subscriptions",
      filter: { correlationKey: like, messageSubscriptionState: "CREATED" },
      isExact: true,
      hit: (item) => ({
        title: item.messageName || text,
        about: inInstance(item),
        address: instanceAt(item),
      }),
    },
    ofWord("Instances with this tag", "tag", text),
    {
      title: "Incidents with this message",
      path: "/incidents",
      filter: { errorMessage: { $ilike: pattern(part) }, state: "ACTIVE" },
      isExact: false,
      hit: (item) => ({
        title: item.errorMessage || "",
        about: inInstance(item),
        address: instanceAt(item),
      }),
      all: list("incidents", { error: text }),
    },
  ];
}

/** Where a search leads at once: the only thing that the text is the whole of. */
export function destination(
  found: readonly { guess: Guess; hits: readonly Hit[] }[],
): string | undefined {
  const exact = found.filter(({ guess }) => guess.isExact).flatMap(({ hits }) => hits);
  const addresses = new Set(exact.map((hit) => hit.address));
  return addresses.size === 1 ? [...addresses][0] : undefined;
}
