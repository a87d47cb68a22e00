// Does by hand what an element waits for.

import type { ComponentChildren } from "preact";
import { useRef, useState } from "preact/hooks";
import { mayOnInstances } from "../../access/rights.ts";
import { call } from "../../api/client.ts";
import { modelOf } from "../../form/sources.ts";
import { useFocusReturn } from "../../ui/focus.ts";
import { Dialog } from "../../ui/parts.tsx";
import type { Instance, Job, Wait } from "../instance/data.ts";
import { USER_TASK_JOB } from "../instance/phrases.ts";
import { TimerDialog, type Verb, verbs } from "../timers/dialog.tsx";
import { Action } from "./action.tsx";
import { BroadcastSignal, SendAwaitedMessage } from "./events.tsx";
import { outputsOf } from "./model.ts";
import { templateFor } from "./names.ts";
import { variablesIn } from "./values.ts";

export function WaitActions({
  instance,
  wait,
  job,
}: {
  instance: Instance;
  wait: Wait;
  job?: Job | undefined;
}) {
  if (wait.details.waitStateType === "TIMER")
    return <TimerActions instance={instance} wait={wait} />;
  if (instance.state !== "ACTIVE" || !mayOnInstances("UPDATE", instance.processDefinitionId))
    return null;
  const { waitStateType: type, messageName, correlationKey, signalName } = wait.details;
  const actions =
    (type === "MESSAGE" && (
      <SendAwaitedMessage
        instance={instance.processInstanceKey}
        name={messageName}
        correlationKey={correlationKey}
      />
    )) ||
    (type === "SIGNAL" && <BroadcastSignal name={signalName} />) ||
    (type === "JOB" &&
      job &&
      job.retries > 0 &&
      job.type !== USER_TASK_JOB &&
      (job.backoffEndTime ? (
        <SkipBackoff job={job} />
      ) : (
        <JobActions {...{ instance, wait, job }} />
      )));
  return actions ? <Buttons>{actions}</Buttons> : null;
}

/** They disappear when the wait ends. The keyboard then continues at the element's row. */
function Buttons({ children }: { children: ComponentChildren }) {
  const box = useRef<HTMLDivElement>(null);
  useFocusReturn(box, () => box.current?.closest("li")?.querySelector(".pick"));
  return (
    <div class="wait-actions" ref={box}>
      {children}
    </div>
  );
}

function TimerActions({ instance, wait }: { instance: Instance; wait: Wait }) {
  const [verb, setVerb] = useState<Verb>();
  if (instance.endDate || !mayOnInstances("MODIFY", instance.processDefinitionId)) return null;
  const { eventId, dueDate = 0 } = wait.details;
  const offered = verbs.filter((one) => one !== "Fire" || instance.state === "ACTIVE");
  return (
    <Buttons>
      {offered.map((one) => (
        <button key={one} type="button" onClick={() => setVerb(one)}>
          {one} timer…
        </button>
      ))}
      {verb && (
        <TimerDialog
          verb={verb}
          filter={{
            elementInstanceKey: wait.elementInstanceKey,
            ...(eventId ? { elementId: eventId } : { dueDate: new Date(dueDate).toISOString() }),
          }}
          close={() => setVerb(undefined)}
        />
      )}
    </Buttons>
  );
}

function SkipBackoff({ job }: { job: Job }) {
  const [isOpen, setOpen] = useState(false);
  const submit = async () => {
    await call("PATCH", `/jobs/${job.jobKey}`, { body: { changeset: { skipBackoff: true } } });
  };
  return (
    <>
      <button type="button" onClick={() => setOpen(true)}>
        Skip back-off…
      </button>
      {isOpen && (
        <Dialog
          title="Skip back-off"
          action="Skip back-off"
          submit={submit}
          close={() => setOpen(false)}
        >
          <p>A worker can activate the job at once.</p>
        </Dialog>
      )}
    </>
  );
}

/** The variables that the element's output mappings read, and that do not exist yet. */
async function expectedBy(instance: Instance, wait: Wait, signal: AbortSignal): Promise<object> {
  const model = await modelOf(instance.processDefinitionKey, signal);
  const outputs = outputsOf(model.getElementById(wait.elementId));
  if (outputs.length === 0) return {};
  const known = await variablesIn(
    outputs,
    instance.processInstanceKey,
    wait.elementInstanceKey,
    signal,
  );
  return templateFor(
    outputs,
    known.map(({ name }) => name),
  );
}

function JobActions({ instance, wait, job }: { instance: Instance; wait: Wait; job: Job }) {
  const post = (what: string, body: object) =>
    call("POST", `/jobs/${job.jobKey}/${what}`, { body });
  const isActivated = !!job.deadline && Date.parse(job.deadline) > Date.now();
  const warning = isActivated && (
    <strong> The worker {job.worker} is working on it, and will not be stopped.</strong>
  );
  const errorMessage = { label: "Error message" };
  return (
    <>
      <Action
        label="Complete job"
        propose={
          job.kind === "BPMN_ELEMENT" ? (signal) => expectedBy(instance, wait, signal) : undefined
        }
        send={(body) => post("completion", body)}
      >
        The instance continues as if a worker had done the job.{warning}
      </Action>
      <Action
        label="Fail job"
        fields={{ errorMessage }}
        send={(body) => post("failure", { ...body, retries: 0 })}
      >
        The job fails without retries, which raises an incident.{warning}
      </Action>
      {job.kind === "BPMN_ELEMENT" && (
        <Action
          label="Throw error"
          fields={{ errorCode: { label: "Error code", isRequired: true }, errorMessage }}
          send={(body) => post("error", body)}
        >
          An error event with this code catches it. Without one, it raises an incident.{warning}
        </Action>
      )}
    </>
  );
}
