// Does by hand what an element waits for.

import { mayOnInstances } from "../../access/rights.ts";
import { call } from "../../api/client.ts";
import type { Instance, Job, Wait } from "../instance/data.ts";
import { USER_TASK_JOB } from "../instance/phrases.ts";
import { Action } from "./action.tsx";
import { BroadcastSignal, SendMessage } from "./events.tsx";

export function WaitActions({
  instance,
  wait,
  job,
}: {
  instance: Instance;
  wait: Wait;
  job?: Job | undefined;
}) {
  if (instance.state !== "ACTIVE" || !mayOnInstances("UPDATE", instance.processDefinitionId))
    return null;
  const { waitStateType: type, messageName, correlationKey, signalName } = wait.details;
  const actions =
    (type === "MESSAGE" && <SendMessage name={messageName} correlationKey={correlationKey} />) ||
    (type === "SIGNAL" && <BroadcastSignal name={signalName} />) ||
    (type === "JOB" && job && job.retries > 0 && job.type !== USER_TASK_JOB && (
      <JobActions job={job} />
    ));
  return actions ? <div class="wait-actions">{actions}</div> : null;
}

function JobActions({ job }: { job: Job }) {
  const post = (what: string, body: object) =>
    call("POST", `/jobs/${job.jobKey}/${what}`, { body });
  const isActivated = !!job.deadline && Date.parse(job.deadline) > Date.now();
  const warning = isActivated && (
    <strong> The worker {job.worker} is working on it, and will not be stopped.</strong>
  );
  const errorMessage = { label: "Error message" };
  return (
    <>
      <Action label="Complete job" send={(body) => post("completion", body)}>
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
