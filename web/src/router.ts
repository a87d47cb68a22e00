// The address of the page is the view: its path says what, its query the filter. So an address can
// be sent to a colleague, and back and forward work.

import { useLayoutEffect, useState } from "preact/hooks";

/** Where the page is. */
export interface Place {
  /** The parts of the path: `/instances/5` is `["instances", "5"]`. */
  path: string[];
  query: URLSearchParams;
}

/** A part of a path, or as it stands if somebody has typed it without encoding. */
function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

function current(): Place {
  return {
    path: location.pathname.split("/").filter(Boolean).map(decoded),
    query: new URLSearchParams(location.search),
  };
}

const moved = new EventTarget();

/** Goes to an address of this page, in the same tenant unless it names another. */
export function go(address: string, options: { replace?: boolean } = {}): void {
  const url = new URL(address, location.href);
  const tenant = current().query.get("tenant");
  if (tenant && !url.searchParams.has("tenant")) url.searchParams.set("tenant", tenant);
  if (options.replace) history.replaceState(null, "", url);
  else history.pushState(null, "", url);
  moved.dispatchEvent(new Event("moved"));
  if (!options.replace) scrollTo(0, 0);
}

/** The address with these parts and this query; parts without a value are left out. */
export function address(
  path: (string | number)[],
  query: Record<string, string | undefined> | URLSearchParams = {},
): string {
  const entries = query instanceof URLSearchParams ? [...query] : Object.entries(query);
  const given = entries.filter((entry): entry is [string, string] => !!entry[1]);
  const text = new URLSearchParams(given).toString();
  return `/${path.map((part) => encodeURIComponent(part)).join("/")}${text && `?${text}`}`;
}

/** Changes the query of this address, and keeps the rest. */
export function refine(change: Record<string, string | undefined>): void {
  const { path, query } = current();
  for (const [name, value] of Object.entries(change)) {
    if (value) query.set(name, value);
    else query.delete(name);
  }
  go(address(path, query), { replace: true });
}

/** The place where the page is, also after it moves. */
export function usePlace(): Place {
  const [place, setPlace] = useState(current);
  useLayoutEffect(() => {
    const update = () => setPlace(current());
    addEventListener("popstate", update);
    moved.addEventListener("moved", update);
    return () => {
      removeEventListener("popstate", update);
      moved.removeEventListener("moved", update);
    };
  }, []);
  return place;
}

/** Lets plain links to this page change the view without loading the page again. */
export function followLinks(): void {
  document.addEventListener("click", (event) => {
    const link = (event.target as Element).closest?.("a");
    const isPlain = !(event.metaKey || event.ctrlKey || event.shiftKey || event.altKey);
    if (!link || event.defaultPrevented || event.button !== 0 || !isPlain) return;
    const isOurs =
      link.origin === location.origin && !link.target && !link.hasAttribute("download");
    if (!isOurs || /^\/(v[12]|sign-in\/start)(\/|$)/.test(link.pathname)) return;
    // The browser itself goes to a place on this page, and takes the keyboard there.
    const isHere = link.pathname === location.pathname && link.search === location.search;
    if (isHere && link.hash) return;
    event.preventDefault();
    go(link.pathname + link.search + link.hash);
  });
}
