// Process instances: found by words, shown in columns, and repaired together.

import { useMemo, useState } from "preact/hooks";
import { mayBatch, mayOnInstances } from "../../access/rights.ts";
import type { Search } from "../../api/client.ts";
import { search } from "../../api/client.ts";
import type { View } from "../../app.tsx";
import { useLoaded } from "../../live.ts";
import { refine } from "../../router.ts";
import { wordFilters } from "../../ui/filter.tsx";
import { HiddenVariables } from "../../ui/hidden-variables.tsx";
import type { Sorting } from "../../ui/list.tsx";
import { Listing } from "../../ui/listing.tsx";
import { Failure, number, Title } from "../../ui/parts.tsx";
import { instanceFilter, instanceWords, type Word, wordsOf } from "../../words.ts";
import { useDefinitions } from "../definitions.ts";
import { type Action, Actions } from "../repair/actions.tsx";
import { RepairDialog } from "../repair/index.tsx";
import { SetVariable } from "../repair/variable.tsx";
import { Choosers, ProcessChooser } from "./choosers.tsx";
import { brief, chosen, columnsOf, roomFor, wantedBy } from "./columns.tsx";
import { complete, INSTANCES, type Instance } from "./data.ts";
import { Columns } from "./menu.tsx";

/** The list of instances that the address asks for. */
const Instances: View = ({ place }) => {
  const words = wordsOf(place.query, instanceWords);
  const names = chosen(place.query, words);
  const sorting = sortingOf(place.query);
  const known = useDefinitions(words);
  const [total, setTotal] = useState<{ count: number; isMore: boolean }>();
  const asked = JSON.stringify(words);
  const [selected, setSelected] = useState({ of: asked, keys: new Set() as ReadonlySet<string> });
  const keys = selected.of === asked ? selected.keys : none;
  const [dialog, setDialog] = useState<{ action: Action; filter: Record<string, unknown> }>();
  const close = () => setDialog(undefined);
  // An age such as 2h means the same moment for all pages of a list.
  const query = useMemo(() => queryOf(words, sorting), [asked, JSON.stringify(sorting)]);
  const wanted = wantedBy(names);
  const isChosen = place.query.has("columns");
  // Whoever has chosen a column wants to see it, however little room there is.
  const shown = columnsOf(names).map((column) =>
    isChosen ? { ...column, isMinor: false } : column,
  );
  const load = async (asked: Search, signal: AbortSignal) => {
    const found = await search<Instance>(INSTANCES, asked, signal);
    return { ...found, items: await complete(found.items, wanted, signal) };
  };
  const mayChange = (["set", "cancel", "move", "suspend"] as const).some((one) => mayBatch(one));
  const example = "order, incident or orderId=4711";
  const filters = wordFilters(place, { meanings: instanceWords, known, example });
  const fields = [filters.fields, <ProcessChooser key="process" words={words} known={known} />];
  return (
    <>
      <Title name="Instances">
        Instances{" "}
        {total && total.count > 0 && !filters.fault && (
          <small class="total">{`${number(total.count)}${total.isMore ? "+" : ""}`}</small>
        )}
      </Title>
      <Listing<Instance>
        noun="instances"
        filters={{ ...filters, fields }}
        tools={<Columns names={names} />}
        source={load}
        query={query}
        inputs={[names]}
        itemKey={(item) => item.processInstanceKey}
        columns={shown}
        fields={shown.map((column) => ({ ...column, title: column.fileTitle ?? column.title }))}
        brief={isChosen ? undefined : brief}
        room={isChosen ? roomFor(shown) : undefined}
        sorting={sorting}
        onSort={(next) => refine({ sort: `${next.order === "DESC" ? "-" : ""}${next.field}` })}
        onTotal={(count, isMore) => setTotal({ count, isMore })}
        selection={
          mayChange
            ? {
                keys,
                change: (next) => setSelected({ of: asked, keys: next }),
                nameOf: (item) => `${item.processDefinitionId} ${item.processInstanceKey}`,
              }
            : undefined
        }
        hint={
          filters.isActive
            ? "By default, finished instances are kept for 30 days."
            : mayOnInstances("CREATE") && <a href="/processes">Start an instance</a>
        }
      >
        <Choosers words={words} known={known} />
        <HiddenVariables words={words} />
        {mayChange && (
          <header class="tools">
            <Scope
              words={words}
              keys={keys}
              total={total}
              filter={query.filter ?? {}}
              clear={() => setSelected({ of: asked, keys: none })}
              open={(action, filter) => setDialog({ action, filter })}
            />
          </header>
        )}
      </Listing>
      {/* Not beside their buttons, which disappear when the list becomes empty. */}
      {dialog?.action === "set" && <SetVariable filter={dialog.filter} close={close} />}
      {dialog?.action === "rewind" && <LazyRewind filter={dialog.filter} close={close} />}
      {dialog && dialog.action !== "set" && dialog.action !== "rewind" && (
        <RepairDialog repair={dialog.action} filter={dialog.filter} close={close} />
      )}
    </>
  );
};

const none: ReadonlySet<string> = new Set();

function LazyRewind(props: { filter: Record<string, unknown>; close: () => void }) {
  const { data, error } = useLoaded(() => import("../../model.tsx"), [], { live: false });
  return data ? <data.RewindDialog {...props} /> : <Failure error={error} />;
}

function sortingOf(query: URLSearchParams): Sorting {
  const given = query.get("sort") ?? "-startDate";
  const isDescending = given.startsWith("-");
  return { field: given.replace(/^-/, ""), order: isDescending ? "DESC" : "ASC" };
}

function queryOf(words: readonly Word[], sorting: Sorting): Search {
  return { filter: instanceFilter(words, new Date()), sort: [sorting] };
}

/** What a repair would change: the chosen rows, or else everything that the filter finds. */
function Scope(props: {
  words: readonly Word[];
  keys: ReadonlySet<string>;
  total: { count: number; isMore: boolean } | undefined;
  /** That of the list: an age such as 2h must not mean other instances by now. */
  filter: Record<string, unknown>;
  clear: () => void;
  open: (action: Action, filter: Record<string, unknown>) => void;
}) {
  const { words, keys, total, clear, open } = props;
  const hasSelection = keys.size > 0;
  if (!total || (words.length === 0 && !hasSelection)) {
    return <p class="muted">Filter or select rows for a batch operation.</p>;
  }
  if (total.count === 0) return <span />;
  const filter = hasSelection ? { processInstanceKey: { $in: [...keys] } } : props.filter;
  const all =
    total.count === 1 ? "1 result" : `All ${number(total.count)}${total.isMore ? "+" : ""}`;
  return (
    <div class="scope">
      <strong>{hasSelection ? `${number(keys.size)} selected` : all}</strong>
      <Actions filter={filter} open={(action) => open(action, filter)} />
      {hasSelection && (
        <button type="button" class="plain" onClick={clear}>
          Clear selection
        </button>
      )}
    </div>
  );
}

export const instancesView = { instances: Instances };
