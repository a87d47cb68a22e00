// What keeps an instance from going on, what to do about it, and what came of a retry.

import { useEffect, useState } from "preact/hooks";
import { mayBatch, mayOnInstances } from "../../access/rights.ts";
import { mayOpen } from "../../access/views.ts";
import { call, type Page, search } from "../../api/client.ts";
import { inLines, preview } from "../../api/preview.ts";
import type { ModelElement } from "../../diagram.ts";
import { useLoaded } from "../../live.ts";
import { address, go } from "../../router.ts";
import { counted, Failure } from "../../ui/parts.tsx";
import { Shape } from "../../ui/state.tsx";
import { Ago } from "../../ui/time.tsx";
import type { Element, Incident, Instance, Job } from "./data.ts";
import { itemsOf } from "./items.ts";
import { isFinal, outcomeOf } from "./outcome.ts";
import { adviceFor, firstLine } from "./phrases.ts";

/** Looks at what a retry has led to, one a second, until it is known or this often. */
const LOOKS = 15;

interface Properties {
  instance: string;
  incidents: Page<Incident> | undefined;
  model: ModelElement[];
  select: (element: string, at: string) => void;
}

/** The open incidents, and those that were retried here. */
export function Troubles({ instance, incidents, model, select }: Properties) {
  const [retried, setRetried] = useState<Incident[]>([]);
  const open = (incidents?.items ?? []).filter(
    (one) => !retried.some((other) => other.incidentKey === one.incidentKey),
  );
  const items = useLoaded(
    (signal) => itemsOf(instance, open, model, signal),
    [open.map((one) => one.incidentKey), model.length],
    { live: false },
  );
  if (open.length === 0 && retried.length === 0) return null;
  const nameOf = (incident: Incident) =>
    model.find((element) => element.id === incident.elementId)?.name ?? incident.elementId;
  const more = (incidents?.page.totalItems ?? 0) - (incidents?.items.length ?? 0);
  const began = (incident: Incident) => {
    setRetried((before) => [
      ...before.filter((one) => one.elementInstanceKey !== incident.elementInstanceKey),
      incident,
    ]);
  };
  return (
    <section class="panel troubles" aria-label="Incidents">
      {open.length > 1 && (
        <All
          instance={instance}
          count={open.length + more}
          isPermitted={open.some((one) => mayBatch("retry", one.processDefinitionId))}
        />
      )}
      <ul>
        {retried.map((incident) => (
          <Retried
            key={incident.incidentKey}
            incident={incident}
            name={nameOf(incident)}
            close={() => setRetried((before) => before.filter((one) => one !== incident))}
          />
        ))}
        {open.map((incident, index) => (
          <Trouble
            key={incident.incidentKey}
            incident={incident}
            name={nameOf(incident)}
            item={items.data?.get(incident.incidentKey)}
            hasAdvice={open.findIndex((one) => one.errorType === incident.errorType) === index}
            select={incident.processInstanceKey === instance ? select : undefined}
            began={() => began(incident)}
          />
        ))}
      </ul>
      {more > 0 && (
        <p class="more">
          <a href={address(["incidents"], { instance })}>{more.toLocaleString()} more incidents</a>
        </p>
      )}
    </section>
  );
}

/** The instances with incidents: this one, and those that it has called. */
async function stuckBelow(instance: string): Promise<string[]> {
  const query = { filter: { state: "ACTIVE" }, page: { limit: 10_000 } };
  const { items } = await search<Incident>(`/process-instances/${instance}/incidents`, query);
  return [...new Set(items.map((incident) => incident.processInstanceKey))];
}

/** Retries all at once; the view of the operation then tells what has come of each. */
function All(props: { instance: string; count: number; isPermitted: boolean }) {
  const { instance, count, isPermitted } = props;
  const [error, setError] = useState<Error>();
  const retry = async () => {
    setError(undefined);
    try {
      const keys = await stuckBelow(instance);
      // Somebody else was faster, and an empty list would be no condition.
      if (keys.length === 0) return;
      const body = { filter: { processInstanceKey: { $in: keys } } };
      const path = "/process-instances/incident-resolution";
      const begun = await call<{ batchOperationKey: string }>("POST", path, { body });
      if (mayOpen("operations")) go(address(["operations", begun.batchOperationKey]));
    } catch (failure) {
      setError(failure as Error);
    }
  };
  return (
    <header>
      <h2>{counted(count, "incident")}</h2>
      {isPermitted && (
        <button type="button" onClick={retry}>
          Retry all
        </button>
      )}
      <Failure error={error} />
    </header>
  );
}

const hasJob = (incident: Incident) =>
  incident.errorType.endsWith("_NO_RETRIES") && incident.jobKey !== null;

function Trouble(props: {
  incident: Incident;
  name: string;
  item: string | undefined;
  /** Advice is given once for each type of error. */
  hasAdvice: boolean;
  /** Selects the element; what a called instance has is to be seen there. */
  select: Properties["select"] | undefined;
  began: () => void;
}) {
  const { incident, name, select, began } = props;
  const [retries, setRetries] = useState(1);
  const [isWhole, setWhole] = useState(false);
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<Error>();
  const retry = async (event: Event) => {
    event.preventDefault();
    setBusy(true);
    setError(undefined);
    try {
      if (hasJob(incident)) {
        await call("PATCH", `/jobs/${incident.jobKey}`, { body: { changeset: { retries } } });
      }
      await call("POST", `/incidents/${incident.incidentKey}/resolution`, { body: {} });
      began();
    } catch (failure) {
      setError(failure as Error);
      setBusy(false);
    }
  };
  const mayRetry = mayOnInstances("UPDATE", incident.processDefinitionId);
  const short = firstLine(incident.errorMessage);
  return (
    <li>
      <div>
        <h2>
          <span class="shape" data-kind="stuck">
            <Shape kind="stuck" />
          </span>
          {select ? (
            <button
              type="button"
              class="plain"
              onClick={() => select(incident.elementId, incident.elementInstanceKey)}
            >
              {name}
            </button>
          ) : (
            <a
              href={address(["instances", incident.processInstanceKey], {
                element: incident.elementId,
                at: incident.elementInstanceKey,
              })}
            >
              <CalledElement incident={incident} />
            </a>
          )}{" "}
          has an incident
          <small>
            <Ago at={incident.creationTime} />
          </small>
        </h2>
        {props.item && <code class="muted">{props.item}</code>}
        <p class="message">{isWhole ? incident.errorMessage : short}</p>
        {short !== incident.errorMessage.trim() && (
          <button type="button" class="plain" onClick={() => setWhole(!isWhole)}>
            {isWhole ? "Show less" : "Show full message"}
          </button>
        )}
        {props.hasAdvice && <p class="muted">{adviceFor(incident)}</p>}
        {mayRetry && !hasJob(incident) && <Expected incident={incident} />}
        <Failure error={error} />
      </div>
      {mayRetry && (
        <form onSubmit={retry}>
          <button type="submit" class="primary" disabled={isBusy}>
            {isBusy ? "Retrying…" : "Retry"}
          </button>
          {hasJob(incident) && (
            <label class="inline">
              up to
              <input
                type="number"
                min="1"
                max="1000"
                required
                value={retries}
                onInput={(event) => setRetries(Math.max(1, Number(event.currentTarget.value)))}
              />
              {retries === 1 ? "time" : "times"}
            </label>
          )}
        </form>
      )}
    </li>
  );
}

/** The names of an element and its process, which are not in the caller's model. */
function CalledElement({ incident }: { incident: Incident }) {
  const { data } = useLoaded(
    (signal) =>
      Promise.all([
        call<Element>("GET", `/element-instances/${incident.elementInstanceKey}`, { signal }),
        call<Instance>("GET", `/process-instances/${incident.processInstanceKey}`, { signal }),
      ]),
    [incident.incidentKey],
    { live: false },
  );
  return (
    <>
      {data?.[0].elementName || incident.elementId} in{" "}
      {data?.[1].processDefinitionName || incident.processDefinitionId}
    </>
  );
}

/** Whether a retry would help now: the engine tries it, and again whenever something changes. */
function Expected({ incident }: { incident: Incident }) {
  const { data } = useLoaded(
    (signal) => preview("POST", `/incidents/${incident.incidentKey}/resolution`, {}, signal),
    [incident.incidentKey],
    { pause: 2000 },
  );
  if (!data) return null;
  const failure = inLines(data).find((line) => line.kind === "stuck");
  return (
    <p class="expected" data-kind={failure ? "stuck" : "done"}>
      <Shape kind={failure ? "stuck" : "done"} />
      {failure ? "A retry would still fail now." : "A retry would succeed now."}
    </p>
  );
}

/** What came of a retry. */
function Retried(props: { incident: Incident; name: string; close: () => void }) {
  const { incident, name, close } = props;
  const element = incident.elementInstanceKey;
  const { data, reload } = useLoaded(
    async (signal) => {
      const filter = { elementInstanceKey: element, state: "ACTIVE" };
      const [incidents, jobs] = await Promise.all([
        search<Incident>("/incidents", { filter }, signal),
        hasJob(incident)
          ? search<Job>("/jobs", { filter: { jobKey: incident.jobKey } }, signal)
          : undefined,
      ]);
      return outcomeOf(incident.incidentKey, incidents.items, jobs?.items[0]);
    },
    [incident.incidentKey],
  );
  // An element may fail again a moment after its incident was resolved.
  const [looks, setLooks] = useState(0);
  const isDone = looks >= LOOKS || (looks > 1 && !!data && isFinal(data));
  useEffect(() => {
    if (isDone) return;
    const timer = setTimeout(() => {
      reload();
      setLooks(looks + 1);
    }, 1000);
    return () => clearTimeout(timer);
  }, [looks, isDone]);
  const kind = { continued: "done", "failed again": "stuck" } as const;
  const shown = data ? (kind[data.kind as keyof typeof kind] ?? "running") : "running";
  return (
    <li class="retried">
      <p role="status">
        <span class="shape" data-kind={shown}>
          <Shape kind={shown} />
        </span>
        <strong>{name}</strong> {data?.text ?? "is being retried"}
      </p>
      <button type="button" class="plain" onClick={close}>
        Close
      </button>
    </li>
  );
}
