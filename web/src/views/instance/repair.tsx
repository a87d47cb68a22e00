// Dialogs that end an instance or bring it to another version.

import { useState } from "preact/hooks";
import { call } from "../../api/client.ts";
import { useLoaded } from "../../live.ts";
import { type Choices, instructions, propose } from "../../migration.ts";
import { Dialog, Failure } from "../../ui/parts.tsx";
import { Preview } from "../../ui/preview.tsx";
import { MappingTable, TargetVersion, versionsOf } from "../repair/mapping.tsx";
import { elementsOf } from "../repair/model.ts";
import type { Counts, Instance } from "./data.ts";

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
      action="Cancel instance"
      isDanger
      submit={submit}
      close={close}
    >
      <p>
        The instance and its called instances are terminated. They can be restored only from a
        backup.
      </p>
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
    <Dialog title="Suspend this instance?" action="Suspend instance" submit={submit} close={close}>
      <p>
        Until it is resumed, its jobs are not activated, its user tasks cannot be completed, and its
        timers do not fire. Called instances keep running.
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
    <Dialog title="Resume this instance?" action="Resume instance" submit={submit} close={close}>
      <p>The instance continues. Overdue timers fire immediately.</p>
    </Dialog>
  );
}

/** Migrates an instance to another version of its process. */
export function Migrate({ instance, counts, close }: Properties & { counts: Counts[] }) {
  const { processDefinitionId: id, processDefinitionKey: source } = instance;
  const versions = useLoaded((signal) => versionsOf(id, signal), [id], { live: false });
  const others = versions.data?.filter((one) => one.processDefinitionKey !== source);
  const [chosen, setChosen] = useState<string>();
  const [choices, setChoices] = useState<Choices>();
  const target = chosen ?? others?.[0]?.processDefinitionKey;
  const models = useLoaded(
    async (signal) =>
      target
        ? Promise.all([elementsOf(source, id, signal), elementsOf(target, id, signal)])
        : undefined,
    [source, target],
    { live: false },
  );
  const active = new Set(
    counts.filter((one) => one.active + one.incidents > 0).map((one) => one.elementId),
  );
  const proposals = models.data && propose(...models.data, active, choices);
  const mappingInstructions = proposals && instructions(proposals);
  const body = { targetProcessDefinitionKey: target, mappingInstructions };
  const path = `/process-instances/${instance.processInstanceKey}/migration`;
  const chooseVersion = (key: string) => {
    setChosen(key);
    setChoices(undefined);
  };
  return (
    <Dialog
      title="Migrate to another version"
      action="Migrate"
      isReady={!!mappingInstructions}
      submit={() => call("POST", path, { body })}
      close={close}
    >
      <Failure error={versions.error ?? models.error} />
      {others?.length === 0 && <p>This process has no other version. Deploy one first.</p>}
      {others && target && (
        <TargetVersion versions={others} value={target} change={chooseVersion} />
      )}
      {target && !models.data && !models.error && <p class="muted">Comparing versions…</p>}
      {proposals && (
        <MappingTable
          version={instance.processDefinitionVersion}
          proposals={proposals}
          choose={(from, to) => setChoices(new Map(choices).set(from, to))}
        />
      )}
      {mappingInstructions && <Preview method="POST" path={path} body={body} />}
    </Dialog>
  );
}
