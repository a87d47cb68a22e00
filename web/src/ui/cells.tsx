// Cells that several lists share.

import { mayOpen } from "../access/views.ts";
import { Time } from "./time.tsx";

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

/** A column of texts, which a file has too. */
export const textColumn = <T,>(title: string, value: (item: T) => string | null | undefined) => ({
  title,
  value,
  cell: (item: T) => <Text of={value(item)} />,
});

/** A column of moments, which a file has too. */
export const timeColumn = <T,>(title: string, value: (item: T) => string) => ({
  title,
  value,
  width: "140px",
  isTime: true,
  cell: (item: T) => <Time at={value(item)} />,
});
