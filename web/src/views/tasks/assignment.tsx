// The assignee of a task, or the reason why it cannot be worked on.

import { useState } from "preact/hooks";
import { mayOnTask } from "../../access/rights.ts";
import { mayOpenInstance } from "../../access/views.ts";
import { Dialog, Failure } from "../../ui/parts.tsx";
import { Time } from "../../ui/time.tsx";
import { assign, unassign } from "./data.ts";
import { isAssignedToOther, isEnded, type Task } from "./task.ts";

interface Properties {
  task: Task;
  user: string;
  isReadOnly: boolean;
  /** Called when the user has claimed the task or taken it over. */
  onClaimed: () => void;
}

export function Assignment({ task, user, isReadOnly, onClaimed }: Properties) {
  const [error, setError] = useState<Error>();
  const [question, setQuestion] = useState<"Take over" | "Unassign">();
  if (isEnded(task)) return <Ended task={task} />;
  if (task.state !== "CREATED") return <Blocked task={task} />;
  const isOthers = isAssignedToOther(task, user);
  const mayUpdate = mayOnTask("UPDATE", task);
  const mayTakeOver = isReadOnly && isOthers && mayUpdate;
  const mayToggle = task.assignee ? mayUpdate : mayOnTask("CLAIM", task);
  const claim = async (allowOverride: boolean) => {
    if (!task.isJobBased) {
      if (!user) throw new Error("Enter your username at the top of the page first.");
      await assign(task, user, allowOverride);
    }
    onClaimed();
  };
  const toggle = () => {
    setError(undefined);
    if (isOthers) setQuestion("Unassign");
    else (task.assignee ? unassign(task) : claim(false)).catch(setError);
  };
  return (
    <>
      <p class="assignee">
        <span>
          <strong>
            {task.assignee ? `Assigned to ${isOthers ? task.assignee : "me"}` : "Unassigned"}
          </strong>
          {isReadOnly && (
            <span class="muted"> · read-only{mayTakeOver && " until you take it over"}</span>
          )}
        </span>
        {mayTakeOver && (
          <button type="button" onClick={() => setQuestion("Take over")}>
            Take over
          </button>
        )}
        {task.isJobBased ? (
          <small class="muted">
            Job-based task: claiming requires <code>zeebe:userTask</code> in the model.
          </small>
        ) : (
          mayToggle && (
            <button type="button" onClick={toggle}>
              {task.assignee ? "Unassign" : "Claim"}
            </button>
          )
        )}
      </p>
      <Failure error={error} />
      {question && (
        <Dialog
          title={`${question} this task?`}
          action={question}
          submit={() => (question === "Unassign" ? unassign(task) : claim(true))}
          close={() => setQuestion(undefined)}
        >
          <p>
            It is assigned to {task.assignee}, who may be working on it.
            {task.isJobBased && " A job-based task keeps its assignee even if you complete it."}
          </p>
        </Dialog>
      )}
    </>
  );
}

function Ended({ task }: { task: Task }) {
  const isCompleted = task.state === "COMPLETED";
  return (
    <p class="assignee">
      <span>
        <strong>
          {isCompleted ? "Completed" : "Cancelled"}
          {isCompleted &&
            task.assignee &&
            `${task.isJobBased ? ", assigned to" : " by"} ${task.assignee}`}
        </strong>{" "}
        · <Time at={task.completionDate} />
      </span>
      <small class="muted">The variables are shown with their latest values.</small>
    </p>
  );
}

const REASONS: Record<string, string> = {
  SUSPENDED: "The process instance is suspended. Resume it to work on this task.",
  FAILED: "This task has an incident. Resolve it to work on the task.",
};

function Blocked({ task }: { task: Task }) {
  return (
    <p class="notice">
      {REASONS[task.state] ??
        `This task is waiting for its ${task.state.toLowerCase()} listener. If this takes long, check the listener's job worker.`}{" "}
      {mayOpenInstance(task) && (
        <a href={`/instances/${task.processInstanceKey}`}>View the instance</a>
      )}
    </p>
  );
}
