// Dialogs that delete an ended instance, or a version of a process or decision.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { call } from "../api/client.ts";
import { go } from "../router.ts";
import { Dialog } from "../ui/parts.tsx";

export function DeleteInstance({ instance, close }: { instance: string; close: () => void }) {
  const submit = async () => {
    await call("POST", `/process-instances/${instance}/deletion`, { body: {} });
    go("/instances");
  };
  return (
    <Dialog title="Delete this instance?" action="Delete instance" isDanger {...{ submit, close }}>
      <p>Its history and variables can no longer be found. Earlier backups still contain them.</p>
    </Dialog>
  );
}

export function DeleteVersion(props: {
  /** The key of the process definition or decision requirements graph. */
  resource: string;
  name: string;
  /** What its history consists of, if it has one. */
  history?: string;
  /** The page to show afterwards. */
  list: string;
  children: ComponentChildren;
}) {
  const [isOpen, setOpen] = useState(false);
  const [deleteHistory, setDeleteHistory] = useState(false);
  const submit = async () => {
    await call("POST", `/resources/${props.resource}/deletion`, { body: { deleteHistory } });
    go(props.list);
  };
  const open = () => {
    setDeleteHistory(false);
    setOpen(true);
  };
  return (
    <>
      <button type="button" class="danger" onClick={open}>
        Delete
      </button>
      {isOpen && (
        <Dialog
          title={`Delete ${props.name}?`}
          action="Delete version"
          isDanger
          submit={submit}
          close={() => setOpen(false)}
        >
          <p>{props.children}</p>
          {props.history && (
            <label class="inline">
              <input
                type="checkbox"
                checked={deleteHistory}
                onChange={(event) => setDeleteHistory(event.currentTarget.checked)}
              />
              Also delete its {props.history}
            </label>
          )}
        </Dialog>
      )}
    </>
  );
}
