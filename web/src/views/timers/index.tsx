// Pending timers, the next one first.

import { useState } from "preact/hooks";
import { mayBatch, mayOnInstances } from "../../access/rights.ts";
import { search, type Total } from "../../api/client.ts";
import type { View } from "../../app.tsx";
import { byKey, containing, type Filter, matching, period } from "../../criteria.ts";
import { futureMoment } from "../../moments.ts";
import { InstanceLink, Text } from "../../ui/cells.tsx";
import { Filtered } from "../../ui/criteria.tsx";
import { type Column, List } from "../../ui/list.tsx";
import { Empty, number, Title } from "../../ui/parts.tsx";
import { duration, Time } from "../../ui/time.tsx";
import { TIMERS, type Timer } from "./change.ts";
import { TimerDialog, type Verb, verbs } from "./dialog.tsx";

const criteria = [
  containing("name", "Timer name", "elementName"),
  matching("process", "Process ID", "processDefinitionId"),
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

const columns: Column<Timer>[] = [
  { title: "Timer", cell: (one) => <Text of={one.elementName} /> },
  {
    title: "Process",
    cell: (one) => <Text of={`${one.processDefinitionId} v${one.processDefinitionVersion}`} />,
  },
  { title: "Instance", width: "158px", cell: instanceOf },
  { title: "Due", width: "140px", cell: (one) => <Time at={one.dueDate} /> },
  { title: "Remaining", width: "120px", cell: remaining },
  {
    title: "Firings left",
    width: "110px",
    isNumber: true,
    isMinor: true,
    cell: (one) => (one.repetitions < 0 ? "Endless" : number(one.repetitions)),
  },
];

const Timers: View = () => (
  <>
    <Title>Timers</Title>
    <section class="panel">
      <Filtered criteria={criteria}>
        {(filter, isFiltered) => (
          <Pending key={JSON.stringify(filter)} filter={filter} isFiltered={isFiltered} />
        )}
      </Filtered>
    </section>
  </>
);

function Pending({ filter, isFiltered }: { filter: Filter; isFiltered: boolean }) {
  const [keys, setKeys] = useState(NONE);
  const [total, setTotal] = useState<Total>();
  const [verb, setVerb] = useState<Verb>();
  const clear = () => setKeys(NONE);
  const mayChange = mayOnInstances("MODIFY");
  // Timer batches have the type and permissions of a modification.
  const mayChangeMany = mayBatch("move");
  const size = keys.size || (isFiltered && total?.count) || 0;
  return (
    <>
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
      <List<Timer>
        name="Timers"
        inputs={[filter]}
        refresh={REFRESH}
        load={(page, signal) =>
          search(TIMERS, { filter, sort: [{ field: "dueDate" }], page }, signal)
        }
        itemKey={(one) => one.timerKey}
        columns={columns}
        brief={(one) => [one.elementName, remaining(one), one.processDefinitionId, instanceOf(one)]}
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
        empty={
          <Empty title={isFiltered ? "No timer matches the filter." : "No timer is pending."} />
        }
      />
      {verb && (
        <TimerDialog
          verb={verb}
          filter={keys.size > 0 ? { timerKey: { $in: [...keys] } } : filter}
          close={() => setVerb(undefined)}
          onDone={clear}
        />
      )}
    </>
  );
}

export const timersView = { timers: Timers };
