import assert from "node:assert/strict";
import { test } from "node:test";
import { offersFor } from "../src/offers.ts";
import { read, readLine } from "../src/parse-words.ts";
import {
  faultIn,
  incidentFilter,
  incidentWords,
  instanceFilter,
  instancesOf,
  instanceWords,
  joined,
  typed,
  type Word,
  withWords,
  wordsOf,
} from "../src/words.ts";

const now = new Date("2026-12-24T18:00:00Z");
const deployed = { process: [{ value: "order", about: "Order completed" }, { value: "invoice" }] };

/** The filter of what somebody has typed. */
function filterOf(...texts: string[]): Record<string, unknown> {
  const words = texts.flatMap<Word | string>((text) => readLine(text, instanceWords, deployed));
  assert.deepEqual(
    words.filter((word) => typeof word === "string"),
    [],
  );
  return instanceFilter(words as Word[], now);
}

test("typed words say what they mean", () => {
  for (const [text, name, value] of [
    ["stuck", "state", "stuck"],
    ["Completed", "state", "completed"],
    ["order", "text", "order"],
    ["process: order", "process", "order"],
    ["4711", "text", "4711"],
    ["2251799813685249", "key", "2251799813685249"],
    ["orderId=4711", "variable", "orderId=4711"],
    ["orderId = a = b", "variable", "orderId=a = b"],
    ["card is empty", "text", "card is empty"],
    ["error:a:b", "error", "a:b"],
  ]) {
    assert.deepEqual(read(text ?? "", instanceWords), { name, value }, text);
  }
});

test("a word that cannot be used is refused with the reason", () => {
  for (const text of ["after:soon", "state:happy", "parent:x", "version:two", "element:", "a>b"]) {
    assert.equal(typeof read(text, instanceWords), "string", text);
  }
});

test("what is shown of a word can be typed again", () => {
  for (const { name, example, values, exact = String } of instanceWords) {
    for (const given of values ?? [example.replace("…", "799813685249")]) {
      const value = exact(given);
      assert.deepEqual(read(typed({ name, value }), instanceWords), { name, value });
    }
  }
});

test("an address keeps all words, and what else it has", () => {
  const words = [
    { name: "variable", value: 'note="a & b"' },
    { name: "variable", value: "city=Zürich" },
    { name: "process", value: "order" },
  ];
  const query = withWords(new URLSearchParams("sort=-endDate&process=old"), words, instanceWords);
  const again = new URLSearchParams(query.toString());
  assert.deepEqual(wordsOf(again, instanceWords), words);
  assert.equal(again.get("sort"), "-endDate");
});

test("an address with a condition that nobody knows is refused", () => {
  const fault = (query: string) => faultIn(new URLSearchParams(query), instanceWords);
  assert.equal(fault("process=order&state=stuck&after=2h&sort=startDate&columns=key"), undefined);
  for (const query of ["state=happy", "proces=order", "after=soon", "variable=x", "key="]) {
    assert.equal(typeof fault(query), "string", query);
  }
});

test("words become a filter of the API", () => {
  assert.deepEqual(filterOf("order", "stuck", "version:2", "tag:vip"), {
    processDefinitionId: "order",
    state: "ACTIVE",
    hasIncident: true,
    processDefinitionVersion: { $in: [2] },
    tags: ["vip"],
  });
  assert.deepEqual(filterOf("orderId=4711", "name=a*").variables, [
    { path: "orderId", value: { $in: ["4711", '"4711"'] } },
    { path: "name", value: { $matches: "a*" } },
  ]);
  assert.deepEqual(filterOf("after:2h", "before:2026-12-24T17:00Z").startDate, {
    $gte: "2026-12-24T16:00:00.000Z",
    $lt: "2026-12-24T17:00:00.000Z",
  });
});

test("words of one name are alternatives", () => {
  assert.deepEqual(filterOf("order", "invoice").processDefinitionId, { $in: ["order", "invoice"] });
  assert.deepEqual(filterOf("process:ord*", "invoice", "stuck", "completed").$and, [
    { $or: [{ processDefinitionId: { $like: "ord*" } }, { processDefinitionId: "invoice" }] },
    { $or: [{ state: "ACTIVE", hasIncident: true }, { state: "COMPLETED" }] },
  ]);
});

test("an element means where an instance is, not where it was", () => {
  assert.equal(filterOf("element:pay").elementInstanceState, "ACTIVE");
  assert.equal(filterOf("element:pay", "stuck").hasElementInstanceIncident, true);
  assert.equal(filterOf("element:pay", "completed").elementInstanceState, undefined);
});

test("from incidents to their instances the filter stays", () => {
  const words = ["process:order", "element:pay", "after:2h", "2251799813685249"].map(
    (text) => read(text, incidentWords) as Word,
  );
  assert.deepEqual(incidentFilter(words, now), {
    state: "ACTIVE",
    processDefinitionId: "order",
    elementId: "pay",
    processInstanceKey: "2251799813685249",
    creationTime: { $gte: "2026-12-24T16:00:00.000Z" },
  });
  assert.deepEqual(instancesOf(words).map(typed), [
    "process:order",
    "element:pay",
    "since:2h",
    "key:2251799813685249",
  ]);
  assert.deepEqual(instanceFilter(instancesOf(words), now).incidentCreationTime, {
    $gte: "2026-12-24T16:00:00.000Z",
  });
});

test("while typing, values that exist are offered", () => {
  const known = { process: [{ value: "order", about: "Orders" }, { value: "invoice" }] };
  const texts = (text: string) => offersFor(text, instanceWords, known).map((offer) => offer.text);
  assert.deepEqual(texts("process:"), ["process:order", "process:invoice"]);
  assert.deepEqual(texts("st"), ["stuck", "state:"]);
  assert.deepEqual(texts("orders"), ["process:order"]);
  assert.ok(texts("").includes("element:"));
});

test("of words that can hold only once, the last one counts", () => {
  const words = ["process:vip", "after:2h"].map((text) => read(text, instanceWords) as Word);
  const more = (text: string) =>
    joined(words, read(text, instanceWords) as Word, instanceWords).map(typed);
  assert.deepEqual(more("after:3h"), ["process:vip", "after:3h"]);
  assert.deepEqual(more("process:order"), ["process:vip", "after:2h", "process:order"]);
  assert.match(faultIn(new URLSearchParams("after=2h&after=3h"), instanceWords) ?? "", /only one/);
});

test("a typed date means the same moment in other time zones", () => {
  const before = process.env.TZ;
  try {
    for (const [zone, value] of [
      ["Europe/Berlin", "2026-12-24T18:00+01:00"],
      ["America/St_Johns", "2026-12-24T18:00-03:30"],
    ]) {
      process.env.TZ = zone;
      const word = { name: "before", value };
      assert.deepEqual(read("before:2026-12-24 18:00", instanceWords), word);
      assert.deepEqual(read(`before:${value}`, instanceWords), word);
    }
    assert.deepEqual(read("before:2h", instanceWords), { name: "before", value: "2h" });
  } finally {
    if (before === undefined) delete process.env.TZ;
    else process.env.TZ = before;
  }
});

test("a line is split into its words", () => {
  for (const [line, expected] of [
    ["Order stuck", "process:order|stuck"],
    ["canceled order invoice", "cancelled|process:order|process:invoice"],
    ["order completed", "process:order"],
    ["order element:pay stuck", "process:order|element:pay|stuck"],
    ["element:Fetch credit score tag: vip", "at:Fetch credit score|tag:vip"],
    ["order LN-4010", "process:order|text:LN-4010"],
    ["order was closed", "text:order was closed"],
    ['"it was cancelled"', "text:it was cancelled"],
    ["error:it was cancelled", "error:it was cancelled"],
    ["amount >= 5000 order", "amount>=5000|process:order"],
    ["customer.name=Eva Novak n!=1 incident", "customer.name=Eva Novak|n!=1|incident"],
    ["status = completed", "status=completed"],
    ['note="a b=c stuck" order', 'note="a b=c stuck"|process:order'],
    ['a={"b": "c", "d": "e" }', 'a={"b": "c", "d": "e" }'],
    ["https://a.example/?b=c", "text:https://a.example/?b=c"],
  ] as const) {
    const words = readLine(line, instanceWords, deployed);
    assert.equal(typeof words === "string" ? words : words.map(typed).join("|"), expected);
  }
});
