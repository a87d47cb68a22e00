// Writes a list of any length into a file, page by page.

import { useRef, useState } from "preact/hooks";
import { type Page, Problem, type Search } from "../api/client.ts";
import { csv, type Field, type Format, jsonLines, separatorFor } from "../table.ts";
import { counted, Dialog, number } from "./parts.tsx";

/** Items of a request: few enough for a short wait, and enough for little overhead. */
const PAGE = 1000;
/** A page that a busy cluster has refused is asked for again so often, after a second each. */
const ATTEMPTS = 10;

/** A list as a file. */
export interface Exported<T> {
  /** The search, which the file records. */
  query: Search;
  load: (page: { limit: number; after?: string }, signal: AbortSignal) => Promise<Page<T>>;
  fields: readonly Field<T>[];
}

interface Properties<T> extends Exported<T> {
  /** What the items are called, such as `instances`. */
  name: string;
}

/** The button that exports what a filter finds, on all pages. */
export function Export<T>(props: Properties<T>) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" onClick={() => setOpen(true)}>
        Export
      </button>
      {isOpen && <Choice {...props} close={() => setOpen(false)} />}
    </>
  );
}

function Choice<T>(props: Properties<T> & { close: () => void }) {
  const [kind, setKind] = useState("csv");
  const [done, setDone] = useState<{ rows: number; total: number; isMore: boolean }>();
  const end = useRef(new AbortController());
  const submit = async () => {
    const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
    const format: Format<T> =
      kind === "csv" ? csv(props.fields, { separator: separatorFor(), zone }) : jsonLines();
    const parts = write(props, format, end.current.signal, (rows, page) =>
      setDone({ rows, total: page.totalItems, isMore: page.hasMoreTotalItems }),
    );
    save(
      new Blob(await parts, { type: format.type }),
      `${props.name.replaceAll(" ", "-")}.${format.extension}`,
    );
  };
  const close = () => {
    end.current.abort();
    props.close();
  };
  const choice = (value: string, title: string, about: string) => (
    <label>
      <input
        type="radio"
        name="format"
        value={value}
        checked={kind === value}
        onChange={() => setKind(value)}
      />
      <span>
        <strong>{title}</strong>
        <small>{about}</small>
      </span>
    </label>
  );
  return (
    <Dialog title={`Export ${props.name}`} action="Export" submit={submit} close={close}>
      <fieldset class="choices">
        <legend class="hidden">Format</legend>
        {choice("csv", "CSV", "For spreadsheets: the columns of this list")}
        {choice("jsonl", "JSON lines", "For scripts: all fields of the API")}
      </fieldset>
      {done && (
        <div role="status">
          <progress max={Math.max(done.total, 1)} {...(done.isMore ? {} : { value: done.rows })} />
          {number(done.rows)} of {done.isMore ? "more than " : ""}
          {counted(done.total, "row")}
        </div>
      )}
    </Dialog>
  );
}

/** The parts of the file. Each page becomes a blob at once, which browsers keep out of memory. */
async function write<T>(
  { query, load }: Properties<T>,
  format: Format<T>,
  signal: AbortSignal,
  tell: (rows: number, page: Page<T>["page"]) => void,
): Promise<Blob[]> {
  const parts = [new Blob([format.begin(location.href, query)])];
  let rows = 0;
  let after: string | undefined;
  while (true) {
    const next = { limit: PAGE, ...(after && { after }) };
    const page = await patient(() => load(next, signal), signal);
    if (page.items.length === 0) return parts;
    parts.push(new Blob([page.items.map(format.row).join("")]));
    rows += page.items.length;
    tell(rows, page.page);
    if (!page.page.endCursor) return parts;
    after = page.page.endCursor;
  }
}

async function patient<T>(ask: () => Promise<T>, signal: AbortSignal): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await ask();
    } catch (error) {
      const isBusy = error instanceof Problem && error.status === 503;
      if (!isBusy || attempt === ATTEMPTS || signal.aborted) throw error;
      await new Promise((resolve) => setTimeout(resolve, 1000));
    }
  }
}

export function save(content: Blob, name: string): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(content);
  link.download = name;
  link.click();
  // The browser needs the address until it has begun to write.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
