// The form of a task, or its variables if it has none.

import type { RefObject } from "preact";
import { useEffect, useState } from "preact/hooks";
import { documentAddress, documentsIn } from "../../form/documents.ts";
import { write } from "../../json.ts";
import { Form, JsonField, type Values } from "../../ui/form.tsx";
import { Failure, LongText } from "../../ui/parts.tsx";
import type { Content } from "./data.ts";
import { applicable, type Draft } from "./drafts.ts";
import type { Task } from "./task.ts";

interface Properties {
  task: Task;
  content: Content;
  isReadOnly: boolean;
  draft: Draft | undefined;
  values: RefObject<Values>;
  submit: () => void;
  onEdit: (draft: Draft | undefined) => void;
  onReady: () => void;
}

const notice = (text: string, names: string[]) =>
  names.length > 0 && <p class="notice">{`${text}: ${names.join(", ")}`}</p>;

export function Editor(props: Properties) {
  const { schema, data, hidden, formError } = props.content;
  const [draft] = useState(() => applicable(props.draft, props.content));
  const documents = new Map(documentsIn(data).map((one) => [one.documentId, one]));
  return (
    <>
      <Failure error={formError} />
      {notice(
        "These variables have changed since your draft, so enter your changes to them again",
        draft.outdated,
      )}
      {notice("Review these variables, which have changed since your draft", draft.changed)}
      {notice(
        "Files and hidden values are not kept when the page is reloaded. Add these again",
        draft.lost,
      )}
      {schema ? (
        <Form
          {...props}
          {...props.content}
          draft={draft.form}
          onEdit={(form) => props.onEdit(form && { form })}
        />
      ) : (
        <NoForm {...props} />
      )}
      {documents.size > 0 && (
        <p class="finish">
          Documents:
          {[...documents].map(([id, reference]) => {
            const name = String(reference.metadata?.fileName ?? id);
            return (
              <a key={id} href={documentAddress(reference)} download={name}>
                {name}
              </a>
            );
          })}
        </p>
      )}
      <details open={!schema}>
        <summary>Variables</summary>
        <LongText text={write(data, 2)} />
        {hidden.length > 0 && <p class="muted">Hidden: {hidden.join(", ")}</p>}
      </details>
    </>
  );
}

function NoForm({ task, isReadOnly, draft, values, onEdit, onReady }: Properties) {
  useEffect(onReady, []);
  const link = task.externalFormReference;
  return (
    <>
      {link && (
        <p>
          External form:{" "}
          {/^https?:\/\//.test(link) ? (
            <a href={link} target="_blank" rel="noreferrer">
              {link}
            </a>
          ) : (
            <code>{link}</code>
          )}
        </p>
      )}
      {!isReadOnly && (
        <JsonField
          label="Variables to set"
          hint="Enter the results of the task as a JSON object."
          initial={draft?.json}
          values={values}
          onEdit={(json) => onEdit(["", "{}"].includes(json.trim()) ? undefined : { json })}
        />
      )}
    </>
  );
}
