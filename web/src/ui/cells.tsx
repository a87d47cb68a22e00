// Cells that several lists share.

import { mayOpen } from "../access/views.ts";

/** A text that a narrow column may cut. */
export const Text = ({ of }: { of: string | null | undefined }) =>
  of ? <span title={of}>{of}</span> : <span class="muted">–</span>;

export function InstanceLink({ of }: { of: string | null }) {
  if (!of || !mayOpen("instances")) return <Text of={of} />;
  return (
    <a class="key" href={`/instances/${of}`}>
      {of}
    </a>
  );
}
