// A button with a dialog that sends a command, for playing a model through by hand.

import type { ComponentChildren } from "preact";
import { useRef, useState } from "preact/hooks";
import type { Variables } from "../../form/values.ts";
import { useLoaded } from "../../live.ts";
import { JsonField, type Values } from "../../ui/form.tsx";
import { Dialog, Loading } from "../../ui/parts.tsx";

interface TextField {
  label: string;
  initial?: string | undefined;
  isRequired?: boolean;
}

interface Properties<Name extends string> {
  label: string;
  /** Text fields by the names of their values in the request. */
  fields?: Record<Name, TextField>;
  send: (body: Record<Name, string> & { variables: Variables }) => Promise<unknown>;
  /** Loads the variables that the dialog proposes. */
  propose?: ((signal: AbortSignal) => Promise<object>) | undefined;
  /** What the command does. */
  children: ComponentChildren;
}

export function Action<Name extends string>(props: Properties<Name>) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" onClick={() => setOpen(true)}>
        {props.label}…
      </button>
      {isOpen && <Question {...props} close={() => setOpen(false)} />}
    </>
  );
}

function Question<Name extends string>(props: Properties<Name> & { close: () => void }) {
  const { label, close } = props;
  const fields = Object.entries<TextField>(props.fields ?? {});
  const [texts, setTexts] = useState(
    Object.fromEntries(fields.map(([name, { initial = "" }]) => [name, initial])),
  );
  const values = useRef<Values>(async () => undefined);
  const proposal = useLoaded(async (signal) => (await props.propose?.(signal)) ?? {}, [], {
    live: false,
  });
  const isReady = !props.propose || !!(proposal.data ?? proposal.error);
  const submit = async () => {
    const input = await values.current();
    if (!input) throw new Error("Correct the variables first.");
    await props.send({ ...(texts as Record<Name, string>), variables: input.variables });
  };
  return (
    <Dialog title={label} action={label} isReady={isReady} submit={submit} close={close}>
      <p>{props.children}</p>
      {fields.map(([name, field]) => (
        <label key={name} class="field">
          {field.label}
          <input
            value={texts[name]}
            required={field.isRequired}
            autocapitalize="off"
            onInput={(event) => setTexts({ ...texts, [name]: event.currentTarget.value })}
          />
        </label>
      ))}
      {isReady ? (
        <JsonField
          label="Variables, as JSON"
          initial={JSON.stringify(proposal.data ?? {}, null, 2)}
          values={values}
        />
      ) : (
        <Loading what="variables" />
      )}
    </Dialog>
  );
}
