// Says when the cluster has something new, by one stream for the whole page.

import { useEffect, useRef, useState } from "preact/hooks";
import { rightsVersion } from "./access/rights.ts";

/** How new what the page shows is. */
export interface Freshness {
  /** `live`: at most two seconds old; `old`: the index is behind; `off`: there is no connection. */
  state: "live" | "old" | "off";
  /** By how many milliseconds the index is behind. */
  behind: number;
}

/** What an event of `GET /v2/changes` says. */
interface Change {
  behindMs?: number | null;
}

/** Behind by more than this, the page says so. */
const OLD = 2000;

const changes = new EventTarget();
let freshness: Freshness = { state: "off", behind: 0 };
let source: EventSource | undefined;

function tell(next: Freshness, isChange: boolean): void {
  freshness = next;
  changes.dispatchEvent(new Event(isChange ? "change" : "freshness"));
}

/** Loads what is shown again at once, after the page itself has changed something. */
export function noteChange(): void {
  changes.dispatchEvent(new Event("change"));
}

/** Listens to the cluster while somebody looks at the page. */
export function listen(): void {
  const begin = () => {
    if (document.hidden || source) return;
    source = new EventSource("/v2/changes");
    source.addEventListener("open", () => tell({ state: "live", behind: 0 }, true));
    source.addEventListener("error", () => {
      tell({ state: "off", behind: 0 }, false);
      // The browser tries again by itself, unless the server has refused.
      if (source?.readyState === EventSource.CLOSED) {
        source = undefined;
        setTimeout(begin, 5000);
      }
    });
    const hear = (isChange: boolean) => (event: Event) => {
      const { behindMs } = JSON.parse((event as MessageEvent<string>).data) as Change;
      const behind = behindMs ?? 0;
      tell({ state: behind > OLD ? "old" : "live", behind }, isChange);
    };
    source.addEventListener("change", hear(true));
    // Nothing is new, but the data has become old, or is so no longer.
    source.addEventListener("behind", hear(false));
  };
  document.addEventListener("visibilitychange", () => {
    if (document.hidden) {
      source?.close();
      source = undefined;
    } else begin();
  });
  begin();
}

/** How new the page's data is. */
export function useFreshness(): Freshness {
  const [shown, setShown] = useState(freshness);
  useEffect(() => {
    const update = () => setShown(freshness);
    changes.addEventListener("change", update);
    changes.addEventListener("freshness", update);
    return () => {
      changes.removeEventListener("change", update);
      changes.removeEventListener("freshness", update);
    };
  }, []);
  return shown;
}

/** Something that the page has loaded. */
export interface Loaded<T> {
  /** The last answer, also while a newer one is on its way. */
  data: T | undefined;
  /** Why the last request failed. */
  error: Error | undefined;
  /** Loads it again at once. */
  reload: () => void;
}

/**
 * Loads something, and again whenever `inputs` or the cluster change. One request runs at a time, so
 * that a slow answer is not asked for again and again; with `pause`, at least so many milliseconds lie
 * between two. What also changes with time alone is loaded `every` so many milliseconds, while somebody
 * looks at the page.
 */
export function useLoaded<T>(
  load: (signal: AbortSignal) => Promise<T>,
  inputs: readonly unknown[],
  options: { live?: boolean; pause?: number; every?: number } = {},
): Loaded<T> {
  const [state, setState] = useState<{ data?: T; error?: Error; of?: string }>({});
  const latest = useRef(load);
  latest.current = load;
  const reload = useRef(() => {});
  // A revocation must not wait for the end of a pause.
  const of = JSON.stringify([inputs, options.pause && rightsVersion()]);
  useEffect(() => {
    const end = new AbortController();
    let running = false;
    let again = false;
    const run = async () => {
      if (running) {
        again = true;
        return;
      }
      running = true;
      try {
        const data = await latest.current(end.signal);
        if (!end.signal.aborted) setState({ data, of });
      } catch (error) {
        if (!end.signal.aborted) {
          const known = error instanceof Error ? error : new Error(String(error));
          // What the caller may no longer read must disappear. Another tenant's objects give 404.
          const isGone = "status" in known && (known.status === 403 || known.status === 404);
          setState((before) => ({ ...(before.of === of && !isGone && before), error: known, of }));
        }
      }
      if (options.pause) await new Promise((resolve) => setTimeout(resolve, options.pause));
      running = false;
      if (again && !end.signal.aborted) {
        again = false;
        run();
      }
    };
    reload.current = run;
    run();
    if (options.live !== false) changes.addEventListener("change", run);
    const timer = options.every && setInterval(() => document.hidden || run(), options.every);
    return () => {
      end.abort();
      clearInterval(timer);
      changes.removeEventListener("change", run);
    };
  }, [of]);
  const isCurrent = state.of === of;
  return {
    data: isCurrent ? state.data : undefined,
    error: isCurrent ? state.error : undefined,
    reload: () => reload.current(),
  };
}
