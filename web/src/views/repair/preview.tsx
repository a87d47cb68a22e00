// What a repair would do, as the engine has evaluated it for some of the instances.

import { useLoaded } from "../../live.ts";
import type { Result } from "../../outcome.ts";
import type { Repair } from "../../repair.ts";
import { number } from "../../ui/parts.tsx";
import { Lines } from "../../ui/preview.tsx";
import { type Kind, State } from "../../ui/state.tsx";
import { type Batch, tryOut } from "./data.ts";

/** What is tried out. Suspending and resuming change nothing that could fail or be lost. */
const done: Partial<Record<Repair, string>> = {
  retry: "would continue",
  move: "would be moved",
  migrate: "would be migrated",
  cancel: "would be cancelled",
};

const results: Partial<Record<Result, [Kind, string]>> = {
  refused: ["stuck", "would be rejected"],
  "failed again": ["stuck", "would raise an incident"],
  waits: ["waiting", "would wait for a worker"],
};

export const hasPreview = (repair: Repair) => repair in done;

export function Preview({ repair, batches }: { repair: Repair; batches: readonly Batch[] }) {
  const { data, error } = useLoaded(
    (signal) => tryOut(repair, batches, signal),
    [repair, batches],
    { live: false },
  );
  // The repair itself does not depend on its preview.
  if (error) return <p class="muted">No preview: {error.message}</p>;
  if (!data) return <p class="muted">Loading the preview…</p>;
  if (data.size === 0) return null;
  return (
    <div class="preview">
      <h3>
        Preview <span class="muted">dry run on a sample of {number(data.size)}</span>
      </h3>
      <ul>
        {data.groups.map(({ result, about, count }) => {
          const [kind, text] = results[result] ?? ["done", done[repair] ?? "would be changed"];
          return (
            <li key={result + about}>
              <strong>{number(count)}</strong>
              <State kind={kind}>{text}</State>
              <span>{about}</span>
            </li>
          );
        })}
      </ul>
      <Lines lines={data.timers} />
    </div>
  );
}
