// The home page: what is stuck and why, then what runs.

import type { Total } from "../../api/client.ts";
import type { View } from "../../app.tsx";
import { useLoaded } from "../../live.ts";
import { address } from "../../router.ts";
import { Head } from "../../ui/head.tsx";
import { Copy, counted, Failure, number, Title } from "../../ui/parts.tsx";
import { useBackupProblems } from "../backups/data.ts";
import { BackupProblems } from "../backups/status.tsx";
import { Causes } from "../incidents/causes.tsx";
import { causes } from "../incidents/data.ts";
import { PAUSE, type Process, processes, total } from "./data.ts";
import { Throughput } from "./throughput.tsx";

/** Causes and processes on this page; others have pages of their own. */
const CAUSES = 8;
const PROCESSES = 10;
/** Milliseconds between checks of the headline: a broker that stops announces no change. */
const EVERY = 10_000;

const Home: View = () => {
  const stuck = useLoaded((signal) => causes({ state: "ACTIVE" }, CAUSES, signal), [], {
    pause: PAUSE,
  });
  const all = useLoaded((signal) => processes(PROCESSES, signal), [], { pause: PAUSE });
  const found = stuck.data?.page.totalItems ?? 0;
  const instances = useLoaded(
    (signal) => total({ state: "ACTIVE", hasIncident: true }, signal),
    [],
    { pause: PAUSE, every: EVERY },
  );
  const problems = useBackupProblems();
  if (all.data?.total === 0) return <Welcome problems={problems} />;
  return (
    <>
      <Title name={instances.data?.count ? `${number(instances.data.count)} stuck` : "Home"}>
        {instances.data && !instances.error ? headline(instances.data) : "Home"}
        {found > 1 && <small class="total">{number(found)} causes</small>}
      </Title>
      <Failure error={stuck.error ?? instances.error} />
      <BackupProblems problems={problems} hasLink />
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
      <Failure error={all.error} />
      <div class="overview">
        {all.data && <Processes {...all.data} />}
        <Throughput />
      </div>
    </>
  );
};

function headline({ count, isMore }: Total): string {
  if (count === 0) return "Nothing is stuck";
  const instances = counted(count, "instance");
  return `${isMore ? "More than " : ""}${instances} ${count === 1 ? "is" : "are"} stuck`;
}

function Processes({ items, total: all }: { items: Process[]; total: number }) {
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
      <table>
        <Head
          of={[
            "Process",
            { name: "Stuck", kind: "number" },
            { name: "Running", kind: "number" },
            { name: "Finished", kind: "number" },
          ]}
        />
        <tbody>
          {items.map(({ id, name, running, stuck, finished }) => (
            <tr key={id}>
              <td>
                <a href={address(["instances"], { process: id })} title={id}>
                  {name}
                </a>
              </td>
              <td class={stuck > 0 ? "number stuck" : "number"}>
                {show(id, "state=stuck", stuck)}
              </td>
              <td class="number">{show(id, "state=running", running)}</td>
              <td class="number">{show(id, "state=completed&state=cancelled", finished)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

const commands = ["skep deploy examples/order.bpmn", "skep start order"];

/** What to do first. */
function Welcome({ problems }: { problems: string[] | undefined }) {
  return (
    <>
      <Title name="Home">Welcome to Skep</Title>
      <BackupProblems problems={problems} hasLink />
      <section class="panel welcome">
        <div class="inside">
          <h2>Deploy your first process</h2>
          <p>Drop a BPMN file anywhere on this page, or choose one:</p>
          <p>
            <a class="button" href="/deploy">
              Deploy a file
            </a>
          </p>
          <p>In a terminal, with the example that comes along:</p>
          <div>
            {commands.map((command) => (
              <div key={command} class="command">
                <code>{command}</code>
                <Copy text={command} />
              </div>
            ))}
          </div>
          <p class="muted">This page then shows what runs, and what is stuck and why.</p>
        </div>
      </section>
    </>
  );
}

export const homeView = { "": Home };
