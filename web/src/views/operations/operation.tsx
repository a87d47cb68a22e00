// One batch operation. It stays open until it is known what came of each item.

import { Fragment } from "preact";
import { useState } from "preact/hooks";
import { may } from "../../access/rights.ts";
import { call, count, Problem, search } from "../../api/client.ts";
import { useLoaded } from "../../live.ts";
import type { Group, Result } from "../../outcome.ts";
import { address } from "../../router.ts";
import { List } from "../../ui/list.tsx";
import { counted, Empty, Failure, number, Title } from "../../ui/parts.tsx";
import { type Kind, State } from "../../ui/state.tsx";
import { useTenantOf } from "../../ui/tenant.tsx";
import { Ago, exact, Time } from "../../ui/time.tsx";
import type { Definition } from "../definitions.ts";
import type { Plan } from "../rewind/data.ts";
import { describeChange } from "../timers/change.ts";
import {
  doneOf,
  failuresOf,
  ITEMS,
  type Item,
  isRetry,
  itemOf,
  nameOf,
  OPERATIONS,
  type Operation,
  outcomeOf,
  SEEN_MAX,
  withCounts,
} from "./data.ts";
import { Description } from "./description.tsx";
import { OperationState, Progress } from "./state.tsx";

/** Time between two looks, and what each item adds: many cost the cluster more. */
const PAUSE = 1000;
const PAUSE_FOR_ITEM = 2;

export function OneOperation({ of }: { of: string }) {
  const loaded = useLoaded(
    (signal) => call<Operation>("GET", `${OPERATIONS}/${of}`, { signal }),
    [of],
  );
  const operation = loaded.data;
  useTenantOf(operation?.filter ?? undefined);
  const isUnknown = loaded.error instanceof Problem && loaded.error.status === 404;
  const title = operation ? nameOf(operation) : "Operation";
  return (
    <>
      <Title
        name={title}
        trail={<a href="/operations">Batch operations</a>}
        actions={operation && <Actions operation={operation} reload={loaded.reload} />}
      >
        {title} {operation && <OperationState operation={operation} />}
      </Title>
      {isUnknown ? (
        <section class="panel">
          <Empty title="Operation not found.">
            If it has just been started, it will appear here automatically.
          </Empty>
        </section>
      ) : (
        <Failure error={loaded.error} />
      )}
      {operation && (
        <>
          <Outcome operation={operation} />
          <Facts operation={operation} />
          <Items operation={operation} state="FAILED" count={operation.operationsFailedCount} />
          {operation.plan?.rewind && <SkippedItems operation={operation} />}
        </>
      )}
    </>
  );
}

function Actions({ operation, reload }: { operation: Operation; reload: () => void }) {
  const [error, setError] = useState<Error>();
  const change = async (what: string) => {
    try {
      await call("POST", `${OPERATIONS}/${operation.batchOperationKey}/${what}`, { body: {} });
      setError(undefined);
    } catch (failure) {
      setError(failure instanceof Error ? failure : new Error(String(failure)));
    }
    reload();
  };
  const isOpen = ["CREATED", "ACTIVE", "SUSPENDED"].includes(operation.state);
  if (!isOpen || !may("BATCH", "UPDATE", operation.batchOperationKey))
    return <Failure error={error} />;
  return (
    <>
      <Failure error={error} />
      {operation.state === "SUSPENDED" ? (
        <button type="button" onClick={() => change("resumption")}>
          Resume
        </button>
      ) : (
        <button type="button" onClick={() => change("suspension")}>
          Suspend
        </button>
      )}
      <button type="button" class="danger" onClick={() => change("cancellation")}>
        Cancel operation
      </button>
    </>
  );
}

const results: Record<Result, { kind: Kind; say: (operation: Operation) => string }> = {
  "failed again": { kind: "stuck", say: () => "failed again" },
  refused: { kind: "stuck", say: (operation) => `not ${doneOf(operation)}` },
  skipped: { kind: "ended", say: () => "skipped" },
  waits: { kind: "waiting", say: () => "waiting for a worker" },
  working: { kind: "running", say: () => "activated by a worker" },
  "went on": { kind: "done", say: () => "continued" },
  done: { kind: "done", say: doneOf },
  "not known": {
    kind: "ended",
    say: ({ state }) => (state === "CANCELED" ? "not processed" : "pending"),
  },
};

function Outcome({ operation }: { operation: Operation }) {
  const items = isRetry(operation.batchOperationType)
    ? operation.operationsTotalCount
    : operation.operationsFailedCount;
  const { data: looked, error } = useLoaded(
    (signal) => outcomeOf(operation, signal),
    [operation.batchOperationKey, operation.operationsTotalCount],
    { pause: PAUSE + PAUSE_FOR_ITEM * Math.min(items, SEEN_MAX) },
  );
  if (error) return <Failure error={error} />;
  const data = looked && withCounts(operation, looked);
  const total = operation.operationsTotalCount;
  return (
    <section class="panel" aria-labelledby="outcome">
      <header>
        <h2 id="outcome">Results</h2>
        <span class="muted">{counted(total, itemOf(operation))}</span>
      </header>
      {!data && <p class="inside muted">Loading…</p>}
      {data && data.groups.length === 0 && <Nothing operation={operation} />}
      {data && data.groups.length > 0 && (
        <div class="inside outcome">
          <Bar groups={data.groups} seen={data.seen} />
          <table>
            <caption class="hidden">Results</caption>
            <tbody>
              {data.groups.map((group) => (
                <Row key={group.result + group.about} group={group} operation={operation} />
              ))}
            </tbody>
          </table>
          {data.seen < total && (
            <p class="muted">
              These are the first {number(data.seen)} of {number(total)}.
            </p>
          )}
        </div>
      )}
    </section>
  );
}

function Nothing({ operation }: { operation: Operation }) {
  if (operation.state === "CREATED") return <Empty title={`Selecting ${itemOf(operation)}s…`} />;
  return <Empty title={`No ${itemOf(operation)} matched the filter when the operation started.`} />;
}

/** The parts of all, as large as their numbers. The table has the same in words. */
function Bar({ groups, seen }: { groups: Group[]; seen: number }) {
  return (
    <div class="bar" aria-hidden="true">
      {groups.map((group) => (
        <span
          key={group.result + group.about}
          data-kind={results[group.result].kind}
          style={{ flexGrow: group.count / seen }}
        />
      ))}
    </div>
  );
}

function Row({ group, operation }: { group: Group; operation: Operation }) {
  const { kind, say } = results[group.result];
  const where = { operation: operation.batchOperationKey };
  const link =
    group.result === "failed again" ? address(["instances"], { ...where, state: "incident" }) : "";
  return (
    <tr>
      <td class="number count">{number(group.count)}</td>
      <td class="what">
        <State kind={kind}>{say(operation)}</State>
      </td>
      <td>
        {group.result === "waits" || group.result === "working" ? (
          <>
            job type <code>{group.about}</code>
          </>
        ) : (
          group.about
        )}
      </td>
      <td class="number">{link && <a href={link}>Show instances</a>}</td>
    </tr>
  );
}

function Facts({ operation }: { operation: Operation }) {
  const all = address(["instances"], { operation: operation.batchOperationKey });
  return (
    <section class="panel" aria-label="Details">
      <dl class="inside facts">
        <dt>Process</dt>
        <dd>{operation.processDefinitionIds?.join(", ") || "–"}</dd>
        <dt>Filter</dt>
        <dd>
          <Description operation={operation} />
        </dd>
        {operation.plan?.timerUpdate ? (
          <>
            <dt>Change</dt>
            <dd>{describeChange(operation.plan.timerUpdate)}</dd>
          </>
        ) : (
          operation.plan && !operation.plan.rewind && <Target {...operation.plan} />
        )}
        {operation.plan?.rewind && <Rewind {...operation.plan.rewind} />}
        <dt>Processed</dt>
        <dd>
          <Progress operation={operation} /> · <a href={all}>Show all instances</a>
        </dd>
        <dt>Failed</dt>
        <dd>{number(failuresOf(operation))}</dd>
        <dt>Started</dt>
        <dd>
          <Ago at={operation.startDate} />
          {operation.actorId && ` by ${operation.actorId}`}
        </dd>
        {operation.endDate && (
          <>
            <dt>Ended</dt>
            <dd>
              <Time at={operation.endDate} />
            </dd>
          </>
        )}
        <dt>Key</dt>
        <dd class="key">{operation.batchOperationKey}</dd>
      </dl>
      {operation.errors.length > 0 && (
        <ul class="problem">
          {operation.errors.map(({ partitionId, message }) => (
            <li key={partitionId}>
              Partition {partitionId}: {message}
            </li>
          ))}
        </ul>
      )}
    </section>
  );
}

/** The target version of a migration, or the moves of a modification. */
function Target({
  targetProcessDefinitionKey: key,
  moveInstructions = [],
}: NonNullable<Operation["plan"]>) {
  const { data } = useLoaded(
    async (signal) =>
      key ? call<Definition>("GET", `/process-definitions/${key}`, { signal }) : undefined,
    [key],
    { live: false },
  );
  const moves = moveInstructions.map((one) => `${one.sourceElementId} → ${one.targetElementId}`);
  return (
    <>
      <dt>{key ? "Target" : "Moves"}</dt>
      <dd>
        {data
          ? `${data.name || data.processDefinitionId} version ${data.version}`
          : (key ?? moves.join(", "))}
      </dd>
    </>
  );
}

function Rewind(plan: Plan) {
  const facts = {
    "Before job": plan.beforeJob,
    Worker: plan.worker,
    "Before element": plan.beforeElement,
    "Back to": plan.to && exact(plan.to),
    "Counting from": plan.after && exact(plan.after),
    Messages: plan.withoutMessages ? "dropped" : "delivered again",
    "Already rewound": plan.again ? "included" : "skipped",
    Reason: plan.reason,
  };
  return Object.entries(facts).map(
    ([name, value]) =>
      value && (
        <Fragment key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </Fragment>
      ),
  );
}

function SkippedItems({ operation }: { operation: Operation }) {
  const filter = { batchOperationKey: operation.batchOperationKey, state: "SKIPPED" };
  const { data } = useLoaded((signal) => count(ITEMS, filter, signal), [filter], { pause: PAUSE });
  return <Items operation={operation} state="SKIPPED" count={data?.count ?? 0} />;
}

/** The items that were not changed, with their reasons. */
function Items(props: { operation: Operation; state: "FAILED" | "SKIPPED"; count: number }) {
  const { operation, state } = props;
  if (props.count === 0) return null;
  const filter = { batchOperationKey: operation.batchOperationKey, state };
  const word = state === "FAILED" ? "Rejected" : "Skipped";
  return (
    <section class="panel" aria-labelledby={`items-${state}`}>
      <header>
        <h2 id={`items-${state}`}>{counted(props.count, `${word.toLowerCase()} item`)}</h2>
      </header>
      <List<Item>
        name={`${word} items`}
        inputs={[operation.batchOperationKey]}
        load={(page, signal) => search(ITEMS, { filter, page }, signal)}
        itemKey={(item) => item.itemKey}
        columns={[
          {
            title: "Instance",
            width: "170px",
            cell: ({ processInstanceKey, itemKey }) =>
              processInstanceKey ? (
                <a class="key" href={`/instances/${processInstanceKey}`}>
                  {processInstanceKey}
                </a>
              ) : (
                <span class="key">{itemKey}</span>
              ),
          },
          {
            title: "Reason",
            cell: ({ errorMessage }) => <span title={errorMessage ?? ""}>{errorMessage}</span>,
          },
        ]}
        empty={<Empty title="The items are not indexed yet." />}
      />
    </section>
  );
}
