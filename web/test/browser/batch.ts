// Steps that the tests of batch operations share.

import type { Page } from "playwright-core";
import { process } from "./world.ts";

/** Chooses an item of the Actions menu above a list of instances. */
export async function action(page: Page, name: string): Promise<void> {
  await page.getByRole("button", { name: "Actions" }).click();
  await page.getByRole("button", { name }).click();
}

/** A process that only calls another. */
export const caller = (id: string, called: string) =>
  process(id, ["call"]).replace(
    /<bpmn:serviceTask.*?<\/bpmn:serviceTask>/,
    `<bpmn:callActivity id="call"><bpmn:extensionElements><zeebe:calledElement processId="${called}"/></bpmn:extensionElements></bpmn:callActivity>`,
  );
