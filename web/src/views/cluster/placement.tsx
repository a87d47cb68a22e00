// The placement: a table of partitions and brokers, and the brokers that are no members.

import { useState } from "preact/hooks";
import { isReadOnly } from "../../access/rights.ts";
import { Command } from "../../ui/command.tsx";
import { counted } from "../../ui/parts.tsx";
import { usePhone } from "../../ui/phone.ts";
import { LastChange } from "./change.tsx";
import {
  type Cell,
  type Column,
  describeCell,
  type Grid,
  isChanging,
  legend,
  type Row,
  toGrid,
} from "./grid.ts";
import type { Broker } from "./health.ts";
import { type ClusterState, spareBrokers } from "./state.ts";

/** With more brokers, or on a phone, symbols replace the words. */
const WORDY_COLUMNS_MAX = 6;
/** Fewer rows are all visible, and need no filter. */
const FILTERED_ROWS_MIN = 16;

const TAKES: Record<Row["takes"], string> = {
  messages: "Instances, messages",
  instances: "Instances",
  inactive: "Not active yet",
  planned: "Not created yet",
};

export function Placement({ state, brokers }: { state: ClusterState; brokers: Broker[] }) {
  const [isFiltered, setFiltered] = useState(false);
  const grid = toGrid(state, brokers);
  const changing = grid.rows.filter(isChanging);
  const hasFilter = changing.length > 0 && grid.rows.length >= FILTERED_ROWS_MIN;
  const isDense = usePhone() || grid.columns.length > WORDY_COLUMNS_MAX;
  return (
    <section class="panel placement" aria-labelledby="placement">
      <header>
        <h2 id="placement">Placement</h2>
        <span class="muted">replication factor {state.replicationFactor}</span>
        {hasFilter && (
          <label>
            <input
              type="checkbox"
              checked={isFiltered}
              onChange={(event) => setFiltered(event.currentTarget.checked)}
            />
            Only changing partitions ({changing.length})
          </label>
        )}
        {!state.pendingChange && state.lastChange && <LastChange change={state.lastChange} />}
      </header>
      {isDense && <Legend grid={grid} />}
      <Table
        grid={hasFilter && isFiltered ? { ...grid, rows: changing } : grid}
        isDense={isDense}
      />
    </section>
  );
}

function Legend({ grid }: { grid: Grid }) {
  return (
    <ul class="replica-legend" aria-label="Legend">
      {legend(grid).map((cell) => (
        <li key={describeCell(cell).symbol}>
          <Mark cell={cell} isDense />
          <span aria-hidden="true">{describeCell(cell).text}</span>
        </li>
      ))}
    </ul>
  );
}

function Table({ grid, isDense }: { grid: Grid; isDense: boolean }) {
  const { columns, zones, rows } = grid;
  const groups = zones.length > 0 ? zones : [{ name: null, span: columns.length }];
  const edges = columns.map(({ zone }, index) =>
    zone === columns[index - 1]?.zone ? undefined : "edge",
  );
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, also by keyboard.
    <div class="replica-grid" role="group" aria-label="Partitions and brokers" tabIndex={0}>
      <table class={isDense ? "dense" : undefined}>
        <colgroup span={2} />
        {groups.map(({ name, span }) => (
          <colgroup key={name} span={span} />
        ))}
        <thead>
          <tr>
            <th scope="col" rowSpan={2} class="pinned">
              Partition
            </th>
            <th scope="col" rowSpan={2}>
              Takes
            </th>
            {groups.map(({ name, span }) => (
              <th key={name} scope="colgroup" colSpan={span} class="edge">
                {name ? `Zone ${name}` : zones.length > 0 ? "No zone" : "Brokers"}
              </th>
            ))}
          </tr>
          <tr>
            {columns.map((column, index) => (
              <th key={column.nodeId} scope="col" class={edges[index]}>
                <BrokerHeading column={column} isDense={isDense} />
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map(({ partitionId, takes, cells }) => (
            <tr key={partitionId} data-takes={takes}>
              <th scope="row" class="pinned">
                {partitionId}
              </th>
              <td class="takes">{TAKES[takes]}</td>
              {cells.map((cell, index) => (
                <td key={columns[index]?.nodeId} class={edges[index]}>
                  {cell && <Mark cell={cell} isDense={isDense} />}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function BrokerHeading({ column, isDense }: { column: Column; isDense: boolean }) {
  const { nodeId, plan, isDown } = column;
  // A broker that has yet to join may have no panel.
  const hasPanel = plan !== "add" || !isDown;
  const name = (
    <>
      <span class={isDense ? "hidden" : undefined}>Broker </span>
      {nodeId}
    </>
  );
  return (
    <>
      {hasPanel ? (
        <button
          type="button"
          class="plain"
          onClick={() => document.getElementById(`broker-${nodeId}`)?.focus()}
        >
          {name}
        </button>
      ) : (
        name
      )}
      {plan && <small>{plan === "add" ? "joins" : "leaves"}</small>}
      {isDown && <small class="down">down</small>}
    </>
  );
}

function Mark({ cell, isDense }: { cell: Cell; isDense: boolean }) {
  const { symbol, text } = describeCell(cell);
  const marks = {
    class: "replica",
    "data-role": cell.role,
    "data-leaving": cell.isLeaving || undefined,
    "data-down": cell.isDown || undefined,
  };
  return isDense ? (
    <span {...marks} role="img" aria-label={text} title={text}>
      {symbol}
    </span>
  ) : (
    <span {...marks}>{text}</span>
  );
}

export function SpareBrokers({ state }: { state: ClusterState }) {
  const spares = spareBrokers(state);
  if (spares.length === 0) return null;
  return (
    <section class="panel" aria-labelledby="spare-brokers">
      <header>
        <h2 id="spare-brokers">{counted(spares.length, "spare broker")}</h2>
        <span class="muted">
          A spare broker runs, but is no member: it is new, or was removed and can be stopped.
        </span>
      </header>
      <ul class="inside spare-brokers">
        {spares.map(({ nodeId, zone }) => (
          <li key={nodeId}>
            Broker {nodeId}
            {zone && <span class="muted">, zone {zone}</span>}
            {!isReadOnly() && <Command text={`skep cluster scale --add ${nodeId}`} />}
          </li>
        ))}
      </ul>
    </section>
  );
}
