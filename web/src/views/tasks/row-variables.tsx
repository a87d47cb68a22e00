// The variables in a row of the inbox. A task worker may only read them task by task, so only the
// rows on the screen load them.

import { useEffect, useRef, useState } from "preact/hooks";
import { useLoaded } from "../../live.ts";
import { rowVariables } from "./data.ts";
import { type Entry, summarize } from "./summary.ts";
import type { Task } from "./task.ts";

/** Milliseconds between refreshes on a busy cluster. */
const PAUSE = 10_000;

export function RowVariables({ task, query }: { task: Task; query: URLSearchParams }) {
  const line = useRef<HTMLSpanElement>(null);
  const [isVisible, setVisible] = useState(false);
  useEffect(() => {
    const observer = new IntersectionObserver((all) => setVisible(!!all.at(-1)?.isIntersecting));
    if (line.current?.parentElement) observer.observe(line.current.parentElement);
    return () => observer.disconnect();
  }, []);
  const chosen = [...new Set(query.get("variables")?.match(/[^,\s]([^,]*[^,\s])?/g))];
  const filter = query.get("q")?.trim() ?? "";
  const { data, error } = useLoaded(
    async (signal) =>
      isVisible ? summarize(await rowVariables(task, chosen, signal), chosen, filter) : undefined,
    [isVisible, chosen, filter],
    { live: isVisible, pause: PAUSE },
  );
  // A row that scrolls out of sight keeps its height.
  const entries = useRef<Entry[] | undefined>(undefined);
  entries.current = error ? undefined : (data ?? entries.current);
  return (
    <span class="task-variables" ref={line}>
      {error && <span class="muted">Cannot load the variables: {error.message}</span>}
      {entries.current?.length === 0 && <span class="muted">No variables to show</span>}
      {entries.current?.map(([path, text]) => (
        <span key={path} title={`${path}: ${text}`}>
          <span class="muted">{path}:</span> {text}
        </span>
      ))}
    </span>
  );
}
