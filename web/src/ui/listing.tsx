// The frame of all lists: filter and export above the rows, and what stands in their place.

import type { ComponentChildren } from "preact";
import { type Page, type Search, search } from "../api/client.ts";
import type { Field } from "../table.ts";
import { Export, type Exported } from "./export.tsx";
import { type Column, List, type ListProperties } from "./list.tsx";
import { Empty, Failure, Loading } from "./parts.tsx";

/** The filter of a list. */
export interface Filters {
  /** Its labelled controls. */
  fields: ComponentChildren;
  isActive: boolean;
  /** Why the URL is no valid filter. The list then shows nothing rather than too much. */
  fault?: string | undefined;
  clear: () => void;
}

interface Subject {
  /** The items, in the plural and in lower case. */
  noun: string;
  filters?: Filters | undefined;
  /** What an unfiltered list says without items. */
  empty?: string | undefined;
  /** Shown below the words of an empty list. */
  hint?: ComponentChildren;
}

interface Frame extends Subject {
  heading?: string | undefined;
  /** Buttons beside the export. */
  tools?: ComponentChildren;
  children?: ComponentChildren;
}

/** A panel for rows of any kind. */
export function ListPanel<T>(props: Frame & { exported: Exported<T> | undefined }) {
  const { noun, heading, filters, exported } = props;
  return (
    <section class="panel listing" aria-label={heading}>
      <header class="list-bar">
        {heading && <h2>{heading}</h2>}
        {filters?.fields}
        <div class="actions">
          {filters && (filters.isActive || filters.fault) && (
            <button type="button" class="plain" onClick={filters.clear}>
              Clear
            </button>
          )}
          {props.tools}
          {exported && !filters?.fault && <Export name={noun} {...exported} />}
        </div>
      </header>
      {filters?.fault ? <Failure error={new Error(filters.fault)} /> : props.children}
    </section>
  );
}

/** What a list says while it has no rows. `count` is undefined until they are loaded. */
export function ListStatus(
  props: Subject & { count: number | undefined; error?: Error | undefined },
) {
  const { noun, filters, count, error } = props;
  if (error) return <Failure error={error} />;
  if (count === undefined) return <Loading what={noun} />;
  if (count > 0) return null;
  const unfiltered = props.empty ?? `No ${noun} yet.`;
  return (
    <Empty title={filters?.isActive ? `No ${noun} match the filter.` : unfiltered}>
      {props.hint}
    </Empty>
  );
}

/** A column with a `value` is exported. */
export type ListColumn<T> = Column<T> & Partial<Omit<Field<T>, "title">>;

interface Properties<T>
  extends Frame,
    Omit<ListProperties<T>, "name" | "inputs" | "load" | "columns" | "empty"> {
  /** The path of the search, such as `/timers`, or a function that takes its place. */
  source: string | ((query: Search, signal: AbortSignal) => Promise<Page<T>>);
  query: Search;
  /** What the rows depend on beside the query. */
  inputs?: readonly unknown[];
  columns: ListColumn<T>[];
  /** What the file has instead of the columns; `false` while it cannot be written. */
  fields?: readonly Field<T>[] | false | undefined;
  /** Replaces `source` for the file. */
  exportSource?: (query: Search, signal: AbortSignal) => Promise<Page<T>>;
}

/** The results of a search as a table. `children` stand between the filter and the rows. */
export function Listing<T>(props: Properties<T>) {
  const { noun, source, query, columns } = props;
  const find = (asked: Search, signal: AbortSignal) =>
    typeof source === "string" ? search<T>(source, asked, signal) : source(asked, signal);
  const fields = props.fields ?? columns.filter((one): one is Column<T> & Field<T> => !!one.value);
  const exported = fields && {
    query,
    fields,
    load: (page: object, signal: AbortSignal) =>
      (props.exportSource ?? find)({ ...query, page }, signal),
  };
  return (
    <ListPanel {...props} exported={exported || undefined}>
      {props.children}
      <List<T>
        {...props}
        name={noun.charAt(0).toUpperCase() + noun.slice(1)}
        inputs={[query, props.inputs]}
        load={(page, signal) => find({ ...query, page }, signal)}
        empty={<ListStatus {...props} count={0} />}
      />
    </ListPanel>
  );
}
