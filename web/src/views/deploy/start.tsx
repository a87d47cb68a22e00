// Starts an instance: with the start form, with JSON, or with the variables of an earlier one.

import { useRef, useState } from "preact/hooks";
import { mayOpenInstance } from "../../access/views.ts";
import { call, search } from "../../api/client.ts";
import { allVariables, type FormInput, formInput, modelOf, startForm } from "../../form/sources.ts";
import { withDocuments } from "../../form/upload.ts";
import { useLoaded } from "../../live.ts";
import { address, go } from "../../router.ts";
import type { Values } from "../../ui/form.tsx";
import { Failure } from "../../ui/parts.tsx";
import type { Instance } from "../instance/data.ts";
import { StartByEvent } from "../play/events.tsx";
import { startEventsOf } from "../play/model.ts";
import { firstValues } from "./earlier.ts";
import { StartVariables } from "./variables.tsx";

/** Earlier instances that are offered. */
const EARLIER = 20;

interface Properties {
  definition: string;
  process: string;
}

/** Offers the action that fits each start event. */
export function Start({ definition, process }: Properties) {
  const { data, error } = useLoaded(
    async (signal) => startEventsOf(await modelOf(definition, signal), process),
    [definition],
    { live: false },
  );
  // An instance can be started without the permission to read its model.
  if (!data && !error) return null;
  const triggered = data?.filter((event) => event.trigger) ?? [];
  return (
    <div class="work">
      {(!data || triggered.length < data.length) && <PlainStart {...{ definition, process }} />}
      {triggered.map((event) => (
        <StartByEvent key={event.id} {...{ event, process, definition }} />
      ))}
    </div>
  );
}

function PlainStart({ definition, process }: Properties) {
  const values = useRef<Values>(async () => undefined);
  const [error, setError] = useState<Error>();
  const [isBusy, setBusy] = useState(false);
  const [like, setLike] = useState("");
  const [businessId, setBusinessId] = useState("");
  const [startedKey, setStartedKey] = useState<string>();
  const content = useLoaded(
    async (signal) => {
      const schema = await startForm(definition, process, signal).catch(setError);
      const filter = { processDefinitionId: process };
      const sort = [{ field: "startDate", order: "DESC" as const }];
      const query = { filter, sort, page: { limit: EARLIER } };
      const earlier = await search<Instance>("/process-instances", query, signal);
      return { schema, earlier: earlier.items };
    },
    [definition],
    { live: false },
  );
  const initial = useLoaded(
    async (signal) => (like ? startVariables(like, signal) : formInput([])),
    [like],
    {
      live: false,
    },
  );
  const start = async (event?: Event) => {
    event?.preventDefault();
    if (isBusy) return;
    setBusy(true);
    setError(undefined);
    try {
      const input = await values.current?.();
      if (!input) return setBusy(false);
      const variables = await withDocuments(input.variables, input.files);
      const body = {
        processDefinitionKey: definition,
        variables,
        businessId: businessId.trim() || undefined,
      };
      const started = await call<Instance>("POST", "/process-instances", { body });
      if (mayOpenInstance(started)) go(address(["instances", started.processInstanceKey]));
      else setStartedKey(started.processInstanceKey);
    } catch (failure) {
      setError(failure as Error);
      setBusy(false);
    }
  };
  if (startedKey) return <p role="status">Started instance {startedKey}.</p>;
  if (!content.data) return <Failure error={content.error} />;
  const { data, hidden = [] } = initial.data ?? {};
  const { schema, earlier } = content.data;
  return (
    <div class="work">
      {earlier.length > 0 && (
        <label class="inline">
          Copy variables from
          <select value={like} onChange={(event) => setLike(event.currentTarget.value)}>
            <option value="">No instance</option>
            {earlier.map((instance) => (
              <option key={instance.processInstanceKey} value={instance.processInstanceKey}>
                {instance.businessId ?? instance.processInstanceKey}, started{" "}
                {new Date(instance.startDate).toLocaleString()}
              </option>
            ))}
          </select>
        </label>
      )}
      {hidden.length > 0 && (
        <p class="notice">Hidden variables are not copied: {hidden.join(", ")}</p>
      )}
      {initial.data && (
        <StartVariables
          key={like}
          schema={schema}
          initial={initial.data}
          values={values}
          submit={start}
        />
      )}
      <label class="field">
        Business ID (optional)
        <input value={businessId} onInput={(event) => setBusinessId(event.currentTarget.value)} />
      </label>
      <Failure error={error ?? initial.error} />
      <div class="finish">
        <button type="button" class="primary" disabled={isBusy || !data} onClick={() => start()}>
          {isBusy ? "Starting…" : "Start an instance"}
        </button>
      </div>
    </div>
  );
}

/** The variables with which an instance was started. */
async function startVariables(instance: string, signal: AbortSignal): Promise<FormInput> {
  const filter = { processInstanceKey: instance, scopeKey: instance };
  const [{ startDate }, now, before] = await Promise.all([
    call<Instance>("GET", `/process-instances/${instance}`, { signal }),
    allVariables("/variables", { filter }, signal),
    allVariables("/variable-values", { filter }, signal),
  ]);
  return formInput(firstValues(startDate, [...before, ...now]));
}
