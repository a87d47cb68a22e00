// The menu: named groups of entries. An entry with several pages shows them as tabs.

import { may, mayOnInstances } from "./access/rights.ts";
import { mayOpen } from "./access/views.ts";
import { address, type Place } from "./router.ts";

export interface MenuPage {
  label: string;
  href: string;
  /** Whether the caller may open it, beyond its view. */
  isOffered?: () => boolean;
}

export interface Entry {
  label: string;
  /** An outline in a box of 16 by 16. */
  icon: string;
  pages: MenuPage[];
}

const entry = (label: string, icon: string, pages: string | MenuPage[]): Entry => ({
  label,
  icon,
  pages: typeof pages === "string" ? [{ label, href: pages }] : pages,
});

/** It has a button instead of a tab. */
const DEPLOY = "/deploy";

const groups: Record<string, Entry[]> = {
  Operate: [
    entry("Home", "M2 7.5 8 2l6 5.5V14h-4v-4H6v4H2z", "/"),
    entry("Incidents", "M8 2l6.5 12h-13zM8 7v3m0 2v.01", "/incidents"),
    entry("Instances", "M6 3.5h8M6 8h8m-8 4.5h8M2 3.5h1M2 8h1m-1 4.5h1", [
      { label: "Instances", href: "/instances" },
      { label: "Batch operations", href: "/operations" },
    ]),
    entry("Tasks", "M2 2h12v12H2zm3 6 2 2.5L11 6", "/tasks"),
    entry("Waiting", "M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2m0 3v3l2 2", [
      { label: "Workers", href: "/workers" },
      { label: "Messages", href: "/messages", isOffered: () => may("MESSAGE", "READ") },
      {
        label: "Subscriptions",
        href: "/messages/subscriptions",
        isOffered: () => mayOnInstances("READ"),
      },
      { label: "Timers", href: "/timers" },
    ]),
  ],
  Develop: [
    entry("Models", "M2 2h5v5H2zm7 7h5v5H9zM7 4.5h4.5V9", [
      { label: "Processes", href: "/processes" },
      { label: "Decisions", href: "/decisions" },
      // A path below /decisions would be the id of a decision.
      { label: "Evaluations", href: "/decisions?tab=evaluations" },
      { label: "Forms", href: "/forms" },
      { label: "Deploy", href: DEPLOY },
    ]),
    entry("Expressions", "M6 2H4v4L2 8l2 2v4h2m4-12h2v4l2 2-2 2v4h-2", [
      { label: "FEEL expressions", href: "/expressions" },
      { label: "Cluster variables", href: "/variables" },
    ]),
  ],
  Administer: [
    entry("Cluster", "M2 2h12v5H2zm0 7h12v5H2zm2.5-4.5h1m-1 7h1", "/cluster"),
    entry("Backups", "M2 2.5h12V6H2zM3 6v8h10V6M6.5 9h3", "/backups"),
    entry("Identity", "M8 2a3 3 0 1 0 0 6 3 3 0 0 0 0-6M2.5 14c0-5 11-5 11 0z", "/identity"),
    entry("Audit log", "M2 3h12M2 7h8m-8 4h4m3 1 2 2 3-4", "/audit"),
  ],
};

const viewOf = ({ href }: MenuPage) => href.split(/[/?]/)[1] ?? "";

/** The groups with the entries and pages that the caller may open. */
export function offeredMenu(): [name: string, entries: Entry[]][] {
  const isOffered = (page: MenuPage) => mayOpen(viewOf(page)) && (page.isOffered?.() ?? true);
  const offered = (entries: Entry[]) =>
    entries
      .map((one) => ({ ...one, pages: one.pages.filter(isOffered) }))
      .filter((one) => one.pages.length > 0);
  return Object.entries(groups)
    .map(([name, entries]): [string, Entry[]] => [name, offered(entries)])
    .filter(([, entries]) => entries.length > 0);
}

export const isCurrent = ({ pages }: Entry, { path }: Place) =>
  pages.some((page) => viewOf(page) === (path[0] ?? ""));

/** The tabs above a page. The page of a single object has none. */
export function tabsAt(place: Place) {
  const entries = offeredMenu().flatMap(([, all]) => all);
  const found = entries.find((one) => isCurrent(one, place));
  const pages = found?.pages.filter(({ href }) => href !== DEPLOY) ?? [];
  // The query names a job type, since it can be any text.
  const [tab, type] = ["tab", "type"].map((name) => place.query.get(name) ?? "");
  const here = address(place.path, { tab, type });
  const current = pages.find(({ href }) => href === here);
  if (!found || !current || pages.length < 2) return undefined;
  // A message and the subscriptions that might receive it are found by the same filter.
  const isKept = (page: MenuPage) => [page, current].every((one) => viewOf(one) === "messages");
  const kept = { name: place.query.get("name") ?? "", key: place.query.get("key") ?? "" };
  const hrefOf = (page: MenuPage) =>
    isKept(page) ? address(page.href.split("/").slice(1), kept) : page.href;
  const tabs = Object.fromEntries(pages.map((page) => [page.label, hrefOf(page)]));
  return { label: found.label, tabs, current: current.label };
}
