// Processes with one user task, for the tests of the inbox and of forms.

import assert from "node:assert/strict";
import type { Locator, Page } from "playwright-core";
import { api, deploy, process } from "./world.ts";

let serial = 0;
export const newId = () => `review-${Date.now()}-${serial++}`;

export const schema = (id: string, components: object[]) =>
  JSON.stringify({ type: "default", id, schemaVersion: 18, components });

/** A component whose label is its key. */
export const field = (type: string, key: string, more: object = {}) => ({
  type,
  key,
  label: key,
  ...more,
});

/** Deploys a process whose task has a form and these extension elements, and returns its id. */
export async function deployTask(
  components: object[],
  extensions = "<zeebe:userTask/>",
  id = newId(),
): Promise<string> {
  const model = process(id, ["Review"], "user").replace(
    "<zeebe:userTask/>",
    `${extensions}<zeebe:formDefinition formId="${id}"/>`,
  );
  await deploy({ "review.form": schema(id, components), "review.bpmn": model });
  return id;
}

export async function taskOf(processInstanceKey: string) {
  type Found = { items: { userTaskKey: string; state: string; assignee: string | null }[] };
  const { items } = await api<Found>("POST", "/user-tasks/search", {
    filter: { processInstanceKey },
  });
  assert.ok(items[0]);
  return items[0];
}

/** The JSON text of each variable of an instance. */
export async function variablesOf(scopeKey: string): Promise<Record<string, string>> {
  type Found = { items: { name: string; value: string }[] };
  const { items } = await api<Found>("POST", "/variables/search?truncateValues=false", {
    filter: { scopeKey },
  });
  return Object.fromEntries(items.map(({ name, value }) => [name, value]));
}

export const rows = (page: Page) => page.locator(".inbox li a");
export const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
export const hasFocus = (target: Locator) => target.and(target.page().locator(":focus")).waitFor();

/** Completes the open task, and returns the body of the request. */
export async function complete(page: Page): Promise<string | null> {
  const answered = page.waitForResponse("**/completion");
  await button(page, "Complete task").click();
  const response = await answered;
  assert.equal(response.status(), 204);
  return response.request().postData();
}
