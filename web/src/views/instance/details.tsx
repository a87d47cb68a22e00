// The data of an instance, or of the selected element: variables, jobs, decisions, commands.

import { mayOpen } from "../../access/views.ts";
import { search } from "../../api/client.ts";
import type { ModelElement } from "../../diagram.ts";
import { useLoaded } from "../../live.ts";
import { address, type Place, refine } from "../../router.ts";
import { Head } from "../../ui/head.tsx";
import { Empty, Failure } from "../../ui/parts.tsx";
import { State } from "../../ui/state.tsx";
import { Time } from "../../ui/time.tsx";
import { Evaluator } from "../expressions.tsx";
import type { Instance } from "./data.ts";
import { Jobs } from "./jobs.tsx";
import { actorOf } from "./setter.ts";
import { Variables } from "./variables.tsx";

const views = [
  ["variables", "Variables"],
  ["jobs", "Jobs"],
  ["decisions", "Decisions"],
  ["commands", "Operations log"],
  ["feel", "FEEL"],
] as const;

/** What all of these views get: the instance, and the element instance that is selected. */
export interface Scoped {
  instance: Instance;
  at: string | undefined;
  nameOf: (element: string) => string;
}

export function Details(props: { instance: Instance; place: Place; model: ModelElement[] }) {
  const { instance, place, model } = props;
  const shown = views.find(([name]) => name === place.query.get("show"))?.[0] ?? "variables";
  const element = place.query.get("element");
  const at = place.query.get("at") ?? undefined;
  const nameOf = (id: string) => model.find((one) => one.id === id)?.name ?? id;
  const scoped: Scoped = { instance, at, nameOf };
  return (
    <section class="panel details" aria-label="Data">
      <header>
        <div class="choice" role="group" aria-label="Details">
          {views
            .filter(([name]) => name !== "feel" || mayOpen("expressions"))
            .map(([name, title]) => (
              <button
                key={name}
                type="button"
                aria-pressed={name === shown}
                onClick={() => refine({ show: name === "variables" ? undefined : name })}
              >
                {title}
              </button>
            ))}
        </div>
        {element && at && (
          <span class="of">
            of {nameOf(element)}{" "}
            <button
              type="button"
              class="plain"
              onClick={() => refine({ element: undefined, at: undefined })}
            >
              Clear selection
            </button>
          </span>
        )}
      </header>
      {shown === "variables" && <Variables {...scoped} />}
      {shown === "jobs" && <Jobs {...scoped} />}
      {shown === "decisions" && <Decisions {...scoped} />}
      {shown === "feel" && <Evaluator instance={instance.processInstanceKey} at={at} />}
      {shown === "commands" && <Commands {...scoped} />}
    </section>
  );
}

interface Decided {
  decisionEvaluationInstanceKey: string;
  decisionDefinitionId: string;
  decisionDefinitionName: string;
  evaluationDate: string;
  evaluationFailure: string | null;
  result: string;
  state: string;
}

function Decisions({ instance, at }: Scoped) {
  const { data, error } = useLoaded(
    (signal) =>
      search<Decided>(
        "/decision-instances",
        {
          filter: {
            processInstanceKey: instance.processInstanceKey,
            ...(at ? { elementInstanceKey: at } : {}),
          },
          sort: [{ field: "evaluationDate", order: "DESC" }],
          page: { limit: 100 },
        },
        signal,
      ),
    [instance.processInstanceKey, at],
  );
  if (!data) return <Failure error={error} />;
  if (data.items.length === 0) return <Empty title="No decision was evaluated." />;
  return (
    <table class="cards">
      <Head of={["Decision", "Result", "Evaluated"]} />
      <tbody>
        {data.items.map((one) => (
          <tr key={one.decisionEvaluationInstanceKey}>
            <td>
              <a
                href={address(["decisions", one.decisionDefinitionId], {
                  evaluated: one.decisionEvaluationInstanceKey,
                })}
              >
                {one.decisionDefinitionName || one.decisionDefinitionId}
              </a>
            </td>
            <td class="value">
              {one.evaluationFailure ? (
                <State kind="stuck">{one.evaluationFailure}</State>
              ) : (
                <code>{one.result}</code>
              )}
            </td>
            <td>
              <Time at={one.evaluationDate} />
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

interface Command {
  auditLogKey: string;
  entityType: string;
  operationType: string;
  timestamp: string;
  actorId: string | null;
  actorType: string;
  result: string;
  entityDescription: string | null;
  abandonedTimeline?: number | null;
}

function Commands({ instance }: Scoped) {
  const { data, error } = useLoaded(
    (signal) =>
      search<Command>(
        "/audit-logs",
        {
          filter: { processInstanceKey: instance.processInstanceKey },
          sort: [{ field: "timestamp", order: "DESC" }],
          page: { limit: 200 },
        },
        signal,
      ),
    [instance.processInstanceKey],
  );
  if (!data) return <Failure error={error} />;
  if (data.items.length === 0) return <Empty title="No operations are recorded." />;
  const words = (text: string) => text.toLowerCase().replaceAll("_", " ");
  return (
    <table class="cards">
      <Head of={["Operation", "Actor", "Time"]} />
      <tbody>
        {data.items.map((one) => (
          <tr key={one.auditLogKey}>
            <td>
              {one.operationType.slice(0, 1) + words(one.operationType).slice(1)}{" "}
              {words(one.entityType)}
              {one.entityDescription && <span class="muted"> {one.entityDescription}</span>}
              {one.result === "FAIL" && <State kind="stuck">Rejected</State>}
              {one.abandonedTimeline && (
                <span class="muted"> on abandoned timeline {one.abandonedTimeline}</span>
              )}
            </td>
            <td>{actorOf(one)}</td>
            <td>
              <Time at={one.timestamp} />
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
