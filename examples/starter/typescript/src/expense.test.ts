// Plays the process through on a broker of its own, with the real worker.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { readdirSync } from "node:fs";
import { createInterface } from "node:readline";
import { after, before, test } from "node:test";
import {
  createCamundaClient,
  ProcessDefinitionId,
  type ProcessInstanceKey,
} from "@camunda8/orchestration-cluster-api";
import { startWorker } from "./worker.js";

// It has free ports, so no other worker takes the jobs.
const broker = spawn("skep", ["dev", "--test", "--port", "0"], {
  stdio: ["ignore", "pipe", "inherit"],
});
process.on("exit", () => broker.kill());

async function addressOfBroker(): Promise<string> {
  for await (const line of createInterface({ input: broker.stdout })) {
    const address = /^ *REST API +(\S+)/.exec(line)?.[1];
    if (address) return address;
  }
  throw new Error("The broker has not started");
}

process.env.CAMUNDA_REST_ADDRESS = await addressOfBroker();
const client = createCamundaClient();
const worker = startWorker(client);
const waitUpToMs = 30_000;

before(async () => {
  const names = readdirSync("models").filter((name) => /\.(bpmn|dmn|form)$/.test(name));
  await client.deployResourcesFromFiles(names.map((name) => `models/${name}`));
});
after(() => {
  worker.stop();
  broker.kill();
});

async function submit(amount: number): Promise<ProcessInstanceKey> {
  const started = await client.createProcessInstance({
    processDefinitionId: ProcessDefinitionId.assumeExists("expense"),
    variables: { purpose: "Books", amount },
  });
  return started.processInstanceKey;
}

async function decide(processInstanceKey: ProcessInstanceKey, approved: boolean): Promise<void> {
  const { items } = await client.searchUserTasks(
    { filter: { processInstanceKey } },
    { consistency: { waitUpToMs, predicate: (found) => found.items.length > 0 } },
  );
  await client.completeUserTask({ userTaskKey: items[0].userTaskKey, variables: { approved } });
}

async function isPaid(processInstanceKey: ProcessInstanceKey): Promise<boolean> {
  const instance = await client.getProcessInstance(
    { processInstanceKey },
    { consistency: { waitUpToMs, predicate: (it) => it.state === "COMPLETED" || it.hasIncident } },
  );
  assert.ok(!instance.hasIncident, "The instance has an incident");
  const { items } = await client.searchVariables(
    { filter: { processInstanceKey } },
    { consistency: { waitUpToMs } },
  );
  return items.some((variable) => variable.name === "receipt");
}

test("a small claim is paid at once", async () => {
  assert.equal(await isPaid(await submit(40)), true);
});

test("a large claim is paid after its approval", async () => {
  const instance = await submit(400);
  await decide(instance, true);
  assert.equal(await isPaid(instance), true);
});

test("a rejected claim is not paid", async () => {
  const instance = await submit(400);
  await decide(instance, false);
  assert.equal(await isPaid(instance), false);
});
