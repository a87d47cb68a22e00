// Small parts that all views share.

import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { Problem } from "../api/client.ts";
import { useFocusReturn } from "./focus.ts";

/** The head of a view: where it belongs, its name, what can be done. */
export function Title(props: {
  children: ComponentChildren;
  /** The name in the browser's tab, if it is not the text itself. */
  name?: string;
  trail?: ComponentChildren;
  actions?: ComponentChildren;
}) {
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => {
    const text = props.name ?? heading.current?.textContent ?? "";
    document.title = text ? `${text} – Skep` : "Skep";
  });
  return (
    <div class="title">
      {props.trail && (
        <nav class="trail" aria-label="Breadcrumb">
          {props.trail}
        </nav>
      )}
      <h1 ref={heading}>{props.children}</h1>
      {props.actions && <div class="actions">{props.actions}</div>}
    </div>
  );
}

/** Why something cannot be shown or done, in the API's words. */
export function Failure({ error }: { error: Error | undefined }) {
  if (!error) return null;
  const title = error instanceof Problem ? error.title : "";
  const isPlain = title && !/^[A-Z_]+$/.test(title);
  return (
    <div class="problem" role="alert">
      {isPlain && <strong>{title}</strong>}
      <span>{error.message}</span>
    </div>
  );
}

/** What a view says when there is nothing, and what to do then. */
export function Empty({ title, children }: { title: string; children?: ComponentChildren }) {
  return (
    <div class="empty">
      <strong>{title}</strong>
      {children}
    </div>
  );
}

/** Stands in the place of what is on its way. */
export function Loading({ what }: { what: string }) {
  return <p class="empty loading">Loading {what}…</p>;
}

/** A text that may be long. It scrolls, so it can also be reached by keyboard. */
export function LongText({ text }: { text: string }) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: without a mouse nobody could read on.
    <pre class="json" tabIndex={0}>
      {text}
    </pre>
  );
}

/** A number with separators, as the reader writes them. */
export function number(value: number): string {
  return value.toLocaleString();
}

/** A number and its noun: `1 instance`, `2 instances`. */
export function counted(value: number, one: string, many = `${one}s`): string {
  return `${number(value)} ${value === 1 ? one : many}`;
}

/**
 * A dialog with a form. `submit` does what the dialog is for; while it runs, the buttons wait, and if
 * it fails, the dialog stays and says why.
 */
export function Dialog(props: {
  title: string;
  action?: string;
  isDanger?: boolean;
  isReady?: boolean;
  /** What is on the button that changes nothing. */
  dismissal?: string;
  /** Absent if the dialog only shows something. */
  submit?: () => Promise<void>;
  close: () => void;
  children: ComponentChildren;
}) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [error, setError] = useState<Error>();
  const [isBusy, setBusy] = useState(false);
  useFocusReturn(dialog, () => document.activeElement);
  useEffect(() => dialog.current?.showModal(), []);
  const submit = async (event: Event) => {
    event.preventDefault();
    setBusy(true);
    setError(undefined);
    try {
      await props.submit?.();
      props.close();
    } catch (failure) {
      setError(failure instanceof Error ? failure : new Error(String(failure)));
      setBusy(false);
    }
  };
  return (
    <dialog ref={dialog} onClose={props.close} aria-labelledby="dialog-title">
      <form onSubmit={submit}>
        <h2 id="dialog-title">{props.title}</h2>
        {props.children}
        <Failure error={error} />
        <div class="actions">
          <button type="button" onClick={() => dialog.current?.close()}>
            {props.dismissal ?? "Close"}
          </button>
          {props.submit && (
            <button
              type="submit"
              class={props.isDanger ? "primary danger" : "primary"}
              disabled={isBusy || props.isReady === false}
              // A double click must not answer a question that its first click raises.
              onClick={(event) => event.detail > 1 && event.preventDefault()}
            >
              {isBusy ? "Working…" : props.action}
            </button>
          )}
        </div>
      </form>
    </dialog>
  );
}

/** Browsers have a clipboard for pages by HTTPS, and an older way for the others. */
async function toClipboard(text: string): Promise<void> {
  if (navigator.clipboard) return navigator.clipboard.writeText(text);
  const area = document.createElement("textarea");
  area.value = text;
  document.body.append(area);
  area.select();
  document.execCommand("copy");
  area.remove();
}

/** Copies a text, and says that it did. */
export function Copy({ text, label = "Copy" }: { text: string; label?: string }) {
  const [isDone, setDone] = useState(false);
  const copy = async () => {
    await toClipboard(text);
    setDone(true);
    setTimeout(() => setDone(false), 1500);
  };
  return (
    <button type="button" class="plain" onClick={copy} aria-live="polite">
      {isDone ? "Copied" : label}
    </button>
  );
}
