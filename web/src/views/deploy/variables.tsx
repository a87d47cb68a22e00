// The variables of a new instance, in its start form or as JSON. Switching keeps the input.

import type { RefObject } from "preact";
import { useRef, useState } from "preact/hooks";
import { hasFilePicker, variablesWithoutField } from "../../form/components.ts";
import type { FormInput } from "../../form/sources.ts";
import { isEqual, type Variables } from "../../form/values.ts";
import { write } from "../../json.ts";
import { Form, JsonField, type Values } from "../../ui/form.tsx";

const isBlank = (value: unknown): boolean =>
  typeof value === "object" ? Object.values(value ?? {}).every(isBlank) : value === "";

export function StartVariables(props: {
  schema: unknown;
  initial: FormInput;
  values: RefObject<Values>;
  submit: () => void;
}) {
  const { schema, initial } = props;
  const formValues = useRef<Values>(async () => undefined);
  const jsonValues = useRef<Values>(async () => undefined);
  const [{ data, revision }, setForm] = useState({ data: initial.data, revision: 0 });
  const [json, setJson] = useState<Variables | undefined>(schema ? undefined : data);
  const extra = schema ? variablesWithoutField(schema, Object.keys(data)) : [];
  const readForm: Values = async (options) => {
    const input = await formValues.current(options);
    if (!input) return undefined;
    const entered = Object.entries(input.variables).filter(
      ([name, value]) => !(initial.hidden.includes(name) && isBlank(value)),
    );
    const kept = extra.map((name) => [name, data[name]]);
    return { ...input, variables: Object.fromEntries([...kept, ...entered]) };
  };
  props.values.current = json ? () => jsonValues.current() : readForm;
  const showJson = async () =>
    setJson((await readForm({ skipValidation: true }))?.variables ?? data);
  const showForm = async () => {
    const input = await jsonValues.current();
    if (!input) return;
    // Otherwise the form stays as it was, including its files and invalid input.
    if (!isEqual(input.variables, json)) setForm({ data: input.variables, revision: revision + 1 });
    setJson(undefined);
  };
  const editor = json && (
    <JsonField label="Variables, as JSON" initial={write(json, 2)} values={jsonValues} />
  );
  if (!schema) return <>{editor}</>;
  return (
    <>
      <div hidden={!!json}>
        <Form
          key={revision}
          schema={schema}
          data={data}
          values={formValues}
          submit={props.submit}
        />
        {extra.length > 0 && (
          <p class="notice">
            These variables have no editable field and are sent too: {extra.join(", ")}
          </p>
        )}
      </div>
      {editor}
      {json && hasFilePicker(schema) && (
        <p class="notice">
          Files are only sent from the form. If you edit the JSON, choose them again there.
        </p>
      )}
      <div>
        <button type="button" class="plain" onClick={json ? showForm : showJson}>
          {json ? "Use the form" : "Use JSON"}
        </button>
      </div>
    </>
  );
}
