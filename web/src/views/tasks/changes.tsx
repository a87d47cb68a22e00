// Assigns a task to another user, and changes its dates and priority.

import { useState } from "preact/hooks";
import { may, mayOnTask } from "../../access/rights.ts";
import { search } from "../../api/client.ts";
import { features } from "../../api/me.ts";
import { useLoaded } from "../../live.ts";
import { Dialog } from "../../ui/parts.tsx";
import { containing } from "./criteria.ts";
import { assign, update } from "./data.ts";
import { changesetOf, type Schedule, scheduleOf } from "./schedule.ts";
import type { Task } from "./task.ts";

interface Properties {
  task: Task;
  onAssigned: (assignee: string) => void;
}

export function Changes(props: Properties) {
  const { task } = props;
  const [open, setOpen] = useState<"assign" | "edit">();
  const close = () => setOpen(undefined);
  // A dialog stays open while a task listener runs, so that it can show a denial.
  return (
    <>
      {task.state === "CREATED" && !task.isJobBased && mayOnTask("UPDATE", task) && (
        <span class="task-changes">
          <button type="button" onClick={() => setOpen("assign")}>
            Assign
          </button>
          <button
            type="button"
            title="Change the dates and priority"
            onClick={() => setOpen("edit")}
          >
            Edit
          </button>
        </span>
      )}
      {open === "assign" && <Assign {...props} close={close} />}
      {open === "edit" && <Edit task={task} close={close} />}
    </>
  );
}

const SUGGESTIONS = 20;

async function usernames(part: string, signal: AbortSignal): Promise<string[]> {
  if (!features().managesUsers || !may("USER", "READ")) return [];
  const query = { filter: { username: { $like: containing(part) } }, page: { limit: SUGGESTIONS } };
  const { items } = await search<{ username: string }>("/users", query, signal);
  return items.map(({ username }) => username);
}

function Assign({ task, onAssigned, close }: Properties & { close: () => void }) {
  const [typed, setTyped] = useState("");
  const name = typed.trim();
  const { data: users = [] } = useLoaded((signal) => usernames(name, signal), [name], {
    live: false,
  });
  const submit = () => assign(task, name, true).then(() => onAssigned(name));
  return (
    <Dialog title="Assign this task" action="Assign" isReady={!!name} submit={submit} close={close}>
      {task.assignee && <p>It is assigned to {task.assignee}. Drafts are not passed on.</p>}
      <label class="field">
        New assignee
        <input
          list="task-assignees"
          autocomplete="off"
          autocapitalize="off"
          value={typed}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
        <small class="muted">Enter the exact username. It is not checked.</small>
      </label>
      <datalist id="task-assignees">
        {[...new Set([...task.candidateUsers, ...users])].map((user) => (
          <option key={user} value={user} />
        ))}
      </datalist>
    </Dialog>
  );
}

/** Without a maximum, browsers accept years of six digits. */
const DATE = { type: "datetime-local", max: "9999-12-31T23:59" } as const;

function Edit({ task, close }: { task: Task; close: () => void }) {
  const [initial] = useState(() => scheduleOf(task));
  const [typed, setTyped] = useState(initial);
  const bind = (name: keyof Schedule) => ({
    value: typed[name],
    onInput: ({ currentTarget: { value } }: { currentTarget: HTMLInputElement }) =>
      setTyped((before) => ({ ...before, [name]: value })),
  });
  const submit = async () => {
    const changeset = changesetOf(initial, typed);
    if (Object.keys(changeset).length > 0) await update(task, changeset);
  };
  return (
    <Dialog title="Edit dates and priority" action="Save" submit={submit} close={close}>
      <p>Times are in your time zone. Clear a date to remove it.</p>
      <label class="field">
        Due date
        <input {...DATE} {...bind("dueDate")} />
      </label>
      <label class="field">
        Follow-up date
        <input {...DATE} {...bind("followUpDate")} />
      </label>
      <label class="field">
        Priority, from 0 (lowest) to 100
        <input type="number" required min={0} max={100} {...bind("priority")} />
      </label>
    </Dialog>
  );
}
