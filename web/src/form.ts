// Forms of user tasks and start events, drawn by form-js. A part of its own, since most views need
// none.

import "@bpmn-io/form-js-viewer/dist/assets/form-js.css";
import "./form.css";
import { FilePicker, Form, Numberfield } from "@bpmn-io/form-js-viewer";
import { adapt, type Component } from "./form/components.ts";
import { documentAddress } from "./form/documents.ts";
import { afterEffects } from "./form/effects.ts";
import { escapedTemplates } from "./form/templates.ts";
import { isEqual, member, type Submission, type Variables } from "./form/values.ts";

/** The variables that the user has edited, before and after, and the chosen files. */
export interface FormDraft {
  initial: Variables;
  current: Variables;
  files?: Map<string, File[]>;
}

export interface FormOptions {
  schema: unknown;
  data: Variables;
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
  /** The expression fields that depend on a hidden variable. */
  uncomputed: string[];
  close: () => void;
}

type Path = (string | number)[];

interface FieldInstance {
  id: string;
  valuePath: Path;
}

/** The services of form-js that are used here. */
interface Services {
  fileRegistry: { getAllFiles(): Map<string, File[]>; setFiles(key: string, files: File[]): void };
  formFieldRegistry: { get(id: string): Component & { serializeToString?: boolean } };
  formFieldInstanceRegistry: { getAllKeyed(): FieldInstance[] };
  validator: { validateFieldInstance(field: FieldInstance, value: unknown): string[] };
}

const service = <Name extends keyof Services>(form: Form, name: Name) =>
  form.get(name) as Services[Name];
const dataOf = (form: Form) => structuredClone(form._getState().data) as Variables;
const valueAt = (data: unknown, path: Path) => path.reduce(member, data);

function setAt(data: Variables, path: Path, value: unknown): void {
  const parent = valueAt(data, path.slice(0, -1));
  if (parent) (parent as Variables)[path.at(-1) ?? ""] = value;
}

// A number field would round a long number, so it keeps the digits as a string until submission.
const sanitizeNumber = Numberfield.config.sanitizeValue;
Numberfield.config.sanitizeValue = (options) => {
  const { value } = options;
  const isLong =
    typeof value === "string" && value.length > 15 && /^-?(0|[1-9]\d*)(\.\d+)?$/.test(value);
  return isLong && String(Number(value)) !== value ? value : sanitizeNumber(options);
};

// A file picker cannot show stored documents, and would clear them as if the user had.
Object.assign(FilePicker.config, { sanitizeValue: () => null });

/** These fields clear an initial value that is not among their options. */
const CHOICES = ["select", "radio", "checklist", "taglist"];
const DATE_FIELD = ".fjs-form-field-datetime";
/** The longest chain of expressions that a submission waits for. */
const EFFECT_ROUNDS_MAX = 50;

export async function showForm(container: HTMLElement, options: FormOptions): Promise<ShownForm> {
  const { schema, placeholders, uncomputed } = adapt(options.schema as Component, options.hidden);
  const form = new Form({
    container,
    // With a delay, a submission would lack what was typed last.
    debounce: false,
    properties: { readOnly: options.isReadOnly, textLinkTarget: "_blank" },
    additionalModules: [
      escapedTemplates,
      { documentEndpointBuilder: ["value", { buildUrl: documentAddress }] },
    ],
  } as never);
  const closed = new AbortController();
  const listen = (type: string, listener: (event: Event) => void) =>
    container.addEventListener(type, listener, { capture: true, signal: closed.signal });
  // The ids of the date inputs that the user has operated, and "" for any other element.
  const touched = new Set<string>();
  for (const type of ["pointerdown", "click", "keydown", "beforeinput"]) {
    listen(type, (event) => {
      const isPassing = event instanceof KeyboardEvent && event.key !== "Enter";
      const date = isPassing ? null : (event.target as Element).closest(DATE_FIELD);
      touched.add(date?.querySelector("input")?.id ?? "");
    });
  }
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
  // The import is synchronous, so the draft is in place before the first rendering.
  const imported = form.importSchema(schema, { ...placeholders, ...options.data });
  const initial = { ...dataOf(form), ...structuredClone(options.draft?.initial) };
  if (options.draft) restoreDraft(form, options.draft);
  acceptHiddenValues(form, options.hidden, initial);
  trackEdits(form, options, initial, touched);
  await imported;
  return {
    submit: async () => {
      await settle(form);
      if (closed.signal.aborted) return undefined;
      const state = submit(form, options, initial);
      // form-js marks a date without its time as an error, but would submit it as null.
      return container.querySelector(`${DATE_FIELD} .fjs-form-field-error`) ? undefined : state;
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
  const validator = service(form, "validator");
  const validate = validator.validateFieldInstance.bind(validator);
  validator.validateFieldInstance = (field, value) => {
    const path = field.valuePath;
    const isKept = hidden.includes(String(path[0])) && isEqual(value, valueAt(initial, path));
    return isKept ? [] : validate(field, value);
  };
}

/** Reports the user's edits, and adds to `initial` what the fields change by themselves. */
function trackEdits(
  form: Form,
  options: FormOptions,
  initial: Variables,
  touched: ReadonlySet<string>,
): void {
  const edited = new Set(Object.keys(options.draft?.current ?? {}));
  const isAutomatic = (type: string, { id, valuePath }: FieldInstance) => {
    const name = String(valuePath[0]);
    // A value from a draft, or in a row that has shifted, is not the initial one.
    const isInRow = valuePath.some((step) => typeof step === "number");
    if (isInRow ? edited.has(name) : member(options.draft?.current, name) !== undefined)
      return false;
    // A date is reformatted when it appears, and its time is rounded when the focus passes.
    if (type === "datetime") return ![...touched].some((input) => input.includes(`-${id}`));
    return touched.size === 0 && CHOICES.includes(type);
  };
  const onUpdate = (update: { field: Component; fieldInstance: FieldInstance; value: unknown }) => {
    const { type } = update.field;
    const path = update.fieldInstance.valuePath;
    const name = String(path[0]);
    if (isAutomatic(type, update.fieldInstance)) {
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
    const names = [...edited].filter((name) => !isEqual(initial[name], current[name]));
    const pick = (all: Variables) => Object.fromEntries(names.map((name) => [name, all[name]]));
    const files = service(form, "fileRegistry").getAllFiles();
    options.onEdit(
      names.length > 0 ? { initial: pick(initial), current: pick(current), files } : undefined,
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

function submit(form: Form, options: FormOptions, initial: Variables) {
  const { data: submitted, errors, files } = form.submit();
  if (Object.keys(errors).length > 0) return undefined;
  for (const { id, valuePath } of service(form, "formFieldInstanceRegistry").getAllKeyed()) {
    const field = service(form, "formFieldRegistry").get(id);
    const value = valueAt(submitted, valuePath);
    if (field.type === "number" && !field.serializeToString && typeof value === "string") {
      setAt(submitted, valuePath, options.exactNumber(value));
    }
  }
  return { initial, current: dataOf(form), submitted, files };
}
