// The search box's page: everything that a text can mean.

import { useEffect, useState } from "preact/hooks";
import { rightsVersion } from "../access/rights.ts";
import { selectedTenant } from "../access/tenant.ts";
import { call, isUnavailable, type Page, search } from "../api/client.ts";
import type { View } from "../app.tsx";
import { destination, type Guess, guesses, type Hit, type Item } from "../guess.ts";
import { useLoaded } from "../live.ts";
import { readLine } from "../parse-words.ts";
import { go } from "../router.ts";
import { HiddenVariables } from "../ui/hidden-variables.tsx";
import { Empty, Failure, number, Title } from "../ui/parts.tsx";
import { instanceWords } from "../words.ts";

/** Hits that are shown of each meaning. */
const SHOWN = 6;
/** Hits that "Show more" adds. */
const MORE = 50;

interface Found {
  guess: Guess;
  hits: Hit[];
  total: number;
  isMore: boolean;
  /** The cursor after a full page. */
  next?: string | undefined;
  error?: Error;
}

/** Adds the process name and the business id of their instances to items. */
async function withInstances(items: Item[], signal?: AbortSignal): Promise<Item[]> {
  const lacking = items.filter((item) => !("processDefinitionName" in item));
  const $in = lacking.flatMap((item) => item.processInstanceKey ?? []);
  if ($in.length === 0) return items;
  const found = await search<Item>(
    "/process-instances",
    { filter: { processInstanceKey: { $in } } },
    signal,
  );
  const instances = new Map(found.items.map((item) => [item.processInstanceKey, item]));
  return items.map((item) => ({ ...instances.get(item.processInstanceKey), ...item }));
}

async function look(guess: Guess, signal?: AbortSignal, after?: string): Promise<Found> {
  const { path, filter } = guess;
  try {
    const page = after ? { after, limit: MORE } : { limit: SHOWN };
    const found = await call<Page<Item>>("POST", `${path}/search${guess.parameters ?? ""}`, {
      body: { filter, page },
      signal,
    });
    const { totalItems: total, hasMoreTotalItems: isMore, endCursor } = found.page;
    const hits = (await withInstances(found.items, signal)).map(guess.hit);
    const next = (hits.length === page.limit && endCursor) || undefined;
    return { guess, hits, total, isMore, next };
  } catch (error) {
    // One search that is refused does not hide what the others have found.
    if (signal?.aborted || !(error instanceof Error)) throw error;
    const isOmitted = guess.isOptional && !after && isUnavailable(error);
    return { guess, hits: [], total: 0, isMore: false, ...(!isOmitted && { error }) };
  }
}

/** Runs the quick searches first, and skips the others once the destination is clear. */
async function lookAll(text: string, signal: AbortSignal): Promise<Found[]> {
  const stageOf = (guess: Guess) => (guess.isByKey ? 0 : guess.isExact ? 1 : 2);
  const found: Found[] = [];
  for (let stage = 0; stage < 3 && !destination(found); stage++) {
    const some = guesses(text).filter((guess) => stageOf(guess) === stage);
    found.push(...(await Promise.all(some.map((guess) => look(guess, signal)))));
  }
  return found;
}

/** Leaves out empty results, and partial matches that only repeat the exact ones. */
function distinct(all: Found[]): Found[] {
  const content = ({ hits, total }: Found) => JSON.stringify([hits, total]);
  const exact = new Set(all.filter(({ guess }) => guess.isExact).map(content));
  return all.filter(
    (one) => one.hits.length > 0 && (one.guess.isExact || !exact.has(content(one))),
  );
}

const Search: View = ({ place }) => {
  const text = place.query.get("q") ?? "";
  const { data, error } = useLoaded((signal) => lookAll(text, signal), [text, rightsVersion()], {
    live: false,
  });
  const to = data && destination(data);
  useEffect(() => {
    if (to) go(to, { replace: true });
  }, [to]);
  const found = distinct(data ?? []);
  const words = readLine(text, instanceWords);
  const failed = data?.find((one) => one.error)?.error;
  return (
    <>
      <Title name={`Search: ${text}`}>{text || "Search"}</Title>
      <Failure error={error ?? failed} />
      {typeof words !== "string" && <HiddenVariables words={words} />}
      {!data && !error && text && <p class="muted">Searching…</p>}
      {!to && found.length > 0 && (
        <div class="found">
          {found.map((one) => (
            <Section key={`${one.guess.title} ${text}`} {...one} />
          ))}
        </div>
      )}
      {(text === "" || (data && !failed && found.length === 0)) && <Nothing text={text} />}
    </>
  );
};

function Section(first: Found) {
  const [shown, setShown] = useState(first);
  const { guess, hits, total, isMore, next, error } = shown;
  const showMore = async () => {
    const more = await look(guess, undefined, next);
    setShown(
      more.error ? { ...shown, error: more.error } : { ...more, hits: [...hits, ...more.hits] },
    );
  };
  return (
    <section class="panel" aria-label={guess.title}>
      <header>
        <h2>{guess.title}</h2>
        <span class="muted">
          {number(total)}
          {isMore && "+"}
        </span>
        {guess.all && <a href={guess.all}>Show all</a>}
      </header>
      <ul class="hits">
        {hits.map((hit, index) => (
          <li key={index}>
            <a href={hit.address}>{hit.title}</a>
            <span class="muted">{hit.about}</span>
          </li>
        ))}
        {next && (isMore || total > hits.length) && (
          <li>
            <button type="button" onClick={showMore}>
              Show more
            </button>
          </li>
        )}
      </ul>
      <Failure error={error} />
    </section>
  );
}

function Nothing({ text }: { text: string }) {
  const tenant = selectedTenant();
  const fault = readLine(text, instanceWords);
  return (
    <section class="panel">
      <Empty
        title={
          text
            ? `No results${tenant ? ` in the tenant ${tenant}` : ""}.`
            : "What are you looking for?"
        }
      >
        {typeof fault === "string" && <p>{fault}</p>}
        <p>
          Search for a key, a business id, a value, part of an error message, or the name or id of a
          process, decision, element, job type or message. Variables take conditions such as{" "}
          <code>customer.name=Eva*</code> and <code>amount&gt;5000</code>.
        </p>
      </Empty>
    </section>
  );
}

export const searchView = { search: Search };
