// Workers that get no jobs because they lack a permission. Activation itself reports no error.

import { may, rights, rightsVersion } from "../access/rights.ts";
import { selectedTenant } from "../access/tenant.ts";
import { mayOpen } from "../access/views.ts";
import { call } from "../api/client.ts";
import { onThisCluster } from "../command.ts";
import { useLoaded } from "../live.ts";
import { address } from "../router.ts";
import { Head } from "../ui/head.tsx";
import { Failure, number } from "../ui/parts.tsx";
import { Ago } from "../ui/time.tsx";

interface Skipped {
  worker: string;
  callerType: string;
  callerId: string;
  jobType: string;
  processDefinitionId: string;
  tenantId: string;
  lastSkipped: string;
}

const PERMISSION = "UPDATE_PROCESS_INSTANCE";
/** Milliseconds between checks: skipping a job announces no change. */
const EVERY = 5000;
const SHOWN = 10;

const explanationOf = (item: Skipped) =>
  address(["identity", "explain"], {
    callerType: item.callerType,
    caller: item.callerId,
    permission: PERMISSION,
    resource: item.processDefinitionId,
    in: selectedTenant(),
  });

/** Those of the selected tenant, or of one of its processes. */
export function SkippedWorkers({ process }: { process?: string }) {
  const { data, error } = useLoaded(
    async (signal) =>
      rights().grants && call<{ items: Skipped[] }>("GET", "/jobs/skipped-workers", { signal }),
    [rightsVersion()],
    { live: false, every: EVERY },
  );
  const tenant = selectedTenant();
  const items = (data?.items ?? []).filter(
    (item) =>
      (!tenant || item.tenantId === tenant) && (!process || item.processDefinitionId === process),
  );
  if (items.length === 0) return <Failure error={error} />;
  const mayExplain = mayOpen("identity") && may("AUTHORIZATION", "READ", "*");
  return (
    <section class="panel" aria-labelledby="skipped">
      <header>
        <h2 id="skipped" class="wrong">
          Workers without permission
        </h2>
        <span class="muted">
          They get no jobs of a process until they have <code>{PERMISSION}</code> on it.
        </span>
      </header>
      <table class="cards">
        <Head
          of={[
            "Worker",
            "Caller",
            "Job type",
            "Process",
            "Last skipped",
            { name: "Actions", kind: "hidden" },
          ]}
        />
        <tbody>
          {items.slice(0, SHOWN).map((item, index) => (
            <tr key={index}>
              <td class="card-title">{item.worker || "–"}</td>
              <td data-label="Caller">
                {item.callerType.toLowerCase()} {item.callerId}
              </td>
              <td data-label="Job type">
                <code>{item.jobType}</code>
              </td>
              <td data-label="Process">{item.processDefinitionId}</td>
              <td data-label="Last skipped">
                <Ago at={item.lastSkipped} />
              </td>
              <td class="number">{mayExplain && <a href={explanationOf(item)}>Explain</a>}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {items.length > SHOWN && (
        <p class="more">
          <code>{onThisCluster("skep identity skipped-workers")}</code> lists{" "}
          {number(items.length - SHOWN)} more.
        </p>
      )}
    </section>
  );
}
