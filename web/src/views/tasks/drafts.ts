// Input that has not been submitted. It lasts until sign-out or until the browser tab is closed.
// Files and the values of hidden variables stay in memory, so they do not survive a reload.

import { rights } from "../../access/rights.ts";
import { variablesUsed } from "../../form/components.ts";
import { changedVariables, type Versions } from "../../form/sources.ts";
import { mapStrings, member, type Variables } from "../../form/values.ts";
import type { FormDraft } from "../../form.ts";
import type { Content } from "./data.ts";
import type { Task } from "./task.ts";

export interface Draft {
  form?: FormDraft;
  /** The input of a task without a form. */
  json?: string;
  /** The variables when the draft was written. */
  basis?: Versions;
  /** The names of the files and hidden variables that a reload has removed from the draft. */
  lost?: string[];
}

const drafts = new Map<string, Draft>();

/** Another user may sign in after a session expires. Keys repeat after the cluster's data is purged. */
const idOf = (task: Task) =>
  `draft:${rights().username ?? ""}:${task.userTaskKey}:${task.creationDate}`;

export function draftOf(task: Task): Draft | undefined {
  return (
    drafts.get(idOf(task)) ?? JSON.parse(sessionStorage.getItem(idOf(task)) ?? "null") ?? undefined
  );
}

export function discardDraft(task: Task): void {
  drafts.delete(idOf(task));
  sessionStorage.removeItem(idOf(task));
}

function without(form: FormDraft, names: readonly string[]): FormDraft {
  const rest = (all: Variables) =>
    Object.fromEntries(Object.entries(all).filter(([name]) => !names.includes(name)));
  const removed = form.removed.filter(([name]) => !names.includes(String(name)));
  return { initial: rest(form.initial), current: rest(form.current), removed };
}

/**
 * The part of a draft that still applies. Edits of a variable that has changed since are `outdated`.
 * Other variables of the form that have `changed` may have been the reason for the input.
 */
export function applicable(draft: Draft | undefined, { schema, versions }: Content) {
  const { form, basis = versions, lost = [] } = draft ?? {};
  const all = draft ? variablesUsed(schema, changedVariables(basis, versions)) : [];
  const outdated = all.filter((name) => member(form?.current, name) !== undefined);
  const withInput = (name: string) => {
    const value = member(form?.current, name);
    const isText = typeof value !== "object" && value !== "" && !form?.files?.has(String(value));
    return isText ? `${name} (you entered ${value})` : name;
  };
  return {
    form: form && { ...form, ...without(form, outdated) },
    outdated: outdated.map(withInput),
    changed: all.filter((name) => !outdated.includes(name)),
    lost,
  };
}

export function saveDraft(task: Task, draft: Draft, { versions: basis, hidden }: Content): void {
  const { form, json } = draft;
  discardDraft(task);
  drafts.set(idOf(task), { ...draft, basis });
  const lost = hidden.filter(
    (name) => json?.includes(name) || member(form?.current, name) !== undefined,
  );
  const withoutFiles = mapStrings(form && without(form, hidden), (text) => {
    const files = form?.files?.get(text);
    lost.push(...(files ?? []).map((file) => file.name));
    return files ? null : text;
  });
  const stored = { json: lost.length > 0 ? undefined : json, basis, form: withoutFiles, lost };
  try {
    sessionStorage.setItem(idOf(task), JSON.stringify(stored));
  } catch {
    // The storage is full; the draft is still in memory.
  }
}
