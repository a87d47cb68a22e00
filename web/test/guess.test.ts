import assert from "node:assert/strict";
import { test } from "node:test";
import { destination, guesses, type Hit } from "../src/guess.ts";

const titles = (text: string) => guesses(text).map((guess) => guess.title);
const guessed = (text: string, path: string) => guesses(text).find((guess) => guess.path === path);
const hit = (address: string): Hit => ({ title: "", about: "", address });

test("a key can be that of anything", () => {
  const found = titles("2251799813685249\t");
  for (const title of ["Process instance", "Job", "Incident", "User task", "Operation"]) {
    assert.ok(found.includes(title), title);
  }
  assert.ok(!titles("4711").includes("Job"));
});

test("a value is found as a number and as a text", () => {
  const values = (text: string) => guessed(text, "/variables")?.filter.value;
  assert.deepEqual(values("4711"), { $matches: "4711" });
  assert.deepEqual(values('"4711"'), { $matches: "4711" });
  assert.deepEqual(values("honey"), { $matches: "honey" });
});

test("a name with a value is a variable and nothing else", () => {
  const [guess, ...others] = guesses("orderId=4711");
  assert.equal(others.length, 0);
  assert.equal(guess?.all, "/instances?variable=orderId%3D4711");
});

test("a decision is found by id, name and key", () => {
  const decision = { decisionDefinitionId: "a b", decisionDefinitionKey: "7", name: "Discount" };
  const found = guesses("discount").filter(({ path }) => path === "/decision-definitions");
  assert.deepEqual(
    found.map(({ filter }) => filter),
    ["discount", "*discount*"].map(($ilike) => ({
      $or: [{ decisionDefinitionId: { $ilike } }, { name: { $ilike } }],
      isLatestVersion: true,
    })),
  );
  const ofKey = guessed("2251799813685249", "/decision-definitions");
  assert.deepEqual(ofKey?.filter, { decisionDefinitionKey: "2251799813685249" });
  assert.equal(ofKey?.hit(decision).address, "/decisions/a%20b?version=7");
});

test("an evaluated decision is found by both of its keys", () => {
  const evaluated = {
    decisionDefinitionId: "a",
    decisionEvaluationInstanceKey: "2251799813685249-1",
  };
  const address = "/decisions/a?evaluated=2251799813685249-1";
  for (const [key, field] of [
    ["2251799813685249", "decisionEvaluationKey"],
    ["2251799813685249-1", "decisionEvaluationInstanceKey"],
  ] as const) {
    const guess = guessed(key, "/decision-instances");
    assert.deepEqual(guess?.filter, { [field]: key });
    assert.equal(guess?.hit(evaluated).address, address);
  }
});

test("a deployment and a form say where to go on", () => {
  const key = "2251799813685249";
  const deployed = guessed(key, "/audit-logs");
  const at = (entityDescription: string) =>
    deployed?.hit({ entityDescription, timestamp: "2026-12-24T18:00:00Z" }).address;
  assert.deepEqual([at("a.bpmn"), at("a.dmn")], ["/processes", "/decisions"]);
  const form = guesses(key).find(({ filter }) => "formKey" in filter);
  assert.equal(form?.hit({ userTaskKey: "7" }).address, "/tasks/7");
  // They are not what was looked for, so the search does not go there by itself.
  assert.ok(!deployed?.isExact && !form?.isExact);
});

test("a star is a wildcard, and a backslash is literal", () => {
  assert.deepEqual(guessed("C:\\*.txt", "/incidents")?.filter.errorMessage, {
    $ilike: "*C:\\\\*.txt*",
  });
});

test("one exact hit is where the search leads", () => {
  const [exact] = guesses("order");
  const part = guessed("order", "/incidents");
  assert.ok(exact && part);
  const found = [
    { guess: exact, hits: [hit("/a"), hit("/a")] },
    { guess: part, hits: [hit("/b")] },
  ];
  assert.equal(destination(found), "/a");
  assert.equal(destination([...found, { guess: exact, hits: [hit("/c")] }]), undefined);
  assert.equal(destination([{ guess: part, hits: [hit("/b")] }]), undefined);
});

test("the key of an instance leads to it, though it is an element too", () => {
  const key = "2251799813685249";
  const found = ["/process-instances", "/element-instances"].map((path) => {
    const guess = guessed(key, path);
    assert.ok(guess);
    return { guess, hits: [guess.hit({ processInstanceKey: key, elementId: "order" })] };
  });
  assert.equal(destination(found), `/instances/${key}`);
  const [element] = found
    .slice(1)
    .map(({ guess }) => guess.hit({ processInstanceKey: "5", elementId: "pay" }));
  assert.equal(element?.address, `/instances/5?element=pay&at=${key}`);
});
