import assert from "node:assert/strict";
import { test } from "node:test";
import { describeCell, isChanging, legend, toGrid } from "../src/views/cluster/grid.ts";
import { troubles } from "../src/views/cluster/health.ts";
import { type Change, type ClusterState, spareBrokers } from "../src/views/cluster/state.ts";
import { describeStep, listSteps, transfer } from "../src/views/cluster/steps.ts";
import { change, changing, reports, step } from "./layouts.ts";

function drawn(state: ClusterState, brokers = reports(state)): string[] {
  return toGrid(state, brokers).rows.map(({ takes, cells }) =>
    [...cells.map((cell) => (cell ? describeCell(cell).symbol : ".")), takes].join(" "),
  );
}

const withChange = (fields: Partial<Change>) => ({
  ...changing,
  pendingChange: { ...change, ...fields },
});

test("members are grouped by zone, whatever their ids", () => {
  const { columns, zones } = toGrid(changing, reports(changing));
  assert.deepEqual(
    columns.map(({ nodeId, plan }) => `${nodeId} ${plan ?? "stays"}`),
    ["1 remove", "5 stays", "0 stays", "3 stays"],
  );
  assert.deepEqual(zones, [
    { name: "east", span: 2 },
    { name: "west", span: 2 },
  ]);
  const brokers = changing.brokers.map((broker) => ({ ...broker, zone: null }));
  assert.deepEqual(toGrid({ ...changing, brokers }, []).zones, []);
});

test("the grid shows the roles and the rest of the plan", () => {
  assert.deepEqual(drawn(changing), [
    "F− ↓ L . messages",
    "L− + . F instances",
    ". . F F inactive",
    ". + . + planned",
  ]);
  const kinds = legend(toGrid(changing, reports(changing)));
  assert.equal(kinds.map((cell) => describeCell(cell).symbol).join(" "), "L F ↓ + L− F−");
});

test("a cancelled change promises nothing after its current step", () => {
  const state = withChange({ isCancelled: true });
  assert.deepEqual(drawn(state), ["F ↓ L . messages", "L . . F instances", ". . F F inactive"]);
  assert.deepEqual(toGrid(state, reports(state)).rows.map(isChanging), [true, false, true]);
  assert.equal(listSteps(state.pendingChange, true)[2]?.status, "cancelled");
});

test("a forced change removes the replicas of a broker that is down", () => {
  const steps = [step("PARTITION_FORCE_RECONFIGURE", { partitionId: 2, brokers: [3] })];
  const state = withChange({ steps, completedSteps: 0 });
  const brokers = reports(state).map((one) => ({ ...one, isConnected: one.nodeId !== 1 }));
  assert.deepEqual(drawn(state, brokers).slice(0, 2), ["F! ↓ L . messages", "F!− . . F instances"]);
});

test("a voter that its broker does not run is down", () => {
  const brokers = reports(changing).map((one) => ({ ...one, partitions: [] }));
  assert.equal(drawn({ ...changing, pendingChange: null }, brokers)[0], "F! ↓ F! . messages");
});

test("a broker that is about to join has a column, and is not spare", () => {
  assert.deepEqual(spareBrokers(changing), [changing.brokers[4]]);
  const steps = [6, 7].map((id) => step("BROKER_ADD", { brokers: [id] }));
  const state = withChange({ steps, completedSteps: 0 });
  assert.deepEqual(spareBrokers(state), []);
  assert.deepEqual(
    toGrid(state, reports(state)).columns.filter(({ plan }) => plan),
    [
      { nodeId: 6, zone: "east", plan: "add", isDown: false },
      { nodeId: 7, zone: null, plan: "add", isDown: true },
    ],
  );
});

test("starting replicas are no problem, unless they are dead", () => {
  const brokers = reports(changing);
  assert.deepEqual(troubles(brokers, changing), []);
  for (const replica of brokers[3]?.partitions ?? []) replica.health = "dead";
  assert.deepEqual(troubles(brokers, changing), ["Partition 1 is dead on broker 5."]);
});

test("a removed broker that still claims to lead is no leader", () => {
  const brokers = changing.brokers.map((one) => ({ ...one, isMember: one.nodeId !== 0 }));
  assert.deepEqual(troubles(reports(changing), { ...changing, brokers }), [
    "Partition 1 has no leader: its instances cannot proceed.",
  ]);
});

test("steps are described in words, and unknown ones by name", () => {
  assert.deepEqual(change.steps.slice(0, 6).map(describeStep), [
    "Add broker 5",
    "Copy partition 1 to broker 5 (1.2 GB)",
    "Remove partition 1 from broker 1",
    "Copy partition 2 to broker 5",
    "Remove partition 2 from broker 1",
    "Create partition 4 on brokers 5, 3",
  ]);
  assert.equal(describeStep(step("LATER", {})), "LATER");
});

test("a long list shows the steps around the current one", () => {
  const steps = Array.from({ length: 100 }, () => step("BROKER_ADD", { brokers: [1] }));
  const shown = (completedSteps: number) => {
    const listed = listSteps({ ...change, steps, completedSteps }, false);
    return `${listed[0]?.number} ${listed.map(({ status }) => status[0]).join("")}`;
  };
  assert.deepEqual([0, 50, 99].map(shown), ["1 rppppppp", "49 ddrppppp", "93 dddddddr"]);
});

test("a transfer has a share only while the planned size can be true", () => {
  assert.deepEqual(transfer(change), { text: "300 MB of 1.2 GB received", share: 0.25 });
  const grown = transfer({ ...change, receivedBytes: 2e9 });
  assert.deepEqual(grown, { text: "2.0 GB received", share: undefined });
  assert.equal(transfer({ ...change, completedSteps: 3 })?.text, "300 MB received");
  assert.equal(transfer({ ...change, completedSteps: 2 }), undefined);
  assert.equal(transfer({ ...change, receivedBytes: null }), undefined);
});
