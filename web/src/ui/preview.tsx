// Shows what a command would do before somebody gives it.

import { inLines, type Line, preview } from "../api/preview.ts";
import { useLoaded } from "../live.ts";
import { Shape } from "./state.tsx";

/** Has the engine try a command, and lists what would happen. */
export function Preview(props: { method: string; path: string; body: unknown }) {
  const { method, path, body } = props;
  const { data, error } = useLoaded(
    (signal) => preview(method, path, body, signal),
    [method, path, body],
    { live: false },
  );
  return (
    <div class="preview" aria-live="polite">
      <h3>Preview</h3>
      {error && <p class="muted">No preview: {error.message}</p>}
      {!data && !error && <p class="muted">Loading…</p>}
      {data && <Lines lines={inLines(data)} />}
    </div>
  );
}

export function Lines({ lines }: { lines: readonly Line[] }) {
  if (lines.length === 0) return null;
  return (
    <ul>
      {lines.map(({ kind, text }) => (
        <li key={text} data-kind={kind}>
          <Shape kind={kind} />
          {text}
        </li>
      ))}
    </ul>
  );
}
