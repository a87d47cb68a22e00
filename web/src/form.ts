// Forms of user tasks and start events, drawn by form-js. A part of its own, since most views need
// none.

import "@bpmn-io/form-js-viewer/dist/assets/form-js.css";
import "./form.css";
import { FilePicker, Form } from "@bpmn-io/form-js-viewer";
import { adapt, type Component } from "./form/components.ts";
import { DATE_FIELD, strictDates } from "./form/dates.ts";
import { documentAddress } from "./form/documents.ts";
import { afterEffects } from "./form/effects.ts";
import { chainedExpressions } from "./form/expressions.ts";
import { restoreLongNumbers } from "./form/long-numbers.ts";
import { INVALID, strictNumbers } from "./form/numbers.ts";
import { imagePreviews } from "./form/previews.ts";
import {
  type FieldInstance,
  fieldsOf,
  type Listen,
  overrideValidation,
  service,
} from "./form/services.ts";
import { escapedTemplates } from "./form/templates.ts";
import {
  isEqual,
  member,
  type Path,
  type Submission,
  setAt,
  type Variables,
  valueAt,
  withoutRow,
} from "./form/values.ts";

/** The variables that the user has edited, before and after, and the chosen files. */
export interface FormDraft {
  initial: Variables;
  current: Variables;
  removed: Path[];
  files?: Map<string, File[]>;
}

export interface FormOptions {
  schema: unknown;
  data: Variables;
  /** The same, but with long numbers rounded instead of as strings. */
  rounded: Variables;
  /** The same, but with long decimals as strings too. */
  exact: Variables;
  /** The variables that exist, but whose values are unknown. */
  hidden: readonly string[];
  isReadOnly: boolean;
  draft: FormDraft | undefined;
  /** Represents a number that has more digits than JavaScript's. */
  exactNumber: (digits: string) => unknown;
  onEdit: (draft: FormDraft | undefined) => void;
  /** Called when the user presses a submit button of the form. */
  onSubmit: () => void;
}

export interface ShownForm {
  /** The form's state, or `undefined` if a field is invalid, which the form then marks. */
  submit: () => Promise<(Submission & { files: Map<string, File[]> }) | undefined>;
  /** The state without validation. Files and unreadable numbers are left out. */
  peek: () => Promise<Submission>;
  /** The expression fields that depend on a hidden variable. */
  uncomputed: string[];
  close: () => void;
}

const dataOf = (form: Form) => structuredClone(form._getState().data) as Variables;

// A file picker cannot show stored documents, and would clear them as if the user had.
Object.assign(FilePicker.config, { sanitizeValue: () => null });

/** These fields clear an initial value that is not among their options. */
const CHOICES = ["select", "radio", "checklist", "taglist"];
/** The longest chain of expressions that a submission waits for. */
const EFFECT_ROUNDS_MAX = 50;
/** Above the priority of the listeners of form-js. */
const FIRST = 2000;

export async function showForm(container: HTMLElement, options: FormOptions): Promise<ShownForm> {
  const { schema, placeholders, uncomputed } = adapt(options.schema as Component, options.hidden);
  const form = new Form({
    container,
    // With a delay, a submission would lack what was typed last.
    debounce: false,
    properties: { readOnly: options.isReadOnly, textLinkTarget: "_blank" },
    additionalModules: [
      escapedTemplates,
      chainedExpressions,
      { documentEndpointBuilder: ["value", { buildUrl: documentAddress }] },
    ],
  } as never);
  const closed = new AbortController();
  const listen: Listen = (type, listener) =>
    container.addEventListener(type, listener, { capture: true, signal: closed.signal });
  const isAutomatic = detectAutomaticUpdates(form, listen);
  listen("submit", (event) => {
    event.preventDefault();
    event.stopPropagation();
    // Browsers also submit a form with a single field and no button when Enter is pressed.
    if ((event as SubmitEvent).submitter && !options.isReadOnly) options.onSubmit();
  });
  listen("click", (event) => {
    // `readonly` has no effect on checkboxes and radio buttons.
    if (options.isReadOnly && event.target instanceof HTMLInputElement) event.preventDefault();
  });
  // A hidden file picker keeps its files, as other fields keep their input.
  form.on("conditionChecker.remove", FIRST, (() => false) as never);
  strictNumbers(form);
  imagePreviews(form);
  // The import is synchronous, so the draft is in place before the first rendering.
  const imported = form.importSchema(schema, { ...placeholders, ...options.data });
  const initial = { ...dataOf(form), ...structuredClone(options.draft?.initial) };
  if (options.draft) restoreDraft(form, options.draft);
  acceptHiddenValues(form, options.hidden, initial);
  strictDates(form, listen);
  const removed = trackRemovedRows(form, initial, options.draft);
  trackEdits(form, options, { initial, removed }, isAutomatic);
  let reported = "";
  await imported;
  const stateOf = (submitted: Variables): Submission => ({
    initial,
    current: dataOf(form),
    submitted,
    removed: inVisibleLists(form, removed),
    selections: fieldsOf(form, "checklist", "taglist").map((field) => field.valuePath),
  });
  return {
    submit: async () => {
      await settle(form);
      if (closed.signal.aborted) return undefined;
      const { data, errors, files } = form.submit();
      // form-js marks a date without its time as an error, but would submit it as null.
      await afterEffects();
      if (closed.signal.aborted || Object.keys(errors).length > 0) return undefined;
      if (container.querySelector(`${DATE_FIELD} .fjs-form-field-error`)) return undefined;
      const submitted: Variables = JSON.parse(JSON.stringify(data));
      const inexact = restoreLongNumbers(form, options, submitted).join(", ");
      if (inexact && inexact !== reported) {
        reported = inexact;
        throw new Error(
          `These fields cannot be calculated, because a number has more than 15 digits: ${inexact}. Submit again to continue without setting them.`,
        );
      }
      return { ...stateOf(submitted), files };
    },
    peek: async () => {
      await settle(form);
      const submitted: Variables = JSON.parse(JSON.stringify(form._getSubmitData()));
      for (const { field, valuePath } of fieldsOf(form, "number", "filepicker")) {
        if (field.type === "filepicker" || valueAt(submitted, valuePath) === INVALID)
          setAt(submitted, valuePath, undefined);
      }
      restoreLongNumbers(form, options, submitted);
      return stateOf(submitted);
    },
    uncomputed,
    close: () => {
      closed.abort();
      form.destroy();
    },
  };
}

function restoreDraft(form: Form, draft: FormDraft): void {
  for (const [key, files] of draft.files ?? []) service(form, "fileRegistry").setFiles(key, files);
  form._setState({ data: { ...dataOf(form), ...structuredClone(draft.current) } });
}

/** The empty field of a hidden variable stands for its stored value, so it is valid. */
function acceptHiddenValues(form: Form, hidden: readonly string[], initial: Variables): void {
  overrideValidation(form, (field, value) => {
    const path = field.valuePath;
    const isKept = hidden.includes(String(path[0])) && isEqual(value, valueAt(initial, path));
    return isKept ? [] : undefined;
  });
}

interface Update {
  field: Component;
  fieldInstance: FieldInstance;
  value: unknown;
}

/** Returns a test of whether a field has changed its value without the user. */
function detectAutomaticUpdates(form: Form, listen: Listen): (update: Update) => boolean {
  const operatedDates = new Set<string>();
  // The fields that have appeared since the user's last action.
  const appeared = new Set<string>();
  form.on("formFieldInstance.added", (({ instanceId }: FieldInstance) => {
    appeared.add(instanceId);
  }) as never);
  for (const type of ["pointerdown", "click", "keydown", "beforeinput"]) {
    listen(type, (event) => {
      const target = event.target as Element;
      appeared.clear();
      const isPassing = event instanceof KeyboardEvent && event.key !== "Enter";
      const date = target.closest(DATE_FIELD)?.querySelector("input");
      if (date && !isPassing) operatedDates.add(date.id);
    });
  }
  return ({ field, fieldInstance: { id, instanceId } }) =>
    // A date is reformatted when it appears, and its time is rounded when the focus passes.
    field.type === "datetime"
      ? ![...operatedDates].some((input) => input.includes(`-${id}`))
      : CHOICES.includes(field.type) && appeared.has(instanceId);
}

/** Returns the growing list of removed rows, and removes them from `initial` too. */
function trackRemovedRows(form: Form, initial: Variables, draft: FormDraft | undefined): Path[] {
  const removed = [...(draft?.removed ?? [])];
  // A read-only list announces a removal too, but no update follows.
  let announced: Path | undefined;
  form.on("repeatRenderManager.remove", ((row: { dataPath: Path; index: number }) => {
    announced = [...row.dataPath, row.index];
    queueMicrotask(() => {
      announced = undefined;
    });
  }) as never);
  form.on("field.updated", (() => {
    if (!announced) return;
    removed.push(announced);
    Object.assign(initial, withoutRow(initial, announced));
    announced = undefined;
  }) as never);
  form.on("reset", (() => {
    for (const [name = ""] of removed.splice(0))
      initial[name] = structuredClone(member(form._getState().initialData, name));
  }) as never);
  return removed;
}

/** Like other input, a removal does not count in a list that a condition hides. */
function inVisibleLists(form: Form, removed: Path[]): Path[] {
  const visible = service(form, "formFieldInstanceRegistry").getAll();
  return removed.filter((row) => {
    const list = row.slice(0, row.findIndex(Number.isInteger));
    return visible.some(({ valuePath }) => isEqual(valuePath, list));
  });
}

/** Reports the user's edits, and adds to `initial` what the fields change by themselves. */
function trackEdits(
  form: Form,
  options: FormOptions,
  { initial, removed }: Pick<FormDraft, "initial" | "removed">,
  isAutomatic: (update: Update) => boolean,
): void {
  const edited = new Set(Object.keys(options.draft?.current ?? {}));
  const hasLostRows = (name: string) => removed.some((path) => path[0] === name);
  const onUpdate = (update: Update) => {
    const { type } = update.field;
    const { valuePath: path, value: previous } = update.fieldInstance;
    const name = String(path[0]);
    if (hasLostRows(name)) edited.add(name);
    if (isAutomatic(update) && (!edited.has(name) || isEqual(previous, valueAt(initial, path)))) {
      setAt(initial, path, update.value);
    } else if (type !== "expression" && !isEqual(update.value, valueAt(initial, path))) {
      edited.add(name);
      // Otherwise a hidden flag could never be set to false.
      if (type === "checkbox" && options.hidden.includes(name)) setAt(initial, path, null);
    }
  };
  form.on("field.updated", onUpdate as never);
  form.on("changed", (() => {
    if (edited.size === 0) return;
    const current = dataOf(form);
    const names = [...edited].filter(
      (name) => hasLostRows(name) || !isEqual(initial[name], current[name]),
    );
    const pick = (all: Variables) => Object.fromEntries(names.map((name) => [name, all[name]]));
    const files = service(form, "fileRegistry").getAllFiles();
    options.onEdit(
      names.length > 0
        ? { initial: pick(initial), current: pick(current), removed, files }
        : undefined,
    );
  }) as never);
}

async function settle(form: Form): Promise<void> {
  for (let round = 0; round < EFFECT_ROUNDS_MAX; round++) {
    const before = dataOf(form);
    await afterEffects();
    if (isEqual(before, dataOf(form))) return;
  }
}
