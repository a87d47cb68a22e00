import assert from "node:assert/strict";
import { test } from "node:test";
import { Labels } from "../src/diagram/labels.ts";
import { layout } from "../src/diagram/layout.ts";
import { faultsOf } from "./layout-faults.ts";

const TAGS: Record<string, string> = { s: "startEvent", g: "exclusiveGateway", e: "endEvent" };

/** The elements of paths such as `s t1 e`. `t1.a` is a boundary event of `t1`. */
function elements(...paths: string[]): string {
  const nodes = [...new Set(paths.join(" ").split(" "))].map((id) =>
    id.includes(".")
      ? `<boundaryEvent id="${id}" attachedToRef="${id.split(".")[0]}"/>`
      : `<${TAGS[id.charAt(0)] ?? "userTask"} id="${id}"/>`,
  );
  const flows = paths.flatMap((path, index) => {
    const ids = path.split(" ");
    return ids
      .slice(1)
      .map(
        (to, at) => `<sequenceFlow id="f${index}-${at}" sourceRef="${ids[at]}" targetRef="${to}"/>`,
      );
  });
  return [...nodes, ...flows].join("");
}

const file = (content: string) =>
  `<definitions xmlns="http://www.omg.org/spec/BPMN/20100524/MODEL" id="d" targetNamespace="t"><process id="p">${content}</process></definitions>`;

const approval = elements("s g1 t2 e1", "g1 t1 g2 t2", "g2 e2", "t1.timer e3");

test("a flow passes around a task and its boundary event", async () => {
  const xml = await layout(file(approval));
  assert.deepEqual(await faultsOf(xml), []);
  const straightened = xml.replace(/(<di:waypoint x="[^"]+") y="[^"]+"/g, '$1 y="0"');
  assert.ok((await faultsOf(straightened)).includes("f0-1 crosses t1"));
});

test("subprocesses, loops and many boundary events stay clear", async () => {
  for (const content of [
    `<subProcess id="inner">${approval}</subProcess>`,
    elements("s t1 g1 e", "t1.a g1", "t1.b g1"),
    elements("t1 t2 t1", "t3", "t4"),
    elements("s t1 t1 g1 g1 t2 e", "g1 t1", "t2.a t2", "t2.b t1"),
    elements("s t1 e", ...[..."abcdefg"].map((id) => `t1.${id} t${id} e`)),
    elements("s g1", "g2 e", ...[..."abcdefghijkl"].map((id) => `g1 t${id} g2`)),
  ])
    assert.deepEqual(await faultsOf(await layout(file(content))), []);
});

test("no flow of a random model crosses a shape or follows another", async () => {
  const ids = ["t1", "g1", "t2", "t3", "g2", "t4", "g3", "t5"];
  let seed = 1;
  const any = () => {
    seed = (seed * 48271) % 2147483647;
    return ids[seed % ids.length];
  };
  for (let round = 0; round < 20; round++) {
    const paths = [
      `s ${ids.join(" ")} e`,
      ...["g1", "g2 t6", "g3 t7", "t2.a", "t4.a t8", any()].map((from) => `${from} ${any()}`),
    ];
    assert.deepEqual(await faultsOf(await layout(file(elements(...paths)))), [], paths.join());
  }
});

test("a label moves above a shape whose flow leaves downwards", () => {
  const shape = { x: 0, y: 0, width: 50, height: 50 };
  const down = [50, 200].map((y) => ({ x: 25, y }));
  assert.ok(new Labels([shape], []).atShape("Approved?", shape).y > 50);
  assert.ok(new Labels([shape], [down]).atShape("Approved?", shape).y < 0);
});
