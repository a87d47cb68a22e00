// Sets a variable in many instances, by a request for each, since the API has none for all of them.
// What came of every one is counted once. Knows no browser.

import { type Page, Problem } from "../../api/client.ts";
import { common } from "../../cause.ts";
import { headline } from "../../outcome.ts";

/** A page that somebody has to keep open sends so many requests in a few minutes. */
export const INSTANCES_MAX = 10_000;
/** Requests at a time: enough that none waits for the network, and few beside a cluster's work. */
const AT_ONCE = 8;
/** A request that a busy cluster has refused is sent so often, a second apart. */
const ATTEMPTS = 10;

/** The instances that a filter finds. */
export interface Found {
  count: number;
  /** There are more than were counted. */
  isMore: boolean;
  /** All of them, or `undefined` if they are too many. */
  keys: string[] | undefined;
}

/** Reads the keys page by page; `ask` gives the page behind a cursor. */
export async function keysOf(
  ask: (after: string | undefined) => Promise<Page<{ processInstanceKey: string }>>,
): Promise<Found> {
  const keys: string[] = [];
  let after: string | undefined;
  while (true) {
    const { items, page } = await ask(after);
    const { totalItems: count, hasMoreTotalItems: isMore } = page;
    if (isMore || count > INSTANCES_MAX) return { count, isMore, keys: undefined };
    keys.push(...items.map((item) => item.processInstanceKey));
    if (items.length === 0 || !page.endCursor) return { count: keys.length, isMore, keys };
    after = page.endCursor;
  }
}

/** How far it is. */
export interface Tally {
  set: number;
  refused: number;
  /** Without an answer that says whether they were set. */
  unsure: number;
}

/** Instances with which the same went wrong. */
export interface Failed {
  reason: string;
  keys: string[];
}

/** What came of all: each instance is in one of these. */
export interface Outcome {
  set: number;
  refused: Failed[];
  unsure: Failed[];
  /** For these, nothing was sent. */
  left: number;
}

interface Options {
  /** Ends it. Requests that were sent are waited for, so that their results are known. */
  signal: AbortSignal;
  tell: (tally: Tally) => void;
  /** Waits before a request is sent again. */
  pause?: () => Promise<unknown>;
}

const second = () => new Promise((resolve) => setTimeout(resolve, 1000));

/** Calls `set` for each key, a few at a time. Ends early if nobody answers any more. */
export async function setEach(
  keys: readonly string[],
  set: (key: string) => Promise<unknown>,
  { signal, tell, pause = second }: Options,
): Promise<Outcome> {
  const tally: Tally = { set: 0, refused: 0, unsure: 0 };
  const failed = { refused: new Map<string, string[]>(), unsure: new Map<string, string[]>() };
  let next = 0;
  let isCutOff = false;
  const isOver = () => isCutOff || signal.aborted;
  const work = async () => {
    while (!isOver()) {
      const key = keys[next++];
      if (key === undefined) return;
      try {
        await patient(() => set(key), isOver, pause);
        tally.set += 1;
      } catch (error) {
        const status = error instanceof Problem ? error.status : 0;
        if (status === 0) isCutOff = true;
        const kind = status >= 400 && status < 500 ? "refused" : "unsure";
        const reason = common(headline(error instanceof Error ? error.message : String(error)));
        const alike = failed[kind].get(reason);
        if (alike) alike.push(key);
        else failed[kind].set(reason, [key]);
        tally[kind] += 1;
      }
      tell({ ...tally });
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, work));
  return {
    set: tally.set,
    refused: mostFirst(failed.refused),
    unsure: mostFirst(failed.unsure),
    left: keys.length - tally.set - tally.refused - tally.unsure,
  };
}

async function patient(
  send: () => Promise<unknown>,
  isOver: () => boolean,
  pause: () => Promise<unknown>,
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await send();
      return;
    } catch (error) {
      const isBusy = error instanceof Problem && error.status === 503;
      if (!isBusy || attempt === ATTEMPTS || isOver()) throw error;
      await pause();
      if (isOver()) throw error;
    }
  }
}

const mostFirst = (groups: Map<string, string[]>): Failed[] =>
  [...groups]
    .map(([reason, keys]) => ({ reason, keys }))
    .sort((a, b) => b.keys.length - a.keys.length);
