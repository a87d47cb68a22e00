// Makes things run, as a user's programs do, so that a page has something to show.

import assert from "node:assert/strict";
import { address } from "./page.ts";

let credentials = "";

/** Sets the caller of all later requests. */
export function setCredentials(username: string, password: string): void {
  credentials = `${username}:${password}`;
}

/** Sends a request to the API and gives the JSON of its answer. */
export async function api<T>(
  method: string,
  path: string,
  body?: unknown,
  caller = credentials,
): Promise<T> {
  const isForm = body instanceof FormData;
  const answer = await fetch(`${address}/v2${path}`, {
    method,
    headers: {
      ...(!isForm && body !== undefined && { "Content-Type": "application/json" }),
      ...(caller && { Authorization: `Basic ${btoa(caller)}` }),
    },
    body: isForm ? body : body === undefined ? null : JSON.stringify(body),
  });
  const text = await answer.text();
  assert.ok(answer.ok, `${method} ${path}: ${answer.status} ${text}`);
  return (text ? JSON.parse(text) : undefined) as T;
}

/** Deploys files, given by their names and contents. */
export async function deploy(files: Record<string, string>, tenantId?: string): Promise<void> {
  const form = new FormData();
  if (tenantId) form.append("tenantId", tenantId);
  for (const [name, text] of Object.entries(files))
    form.append("resources", new Blob([text]), name);
  await api("POST", "/deployments", form);
}

/** Starts an instance and gives its key. */
export async function start(
  process: string,
  variables: object = {},
  businessId?: string,
): Promise<string> {
  const body = { processDefinitionId: process, variables, businessId };
  const started = await api<{ processInstanceKey: string }>("POST", "/process-instances", body);
  return started.processInstanceKey;
}

interface Job {
  jobKey: string;
  processInstanceKey: string;
}

/** Takes jobs of a type, as a worker does. */
export async function takeJobs(type: string, count = 1): Promise<Job[]> {
  const taken: Job[] = [];
  while (taken.length < count) {
    const body = {
      type,
      worker: "test",
      timeout: 60_000,
      maxJobsToActivate: count - taken.length,
      requestTimeout: 10_000,
    };
    const { jobs } = await api<{ jobs: Job[] }>("POST", "/jobs/activation", body);
    assert.ok(jobs.length > 0, `there are only ${taken.length} of ${count} jobs ${type}`);
    taken.push(...jobs);
  }
  return taken;
}

/** Lets jobs of a type fail without retries, which gives each an incident. */
export async function failJobs(type: string, message: string, count = 1): Promise<void> {
  for (const { jobKey } of await takeJobs(type, count)) {
    await api("POST", `/jobs/${jobKey}/failure`, { retries: 0, errorMessage: message });
  }
}

/** Ends all instances that are stuck, so that the home page shows only what a test makes. */
export async function endStuck(): Promise<void> {
  const query = { filter: { state: "ACTIVE" }, page: { limit: 10_000 } };
  const { items } = await api<{ items: { rootProcessInstanceKey: string }[] }>(
    "POST",
    "/incidents/search",
    query,
  );
  for (const key of new Set(items.map((item) => item.rootProcessInstanceKey)))
    await api("POST", `/process-instances/${key}/cancellation`, {});
}

/** A process of tasks one after another; a task is a service task with the type of its id. */
export function process(id: string, tasks: string[], kind = "service"): string {
  const nodes = ["start", ...tasks, "end"];
  const flows = nodes.slice(1).map((node, index) => [`flow${index}`, nodes[index], node] as const);
  const element = (task: string) =>
    kind === "user"
      ? `<bpmn:userTask id="${task}" name="${task}"><bpmn:extensionElements><zeebe:userTask/></bpmn:extensionElements></bpmn:userTask>`
      : `<bpmn:serviceTask id="${task}" name="${task}"><bpmn:extensionElements><zeebe:taskDefinition type="${task}"/></bpmn:extensionElements></bpmn:serviceTask>`;
  const shape = (node: string, index: number) => {
    const isEvent = node === "start" || node === "end";
    const [width, height] = isEvent ? [36, 36] : [100, 80];
    const x = 60 + index * 150 + (100 - width) / 2;
    return `<bpmndi:BPMNShape id="${node}_di" bpmnElement="${node}"><dc:Bounds x="${x}" y="${100 - height / 2}" width="${width}" height="${height}"/></bpmndi:BPMNShape>`;
  };
  const edge = (flow: string, index: number) =>
    `<bpmndi:BPMNEdge id="${flow}_di" bpmnElement="${flow}"><di:waypoint x="${160 + index * 150}" y="100"/><di:waypoint x="${210 + index * 150}" y="100"/></bpmndi:BPMNEdge>`;
  return `<?xml version="1.0" encoding="UTF-8"?>
<bpmn:definitions xmlns:bpmn="http://www.omg.org/spec/BPMN/20100524/MODEL" xmlns:bpmndi="http://www.omg.org/spec/BPMN/20100524/DI" xmlns:dc="http://www.omg.org/spec/DD/20100524/DC" xmlns:di="http://www.omg.org/spec/DD/20100524/DI" xmlns:zeebe="http://camunda.org/schema/zeebe/1.0" id="d" targetNamespace="test">
<bpmn:process id="${id}" name="${id}" isExecutable="true">
<bpmn:startEvent id="start"/>${tasks.map(element).join("")}<bpmn:endEvent id="end"/>
${flows.map(([flow, from, to]) => `<bpmn:sequenceFlow id="${flow}" sourceRef="${from}" targetRef="${to}"/>`).join("")}
</bpmn:process>
<bpmndi:BPMNDiagram id="diagram"><bpmndi:BPMNPlane id="plane" bpmnElement="${id}">
${nodes.map(shape).join("")}${flows.map(([flow], index) => edge(flow, index)).join("")}
</bpmndi:BPMNPlane></bpmndi:BPMNDiagram>
</bpmn:definitions>`;
}

/** A table of two rules: dear things need an approval. */
export const approver = (id: string) => `<?xml version="1.0" encoding="UTF-8"?>
<definitions xmlns="https://www.omg.org/spec/DMN/20191111/MODEL/" id="${id}-graph" name="Approvals" namespace="test">
<decision id="${id}" name="Who approves"><decisionTable id="table" hitPolicy="FIRST">
<input id="amount" label="Amount"><inputExpression id="expression" typeRef="number"><text>amount</text></inputExpression></input>
<output id="who" label="Who" name="who" typeRef="string"/>
<rule id="small"><inputEntry id="small-in"><text>&lt; 100</text></inputEntry><outputEntry id="small-out"><text>"nobody"</text></outputEntry></rule>
<rule id="large"><inputEntry id="large-in"><text></text></inputEntry><outputEntry id="large-out"><text>"a manager"</text></outputEntry></rule>
</decisionTable></decision></definitions>`;

/** A form that asks whether an order is right. */
export const form = (id: string) =>
  JSON.stringify({
    type: "default",
    id,
    schemaVersion: 16,
    components: [
      { type: "text", id: "intro", text: "## Is this order right?" },
      { type: "textfield", id: "item", key: "item", label: "Item", validate: { required: true } },
      { type: "number", id: "price", key: "price", label: "Price" },
      { type: "checkbox", id: "approved", key: "approved", label: "Approved" },
    ],
  });
