// Fires or reschedules one timer or a batch, after a dry run.

import { useState } from "preact/hooks";
import { mayOpen } from "../../access/views.ts";
import { call } from "../../api/client.ts";
import { type Preview, preview } from "../../api/preview.ts";
import type { Filter } from "../../criteria.ts";
import { searchUpTo } from "../../form/sources.ts";
import { useLoaded } from "../../live.ts";
import { go } from "../../router.ts";
import { counted, Dialog, Failure, number } from "../../ui/parts.tsx";
import { Lines } from "../../ui/preview.tsx";
import { Time } from "../../ui/time.tsx";
import { Input, Select } from "../identity/parts.tsx";
import { PINNED_MAX } from "../repair/pinned.ts";
import { type Change, modes, parseChange, requestOf, TIMERS, type Timer } from "./change.ts";
import { type BatchPreview, dryRunLines } from "./dry-run.ts";

export const verbs = ["Fire", "Reschedule"] as const;
export type Verb = (typeof verbs)[number];

/** Restricts a filter to the timers that it finds now, so that none is changed uncounted. */
async function pin(filter: Filter, signal: AbortSignal) {
  const { items } = await searchUpTo<Timer>(`${TIMERS}/search`, { filter }, PINNED_MAX + 1, signal);
  if (items.length === 0)
    throw new Error("No such timer is pending. It has fired or was cancelled.");
  const single = items.length === 1 ? items[0] : undefined;
  const isPinned = items.length <= PINNED_MAX;
  const keys = isPinned && { timerKey: { $in: items.map((one) => one.timerKey) } };
  return { items, single, isPinned, target: single?.timerKey ?? { ...filter, ...keys } };
}

export function TimerDialog(props: {
  verb: Verb;
  filter: Filter;
  close: () => void;
  onDone?: () => void;
}) {
  const { verb, filter, close } = props;
  const { data: found, error } = useLoaded((signal) => pin(filter, signal), [], { live: false });
  const [change, setChange] = useState<Change | undefined>(
    verb === "Fire" ? { trigger: true } : undefined,
  );
  const request = found && change && requestOf(found.target, change);
  const tried = useLoaded(
    async (signal) =>
      request &&
      preview<Preview | BatchPreview>(request.method, request.path, request.body, signal),
    [!!found, change],
    { live: false },
  );
  const submit = async () => {
    if (!request) return;
    const batch = await call<{ batchOperationKey: string } | undefined>(
      request.method,
      request.path,
      { body: request.body },
    );
    props.onDone?.();
    if (batch && mayOpen("operations")) go(`/operations/${batch.batchOperationKey}`);
  };
  const many =
    found &&
    !found.single &&
    (found.isPinned ? counted(found.items.length, "timer") : "all matching timers");
  const action = `${verb} ${many || "timer"}`;
  const answer = tried.data;
  // The change itself does not depend on its preview.
  const isReady = answer ? "sample" in answer || answer.accepted : !!tried.error;
  return (
    <Dialog title={action} action={action} isReady={isReady} submit={submit} close={close}>
      <Failure error={error} />
      {!found && !error && <p class="muted">Loading…</p>}
      {found && <Selection {...found} />}
      {verb === "Reschedule" && <Schedule onChange={setChange} />}
      {found && change && (
        <div class="preview" aria-live="polite">
          <h3>
            Preview{" "}
            {answer && "sample" in answer && (
              <span class="muted">dry run on a sample of {answer.sample.length}</span>
            )}
          </h3>
          {answer ? (
            <Lines
              lines={dryRunLines(
                answer,
                change,
                found.items.map((one) => one.elementId),
                Date.now(),
              )}
            />
          ) : (
            <p class="muted">{tried.error ? `No preview: ${tried.error.message}` : "Loading…"}</p>
          )}
        </div>
      )}
    </Dialog>
  );
}

function Selection({ items, single, isPinned }: Awaited<ReturnType<typeof pin>>) {
  if (!isPinned) {
    return (
      <p class="notice">
        More than {number(PINNED_MAX)} timers match. The operation changes all that match when it
        starts, including any that are created until then.
      </p>
    );
  }
  const counts = new Map<string, number>();
  for (const one of items) {
    const name = `${one.elementName} ${one.processInstanceKey ? "in" : "starts"} ${one.processDefinitionId}`;
    counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  return (
    <ul class="versions">
      {[...counts].map(([name, count]) => (
        <li key={name}>
          <span>{name}</span>
          {single ? (
            <span>
              due <Time at={single.dueDate} />
            </span>
          ) : (
            <strong>{number(count)}</strong>
          )}
        </li>
      ))}
    </ul>
  );
}

function Schedule({ onChange }: { onChange: (change: Change | undefined) => void }) {
  const [{ mode, text }, setTyped] = useState({ mode: "later", text: "" });
  const update = (next: { mode: string; text: string }) => {
    setTyped(next);
    onChange(parseChange(next.mode, next.text));
  };
  return (
    <>
      <Select
        label="Change"
        options={modes}
        value={mode}
        change={(next) => update({ mode: next, text: "" })}
      />
      {mode === "date" ? (
        <label class="field">
          Due date
          <input
            type="datetime-local"
            onInput={(event) => update({ mode, text: event.currentTarget.value })}
          />
          <small>In {Intl.DateTimeFormat().resolvedOptions().timeZone}</small>
        </label>
      ) : (
        <Input
          label="By"
          hint="A whole number with a unit, such as 90min, 2h or 3d"
          value={text}
          change={(next) => update({ mode, text: next })}
        />
      )}
    </>
  );
}
