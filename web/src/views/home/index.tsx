// The home page: activity and backups, what is stuck and why, then what runs.

import { useState } from "preact/hooks";
import { isReadOnly, rights } from "../../access/rights.ts";
import { mayOpen } from "../../access/views.ts";
import type { Total } from "../../api/client.ts";
import type { View } from "../../app.tsx";
import { onThisCluster } from "../../command.ts";
import { useLoaded } from "../../live.ts";
import { address } from "../../router.ts";
import { Head } from "../../ui/head.tsx";
import { Copy, counted, Failure, number, Title } from "../../ui/parts.tsx";
import { OtherTenants } from "../../ui/tenant.tsx";
import { useBackupProblems } from "../backups/data.ts";
import { BackupProblems } from "../backups/status.tsx";
import { Activity } from "../charts/activity.tsx";
import { Causes } from "../incidents/causes.tsx";
import { causes } from "../incidents/data.ts";
import { SkippedWorkers } from "../skipped-workers.tsx";
import { UnattendedJobTypes } from "../workers/unattended.tsx";
import { BackupSummary } from "./backups.tsx";
import { type Overview, overview, PAUSE } from "./data.ts";

/** Causes and processes on this page; others have pages of their own. */
const CAUSES = 8;
const PROCESSES = 10;
/** Milliseconds between checks of the headline: a broker that stops announces no change. */
const EVERY = 10_000;

const Home: View = () => {
  const stuck = useLoaded((signal) => causes({ state: "ACTIVE" }, CAUSES, signal), [], {
    pause: PAUSE,
  });
  const all = useLoaded((signal) => overview(PROCESSES, signal), [], {
    pause: PAUSE,
    every: EVERY,
  });
  const found = stuck.data?.page.totalItems ?? 0;
  // After a failed request, the previous result may no longer be true.
  const current = all.error ? undefined : all.data;
  const problems = useBackupProblems();
  if (all.data?.items.length === 0 && mayOpen("deploy")) return <Welcome problems={problems} />;
  return (
    <>
      <Title
        name={current?.stuck.count ? `${number(current.stuck.count)} stuck` : "Home"}
        actions={rights().tenants && <IncidentsElsewhere />}
      >
        {current ? headline(current.stuck) : "Home"}{" "}
        {current && <small class="total">{details(current, found)}</small>}
      </Title>
      <Failure error={stuck.error ?? all.error} />
      <BackupProblems problems={problems} hasLink />
      <UnattendedJobTypes />
      <div class="glance">
        <Activity />
        {mayOpen("backups") && !isReadOnly() && <BackupSummary />}
      </div>
      <SkippedWorkers />
      {found > 0 && (
        <section class="panel" aria-label="Causes">
          <Causes items={stuck.data?.items ?? []} words={[]} />
          {found > CAUSES && (
            <p class="more">
              <a href="/incidents">Show all {number(found)} causes</a>
            </p>
          )}
        </section>
      )}
      {all.data && <Processes {...all.data} />}
    </>
  );
};

function IncidentsElsewhere() {
  return (
    <OtherTenants label="Open incidents" view="" path="/incidents" filter={{ state: "ACTIVE" }} />
  );
}

function headline({ count, isMore }: Total): string {
  if (count === 0) return "No open incidents";
  const instances = counted(count, "instance");
  return `${isMore ? "More than " : ""}${instances} ${count === 1 ? "is" : "are"} stuck`;
}

function details({ suspended, callers }: Overview, causeCount: number): string {
  const parts = [
    suspended > 0 && `${number(suspended)} of them suspended`,
    callers > 0 &&
      `${counted(callers, "calling instance waits", "calling instances wait")} for them`,
    causeCount > 1 && counted(causeCount, "cause"),
  ];
  return parts.filter(Boolean).join(" · ");
}

function Processes({ items, total: all }: Overview) {
  const show = (process: string, state: string, count: Total | number) => {
    const { count: value, isMore } = typeof count === "number" ? { count, isMore: false } : count;
    const text = `${number(value)}${isMore ? "+" : ""}`;
    if (value === 0) return <span class="muted">0</span>;
    return <a href={`${address(["instances"], { process })}&${state}`}>{text}</a>;
  };
  return (
    <section class="panel" aria-labelledby="processes">
      <header>
        <h2 id="processes">Processes</h2>
        {all > items.length && <a href="/processes">Show all {number(all)}</a>}
      </header>
      <table class="cards process-counts">
        <Head
          of={[
            "Process",
            { name: "With incident", kind: "number" },
            { name: "Running", kind: "number" },
            { name: "Suspended", kind: "number" },
            { name: "Finished", kind: "number" },
          ]}
        />
        <tbody>
          {items.map(({ id, name, running, stuck, callers, suspended, finished }) => (
            <tr key={id}>
              <td class="card-title">
                <a href={address(["processes", id])} title={id}>
                  {name}
                </a>
              </td>
              <td class={stuck > 0 ? "number stuck" : "number"} data-label="With incident">
                {show(id, "state=incident", stuck)}
                {callers > 0 && <small>{number(callers)} in called instances</small>}
              </td>
              <td class="number" data-label="Running">
                {show(id, "state=running", running)}
              </td>
              <td class="number" data-label="Suspended">
                {show(id, "state=suspended", suspended)}
              </td>
              <td class="number" data-label="Finished">
                {show(id, "state=completed&state=cancelled", finished)}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

const commands = ["skep init expenses", onThisCluster("skep deploy --watch expenses/models")];

/** What to do first. */
function Welcome({ problems }: { problems: string[] | undefined }) {
  const [error, setError] = useState<Error>();
  const deploy = () =>
    import("../../model.tsx").then((part) => part.deployStarter()).catch(setError);
  return (
    <>
      <Title name="Home">Welcome to Skep</Title>
      <BackupProblems problems={problems} hasLink />
      <IncidentsElsewhere />
      <section class="panel welcome">
        <div class="inside">
          <h2>Deploy your first process</h2>
          <p>
            The example approves expense claims with two forms and a decision. You can play it
            through here, without a worker.
          </p>
          <p class="finish">
            <button type="button" class="primary" onClick={deploy}>
              Deploy the example
            </button>
            <a class="button" href="/deploy">
              Deploy a file
            </a>
          </p>
          <Failure error={error} />
          <p>To change it in Camunda Modeler, write it to a folder, with a worker and a test:</p>
          <div>
            {commands.map((command) => (
              <div key={command} class="command">
                <code>{command}</code>
                <Copy text={command} />
              </div>
            ))}
          </div>
          <p class="muted">This page then shows running instances and the causes of incidents.</p>
        </div>
      </section>
    </>
  );
}

export const homeView = { "": Home };
