import assert from "node:assert/strict";
import { test } from "node:test";
import { inLines, type Preview } from "../src/api/preview.ts";

const nothing: Preview = {
  accepted: true,
  rejection: null,
  changes: [],
  waitsEnded: [],
  waitsBegun: [],
  incidentsCreated: [],
  incidentsResolved: [],
  variablesChanged: [],
  sentToPartitions: [],
  isTruncated: false,
};
const at = (elementId: string, elementName: string | null = null) => ({
  elementId,
  elementName,
  elementInstanceKey: null,
  processInstanceKey: null,
});

test("a preview says what ends, begins and fails", () => {
  const change = (change: string, id: string) => ({
    ...at(id),
    change,
    elementType: "TASK",
    processDefinitionId: "p",
  });
  const wait = {
    jobType: "payment",
    messageName: null,
    signalName: null,
    expression: null,
    dueDate: null,
  };
  const lines = inLines({
    ...nothing,
    changes: [change("TERMINATED", "a"), change("TERMINATED", "a"), change("ACTIVATED", "b")],
    waitsEnded: [{ ...at("a"), ...wait, waitStateType: "JOB" }],
    incidentsCreated: [{ ...at("b", "Bill"), errorType: "UNKNOWN", errorMessage: "no price" }],
  });
  assert.deepEqual(
    lines.map((line) => line.text),
    [
      "Cancels: a (2)",
      "No longer waits for job payment",
      "Activates: b",
      "Bill would fail: no price",
    ],
  );
});

test("a refused command says why", () => {
  const rejection = { title: "INVALID_STATE", detail: "it has ended" };
  const lines = inLines({ ...nothing, accepted: false, rejection });
  assert.deepEqual(lines, [{ kind: "stuck", text: "Rejected: it has ended" }]);
  assert.equal(inLines(nothing)[0]?.text, "Nothing else would change.");
});

test("a timer that changes is shown with its dates", () => {
  const timer = (eventId: string, year: number) => ({
    ...at("task"),
    eventId,
    waitStateType: "TIMER",
    dueDate: Date.UTC(year, 6),
    jobType: null,
    messageName: null,
    signalName: null,
    expression: null,
  });
  const lines = inLines({
    ...nothing,
    waitsEnded: [timer("a", 2031), timer("b", 2032)],
    waitsBegun: [timer("a", 2033), timer("c", 2034)],
  });
  assert.match(
    lines.map((line) => line.text).join("\n"),
    /^Timer a restarts.*2033.*instead of.*2031.*\nTimer b is cancelled.*2032.*\nTimer c starts.*2034.*$/,
  );
});
