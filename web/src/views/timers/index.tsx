// Pending timers, the next one first.

import { useLayoutEffect, useState } from "preact/hooks";
import { mayBatch, mayOnInstances } from "../../access/rights.ts";
import type { Total } from "../../api/client.ts";
import type { View } from "../../app.tsx";
import { byKey, byProcess, containing, period } from "../../criteria.ts";
import { futureMoment } from "../../moments.ts";
import { InstanceLink, textColumn, timeColumn } from "../../ui/cells.tsx";
import { useCriteria } from "../../ui/criteria.tsx";
import { type ListColumn, Listing } from "../../ui/listing.tsx";
import { number, Title } from "../../ui/parts.tsx";
import { useProcessName } from "../../ui/processes.tsx";
import { duration } from "../../ui/time.tsx";
import { TIMERS, type Timer } from "./change.ts";
import { TimerDialog, type Verb, verbs } from "./dialog.tsx";

const criteria = [
  containing("name", "Timer name", "elementName"),
  byProcess,
  byKey("instance", "Instance key", "processInstanceKey"),
  ...period("Due", "dueDate", futureMoment),
];

/** The remaining time changes without an event. */
const REFRESH = { every: 10_000 };
const NONE: ReadonlySet<string> = new Set();

function remaining({ dueDate }: Timer) {
  const ms = Date.parse(dueDate) - Date.now();
  return ms <= 0 ? <span class="wrong">Overdue</span> : duration(ms);
}

const instanceOf = ({ processInstanceKey: key }: Timer) =>
  key ? <InstanceLink of={key} /> : <span class="muted">Start event</span>;

const firings = (one: Timer) => (one.repetitions < 0 ? "Endless" : one.repetitions);

const columns = (nameOf: (process: string) => string): ListColumn<Timer>[] => [
  textColumn("Timer", (one) => one.elementName),
  textColumn(
    "Process",
    (one) => `${nameOf(one.processDefinitionId)} v${one.processDefinitionVersion}`,
  ),
  { title: "Instance", width: "158px", cell: instanceOf, value: (one) => one.processInstanceKey },
  timeColumn("Due", (one) => one.dueDate),
  { title: "Remaining", width: "120px", cell: remaining },
  {
    title: "Firings left",
    width: "110px",
    isNumber: true,
    isMinor: true,
    cell: (one) => firings(one).toLocaleString(),
    value: firings,
  },
];

const Timers: View = () => {
  const filters = useCriteria(criteria);
  const { filter, isActive } = filters;
  const nameOf = useProcessName();
  const [keys, setKeys] = useState(NONE);
  const [total, setTotal] = useState<Total>();
  const [verb, setVerb] = useState<Verb>();
  // Nothing that was chosen under another filter may reach a change.
  useLayoutEffect(() => {
    setKeys(NONE);
    setTotal(undefined);
    setVerb(undefined);
  }, [JSON.stringify(filter)]);
  const clear = () => setKeys(NONE);
  const mayChange = mayOnInstances("MODIFY");
  // Timer batches have the type and permissions of a modification.
  const mayChangeMany = mayBatch("move");
  const size = keys.size || (isActive && total?.count) || 0;
  return (
    <>
      <Title>Timers</Title>
      <Listing<Timer>
        noun="timers"
        filters={filters}
        source={TIMERS}
        query={{ filter, sort: [{ field: "dueDate" }] }}
        refresh={REFRESH}
        itemKey={(one) => one.timerKey}
        columns={columns(nameOf)}
        brief={(one) => [
          one.elementName,
          remaining(one),
          nameOf(one.processDefinitionId),
          instanceOf(one),
        ]}
        onTotal={(count, isMore) => setTotal({ count, isMore })}
        selection={
          mayChange
            ? {
                keys,
                change: setKeys,
                nameOf: (one) =>
                  `${one.elementName} of ${one.processInstanceKey ?? one.processDefinitionId}`,
              }
            : undefined
        }
        empty="No timer is pending."
      >
        {mayChange && (
          <header class="tools">
            {size === 1 || (size > 1 && mayChangeMany) ? (
              <div class="scope">
                <strong>
                  {keys.size > 0
                    ? `${number(size)} selected`
                    : `${number(size)}${total?.isMore ? "+" : ""} found`}
                </strong>
                {verbs.map((one) => (
                  <button key={one} type="button" onClick={() => setVerb(one)}>
                    {one}…
                  </button>
                ))}
                {keys.size > 0 && (
                  <button type="button" class="plain" onClick={clear}>
                    Clear selection
                  </button>
                )}
              </div>
            ) : (
              <p class="muted">
                {mayChangeMany ? "Filter or select timers" : "Select one timer"} to fire or
                reschedule.
              </p>
            )}
          </header>
        )}
      </Listing>
      {verb && !filters.fault && (
        <TimerDialog
          verb={verb}
          filter={keys.size > 0 ? { timerKey: { $in: [...keys] } } : filter}
          close={() => setVerb(undefined)}
          onDone={clear}
        />
      )}
    </>
  );
};

export const timersView = { timers: Timers };
