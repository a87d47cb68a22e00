// Filters the instances without typing: by state, by process, and in the process's diagram.

import { useState } from "preact/hooks";
import { count } from "../../api/client.ts";
import { useLoaded } from "../../live.ts";
import type { Known } from "../../offers.ts";
import { address, go } from "../../router.ts";
import { Failure, number } from "../../ui/parts.tsx";
import { usePhone } from "../../ui/phone.ts";
import { type Named, ProcessField } from "../../ui/processes.tsx";
import { instanceFilter, instanceWords, type Word, withWords, wordsOf } from "../../words.ts";
import { LIMIT } from "../definitions.ts";
import { replaced, statesOf, valuesOf } from "./choices.ts";
import { INSTANCES } from "./data.ts";

const states = ["Running", "Incident", "Suspended", "Completed", "Cancelled"];
/** Milliseconds between counts: each state costs a search. */
const PAUSE = 3000;
const DIAGRAM = "instances-diagram";

function choose(name: string, value: string | undefined): void {
  // The click that leads here can also have added a typed word.
  const query = new URLSearchParams(location.search);
  const words = replaced(wordsOf(query, instanceWords), name, value);
  go(address(["instances"], withWords(query, words, instanceWords)), { replace: true });
}

export function ProcessChooser({ words, known }: { words: readonly Word[]; known: Known }) {
  const processes = (known.process ?? []).map(({ value, about }): Named => [value, about ?? ""]);
  return (
    <ProcessField
      processes={processes}
      value={valuesOf(words, "process").join(", ")}
      change={(id) => choose("process", id)}
    >
      {processes.length >= LIMIT && <option disabled>For others, type process:ID</option>}
    </ProcessField>
  );
}

export function Choosers({ words, known }: { words: readonly Word[]; known: Known }) {
  const chosen = valuesOf(words, "process").join(", ");
  const isOne = /^[^,*?]+$/.test(chosen) && !!known.process?.length;
  const isPhone = usePhone();
  const [preference, setPreference] = useState(localStorage.getItem(DIAGRAM));
  const hasDiagram = preference ? preference === "shown" : !isPhone;
  const toggle = () => {
    const next = hasDiagram ? "hidden" : "shown";
    localStorage.setItem(DIAGRAM, next);
    setPreference(next);
  };
  return (
    <>
      <header class="choosers">
        <States words={words} />
        {isOne && (
          <button type="button" class="plain" onClick={toggle}>
            {hasDiagram ? "Hide" : "Show"} diagram
          </button>
        )}
      </header>
      {isOne && hasDiagram && <LazyDiagram key={chosen} process={chosen} words={words} />}
    </>
  );
}

function States({ words }: { words: readonly Word[] }) {
  const { data, error } = useLoaded(
    (signal) =>
      Promise.all(
        states.map((state) => {
          const filter = instanceFilter(replaced(words, "state", state.toLowerCase()), new Date());
          return count(INSTANCES, filter, signal);
        }),
      ),
    [replaced(words, "state", undefined)],
    { pause: PAUSE },
  );
  const pressed = statesOf(words);
  return (
    <div class="choice" role="group" aria-label="State">
      <button type="button" aria-pressed={pressed.length === 0} onClick={() => choose("state", "")}>
        Any state
      </button>
      {states.map((label, index) => {
        const state = label.toLowerCase();
        const total = error ? undefined : data?.[index];
        return (
          <button
            key={state}
            type="button"
            aria-pressed={pressed.includes(state)}
            onClick={() => choose("state", state)}
          >
            {label}{" "}
            <span class={state === "incident" && total?.count ? "wrong" : "muted"}>
              {total ? `${number(total.count)}${total.isMore ? "+" : ""}` : "–"}
            </span>
          </button>
        );
      })}
    </div>
  );
}

function LazyDiagram(props: { process: string; words: readonly Word[] }) {
  const { data, error } = useLoaded(() => import("../../model.tsx"), [], { live: false });
  return (
    <div class="filter-diagram">
      {data ? <data.FilterDiagram {...props} choose={choose} /> : <Failure error={error} />}
    </div>
  );
}
