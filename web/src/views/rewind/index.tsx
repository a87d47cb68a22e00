// The dialog of a rewind. It starts only the request that it has previewed.

import { useState } from "preact/hooks";
import { mayOpen } from "../../access/views.ts";
import { call } from "../../api/client.ts";
import type { Filter } from "../../criteria.ts";
import { useLoaded } from "../../live.ts";
import { go } from "../../router.ts";
import { counted, Dialog, Failure } from "../../ui/parts.tsx";
import { Input, Select } from "../identity/parts.tsx";
import { matching } from "../repair/data.ts";
import { blank, type Form, planOf, points, previewOf, REWIND, selectionOf } from "./data.ts";
import { Points, Preview } from "./preview.tsx";

const TIME = `2h (ago) or 2026-12-24 18:00, in ${Intl.DateTimeFormat().resolvedOptions().timeZone}`;

export function RewindDialog({ filter, close }: { filter: Filter; close: () => void }) {
  const selection = useLoaded((signal) => selectionOf(filter, signal), [filter], { live: false });
  const found = selection.data;
  const [form, setForm] = useState(blank);
  const [elements, setElements] = useState<string[]>([]);
  // When the preview was asked for. A time such as 2h counts from then.
  const [asked, setAsked] = useState<Date>();
  const change = (changed: Partial<Form>) => {
    setForm({ ...form, ...changed });
    setAsked(undefined);
  };
  const { data: tried, error } = useLoaded(
    async (signal) => {
      if (!asked || !found) return undefined;
      const body = { filter: found.filter, ...planOf(form, asked) };
      const { count } = await matching(body.filter, signal);
      return { body, count, result: await previewOf(body, signal) };
    },
    [asked],
    { live: false },
  );
  const submit = async () => {
    if (!tried) return;
    const { body } = tried;
    if ((await matching(body.filter)).count > tried.count) {
      setAsked(undefined);
      throw new Error("More instances match now. Preview the rewind again.");
    }
    const { batchOperationKey } = await call<{ batchOperationKey: string }>("POST", REWIND, {
      body,
    });
    if (mayOpen("operations")) go(`/operations/${batchOperationKey}`);
  };
  const field = (name: Exclude<keyof Form, "withoutMessages" | "again">) => ({
    value: form[name],
    change: (value: string) => change({ [name]: value }),
  });
  const option = (name: "withoutMessages" | "again", label: string) => (
    <label class="inline">
      <input
        type="checkbox"
        checked={form[name]}
        onChange={(event) => change({ [name]: event.currentTarget.checked })}
      />
      {label}
    </label>
  );
  const count = tried ? tried.result.runningCount + tried.result.endedCount : 0;
  return (
    <Dialog
      title="Rewind"
      action={count > 0 ? `Rewind ${counted(count, "instance")}` : "Rewind"}
      isReady={count > 0}
      submit={submit}
      close={close}
    >
      <p>
        {found &&
          `${found.isMore ? "More than " : ""}${counted(found.count, "instance")} selected. `}
        Each returns to its own point, together with its callers and called instances. Work after
        that point is repeated.
      </p>
      <Failure error={selection.error} />
      <div class="rewind-fields">
        <Select label="Return to" options={points} {...field("point")} />
        {form.point === "beforeJob" && (
          <>
            <Input
              label="Job type"
              hint="The first completed or failed one"
              {...field("beforeJob")}
            />
            <Input label="Worker" hint="Optional: only its jobs count" {...field("worker")} />
          </>
        )}
        {form.point === "beforeElement" && (
          <Input
            label="Element ID"
            hint="Its first activation"
            suggestions={elements}
            {...field("beforeElement")}
          />
        )}
        {form.point === "to" ? (
          <Input label="Time" hint={TIME} {...field("to")} />
        ) : (
          <Input label="Counting from" hint={`Optional: ${TIME}`} {...field("after")} />
        )}
      </div>
      {found && (
        <Points
          versions={found.versions}
          points={tried?.result.points ?? []}
          selected={form.point === "beforeElement" ? form.beforeElement.trim() : undefined}
          choose={(beforeElement) => change({ point: "beforeElement", beforeElement })}
          onElements={setElements}
        />
      )}
      {option("withoutMessages", "Do not deliver messages again")}
      {option("again", "Include those already rewound there")}
      <Input label="Reason" hint="Optional, for the audit log" {...field("reason")} />
      <p>
        <button type="button" disabled={!found} onClick={() => setAsked(new Date())}>
          Preview
        </button>
      </p>
      <div aria-live="polite">
        <Failure error={error} />
        {asked && !tried && !error && <p class="muted">Reading the continuous backup…</p>}
        {tried && <Preview result={tried.result} dropsMessages={tried.body.withoutMessages} />}
      </div>
    </Dialog>
  );
}
