// Evaluates FEEL expressions, with typed variables or with those of an instance.

import { useRef, useState } from "preact/hooks";
import { callExactly } from "../api/client.ts";
import type { View } from "../app.tsx";
import { formInput } from "../form/sources.ts";
import { write } from "../json.ts";
import { JsonField, type Values } from "../ui/form.tsx";
import { Failure, LongText, Title } from "../ui/parts.tsx";
import { variablesIn } from "./play/values.ts";

interface Evaluated {
  result: unknown;
  warnings: { message: string }[];
}

/** `at` is an element instance whose local variables apply too. */
export function Evaluator({ instance, at }: { instance?: string; at?: string | undefined }) {
  const [source, setSource] = useState("");
  const [outcome, setOutcome] = useState<Evaluated | Error>();
  const values = useRef<Values>(async () => undefined);
  const latest = useRef(0);
  const evaluate = async () => {
    const typed = (await values.current())?.variables;
    if (!typed) return undefined;
    const { data, hidden } = formInput(instance ? await variablesIn([source], instance, at) : []);
    const unknown = hidden.filter((name) => !Object.hasOwn(typed, name));
    if (unknown.length > 0)
      throw new Error(`Enter values for these hidden variables: ${unknown.join(", ")}`);
    const body = {
      expression: `=${source.replace(/^\s*=/, "")}`,
      variables: { ...data, ...typed },
    };
    return callExactly<Evaluated>("POST", "/expression/evaluation", { body });
  };
  const submit = async (event: Event) => {
    event.preventDefault();
    const number = ++latest.current;
    setOutcome(undefined);
    const next = await evaluate().catch((error: Error) => error);
    if (number === latest.current) setOutcome(next);
  };
  return (
    <form class="inside work" onSubmit={submit}>
      <label class="field">
        Expression
        <textarea
          value={source}
          required
          spellcheck={false}
          autocapitalize="off"
          placeholder="if amount > 100 then 10 else 0"
          onInput={(event) => setSource(event.currentTarget.value)}
          onKeyDown={(event) => {
            if (event.key === "Enter" && (event.ctrlKey || event.metaKey))
              event.currentTarget.form?.requestSubmit();
          }}
        />
      </label>
      <JsonField
        label="Variables, as JSON"
        {...(instance && {
          hint: "They are used beside the instance's latest variables, which stay unchanged.",
        })}
        values={values}
      />
      <div class="finish">
        <button type="submit" class="primary">
          Evaluate
        </button>
      </div>
      {outcome instanceof Error ? <Failure error={outcome} /> : outcome && <Result {...outcome} />}
    </form>
  );
}

function Result({ result, warnings }: Evaluated) {
  return (
    <div class="work" role="status" aria-label="Result">
      <LongText text={write(result, 2)} />
      {warnings.map(({ message }) => (
        <p key={message} class="notice">
          {message}
        </p>
      ))}
    </div>
  );
}

const Expressions: View = () => (
  <>
    <Title>FEEL expressions</Title>
    <section class="panel">
      <Evaluator />
    </section>
  </>
);

export const expressionsView = { expressions: Expressions };
