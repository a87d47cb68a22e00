// Input that has not been submitted. It lasts as long as the browser tab. Files and the values of
// hidden variables stay in memory, so they do not survive a reload.

import type { FormInput } from "../../form/sources.ts";
import { member, type Variables } from "../../form/values.ts";
import type { FormDraft } from "../../form.ts";
import { write } from "../../json.ts";
import type { Task } from "./task.ts";

export interface Draft {
  form?: FormDraft;
  /** The input of a task without a form. */
  json?: string;
  /** The JSON of the edited objects and lists when the form was loaded. */
  basis?: Record<string, string>;
}

const drafts = new Map<string, Draft>();

/** Keys repeat after the cluster's data is purged. */
const idOf = (task: Task) => `draft:${task.userTaskKey}:${task.creationDate}`;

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
  return { initial: rest(form.initial), current: rest(form.current) };
}

const jsonOf = (data: Variables, name: string) => write(member(data, name) ?? null);

/**
 * The part of a draft that still applies. Edits of an object or list that has changed since are
 * `outdated`: they could end up in the wrong row.
 */
export function applicable(draft: Draft | undefined, data: Variables) {
  const { form, basis = {} } = draft ?? {};
  const outdated = Object.keys(basis).filter((name) => basis[name] !== jsonOf(data, name));
  return { form: form && { ...form, ...without(form, outdated) }, outdated };
}

export function saveDraft(task: Task, draft: Draft, { data, hidden }: FormInput): void {
  const { form, json } = draft;
  const structured = Object.entries(form?.current ?? {}).filter(
    ([, value]) => value instanceof Object,
  );
  const basis = Object.fromEntries(structured.map(([name]) => [name, jsonOf(data, name)]));
  discardDraft(task);
  drafts.set(idOf(task), { ...draft, basis });
  if (hidden.some((name) => json?.includes(name))) return;
  const stored = { json, basis, form: form && without(form, hidden) };
  const withoutFiles = (_: string, value: unknown) =>
    typeof value === "string" && form?.files?.has(value) ? null : value;
  try {
    sessionStorage.setItem(idOf(task), JSON.stringify(stored, withoutFiles));
  } catch {
    // The storage is full; the draft is still in memory.
  }
}
