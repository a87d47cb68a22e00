// A decision as it was modelled, with the rules that matched.

import { useEffect, useRef, useState } from "preact/hooks";
import type { ShownDecision } from "../../decision.ts";
import { loadPart } from "../../ui/part.ts";
import { Failure } from "../../ui/parts.tsx";

export function Table(props: {
  xml: string | undefined;
  decision: string;
  matched: readonly string[];
}) {
  const box = useRef<HTMLDivElement>(null);
  const [shown, setShown] = useState<ShownDecision>();
  const [error, setError] = useState<Error>();
  useEffect(() => {
    let opened: ShownDecision | undefined;
    let isOver = false;
    setShown(undefined);
    setError(undefined);
    const show = async () => {
      const part = await loadPart<typeof import("../../decision.ts")>("decision");
      if (isOver || !box.current || !props.xml) return;
      opened = await part.showDecision(box.current, props.xml, props.decision);
      if (isOver) opened.close();
      else setShown(opened);
    };
    show().catch((failure: unknown) => setError(failure as Error));
    return () => {
      isOver = true;
      opened?.close();
    };
  }, [props.xml, props.decision]);
  useEffect(() => shown?.markRules(props.matched), [shown, props.matched.join()]);
  return (
    <div class="decision-frame">
      {!shown && !error && <p class="drawing-soon muted">Loading the decision…</p>}
      <Failure error={error} />
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the arrow keys scroll a wide table. */}
      <div class="decision-table" role="group" aria-label="Decision logic" tabIndex={0} ref={box} />
    </div>
  );
}
