// Moves tokens: from where to where is chosen on the diagram or in two lists.

import { useEffect, useState } from "preact/hooks";
import { call } from "../../api/client.ts";
import type { ModelElement } from "../../diagram.ts";
import { canActivate } from "../../migration.ts";
import { Failure } from "../../ui/parts.tsx";
import { Preview } from "../../ui/preview.tsx";
import type { Counts } from "./data.ts";

/** Chosen instead of an element. */
const NOWHERE = "-";

interface Properties {
  instance: string;
  model: ModelElement[];
  counts: Counts[];
  /** What was clicked last on the diagram. */
  picked: string | undefined;
  close: () => void;
}

export function Move({ instance, model, counts, picked, close }: Properties) {
  const active = counts.filter((one) => one.active + one.incidents > 0);
  const isSource = (id: string) => active.some((one) => one.elementId === id);
  // A sub-process is active only because of the tokens inside it.
  const innermost = active.filter(
    ({ elementId }) => !model.some((one) => one.parent === elementId && isSource(one.id)),
  );
  const only = innermost.length === 1 ? innermost[0]?.elementId : undefined;
  const [source, setSource] = useState(picked && isSource(picked) ? picked : "");
  // Set once, so that the source does not follow a token that advances.
  useEffect(() => setSource((chosen) => chosen || (only ?? "")), [only]);
  const [target, setTarget] = useState("");
  const [error, setError] = useState<Error>();
  const [isBusy, setBusy] = useState(false);
  useEffect(() => {
    if (!picked) return;
    if (!source && isSource(picked)) setSource(picked);
    else if (
      source &&
      picked !== source &&
      model.some((one) => one.id === picked && canActivate(one.type))
    ) {
      setTarget(picked);
    }
  }, [picked]);
  const targets = model.filter((element) => element.parent && canActivate(element.type));
  const body = instruction(source, target);
  const path = `/process-instances/${instance}/modification`;
  const submit = async (event: Event) => {
    event.preventDefault();
    setBusy(true);
    setError(undefined);
    try {
      await call("POST", path, { body });
      close();
    } catch (failure) {
      setError(failure as Error);
      setBusy(false);
    }
  };
  const nameOf = (id: string) => model.find((element) => element.id === id)?.name ?? id;
  return (
    <form class="panel move" onSubmit={submit} aria-labelledby="move">
      <h2 id="move">Move token</h2>
      <p class="muted">
        Select the {source ? "target" : "source"} element on the diagram or below.
      </p>
      <label class="field">
        From
        <select value={source} onChange={(event) => setSource(event.currentTarget.value)}>
          <option value="">Select…</option>
          {active.map(({ elementId, active: running, incidents }) => (
            <option key={elementId} value={elementId}>
              {nameOf(elementId)}
              {running + incidents > 1 ? ` (all ${running + incidents})` : ""}
            </option>
          ))}
          <option value={NOWHERE}>Add a token</option>
        </select>
      </label>
      <label class="field">
        To
        <select value={target} onChange={(event) => setTarget(event.currentTarget.value)}>
          <option value="">Select…</option>
          {targets.map((element) => (
            <option key={element.id} value={element.id}>
              {element.name}
            </option>
          ))}
          <option value={NOWHERE}>Cancel the token</option>
        </select>
      </label>
      {body && <Preview method="POST" path={path} body={body} />}
      <Failure error={error} />
      <div class="actions">
        <button type="button" onClick={close}>
          Close
        </button>
        <button type="submit" class="primary" disabled={!body || isBusy}>
          {source === NOWHERE ? "Add token" : target === NOWHERE ? "Cancel token" : "Move"}
        </button>
      </div>
    </form>
  );
}

/** What the API is asked for, if both ends are chosen. */
export function instruction(source: string, target: string): object | undefined {
  if (!source || !target || source === target) return undefined;
  if (source === NOWHERE) return { activateInstructions: [{ elementId: target }] };
  if (target === NOWHERE) return { terminateInstructions: [{ elementId: source }] };
  return {
    moveInstructions: [
      {
        sourceElementInstruction: { sourceElementId: source },
        targetElementId: target,
        ancestorScopeInstruction: { ancestorScopeType: "inferred" },
      },
    ],
  };
}
