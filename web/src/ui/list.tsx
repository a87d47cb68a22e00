// A list of any length: it loads a page when the reader gets there, and draws only the rows that can
// be seen. So ten million instances cost as much as a hundred.

import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { rightsVersion } from "../access/rights.ts";
import type { Page } from "../api/client.ts";
import { useLoaded } from "../live.ts";
import { Failure, Loading } from "./parts.tsx";
import { usePhone } from "./phone.ts";
import { useSteady } from "./steady.ts";

const PAGE = 100;
/** Height of a row until one has been measured. */
const ROW = 41;
/** Rows that are drawn above and below those that can be seen. */
const MARGIN = 20;

export interface Column<T> {
  title: ComponentChildren;
  /** Its width, as in CSS; the others share what is left. */
  width?: string;
  isNumber?: boolean;
  /** It is left out where there is little room. */
  isMinor?: boolean;
  /** It is the heading of the row's card on a phone. By default the first column is. */
  isTitle?: boolean;
  /** The field by which the list can be sorted. */
  field?: string;
  cell: (item: T) => ComponentChildren;
}

/** The rows that somebody has chosen, by their keys. */
export interface Selection<T> {
  keys: ReadonlySet<string>;
  change: (keys: ReadonlySet<string>) => void;
  /** What a row is called, for those who do not see it. */
  nameOf: (item: T) => string;
}

export interface Sorting {
  field: string;
  order: "ASC" | "DESC";
}

/** A row of two lines: title and state above, details and time below. */
export type Brief = [ComponentChildren, ComponentChildren, ComponentChildren, ComponentChildren];

export interface ListProperties<T> {
  /** What the list is of, for those who do not see it. */
  name: string;
  /** What the list depends on: when it changes, the list begins anew. */
  inputs: readonly unknown[];
  load: (page: { limit: number; after?: string }, signal: AbortSignal) => Promise<Page<T>>;
  /** As for `useLoaded`. */
  refresh?: { pause?: number; every?: number };
  itemKey: (item: T) => string;
  columns: Column<T>[];
  /** Replaces the columns on a phone. */
  brief?: ((item: T) => Brief) | undefined;
  empty: ComponentChildren;
  sorting?: Sorting | undefined;
  onSort?: (sorting: Sorting) => void;
  selection?: Selection<T> | undefined;
  /** The pixels that the columns need; where there is less room, the list scrolls sideways. */
  room?: number | undefined;
  /** Told of the number of all items. */
  onTotal?: (total: number, isMore: boolean) => void;
}

/**
 * The list. The cluster's changes show in its first page; later pages stay as they were read. A long
 * list does not move while somebody points at it, chooses rows or has read on.
 */
export function List<T>(props: ListProperties<T>) {
  const inputs = [...props.inputs, rightsVersion()];
  const of = JSON.stringify(inputs);
  const loaded = useLoaded((signal) => props.load({ limit: PAGE }, signal), inputs, props.refresh);
  const box = useRef<HTMLDivElement>(null);
  const [later, setLater] = useState<{ of: string; pages: Page<T>[] }>({ of, pages: [] });
  const [failure, setFailure] = useState<Error>();
  const isLoading = useRef(false);
  const pages = later.of === of ? later.pages : [];
  const first = useSteady(loaded.data, of, props.itemKey, () => {
    const isLong = (loaded.data?.items.length ?? 0) >= PAGE;
    const isPointedAt = box.current?.matches(":hover, :focus-within");
    return isLong && (isPointedAt || pages.length > 0 || (props.selection?.keys.size ?? 0) > 0);
  });
  const items = unique([first.page, ...pages], props.itemKey);
  const cursor = (pages.at(-1) ?? first.page)?.page.endCursor;
  const total = first.page?.page.totalItems;
  // A page with few items need not be the last one: pages also end at a number of bytes.
  const got = (pages.at(-1) ?? first.page)?.items.length ?? 0;
  const hasMore = !!cursor && (got >= PAGE || (got > 0 && items.length < (total ?? 0)));
  useEffect(() => {
    const page = loaded.data?.page;
    if (page) props.onTotal?.(page.totalItems, page.hasMoreTotalItems);
  }, [loaded.data]);

  const loadMore = async () => {
    if (isLoading.current || !hasMore) return;
    isLoading.current = true;
    try {
      const page = await props.load({ limit: PAGE, after: cursor }, new AbortController().signal);
      setLater({ of, pages: [...pages, page] });
      setFailure(undefined);
    } catch (error) {
      setFailure(error instanceof Error ? error : new Error(String(error)));
    }
    isLoading.current = false;
  };

  const brief = usePhone() ? props.brief : undefined;
  const body = useRef<HTMLTableSectionElement>(null);
  const [begin, end, height] = useWindow(body, items.length, !!brief);
  const heading = props.columns.find((column) => column.isTitle) ?? props.columns[0];
  useEffect(() => {
    if (!failure && hasMore && end >= items.length) loadMore();
  }, [end, items.length, hasMore, failure]);

  if (loaded.error && !first.page) return <Failure error={loaded.error} />;
  if (first.page && items.length === 0) return <div class="list">{props.empty}</div>;
  const catchUp = () => {
    first.catchUp();
    setLater({ of, pages: [] });
  };
  return (
    <div class="list" ref={box}>
      {first.isBehind && (
        <button type="button" class="newer" onClick={catchUp}>
          Show new items
        </button>
      )}
      <SortMenu {...props} />
      <table
        class="cards"
        aria-rowcount={total ?? -1}
        aria-label={props.name}
        aria-busy={!first.page}
        style={props.room ? { "--room": `${props.room}px` } : undefined}
      >
        <Head {...props} items={items} />
        <tbody ref={body}>
          <Spacer height={begin * height} />
          {items.slice(begin, end).map((item, place) => (
            <tr
              key={props.itemKey(item)}
              aria-rowindex={begin + place + 2}
              aria-selected={props.selection?.keys.has(props.itemKey(item))}
            >
              {props.selection && (
                <Choose item={item} items={items} itemKey={props.itemKey} {...props.selection} />
              )}
              {brief ? (
                <td class="brief">
                  {brief(item).map((part, index) => (
                    <div key={index}>{part}</div>
                  ))}
                </td>
              ) : (
                props.columns.map((column, index) => (
                  <td
                    key={index}
                    class={`${classOf(column)}${column === heading ? " card-title" : ""}`}
                    data-label={
                      column !== heading && typeof column.title === "string"
                        ? column.title
                        : undefined
                    }
                  >
                    {column.cell(item)}
                  </td>
                ))
              )}
            </tr>
          ))}
          <Spacer height={(items.length - end) * height} />
        </tbody>
      </table>
      {!first.page && <Loading what={props.name.toLowerCase()} />}
      <Failure error={failure ?? loaded.error} />
      {hasMore && (
        <p class="more">
          <button type="button" onClick={loadMore}>
            Show more
          </button>
        </p>
      )}
    </div>
  );
}

/** The items of all pages; one that has moved between two requests is shown once. */
function unique<T>(pages: (Page<T> | undefined)[], itemKey: (item: T) => string): T[] {
  const found = new Map<string, T>();
  for (const page of pages) {
    for (const item of page?.items ?? []) {
      if (!found.has(itemKey(item))) found.set(itemKey(item), item);
    }
  }
  return [...found.values()];
}

const arrows = { ascending: "↑", descending: "↓", none: "" };

const classOf = <T,>({ isNumber, isMinor }: Column<T>) =>
  `${isNumber ? "number" : ""} ${isMinor ? "minor" : ""}`.trim();

/** Chooses a row; with the shift key, also all between it and the one chosen before. */
function Choose<T>(props: Selection<T> & { item: T; items: T[]; itemKey: (item: T) => string }) {
  const { item, items, itemKey, keys, change } = props;
  const key = itemKey(item);
  const choose = (event: MouseEvent) => {
    const isChosen = !keys.has(key);
    const next = new Set(keys);
    const latest = [...keys].at(-1);
    const all = items.map(itemKey);
    const [from, to] = [all.indexOf(latest ?? ""), all.indexOf(key)].sort((a, b) => a - b);
    const isRange = event.shiftKey && isChosen && from !== undefined && from >= 0;
    for (const one of isRange ? all.slice(from, (to ?? 0) + 1) : []) next.add(one);
    if (isChosen) next.add(key);
    else next.delete(key);
    change(next);
  };
  return (
    <td class="choose">
      <input
        type="checkbox"
        aria-label={`Select ${props.nameOf(item)}`}
        checked={keys.has(key)}
        onClick={choose}
      />
    </td>
  );
}

/** Chooses all rows that are loaded, or none. */
function ChooseAll<T>(props: Selection<T> & { items: T[]; itemKey: (item: T) => string }) {
  const all = props.items.map(props.itemKey);
  const chosen = all.filter((key) => props.keys.has(key)).length;
  const isAll = chosen > 0 && chosen === all.length;
  return (
    <th scope="col" class="choose">
      <input
        type="checkbox"
        aria-label="Select all loaded rows"
        checked={isAll}
        indeterminate={chosen > 0 && !isAll}
        onClick={() => props.change(new Set(isAll ? [] : all))}
      />
    </th>
  );
}

/** Sorts the list on a phone, where it has no column headings. */
function SortMenu<T>({ columns, sorting, onSort }: ListProperties<T>) {
  const choices = columns.flatMap(({ field, title }) =>
    field ? (["DESC", "ASC"] as const).map((order) => ({ field, order, title })) : [],
  );
  if (!onSort || choices.length === 0) return null;
  return (
    <label class="sort-menu">
      Sort by
      <select
        value={choices.findIndex(
          (one) => one.field === sorting?.field && one.order === sorting.order,
        )}
        onChange={(event) => {
          const choice = choices[Number(event.currentTarget.value)];
          if (choice) onSort({ field: choice.field, order: choice.order });
        }}
      >
        {!sorting && <option value={-1}>Default</option>}
        {choices.map(({ title, order }, index) => (
          <option key={index} value={index}>
            {title} {order === "ASC" ? arrows.ascending : arrows.descending}
          </option>
        ))}
      </select>
    </label>
  );
}

function Head<T>({
  columns,
  sorting,
  onSort,
  selection,
  items,
  itemKey,
}: ListProperties<T> & { items: T[] }) {
  const sort = (field: string) => {
    const isDescending = sorting?.field === field && sorting.order === "DESC";
    onSort?.({ field, order: isDescending ? "ASC" : "DESC" });
  };
  const direction = (field: string | undefined): "ascending" | "descending" | undefined => {
    if (!field || sorting?.field !== field) return undefined;
    return sorting.order === "ASC" ? "ascending" : "descending";
  };
  return (
    <thead>
      <tr>
        {selection && <ChooseAll items={items} itemKey={itemKey} {...selection} />}
        {columns.map((column, index) => (
          <th
            key={index}
            scope="col"
            style={column.width ? { width: column.width } : {}}
            class={classOf(column)}
            aria-sort={direction(column.field)}
          >
            {column.field && onSort ? (
              <button type="button" onClick={() => sort(column.field ?? "")}>
                {column.title}
                <span aria-hidden="true">{arrows[direction(column.field) ?? "none"]}</span>
              </button>
            ) : (
              column.title
            )}
          </th>
        ))}
      </tr>
    </thead>
  );
}

/** Takes the room of rows that are not drawn. */
function Spacer({ height }: { height: number }) {
  if (height <= 0) return null;
  return (
    <tr class="spacer">
      <td aria-hidden="true" style={{ height: `${height}px`, padding: 0 }} />
    </tr>
  );
}

/** The range of visible rows, with a margin, and the height of a row, which a card exceeds. */
function useWindow(
  body: { current: HTMLElement | null },
  length: number,
  isBrief: boolean,
): [number, number, number] {
  const [top, setTop] = useState(0);
  const [height, setHeight] = useState(ROW);
  useLayoutEffect(() => {
    const update = () => {
      const offset = body.current?.getBoundingClientRect().top ?? 0;
      const row = body.current?.querySelector<HTMLElement>("[aria-rowindex]")?.offsetHeight;
      if (!row) return;
      setHeight(row);
      // In steps, so that most movements draw nothing anew.
      setTop(Math.max(0, Math.floor(-offset / row / MARGIN) * MARGIN));
    };
    update();
    addEventListener("scroll", update, { passive: true });
    addEventListener("resize", update);
    return () => {
      removeEventListener("scroll", update);
      removeEventListener("resize", update);
    };
  }, [length, isBrief]);
  const seen = Math.ceil(innerHeight / height);
  const begin = Math.max(0, Math.min(top, length) - MARGIN);
  return [begin, Math.min(length, top + seen + 2 * MARGIN), height];
}
