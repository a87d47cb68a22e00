// Lets users change their own password.

import { useState } from "preact/hooks";
import { isReadOnly, rights } from "../../access/rights.ts";
import { call, replaceSession } from "../../api/client.ts";
import { features } from "../../api/me.ts";
import { Dialog } from "../../ui/parts.tsx";

export function ChangePassword() {
  const [isOpen, setOpen] = useState(false);
  const [isChanged, setChanged] = useState(false);
  if (!features().canChangePassword || isReadOnly()) return null;
  const open = () => {
    setChanged(false);
    setOpen(true);
  };
  return (
    <>
      <span role="status">{isChanged && "Password changed."}</span>
      <button type="button" onClick={open}>
        Change password
      </button>
      {isOpen && <PasswordDialog changed={() => setChanged(true)} close={() => setOpen(false)} />}
    </>
  );
}

const FIELDS = [
  ["current", "Current password", "current-password"],
  ["next", "New password", "new-password"],
  ["repeated", "Repeat new password", "new-password"],
] as const;

function PasswordDialog({ changed, close }: { changed: () => void; close: () => void }) {
  const [typed, setTyped] = useState({ current: "", next: "", repeated: "" });
  const submit = async () => {
    if (typed.next !== typed.repeated) throw new Error("The new passwords do not match.");
    const body = { currentPassword: typed.current, newPassword: typed.next };
    await replaceSession(
      call("PUT", "/authentication/me/password", { body, replacesSession: true }),
    );
    changed();
  };
  return (
    <Dialog title="Change password" action="Save" submit={submit} close={close}>
      <p>You stay signed in here. Your other sessions end, and the old password stops working.</p>
      {/* Tells password managers which entry to update. */}
      <input hidden readOnly autocomplete="username" value={rights().username ?? ""} />
      {FIELDS.map(([name, label, autocomplete]) => (
        <label class="field" key={name}>
          {label}
          <input
            type="password"
            required
            autocomplete={autocomplete}
            value={typed[name]}
            onInput={({ currentTarget: { value } }) =>
              setTyped((before) => ({ ...before, [name]: value }))
            }
          />
        </label>
      ))}
    </Dialog>
  );
}
