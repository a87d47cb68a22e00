// What a restore would give, and its command. The console itself cannot restore a cluster.

import { call } from "../../api/client.ts";
import { onThisCluster } from "../../command.ts";
import { useLoaded } from "../../live.ts";
import { bytes } from "../../ui/bytes.ts";
import { Command } from "../../ui/command.tsx";
import { Failure } from "../../ui/parts.tsx";
import { duration, exact } from "../../ui/time.tsx";
import { iso } from "./history.ts";

interface Plan {
  timeline: number;
  timeMs: number;
  baseBackupId: string;
  appliesArchive: boolean;
  readBytes: number;
  newestMs: number;
  gap: string | null;
  notes: string[];
}

/** `target` is the query of the route: a `backupId`, or `to` and `timeline`. */
export function RestorePreview({ target }: { target: Record<string, string> }) {
  const path = `/backups/restore-preview?${new URLSearchParams(target)}`;
  const { data, error } = useLoaded((signal) => call<Plan>("GET", path, { signal }), [path], {
    live: false,
  });
  return (
    <div class="work plan" aria-live="polite">
      <Failure error={error} />
      {!data && !error && <p class="muted">Planning the restore…</p>}
      {data && <Planned plan={data} />}
    </div>
  );
}

function Planned({ plan }: { plan: Plan }) {
  const point = plan.appliesArchive
    ? `--timeline=${plan.timeline} --to=${iso(plan.timeMs)}`
    : `--backupId=${plan.baseBackupId}`;
  return (
    <>
      <dl class="facts">
        <dt>Restore point</dt>
        <dd>
          {exact(iso(plan.timeMs))} on timeline {plan.timeline}
        </dd>
        <dt>Source</dt>
        <dd>
          Backup {plan.baseBackupId}
          {plan.appliesArchive && " and the log archive"}
        </dd>
        <dt>To read</dt>
        <dd>{bytes(plan.readBytes)}, plus the backup's search index</dd>
        <dt>Not restored</dt>
        <dd>
          All later work
          {plan.newestMs > plan.timeMs &&
            `, of which the store has ${duration(plan.newestMs - plan.timeMs)}`}
          {plan.notes.map((note) => (
            <p key={note}>{note}</p>
          ))}
        </dd>
      </dl>
      {plan.gap && <p class="notice">The chosen time cannot be reached: {plan.gap}</p>}
      <div>
        <p>
          This command restores this cluster while it runs, after a confirmation. It keeps the
          present data, and <code>{onThisCluster("skep restore undo")}</code> returns to it.
        </p>
        <Command text={`skep restore cluster ${point}`} />
        <p class="muted">
          The preview checks for known damage but reads no content. The restore verifies the content
          before it switches.
        </p>
      </div>
    </>
  );
}
