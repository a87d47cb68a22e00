// The operations that apply to a selection of instances: one main action and a menu.

import { useRef } from "preact/hooks";
import { mayBatch } from "../../access/rights.ts";
import { useLoaded } from "../../live.ts";
import { type Repair, repairable } from "../../repair.ts";
import { Menu } from "../../ui/menu.tsx";
import { matching } from "./data.ts";

export type Action = Repair | "set" | "rewind";

/** Milliseconds between two counts while the cluster changes. */
const PAUSE = 2000;

export function Actions({
  filter,
  open,
}: {
  filter: Record<string, unknown>;
  open: (action: Action) => void;
}) {
  const { data, error } = useLoaded(
    (signal) => {
      const applies = async (repair: Repair) =>
        (await matching(repairable(filter, repair), signal)).count > 0;
      return Promise.all([applies("retry"), applies("resume"), applies("suspend")]);
    },
    [filter],
    { pause: PAUSE },
  );
  // The buttons stay in place while a new selection is counted. Each dialog counts again.
  const known = useRef(data);
  known.current = data ?? (error ? [true, true, true] : known.current);
  const [hasIncident, hasSuspended, hasRunning] = known.current ?? [];
  const all: [Action, string, boolean | undefined][] = [
    ["retry", "Retry…", hasIncident],
    ["resume", "Resume…", hasSuspended],
    ["migrate", "Migrate…", hasRunning],
    ["move", "Move tokens…", hasRunning],
    ["set", "Set a variable…", hasRunning],
    ["rewind", "Rewind…", !!known.current],
    ["suspend", "Suspend…", hasRunning],
    ["cancel", "Cancel instances…", hasRunning || hasSuspended],
  ];
  const items = all
    .filter(([action, , applies]) => applies && mayBatch(action))
    .map(([action, label]) => ({
      action,
      label,
      run: () => open(action),
      isDanger: action === "cancel",
    }));
  const main = ["retry", "resume"].includes(items[0]?.action ?? "") ? items.shift() : undefined;
  return (
    <>
      {main && (
        <button type="button" class="primary" onClick={main.run}>
          {main.label}
        </button>
      )}
      <Menu label="Actions" items={items} />
    </>
  );
}
