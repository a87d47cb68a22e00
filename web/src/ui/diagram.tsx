// A diagram as a part of the page.

import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { Diagram as Drawn, Mark, ModelElement } from "../diagram.ts";
import { loadPart } from "./part.ts";
import { Failure } from "./parts.tsx";

/** Loads what draws diagrams and reads models. */
export const diagrams = () => loadPart<typeof import("../diagram.ts")>("diagram");

/** Shows a process with marks on its elements. */
export function Diagram(props: {
  xml: string;
  /** The process to show, if the file can have several. */
  process?: string;
  marks: Mark[];
  /** The sequence flows and elements on the path taken. */
  taken?: string[];
  selected?: string | undefined;
  onSelect?: (element: string | undefined) => void;
  /** Told what the model consists of. */
  onModel?: (elements: ModelElement[]) => void;
  /** What is drawn, for those who do not see it, and where else they find it. */
  label: string;
  /** Prefers showing the whole model to following a token. */
  isOverview?: boolean;
  /** Whether the marks are still on their way. */
  isLoading?: boolean;
  /** Shown in the toolbar. */
  children?: ComponentChildren;
}) {
  const place = useRef<HTMLDivElement>(null);
  const latest = useRef(props);
  latest.current = props;
  const [drawn, setDrawn] = useState<Drawn>();
  const [error, setError] = useState<Error>();
  useEffect(() => {
    let isOver = false;
    let open: Drawn | undefined;
    setDrawn(undefined);
    setError(undefined);
    const show = async () => {
      const { draw } = await diagrams();
      if (isOver || !place.current) return;
      open = await draw(
        place.current,
        props.xml,
        props.process,
        (id) => latest.current.onSelect?.(id),
        props.isOverview ?? false,
      );
      if (isOver) {
        open.close();
        return;
      }
      latest.current.onModel?.(open.elements);
      setDrawn(open);
    };
    show().catch((failure) =>
      setError(new Error(`The diagram cannot be drawn. ${failure.message ?? failure}`)),
    );
    return () => {
      isOver = true;
      open?.close();
    };
  }, [props.xml, props.process]);
  useEffect(() => drawn?.mark(props.marks, props.taken ?? []), [drawn, props.marks, props.taken]);
  useEffect(() => drawn?.select(props.selected), [drawn, props.selected]);
  useEffect(() => {
    const svg = place.current?.querySelector(".djs-container svg");
    svg?.setAttribute("role", "img");
    svg?.setAttribute("aria-label", props.label);
  }, [drawn, props.label]);
  const frame = useRef<HTMLDivElement>(null);
  const [isFull, setFull] = useFullScreen(frame);
  return (
    <div class="drawing" ref={frame} data-full={isFull || undefined}>
      <div class="diagram-tools">
        {props.children}
        <div class="zoom" role="group" aria-label="Zoom">
          <button
            type="button"
            aria-label="Zoom out"
            title="Zoom out (-)"
            onClick={() => drawn?.zoom(-1)}
          >
            −
          </button>
          <button
            type="button"
            aria-label="Zoom in"
            title="Zoom in (+)"
            onClick={() => drawn?.zoom(1)}
          >
            +
          </button>
          <button type="button" title="Show the whole diagram (0)" onClick={() => drawn?.zoom(0)}>
            Fit
          </button>
          <button type="button" onClick={() => setFull(!isFull)}>
            {isFull ? "Exit full screen" : "Full screen"}
          </button>
        </div>
      </div>
      <div class="diagram" ref={place} />
      {!drawn && !error && <p class="drawing-soon muted">Loading the diagram…</p>}
      {drawn && props.isLoading && <p class="tokens-soon muted">Loading tokens…</p>}
      <Failure error={error} />
    </div>
  );
}

/** Whether an element covers the window. The Fullscreen API is not used, since iPhones lack it. */
function useFullScreen(frame: { current: HTMLElement | null }) {
  const [isFull, setFull] = useState(false);
  useEffect(() => {
    const listening = new AbortController();
    const options = { signal: listening.signal };
    const press = (event: KeyboardEvent) => {
      if (event.key !== "Escape" || !frame.current?.hasAttribute("data-full")) return;
      // A dialog around the diagram stays open.
      event.preventDefault();
      setFull(false);
    };
    addEventListener("keydown", press, options);
    // The keyboard focus must not disappear behind the diagram.
    const leave = (event: FocusEvent) => {
      const target = event.target as Node;
      if (!frame.current?.contains(target) && !target.contains(frame.current)) setFull(false);
    };
    document.addEventListener("focusin", leave, options);
    return () => listening.abort();
  }, []);
  return [isFull, setFull] as const;
}
