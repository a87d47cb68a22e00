// Marks an element or a job that a rewind has taken back.

import type { RewindState } from "./data.ts";

const titles: Record<RewindState, string> = {
  ABANDONED: "It began after the point of a rewind",
  REPLACED: "It was active at the point of a rewind, and continues under a new key",
};

export function Rewound({ state }: { state: RewindState | null | undefined }) {
  if (!state) return null;
  return (
    <small class="muted" title={titles[state]}>
      {state.toLowerCase()}
    </small>
  );
}
