// Dialogs that end an instance or bring it to another version.

import { useEffect, useState } from "preact/hooks";
import { call, search } from "../../api/client.ts";
import type { ModelElement } from "../../diagram.ts";
import { useLoaded } from "../../live.ts";
import { diagrams } from "../../ui/diagram.tsx";
import { Dialog, Failure } from "../../ui/parts.tsx";
import { Preview } from "../../ui/preview.tsx";
import { type Counts, type Instance, xmlOf } from "./data.ts";
import { candidatesFor, type Mapped, propose } from "./mapping.ts";

interface Properties {
  instance: Instance;
  close: () => void;
}

export function Cancel({ instance, close }: Properties) {
  const path = `/process-instances/${instance.processInstanceKey}/cancellation`;
  const submit = async () => {
    await call("POST", path, { body: {} });
  };
  return (
    <Dialog
      title="Cancel this instance?"
      action="Cancel the instance"
      isDanger
      dismissal="Keep it"
      submit={submit}
      close={close}
    >
      <p>It ends at once, with all that it has called. It can be restored only from a backup.</p>
      <Preview method="POST" path={path} body={{}} />
    </Dialog>
  );
}

export function Suspend({ instance, close }: Properties) {
  const submit = async () => {
    await call("POST", `/process-instances/${instance.processInstanceKey}/suspension`, {
      body: {},
    });
  };
  return (
    <Dialog title="Suspend this instance?" action="Suspend it" submit={submit} close={close}>
      <p>
        It stands still until somebody resumes it: workers get none of its jobs, tasks can't be
        completed, and timers wait. Processes that it has called go on.
      </p>
    </Dialog>
  );
}

export function Resume({ instance, close }: Properties) {
  const submit = async () => {
    await call("POST", `/process-instances/${instance.processInstanceKey}/resumption`, {
      body: {},
    });
  };
  return (
    <Dialog title="Resume this instance?" action="Resume it" submit={submit} close={close}>
      <p>It goes on where it stands. Timers that were due meanwhile fire now.</p>
    </Dialog>
  );
}

interface Definition {
  processDefinitionKey: string;
  processDefinitionId: string;
  name: string | null;
  version: number;
}

/** Brings an instance to another version of its process. */
export function Migrate(props: Properties & { model: ModelElement[]; counts: Counts[] }) {
  const { instance, model, counts, close } = props;
  const versions = useLoaded(
    (signal) =>
      search<Definition>(
        "/process-definitions",
        {
          filter: { processDefinitionId: instance.processDefinitionId },
          sort: [{ field: "version", order: "DESC" }],
          page: { limit: 100 },
        },
        signal,
      ),
    [instance.processDefinitionId],
    { live: false },
  );
  const others = versions.data?.items.filter(
    (one) => one.processDefinitionKey !== instance.processDefinitionKey,
  );
  const [chosen, setChosen] = useState<string>();
  const target = chosen ?? others?.[0]?.processDefinitionKey;
  const other = useLoaded(
    async () => {
      if (!target) return undefined;
      const { readModel } = await diagrams();
      return (await readModel(await xmlOf(target), instance.processDefinitionId)).elements;
    },
    [target],
    { live: false },
  );
  const [mapped, setMapped] = useState<Mapped[]>([]);
  const active = new Set(
    counts.filter((one) => one.active + one.incidents > 0).map((one) => one.elementId),
  );
  useEffect(() => {
    const sources = model.filter((element) => active.has(element.id));
    setMapped(other.data ? propose(sources, other.data) : []);
  }, [other.data, model]);
  const isWhole = mapped.length > 0 && mapped.every((one) => one.target);
  const body = {
    targetProcessDefinitionKey: target,
    mappingInstructions: mapped
      .filter((one) => one.target)
      .map((one) => ({ sourceElementId: one.source.id, targetElementId: one.target })),
  };
  const path = `/process-instances/${instance.processInstanceKey}/migration`;
  const submit = async () => {
    await call("POST", path, { body });
  };
  const change = (source: string, to: string) =>
    setMapped(
      mapped.map((one) =>
        one.source.id === source ? { ...one, target: to || undefined, reason: undefined } : one,
      ),
    );
  return (
    <Dialog
      title="Migrate to another version"
      action="Migrate"
      isReady={isWhole}
      submit={submit}
      close={close}
    >
      <Failure error={versions.error ?? other.error} />
      {others?.length === 0 && <p>This process has no other version. Deploy one first.</p>}
      {others && others.length > 0 && (
        <label class="field">
          From version {instance.processDefinitionVersion} to
          <select value={target} onChange={(event) => setChosen(event.currentTarget.value)}>
            {others.map((one) => (
              <option key={one.processDefinitionKey} value={one.processDefinitionKey}>
                Version {one.version}
              </option>
            ))}
          </select>
        </label>
      )}
      {target && !other.data && !other.error && <p class="muted">Comparing the versions…</p>}
      {mapped.length > 0 && (
        <fieldset class="mapping">
          <legend>Where its tokens go on</legend>
          {mapped.map(({ source, target: to, reason }) => (
            <label key={source.id}>
              <span>{source.name}</span>
              <select
                value={to ?? ""}
                aria-invalid={!to}
                onChange={(event) => change(source.id, event.currentTarget.value)}
              >
                <option value="">Choose…</option>
                {candidatesFor(source, other.data ?? []).map((element) => (
                  <option key={element.id} value={element.id}>
                    {element.name}
                  </option>
                ))}
              </select>
              <small class="muted">{to ? reason : "has a token, so it needs a place"}</small>
            </label>
          ))}
        </fieldset>
      )}
      {isWhole && <Preview method="POST" path={path} body={body} />}
    </Dialog>
  );
}
