// The values that a variable had before, the newest first: a part of them, and more when the reader
// asks for it. The same holds for the end of a long value.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { call, type Page, search } from "../../api/client.ts";
import { useLoaded } from "../../live.ts";
import { Failure, LongText } from "../../ui/parts.tsx";
import { Time } from "../../ui/time.tsx";
import type { Variable } from "./data.ts";
import { indented } from "./value.ts";

const PAGE = 50;

interface Value {
  variableKey: string;
  value: string;
  setAt: string;
  replacedAt: string;
  isTruncated?: boolean;
  isHidden?: boolean;
}

interface Properties {
  variable: Variable;
  by: (at: string) => string | undefined;
  /** The page before this one: where it ended, and how many values came until then. */
  after?: { cursor: string; count: number };
}

/** The rows of a page of earlier values, and of those after it that the reader has asked for. */
export function Earlier({ variable, by, after }: Properties) {
  const [isMore, setMore] = useState(false);
  const { data, error } = useLoaded(
    (signal) =>
      search<Value>(
        "/variable-values",
        {
          filter: { variableKey: variable.variableKey },
          sort: [{ field: "setAt", order: "DESC" }],
          page: { limit: PAGE, ...(after && { after: after.cursor }) },
        },
        signal,
      ),
    [variable.variableKey, variable.value, variable.setAt, after?.cursor],
    { live: false },
  );
  if (error) return <Note of={<Failure error={error} />} />;
  if (!data) return null;
  const { endCursor: cursor, totalItems } = data.page;
  const count = (after?.count ?? 0) + data.items.length;
  const next =
    cursor && data.items.length > 0 && count < totalItems ? { cursor, count } : undefined;
  const more = (
    <button type="button" class="plain" onClick={() => setMore(true)}>
      Show earlier values ({(totalItems - count).toLocaleString()})
    </button>
  );
  return (
    <>
      {totalItems === 0 && <Note of="No earlier values." />}
      {data.items.map((value) => (
        <tr key={value.setAt + value.replacedAt} class="attempt">
          <td>Previous</td>
          <td class="value">
            <Shown value={value} />
          </td>
          <td colSpan={2}>
            <Time at={value.setAt} />
            {by(value.setAt) && <small class="muted">{by(value.setAt)}</small>}
          </td>
        </tr>
      ))}
      {next && !isMore && <Note of={more} />}
      {next && isMore && <Earlier variable={variable} by={by} after={next} />}
    </>
  );
}

function Note({ of }: { of: ComponentChildren }) {
  return (
    <tr class="attempt">
      <td colSpan={4}>{of}</td>
    </tr>
  );
}

/** A value: as much as the API gives in lists, or all of it. */
function Shown({ value }: { value: Value }) {
  const [isWhole, setWhole] = useState(false);
  const whole = useLoaded(
    async (signal) => (isWhole ? wholeOf(value, signal) : undefined),
    [value.variableKey, value.setAt, value.replacedAt, isWhole],
    { live: false },
  );
  if (value.isHidden) return <em class="muted">Hidden</em>;
  if (whole.data !== undefined) return <LongText text={indented(whole.data)} />;
  if (!value.isTruncated) return <code>{value.value}</code>;
  return (
    <>
      <code class="short">{value.value}</code>
      <Failure error={whole.error} />
      <button type="button" class="plain" disabled={isWhole} onClick={() => setWhole(true)}>
        Show full value
      </button>
    </>
  );
}

async function wholeOf(cut: Value, signal: AbortSignal): Promise<string> {
  const { variableKey, setAt, replacedAt } = cut;
  const { items } = await call<Page<Value>>(
    "POST",
    "/variable-values/search?truncateValues=false",
    { body: { filter: { variableKey, setAt, replacedAt } }, signal },
  );
  // Two values can have had the same millisecond.
  return items.find((one) => one.value.startsWith(cut.value))?.value ?? cut.value;
}
