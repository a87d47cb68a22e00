// The open task: its properties, its completion, and the keyboard within it.

import type { RefObject } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { may } from "../../access/rights.ts";
import { mayOpenInstance } from "../../access/views.ts";
import { variablesUsed } from "../../form/components.ts";
import { afterEffects } from "../../form/effects.ts";
import { changedVariables } from "../../form/sources.ts";
import { withDocuments } from "../../form/upload.ts";
import { changes } from "../../form/values.ts";
import { useLoaded } from "../../live.ts";
import type { Values } from "../../ui/form.tsx";
import { Failure, Loading } from "../../ui/parts.tsx";
import { useTenantOf } from "../../ui/tenant.tsx";
import { Ago } from "../../ui/time.tsx";
import { Assignment } from "./assignment.tsx";
import { Changes } from "./changes.tsx";
import { type Content, complete, loadContent, loadTask, loadVariables } from "./data.ts";
import { TaskDiagram } from "./diagram.tsx";
import { type Draft, discardDraft, draftOf, saveDraft } from "./drafts.ts";
import { Editor } from "./editor.tsx";
import { History } from "./history.tsx";
import { Due, FollowUp, TaskState } from "./labels.tsx";
import { canComplete, caseOf, isEnded, nameOf, processOf, type Task } from "./task.ts";
import { discardTypeAhead, flushTypeAhead, startTypeAhead } from "./type-ahead.ts";

interface Properties {
  taskKey: string;
  user: string;
  /** Changes whenever a row is activated, which moves the focus here. */
  openings: number;
  /** Whether the completion of another task has opened this one. */
  isSuccessor: boolean;
  /** The tasks before and after one in the list. */
  around: (task: Task) => { before: Task[]; after: Task[] };
  /** Opens another task, or returns to the list. */
  open: (task?: Task) => void;
  onCompleted: (task: Task) => void;
  onAssigned: (task: Task, assignee: string) => void;
  /** Called when a draft is created or discarded. */
  onDraft: () => void;
}

/** For this many milliseconds, a repeated key or click does not complete a form that just appeared. */
const REPEAT_GUARD = 1000;

const FIELD =
  ":is(input, textarea, .fjs-filepicker-button, .fjs-select-display[tabindex]):not(:disabled, [readonly], [type=file], [type=hidden])";

/** Focuses the first field of a task, unless that would open the keyboard of a phone. */
function focusTask(panel: HTMLElement | null): void {
  panel?.focus({ preventScroll: true });
  if (matchMedia("(pointer: coarse)").matches || !panel?.querySelector(".task-actions")) return;
  panel.querySelector<HTMLElement>(FIELD)?.focus({ preventScroll: true });
}

export function Detail(props: Properties) {
  const { taskKey } = props;
  const { data: task, error } = useLoaded((signal) => loadTask(taskKey, signal), [taskKey]);
  useTenantOf(task);
  const [tab, setTab] = useState<Tab>("Form");
  const panel = useRef<HTMLElement>(null);
  useLayoutEffect(() => focusTask(panel.current), [props.openings]);
  const { before = [], after = [] } = task ? props.around(task) : {};
  const [previous, next] = [before.at(-1), after[0]];
  const open = async (other?: Task) => {
    // A date that was just typed reaches the draft only after its field has lost the focus.
    panel.current?.focus({ preventScroll: true });
    await afterEffects();
    props.open(other);
  };
  const actionOf = ({ key, altKey, ctrlKey, metaKey }: KeyboardEvent) => {
    const find = (selector: string) => panel.current?.querySelector<HTMLElement>(selector);
    if (find("dialog[open], .drawing[data-full]")) return undefined;
    if (key === "Enter" && (ctrlKey || metaKey))
      return () => find(".task-actions .primary")?.click();
    if (key === "ArrowUp" && altKey) return () => previous && open(previous);
    if (key === "ArrowDown" && altKey) return () => next && open(next);
    if (key !== "Escape") return undefined;
    if (find(".flatpickr-calendar.open")) return undefined;
    return find(".fjs-dropdownlist") ? () => panel.current?.focus() : () => open();
  };
  const press = (event: KeyboardEvent) => {
    // A held key must not complete one task after another.
    const action = event.key === "Enter" && event.repeat ? () => {} : actionOf(event);
    if (!action || event.isComposing) return;
    event.preventDefault();
    event.stopPropagation();
    action();
  };
  return (
    <section
      class="panel task"
      aria-label="Task"
      tabIndex={-1}
      ref={panel}
      onKeyDownCapture={press}
    >
      <header>
        {task && <h2>{nameOf(task)}</h2>}
        {task && <TaskState task={task} />}
        <nav aria-label="Other tasks">
          <button type="button" title="Esc" onClick={() => open()}>
            Back to list
          </button>
          <button type="button" title="Alt + ↑" disabled={!previous} onClick={() => open(previous)}>
            Previous
          </button>
          <button type="button" title="Alt + ↓" disabled={!next} onClick={() => open(next)}>
            Next
          </button>
        </nav>
        {task && <Facts task={task} />}
        {task && <Tabs task={task} selected={tab} select={setTab} />}
        {task && <Changes task={task} onAssigned={(name) => props.onAssigned(task, name)} />}
      </header>
      <Failure error={error} />
      {!task && !error && <Loading what="the task" />}
      {task && tab === "Diagram" && <TaskDiagram task={task} />}
      {task && tab === "History" && <History task={task} />}
      {task && <Work {...props} task={task} panel={panel} isHidden={tab !== "Form"} />}
    </section>
  );
}

const TABS = ["Form", "Diagram", "History"] as const;
type Tab = (typeof TABS)[number];

function Tabs(props: { task: Task; selected: Tab; select: (tab: Tab) => void }) {
  const hasDiagram = may(
    "PROCESS_DEFINITION",
    "READ_PROCESS_DEFINITION",
    props.task.processDefinitionId,
  );
  return (
    <div class="choice" role="group" aria-label="Task view">
      {TABS.filter((tab) => tab !== "Diagram" || hasDiagram).map((tab) => (
        <button
          type="button"
          key={tab}
          aria-pressed={tab === props.selected}
          onClick={() => props.select(tab)}
        >
          {tab}
        </button>
      ))}
    </div>
  );
}

function Facts({ task }: { task: Task }) {
  const instance = `${processOf(task)} · ${caseOf(task)}`;
  const candidates = (kind: string, names: string[]) =>
    names.length > 0 && (
      <span>{`Candidate ${kind}${names.length > 1 ? "s" : ""}: ${names.join(", ")}`}</span>
    );
  return (
    <p class="task-facts muted">
      {mayOpenInstance(task) ? (
        <a href={`/instances/${task.processInstanceKey}`}>{instance}</a>
      ) : (
        <span>{instance}</span>
      )}
      <span>
        Created <Ago at={task.creationDate} />
      </span>
      <Due task={task} />
      <FollowUp task={task} />
      <span>Priority {task.priority}</span>
      {candidates("group", task.candidateGroups)}
      {candidates("user", task.candidateUsers)}
    </p>
  );
}

type WorkProperties = Properties & {
  task: Task;
  panel: RefObject<HTMLElement | null>;
  /** The form stays mounted behind the other tabs, so that it keeps its input. */
  isHidden: boolean;
};

function useCompletion(
  props: WorkProperties,
  content: Content | undefined,
  onConflict: () => void,
) {
  const { task, user, panel } = props;
  const values = useRef<Values>(async () => undefined);
  const [error, setError] = useState<Error>();
  const [isBusy, setBusy] = useState(false);
  const latest = useRef(props);
  latest.current = props;
  const hasWarned = useRef(false);
  const run = async ({ schema, data, versions, local }: Content) => {
    // Date and time fields accept typed text only when they lose the focus.
    panel.current?.focus({ preventScroll: true });
    const input = await values.current?.();
    if (!input) return false;
    // A field that an input mapping has filled reaches the process only if it is sent.
    const lasting = Object.entries(data).filter(([name]) => !local.includes(name));
    const variables = schema
      ? changes(Object.fromEntries(lasting), input.variables)
      : input.variables;
    const uploaded = await withDocuments(variables, input.files);
    const now = await loadVariables(task);
    const changed = changedVariables(versions, now.versions);
    // Without a form all variables are shown, and a busy one must not block the task forever.
    const conflicts =
      !schema && hasWarned.current
        ? changed.filter((name) => Object.hasOwn(variables, name))
        : variablesUsed(schema, changed);
    if (conflicts.length > 0) {
      hasWarned.current = true;
      onConflict();
      throw new Error(
        `The task was not completed, because these variables changed while it was open: ${conflicts.join(", ")}. Review them and try again.`,
      );
    }
    await complete(task, user, uploaded);
    discardDraft(task);
    // The user may have left during a long upload.
    if (panel.current?.isConnected) latest.current.onCompleted(task);
    return true;
  };
  const submit = async () => {
    if (isBusy || !content) return;
    setBusy(true);
    setError(undefined);
    startTypeAhead();
    if (await run(content).catch(setError)) return;
    discardTypeAhead();
    setBusy(false);
    await afterEffects();
    panel.current
      ?.querySelector<HTMLElement>(`.fjs-has-errors ${FIELD}, [aria-invalid=true]`)
      ?.focus();
  };
  return { values, submit, isBusy, error };
}

function Work(props: WorkProperties) {
  const { task, user, panel } = props;
  // The assignee of a job cannot change, so taking it over only unlocks its form.
  const [isUnlocked, setUnlocked] = useState(false);
  const [reloads, setReloads] = useState(0);
  const reload = () => setReloads((count) => count + 1);
  const isReadOnly = !canComplete(isUnlocked ? { ...task, assignee: null } : task, user);
  const version = [isReadOnly, isEnded(task), task.formKey, reloads];
  const { data: content, ...loading } = useLoaded((signal) => loadContent(task, signal), version, {
    live: false,
  });
  const [isGuarded, setGuarded] = useState(props.isSuccessor);
  const { values, isBusy, error, ...completion } = useCompletion(props, content, () => {
    setGuarded(true);
    reload();
  });
  const submit = () => isGuarded || completion.submit();
  const draft = isReadOnly ? undefined : draftOf(task);
  const edit = (edited: Draft | undefined) => {
    if (edited && content) saveDraft(task, edited, content);
    else discardDraft(task);
    if (!edited !== !draft) props.onDraft();
  };
  const discard = () => {
    edit(undefined);
    reload();
  };
  const onClaimed = () => {
    setUnlocked(!!task.isJobBased);
    focusTask(panel.current);
  };
  const onReady = () => {
    const focused = document.activeElement;
    if (focused === panel.current || focused === document.body) focusTask(panel.current);
    if (!isBusy) flushTypeAhead();
    if (isGuarded) setTimeout(() => setGuarded(false), REPEAT_GUARD);
  };
  return (
    <>
      <div
        class="inside work"
        hidden={props.isHidden}
        inert={isBusy && !isReadOnly}
        onInput={() => setGuarded(false)}
      >
        <Assignment task={task} user={user} isReadOnly={isReadOnly} onClaimed={onClaimed} />
        <Failure error={loading.error} />
        {!content && !loading.error && <Loading what="the form" />}
        {loading.error && (
          <button type="button" onClick={loading.reload}>
            Retry
          </button>
        )}
        {content && (
          <Editor
            key={version.join()}
            {...{ task, content, isReadOnly, draft, values, submit, onReady }}
            onEdit={edit}
          />
        )}
      </div>
      <footer>
        <Failure error={error} />
        {content && !isReadOnly && !props.isHidden && (
          <p class="finish task-actions">
            <button
              type="button"
              class="primary"
              onClick={submit}
              disabled={isBusy}
              aria-disabled={isGuarded}
            >
              {isBusy ? "Completing…" : "Complete task"}
            </button>
            <kbd>Ctrl + Enter</kbd>
            {draft && !isBusy && (
              <button type="button" class="plain" onClick={discard}>
                Discard draft
              </button>
            )}
          </p>
        )}
      </footer>
    </>
  );
}
