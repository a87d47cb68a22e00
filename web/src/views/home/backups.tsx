// The state of backups in brief.

import { Problem } from "../../api/client.ts";
import { useLoaded } from "../../live.ts";
import { Time } from "../../ui/time.tsx";
import { recoveryStatus } from "../backups/data.ts";
import { workAtRisk } from "../backups/status.tsx";

/** Milliseconds between checks. Each costs requests to the backup store. */
const EVERY = 30_000;

export function BackupSummary() {
  const { data, error } = useLoaded(recoveryStatus, [], { live: false, every: EVERY });
  const isDisabled = error instanceof Problem && [403, 404].includes(error.status);
  const absence = isDisabled ? "Backups are not configured." : "Unknown";
  return (
    <section class="panel" aria-labelledby="backups">
      <header>
        <h2 id="backups">Backups</h2>
        <a href="/backups">Details</a>
      </header>
      {data && !error ? (
        <dl class="figures">
          <div>
            <dt>Work at risk</dt>
            <dd class={data.restorePointMs == null ? "wrong" : undefined}>
              {workAtRisk(data, Date.now())}
            </dd>
          </div>
          <div>
            <dt>Restore point</dt>
            <dd>
              {data.restorePointMs == null ? (
                "None"
              ) : (
                <Time at={new Date(data.restorePointMs).toISOString()} />
              )}
            </dd>
          </div>
          <div>
            <dt>Continuous</dt>
            <dd>{data.continuous ? (data.restorable ? "On" : "Interrupted") : "Off"}</dd>
          </div>
        </dl>
      ) : (
        <p class="inside muted">{error ? absence : "Loading…"}</p>
      )}
    </section>
  );
}
