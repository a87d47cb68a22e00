// The task inbox: a list beside the open task, or one of the two on a narrow screen.

import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { mayOnInstances } from "../../access/rights.ts";
import { mayOpenInstance } from "../../access/views.ts";
import type { View } from "../../app.tsx";
import { useLoaded } from "../../live.ts";
import { address, go } from "../../router.ts";
import { ListPanel, ListStatus } from "../../ui/listing.tsx";
import { Empty, number, Title } from "../../ui/parts.tsx";
import { OtherTenants } from "../../ui/tenant.tsx";
import { type Criteria, comparator, criteriaOf, filterOf } from "./criteria.ts";
import { exportPage, loadInbox, TASKS, TOO_MANY_JOBS } from "./data.ts";
import { Detail } from "./detail.tsx";
import { Shows, useFilters } from "./filters.tsx";
import { TaskList } from "./list.tsx";
import { StartProcess } from "./start.tsx";
import { canComplete, caseOf, fields, nameOf, type Task } from "./task.ts";
import { discardTypeAhead } from "./type-ahead.ts";
import { useUser } from "./user.ts";

/** The list grows by this many rows. */
const PAGE = 50;
/** Milliseconds between refreshes of the list on a busy cluster. */
const PAUSE = 500;

/** The first rows of the inbox, kept up to date, and a function that loads more. */
function useInbox(criteria: Criteria) {
  const id = JSON.stringify(criteria);
  const size = useRef({ id, limit: PAGE });
  if (size.current.id !== id) size.current = { id, limit: PAGE };
  const { data, error, reload } = useLoaded(
    async (signal) => ({
      requestedAt: performance.now(),
      ...(await loadInbox(criteria, size.current.limit, signal)),
    }),
    [id],
    { pause: PAUSE },
  );
  const length = data?.tasks.length ?? 0;
  const loadMore = () => {
    // Each refresh reads all rows, so a long list grows in larger steps.
    size.current.limit = length + Math.max(PAGE, Math.floor(length / 2));
    reload();
  };
  return {
    inbox: data,
    error,
    loadMore: data && (data.isMore || length < data.total) ? loadMore : undefined,
  };
}

const Tasks: View = ({ place }) =>
  place.path[1] === "start" ? <StartProcess id={place.path[2]} /> : <Inbox place={place} />;

const Inbox: View = ({ place }) => {
  const user = useUser();
  const criteria = criteriaOf(place.query, user.name);
  const selected = place.path[1];
  const { inbox, error, loadMore } = useInbox(criteria);
  // A list that was requested before a completion still has the task. A later one is right even if
  // it has the task, which a restore can reopen.
  const [completed, setCompleted] = useState<(Task & { at: number })[]>([]);
  const stale = completed.filter(
    ({ at }) => criteria.show !== "done" && at > (inbox?.requestedAt ?? 0),
  );
  const tasks = (inbox?.tasks ?? []).filter(
    (task) => !stale.some((done) => done.userTaskKey === task.userTaskKey),
  );
  // The task that a completion has opened, until the user leaves it.
  const successor = useRef<string | undefined>(undefined);
  useLayoutEffect(() => {
    if (selected && selected === successor.current) return;
    successor.current = undefined;
    discardTypeAhead();
  }, [selected]);
  useEffect(() => discardTypeAhead, []);
  const [openings, setOpenings] = useState(0);
  const [, redraw] = useState({});
  const list = useRef<HTMLElement>(null);
  const lastSelected = useRef(selected);
  lastSelected.current = selected ?? lastSelected.current;
  useEffect(() => {
    if (selected || !lastSelected.current) return;
    (list.current?.querySelector<HTMLElement>('a[tabindex="0"]') ?? list.current)?.focus();
  }, [selected]);
  useEffect(() => {
    if (tasks.slice(-PAGE / 5).some((task) => task.userTaskKey === selected)) loadMore?.();
  }, [selected, inbox]);

  const open = (task?: Task) =>
    go(address(task ? ["tasks", task.userTaskKey] : ["tasks"], place.query));
  // By the order and not by the index, since a claimed or completed task may have left the list.
  const around = (task: Task) => {
    const compare = comparator(criteria);
    const others = tasks.filter((other) => other.userTaskKey !== task.userTaskKey);
    return {
      before: others.filter((other) => compare(other, task) < 0),
      after: others.filter((other) => compare(other, task) > 0),
    };
  };
  const [status, setStatus] = useState<{ what: string; task: Task }>();
  const report = (what: string, task: Task) => setStatus({ what, task });
  const handOver = (task: Task, assignee: string) => {
    report(`Assigned to ${assignee}`, task);
    // The user may no longer be permitted to read the task.
    if (assignee !== user.name) open();
  };
  const advance = (task: Task) => {
    if (place.query.get("from") === task.processInstanceKey && mayOpenInstance(task))
      return go(address(["instances", task.processInstanceKey]));
    report("Completed", task);
    const { before, after } = around(task);
    const next = [...after, ...before].find((other) => canComplete(other, user.name));
    setCompleted([{ ...task, at: performance.now() }, ...completed.slice(0, PAGE)]);
    successor.current = next?.userTaskKey;
    open(next);
  };
  const filters = useFilters(criteria, tasks, place.query.get("variables") ?? "");
  const lacksName = criteria.show === "mine" && !criteria.user;
  return (
    <div class="tasks" data-open={selected ? "" : undefined}>
      <Title
        name="Tasks"
        actions={
          <>
            {mayOnInstances("CREATE") && (
              <a class="button" href="/tasks/start">
                Start a process
              </a>
            )}
            {user.isOpen ? (
              <Name {...user} />
            ) : (
              <OtherTenants
                label="Open tasks"
                view="tasks"
                path={TASKS}
                filter={{ state: "CREATED" }}
              />
            )}
          </>
        }
      >
        Tasks{" "}
        {!!inbox?.total && (
          <small class="total">{`${number(inbox.total)}${inbox.isMore ? "+" : ""}`}</small>
        )}
      </Title>
      <ListPanel<Task>
        noun="tasks"
        filters={filters}
        exported={{
          query: { filter: filterOf(criteria) },
          load: (page, signal) => exportPage(criteria, page, signal),
          fields,
        }}
      />
      <p class="task-status" role="status">
        {status && <Confirmation {...status} />}
      </p>
      <section class="panel task-list" aria-label="Inbox" tabIndex={-1} ref={list}>
        <header>
          <Shows criteria={criteria} />
        </header>
        {inbox?.isPartial && <p class="notice">{TOO_MANY_JOBS}</p>}
        <ListStatus
          noun="tasks"
          filters={filters}
          count={inbox && tasks.length}
          error={error}
          empty="No tasks."
          hint={lacksName && "Enter your username above to see your tasks."}
        />
        <TaskList
          tasks={tasks}
          selected={selected}
          active={lastSelected.current}
          query={place.query}
          onOpen={() => setOpenings(openings + 1)}
          onMore={loadMore}
        />
      </section>
      {selected ? (
        <Detail
          key={selected}
          taskKey={selected}
          user={user.name}
          openings={openings}
          isSuccessor={selected === successor.current}
          around={around}
          open={open}
          onCompleted={advance}
          onAssigned={handOver}
          onDraft={() => redraw({})}
        />
      ) : (
        <Shortcuts />
      )}
    </div>
  );
};

function Confirmation({ what, task }: { what: string; task: Task }) {
  const instance = address(["instances", task.processInstanceKey]);
  return (
    <>
      {what}: {nameOf(task)},{" "}
      {mayOpenInstance(task) ? <a href={instance}>{caseOf(task)}</a> : caseOf(task)}
    </>
  );
}

function Name({ name, rename }: { name: string; rename: (name: string) => void }) {
  // A refresh of the list must not reset what is being typed.
  const [typed, setTyped] = useState(name);
  return (
    <label class="inline">
      Username
      <input
        value={typed}
        autocapitalize="off"
        onInput={(event) => setTyped(event.currentTarget.value)}
        onChange={(event) => rename(event.currentTarget.value.trim())}
      />
    </label>
  );
}

const SHORTCUTS = [
  ["↑ ↓", "Move in the list"],
  ["Enter", "Open the task"],
  ["Ctrl + Enter", "Complete it and open the next"],
  ["Alt + ↑ ↓", "Previous or next task"],
  ["Esc", "Back to the list"],
];

function Shortcuts() {
  return (
    <div class="panel task-shortcuts">
      <Empty title="Select a task" />
      <dl class="facts">
        {SHORTCUTS.flatMap(([keys, action]) => [
          <dt key={keys}>
            <kbd>{keys}</kbd>
          </dt>,
          <dd key={action}>{action}</dd>,
        ])}
      </dl>
    </div>
  );
}

export const taskViews = { tasks: Tasks };
