// Supplies the trigger that an event waits for.

import { useState } from "preact/hooks";
import { mayOnInstances } from "../../access/rights.ts";
import { mayOpen } from "../../access/views.ts";
import { call } from "../../api/client.ts";
import { address, go } from "../../router.ts";
import { TimerDialog } from "../timers/dialog.tsx";
import { Action } from "./action.tsx";
import type { StartEvent } from "./model.ts";

/** The index has this in place of a key that is computed from a hidden variable. */
const HIDDEN = "***";

export function SendMessage(props: {
  name: string | undefined;
  correlationKey?: string | null | undefined;
  onSent?: (instance: string) => void;
}) {
  const key = props.correlationKey ?? "";
  return (
    <Action
      label="Send message"
      fields={{
        name: { label: "Message name", initial: props.name, isRequired: true },
        correlationKey: {
          label: "Correlation key",
          initial: key === HIDDEN ? "" : key,
          isRequired: !!key,
        },
      }}
      send={async (body) => {
        const sent = await call<{ processInstanceKey: string }>("POST", "/messages/correlation", {
          body,
        });
        props.onSent?.(sent.processInstanceKey);
      }}
    >
      The message reaches one instance of each process that waits for this name and key, and starts
      the processes that begin with it.
    </Action>
  );
}

/** Another instance of the process may wait for the same name and key, and get the message. */
export function SendAwaitedMessage(props: {
  instance: string;
  name: string | undefined;
  correlationKey: string | null | undefined;
}) {
  const [receiver, setReceiver] = useState<string>();
  return (
    <>
      <SendMessage name={props.name} correlationKey={props.correlationKey} onSent={setReceiver} />
      {receiver && receiver !== props.instance && (
        <p role="status">
          Another instance received the message:{" "}
          <a href={address(["instances", receiver])}>{receiver}</a>
        </p>
      )}
    </>
  );
}

export function BroadcastSignal(props: { name: string | undefined; onSent?: () => void }) {
  return (
    <Action
      label="Broadcast signal"
      fields={{ signalName: { label: "Signal name", initial: props.name, isRequired: true } }}
      send={(body) => call("POST", "/signals/broadcast", { body }).then(props.onSent)}
    >
      The signal reaches every instance that waits for it, and starts the processes that begin with
      it.
    </Action>
  );
}

/** A start event with a trigger. */
export function StartByEvent(props: { event: StartEvent; process: string; definition: string }) {
  const {
    event: { id, name, trigger, subject },
    process,
    definition,
  } = props;
  const [isFiring, setFiring] = useState(false);
  const [status, setStatus] = useState("");
  const open = (key: string) =>
    mayOpen("instances") ? go(address(["instances", key])) : setStatus(`Instance ${key} got it.`);
  const evaluate = async (input: object) => {
    const {
      processInstances: [started],
    } = await call<{ processInstances: { processInstanceKey: string }[] }>(
      "POST",
      "/conditionals/evaluation",
      { body: { ...input, processDefinitionKey: definition } },
    );
    if (!started) throw new Error("No condition is true with these variables.");
    open(started.processInstanceKey);
  };
  // The value of an expression is not known here.
  const constant = subject.startsWith("=") ? undefined : subject;
  return (
    <div class="finish">
      <span>
        <strong>{name}</strong> starts the latest version by the{" "}
        {trigger === "conditional" ? "condition" : trigger} <code>{subject}</code>
      </span>
      {trigger === "message" && <SendMessage name={constant} onSent={open} />}
      {trigger === "signal" && (
        <BroadcastSignal name={constant} onSent={() => setStatus("The signal was broadcast.")} />
      )}
      {trigger === "conditional" && (
        <Action label="Evaluate condition" send={evaluate}>
          Each start event of this version starts an instance if its condition is true.
        </Action>
      )}
      {trigger === "timer" && mayOnInstances("MODIFY", process) && (
        <button type="button" onClick={() => setFiring(true)}>
          Fire timer…
        </button>
      )}
      {isFiring && (
        <TimerDialog
          verb="Fire"
          filter={{ processDefinitionKey: definition, elementId: id }}
          close={() => setFiring(false)}
          onDone={() => setStatus("The timer started an instance.")}
        />
      )}
      {status && <span role="status">{status}</span>}
    </div>
  );
}
