// Restores a cancelled instance from the backup store, after a preview.

import { call } from "../../api/client.ts";
import type { ModelElement } from "../../diagram.ts";
import { useLoaded } from "../../live.ts";
import { address, go } from "../../router.ts";
import { Dialog, Failure } from "../../ui/parts.tsx";
import { Time } from "../../ui/time.tsx";

const PATH = "/process-instance-restorations";
/** Milliseconds between requests for a running job. */
const POLL = 500;

interface Restored {
  formerProcessInstanceKey: string;
  processDefinitionId: string;
  elements: { elementId: string; hasIncident: boolean }[];
  restorePoint: { timeMs: number; kind: string } | null;
  outcome: string;
  processInstanceKey: string | null;
  reason: string | null;
  warnings: string[];
}

interface Job {
  restorationId: string;
  state: "RUNNING" | "COMPLETED" | "FAILED";
  failure: { message: string } | null;
  result: { instances: Restored[] } | null;
}

const sources: Record<string, string> = {
  BEFORE_END: "just before it ended",
  ARCHIVE: "from the log archive",
  BACKUP: "from the last backup that contains it",
};

/** Runs a restoration job for one instance to its end. */
async function run(body: object, signal?: AbortSignal): Promise<{ id: string; found: Restored }> {
  let job = await call<Job>("POST", PATH, { body, signal });
  while (job.state === "RUNNING") {
    await new Promise((resolve) => setTimeout(resolve, POLL));
    job = await call<Job>("GET", `${PATH}/${encodeURIComponent(job.restorationId)}`, { signal });
  }
  if (job.failure) throw new Error(job.failure.message);
  const found = job.result?.instances[0];
  if (!found) throw new Error("Neither a backup nor the log archive contains this instance.");
  return { id: job.restorationId, found };
}

interface Properties {
  instance: string;
  model: ModelElement[];
}

export function Restore({ instance, model, close }: Properties & { close: () => void }) {
  const { data, error } = useLoaded(
    (signal) => run({ mode: "PREVIEW", processInstanceKeys: [instance] }, signal),
    [instance],
    { live: false },
  );
  const submit = async () => {
    const { found } = await run({ mode: "RESTORE", previewId: data?.id });
    if (!found.processInstanceKey) throw new Error(`It was not restored: ${found.reason}`);
    go(address(["instances", found.processInstanceKey]));
  };
  return (
    <Dialog
      title="Restore this instance?"
      action="Restore the instance"
      dismissal="Close"
      isReady={data?.found.outcome === "RESTORABLE"}
      submit={submit}
      close={close}
    >
      <p>It continues with a new key. Work after its restore point is repeated.</p>
      <div class="work" aria-live="polite">
        <Failure error={error} />
        {!data && !error && <p class="muted">Reading the backup store. This can take minutes…</p>}
        {data && <Outcome instance={instance} model={model} found={data.found} />}
      </div>
    </Dialog>
  );
}

function Outcome({ instance, model, found }: Properties & { found: Restored }) {
  const { processInstanceKey: key, restorePoint: point } = found;
  if (key) {
    return (
      <p>
        <a href={address(["instances", key])}>Already restored as instance {key}</a>
      </p>
    );
  }
  if (found.outcome !== "RESTORABLE") {
    return <p class="problem">It cannot be restored: {found.reason}</p>;
  }
  const isOwn = found.formerProcessInstanceKey === instance;
  const names = found.elements.map(({ elementId, hasIncident }) => {
    const name = (isOwn && model.find((element) => element.id === elementId)?.name) || elementId;
    return hasIncident ? `${name} (with an incident)` : name;
  });
  return (
    <>
      {!isOwn && (
        <p class="notice">
          It is restored with its root instance, {found.processDefinitionId}{" "}
          {found.formerProcessInstanceKey}.
        </p>
      )}
      <dl class="facts preview">
        <dt>Restore point</dt>
        <dd>
          <Time at={point && new Date(point.timeMs).toISOString()} />
          {point && `, ${sources[point.kind] ?? point.kind}`}
        </dd>
        <dt>Continues at</dt>
        <dd>{[...new Set(names)].join(", ")}</dd>
      </dl>
      {found.warnings.map((warning) => (
        <p key={warning} class="notice">
          {warning}
        </p>
      ))}
    </>
  );
}
