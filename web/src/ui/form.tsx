// A form, or the variables as JSON where there is none.

import type { RefObject } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { variablesRead } from "../form/components.ts";
import { formVariables, type Variables } from "../form/values.ts";
import type { FormDraft, ShownForm } from "../form.ts";
import { plain, read, write } from "../json.ts";
import { loadPart } from "./part.ts";
import { Failure, Loading } from "./parts.tsx";

/** Reads the input: its variables and chosen files, or `undefined` while it is invalid. */
export type Values = (options?: {
  skipValidation: boolean;
}) => Promise<{ variables: Variables; files?: Map<string, File[]> } | undefined>;

/** Shows a form of form-js. `values` is set to its reader; its own buttons call `submit`. */
export function Form(props: {
  schema: unknown;
  data: Variables;
  hidden?: readonly string[];
  isReadOnly?: boolean;
  draft?: FormDraft | undefined;
  values: RefObject<Values>;
  submit: () => void;
  onEdit?: (draft: FormDraft | undefined) => void;
  onReady?: () => void;
}) {
  const box = useRef<HTMLDivElement>(null);
  const latest = useRef(props);
  latest.current = props;
  const [error, setError] = useState<Error>();
  const [shown, setShown] = useState<ShownForm>();
  useEffect(() => {
    const { schema, data, hidden = [], isReadOnly = false, draft, values } = props;
    let form: ShownForm | undefined;
    let isOver = false;
    values.current = async () => undefined;
    const show = async () => {
      const part = await loadPart<typeof import("../form.ts")>("form");
      if (isOver || !box.current) return;
      form = await part.showForm(box.current, {
        schema,
        data: plain(data) as Variables,
        rounded: JSON.parse(write(data)),
        exact: plain(data, (digits) => (digits.length > 15 ? digits : Number(digits))) as Variables,
        hidden,
        isReadOnly,
        draft,
        exactNumber: read,
        onEdit: (edited) => latest.current.onEdit?.(edited),
        onSubmit: () => latest.current.submit(),
      });
      if (isOver) return form.close();
      values.current = async (options) => {
        if (form && options?.skipValidation)
          return { variables: formVariables(data, hidden, await form.peek()) };
        const state = await form?.submit();
        return state && { variables: formVariables(data, hidden, state), files: state.files };
      };
      setShown(form);
    };
    show().catch((cause: Error) =>
      setError(new Error(`The form cannot be displayed: ${cause.message}`)),
    );
    return () => {
      isOver = true;
      form?.close();
    };
  }, [props.schema]);
  useEffect(() => {
    if (shown) props.onReady?.();
  }, [shown]);
  const unknown = shown && props.hidden?.length ? variablesRead(props.schema, props.hidden) : [];
  return (
    <>
      <Failure error={error} />
      {error && !props.isReadOnly && <JsonField label="Variables to set" values={props.values} />}
      {unknown.length > 0 && (
        <p class="notice">
          The texts and conditions of this form cannot read these hidden variables, so it may be
          incomplete: {unknown.join(", ")}
        </p>
      )}
      {shown && shown.uncomputed.length > 0 && !props.isReadOnly && (
        <p class="notice">
          These fields depend on hidden variables and will not be set: {shown.uncomputed.join(", ")}
        </p>
      )}
      {!shown && !error && <Loading what="the form" />}
      <div ref={box} />
    </>
  );
}

/** A field for variables as JSON, which is validated while the user types. */
export function JsonField(props: {
  label: string;
  hint?: string;
  initial?: string | undefined;
  values: RefObject<Values>;
  onEdit?: (text: string) => void;
}) {
  const [text, setText] = useState(props.initial ?? "{}");
  const { value, problem } = parse(text);
  props.values.current = async () => value && { variables: value };
  return (
    <label class="field">
      {props.label}
      {props.hint && <small>{props.hint}</small>}
      <textarea
        value={text}
        rows={Math.min(16, text.split("\n").length + 1)}
        spellcheck={false}
        autocapitalize="off"
        aria-invalid={!!problem}
        onInput={({ currentTarget }) => {
          setText(currentTarget.value);
          props.onEdit?.(currentTarget.value);
        }}
      />
      {problem && <small class="wrong">{problem}</small>}
    </label>
  );
}

/** An object of JSON, or what is wrong with it. */
export function parse(text: string): { value?: Record<string, unknown>; problem?: string } {
  try {
    const value: unknown = read(text.trim() || "{}");
    const isObject = typeof value === "object" && value !== null && !Array.isArray(value);
    if (isObject) return { value: value as Record<string, unknown> };
    return { problem: 'Variables must be a JSON object, such as {"item": "honey"}' };
  } catch (error) {
    return { problem: error instanceof Error ? error.message : String(error) };
  }
}
