import assert from "node:assert/strict";
import { test } from "node:test";
import { contains, viewbox } from "../src/diagram/viewport.ts";
import { wrap } from "../src/diagram/wrap.ts";

test("a model of any size is shown whole", () => {
  for (const [width, height] of [
    [200, 80],
    [900, 2000],
    [9000, 300],
  ] as const) {
    const model = { x: -100, y: 50, width, height };
    assert.ok(contains(viewbox(model, { width: 1200, height: 300 }), model));
    assert.ok(contains(viewbox(model, { width: 350, height: 200 }), model));
  }
});

test("a label breaks between words, and not inside them", () => {
  const lines = (text: string) => wrap(text, { width: 10, longest: 14 }, (line) => line.length);
  assert.deepEqual(lines("Check the credit score"), ["Check the", "credit", "score"]);
  assert.deepEqual(lines("Die Kreditwürdigkeit prüfen"), ["Die", "Kreditwürdigkeit", "prüfen"]);
  assert.deepEqual(lines("Send follow-up mail\nnow"), ["Send", "follow-up", "mail", "now"]);
  assert.deepEqual(lines("Zahlungs\u00adeingang a\u00adb"), ["Zahlungs-", "eingang ab"]);
  assert.deepEqual(lines("sendTheInvoice"), ["sendTheInvoice"]);
  assert.deepEqual(lines("calculateShipping_costs"), ["calculate", "Shipping_", "costs"]);
  assert.deepEqual(lines("检查信用评分并发送结果通知"), ["检查信用评分并发送结", "果通知"]);
});
