import assert from "node:assert/strict";
import { test } from "node:test";
import { changesetOf, scheduleOf } from "../src/views/tasks/schedule.ts";
import { summarize } from "../src/views/tasks/summary.ts";

const variables = [
  { name: "active", value: "true" },
  { name: "amount", value: "19.90" },
  { name: "blob", value: '{"cut', isTruncated: true },
  { name: "customer", value: '{"name":"Ann","tags":["new","vip"],"fax":null}' },
  { name: "note", value: '"A long text that mentions the city of Ulm"' },
  { name: "orderId", value: "12345678901234567890" },
  {
    name: "scan",
    value: '{"camunda.document.type":"camunda","documentId":"1","metadata":{"fileName":"a.png"}}',
  },
  { name: "secretId", value: '"***"', isHidden: true },
];
const row = (chosen: string[], filter = "") =>
  summarize(variables, chosen, filter).map((entry) => entry.join("="));

test("a row prefers identifying values, with all their digits", () => {
  assert.deepEqual(row([]), ["orderId=12345678901234567890", "customer.name=Ann", "amount=19.90"]);
});

test("a row begins with the value that the filter has found", () => {
  assert.equal(row([], "VIP")[0], "customer.tags=vip");
  assert.equal(row([], "ulm")[0], "note=…ons the city of Ulm");
  assert.deepEqual(row([], "*"), row([]));
});

test("a row shows each chosen path, also if hidden or absent", () => {
  assert.deepEqual(row(["customer.tags", "secretId.pin", "custom", "scan"]), [
    "customer.tags=new, vip",
    "secretId.pin=(hidden value)",
    "custom=–",
    "scan=a.png",
  ]);
});

test("an edit of a task sends only the changed fields", () => {
  process.env.TZ = "America/New_York";
  const before = scheduleOf({ dueDate: "2030-07-01T02:00:30Z", followUpDate: null, priority: 50 });
  assert.deepEqual(before, { dueDate: "2030-06-30T22:00", followUpDate: "", priority: "50" });
  assert.deepEqual(changesetOf(before, { ...before, priority: "0" }), { priority: 0 });
  assert.deepEqual(
    changesetOf(before, { ...before, dueDate: "", followUpDate: "2030-01-01T09:00" }),
    { dueDate: "", followUpDate: "2030-01-01T14:00:00.000Z" },
  );
});
