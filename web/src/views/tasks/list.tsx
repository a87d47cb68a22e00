// The rows of the inbox. The list is one tab stop; the arrow keys move within it.

import { useEffect, useRef } from "preact/hooks";
import { address } from "../../router.ts";
import { State } from "../../ui/state.tsx";
import { Ago } from "../../ui/time.tsx";
import { draftOf } from "./drafts.ts";
import { Due, FollowUp, TaskState } from "./labels.tsx";
import { RowVariables } from "./row-variables.tsx";
import { caseOf, DEFAULT_PRIORITY, isEnded, nameOf, processOf, type Task } from "./task.ts";

const STEPS: Record<string, number> = {
  ArrowDown: 1,
  j: 1,
  ArrowUp: -1,
  k: -1,
  PageDown: 10,
  PageUp: -10,
  End: Infinity,
  Home: -Infinity,
};

function moveFocus(event: KeyboardEvent): void {
  const step = STEPS[event.key];
  if (!step || event.altKey || event.ctrlKey || event.metaKey) return;
  event.preventDefault();
  const links = [...(event.currentTarget as Element).querySelectorAll("a")];
  const index = links.indexOf(event.target as HTMLAnchorElement) + step;
  links[Math.max(0, Math.min(index, links.length - 1))]?.focus();
}

export function TaskList(props: {
  tasks: Task[];
  /** The key of the open task. */
  selected: string | undefined;
  /** The key of the task that has the tab stop, if it is listed. */
  active: string | undefined;
  query: URLSearchParams;
  onOpen: () => void;
  /** Loads further rows; absent if there are none. */
  onMore: (() => void) | undefined;
}) {
  const { tasks, selected, onMore } = props;
  const box = useRef<HTMLDivElement>(null);
  const more = useRef<HTMLParagraphElement>(null);
  useEffect(() => {
    const observer = new IntersectionObserver(
      (entries) => entries.at(-1)?.isIntersecting && onMore?.(),
    );
    const last = more.current?.previousElementSibling?.lastElementChild;
    if (last) observer.observe(last);
    return () => observer.disconnect();
  }, [tasks]);
  useEffect(() => {
    box.current?.querySelector("[aria-current]")?.scrollIntoView({ block: "nearest" });
  }, [selected]);
  const active = tasks.find((task) => task.userTaskKey === props.active) ?? tasks[0];
  return (
    <div class="inbox" ref={box}>
      <ul onKeyDown={moveFocus}>
        {tasks.map((task) => (
          <li key={task.userTaskKey}>
            <a
              href={address(["tasks", task.userTaskKey], props.query)}
              tabIndex={task === active ? 0 : -1}
              aria-current={task.userTaskKey === selected ? "true" : undefined}
              onClick={props.onOpen}
            >
              <Row task={task} query={props.query} />
            </a>
          </li>
        ))}
      </ul>
      {onMore && (
        <p class="more" ref={more}>
          <button type="button" tabIndex={-1} onClick={onMore}>
            Show more
          </button>
        </p>
      )}
    </div>
  );
}

function Row({ task, query }: { task: Task; query: URLSearchParams }) {
  return (
    <>
      <span class="task-line">
        <strong>{nameOf(task)}</strong>
        {!isEnded(task) && draftOf(task) && <State kind="ended">Draft</State>}
        <TaskState task={task} />
        <span class={task.businessId ? undefined : "key"}>{caseOf(task)}</span>
      </span>
      <RowVariables task={task} query={query} />
      <span class="task-line muted">
        <span>{processOf(task)}</span>
        <span>{task.assignee ?? "Unassigned"}</span>
      </span>
      <span class="task-line muted">
        <span>
          {isEnded(task) ? "Completed" : "Created"}{" "}
          <Ago at={task.completionDate ?? task.creationDate} />
        </span>
        {task.priority !== DEFAULT_PRIORITY && <span>Priority {task.priority}</span>}
        <FollowUp task={task} />
        <Due task={task} />
      </span>
    </>
  );
}
