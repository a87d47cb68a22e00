// Shows, sets and removes the retry back-off of a job type.

import { useState } from "preact/hooks";
import { mayOnInstances } from "../../access/rights.ts";
import { selectedTenant } from "../../access/tenant.ts";
import { call } from "../../api/client.ts";
import { formatDuration } from "../../moments.ts";
import { address } from "../../router.ts";
import { Dialog } from "../../ui/parts.tsx";
import { Input } from "../identity/parts.tsx";
import { type Backoff, describeBackoff, parseBackoff } from "./policy.ts";

const PROPOSED: Backoff = { initialDelay: 10_000, multiplier: 2, maxDelay: 600_000 };

export function RetryBackoff({ type, policy }: { type: string; policy: Backoff | null }) {
  const [dialog, setDialog] = useState<"set" | "remove">();
  const close = () => setDialog(undefined);
  const path = address(["job-types", type, "retry-backoff"], { tenantId: selectedTenant() });
  return (
    <section class="panel" aria-labelledby="backoff">
      <header>
        <h2 id="backoff">Retry back-off</h2>
      </header>
      <div class="inside work">
        <div>
          <strong>{policy ? describeBackoff(policy) : "Off"}</strong>
          <p class="muted">
            The delay before a failed job is retried, unless its worker names a back-off.
          </p>
        </div>
        {mayOnInstances("MODIFY", "*") && (
          <div class="finish">
            <button type="button" onClick={() => setDialog("set")}>
              Set back-off…
            </button>
            {policy && (
              <button type="button" onClick={() => setDialog("remove")}>
                Remove…
              </button>
            )}
          </div>
        )}
      </div>
      {dialog === "set" && (
        <Editor type={type} path={path} initial={policy ?? PROPOSED} close={close} />
      )}
      {dialog === "remove" && (
        <Dialog
          title={`Remove the back-off of ${type}?`}
          action="Remove back-off"
          submit={() => call("DELETE", path)}
          close={close}
        >
          <p>
            Jobs that fail from now on are retried at once, unless their worker names a back-off.
          </p>
        </Dialog>
      )}
    </section>
  );
}

function Editor(props: { type: string; path: string; initial: Backoff; close: () => void }) {
  const [typed, setTyped] = useState({
    initialDelay: formatDuration(props.initial.initialDelay),
    multiplier: String(props.initial.multiplier),
    maxDelay: formatDuration(props.initial.maxDelay),
  });
  const body = parseBackoff(typed);
  const isValid = typeof body !== "string";
  const field = (name: keyof Backoff, label: string) => (
    <Input
      label={label}
      value={typed[name]}
      change={(text) => setTyped({ ...typed, [name]: text })}
    />
  );
  return (
    <Dialog
      title={`Retry back-off of ${props.type}`}
      action="Save"
      isReady={isValid}
      submit={() => call("PUT", props.path, { body })}
      close={props.close}
    >
      {field("initialDelay", "First delay")}
      {field("multiplier", "Multiplier")}
      {field("maxDelay", "Longest delay")}
      <p role="status" class={isValid ? undefined : "wrong"}>
        {isValid ? `Delays: ${describeBackoff(body)}` : body}
      </p>
    </Dialog>
  );
}
