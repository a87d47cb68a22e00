// The list of causes, for the home page and that of incidents.

import { useState } from "preact/hooks";
import { mayBatch } from "../../access/rights.ts";
import { headline } from "../../outcome.ts";
import { address } from "../../router.ts";
import { Head } from "../../ui/head.tsx";
import { counted, number } from "../../ui/parts.tsx";
import { Ago } from "../../ui/time.tsx";
import {
  incidentFilter,
  instanceFilter,
  instancesOf,
  instanceWords,
  type Word,
  withWords,
} from "../../words.ts";
import { Sparkline, useCauseTrends } from "../charts/incidents.tsx";
import { RepairDialog } from "../repair/index.tsx";
import { type Cause, numbersOf, trendOf, typeInWords } from "./data.ts";

/** Causes with their numbers. `words` is the filter by which they were found, at the time `now`. */
export function Causes(props: { items: readonly Cause[]; words: readonly Word[]; now?: Date }) {
  const { items, words, now = new Date() } = props;
  const [retried, setRetried] = useState<Cause>();
  const numbered = items.flatMap((item) =>
    numbersOf(item.cause).map((cause) => ({ ...item, cause })),
  );
  const trends = useCauseTrends(numbered, incidentFilter(words, now));
  return (
    <>
      <table class="causes cards">
        <Head
          of={[
            "Cause",
            { name: "Trend", kind: "minor" },
            { name: "Instances", kind: "number" },
            { name: "First seen", kind: "minor" },
            "Last seen",
            { name: "Actions", kind: "hidden" },
          ]}
        />
        <tbody>
          {items.map((item) => (
            <tr key={item.cause + item.errorType}>
              <td>
                <a href={listOf(item, words)} title={item.example?.errorMessage}>
                  {headline(item.message ?? "") || typeInWords(item.errorType)}
                </a>
                <small>
                  {item.message && `${typeInWords(item.errorType)} · `}
                  <Places {...item} />
                </small>
                <Variants {...item} />
              </td>
              <td class="minor">
                <Sparkline trend={trendOf(item.cause, trends)} />
              </td>
              <td class="number" data-label="Instances">
                <strong>{number(item.processInstanceCount ?? item.incidentCount)}</strong>
                {item.processInstanceCount !== item.incidentCount && (
                  <small>{counted(item.incidentCount, "incident")}</small>
                )}
              </td>
              <td class="minor">
                <Ago at={item.firstSeenTime ?? item.firstCreationTime} />
              </td>
              <td data-label="Last seen">
                <Ago at={item.lastCreationTime} />
              </td>
              <td class="number">
                {item.processDefinitionIds.some((id) => mayBatch("retry", id)) && (
                  <button
                    type="button"
                    aria-label={`Retry: ${item.message ?? item.cause}`}
                    onClick={() => setRetried(item)}
                  >
                    Retry…
                  </button>
                )}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      {retried && (
        <RepairDialog
          repair="retry"
          filter={instanceFilter(wordsFor(retried, words), now)}
          close={() => setRetried(undefined)}
        />
      )}
    </>
  );
}

/** The words for the instances of a cause, suspended ones included; the filter stays. */
function wordsFor({ cause }: Cause, words: readonly Word[]): Word[] {
  const others = instancesOf(words).filter((word) => word.name !== "cause");
  return [{ name: "cause", value: cause }, ...others];
}

const listOf = (cause: Cause, words: readonly Word[]) =>
  address(["instances"], withWords(new URLSearchParams(), wordsFor(cause, words), instanceWords));

/** The most frequent messages of a cause, if they differ. */
function Variants({ variants = [], variantCount }: Cause) {
  if (!variantCount || variantCount < 2) return null;
  return (
    <details class="variants">
      <summary>{counted(variantCount, "variant")}</summary>
      <ul>
        {variants.map(({ message, incidentCount }) => (
          <li key={message} title={message}>
            <span class="muted">{number(incidentCount)} ×</span> {headline(message)}
          </li>
        ))}
        {variantCount > variants.length && (
          <li class="muted">and {number(variantCount - variants.length)} more</li>
        )}
      </ul>
    </details>
  );
}

/** At most so many places are named. */
const NAMED = 3;

function Places({ processDefinitionIds, elementIds, processNames, elementNames }: Cause) {
  const some = (ids: string[]) =>
    ids.slice(0, NAMED).join(", ") + (ids.length > NAMED ? ` and ${ids.length - NAMED} more` : "");
  return (
    <>
      {some(elementNames ?? elementIds)} in {some(processNames ?? processDefinitionIds)}
    </>
  );
}
