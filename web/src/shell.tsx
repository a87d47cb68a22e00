// The frame of all views: where one can go, the search box, and how new the data is.

import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { setReadOnly } from "./access/rights.ts";
import { isPerTenant, mayOpen } from "./access/views.ts";
import { call } from "./api/client.ts";
import { leaderlessPartitions } from "./api/leaders.ts";
import { features } from "./api/me.ts";
import { useFreshness, useLoaded } from "./live.ts";
import { go, usePlace } from "./router.ts";
import { Account } from "./ui/account.tsx";
import { IncompleteBanner } from "./ui/incomplete.tsx";
import { type Site, SiteBanner } from "./ui/standby.tsx";
import { TenantSelect } from "./ui/tenant.tsx";
import { duration } from "./ui/time.tsx";

/** Path, label and icon of each view, in groups. Icons are outlines in a box of 16 by 16. */
const groups = [
  [
    ["", "Home", "M2 7.5 8 2l6 5.5V14h-4v-4H6v4H2z"],
    ["incidents", "Incidents", "M8 2l6.5 12h-13zM8 7v3m0 2v.01"],
    ["instances", "Instances", "M6 3.5h8M6 8h8m-8 4.5h8M2 3.5h1M2 8h1m-1 4.5h1"],
    ["tasks", "Tasks", "M2 2h12v12H2zm3 6 2 2.5L11 6"],
    ["operations", "Operations", "M8 2l6 3-6 3-6-3zM2 8l6 3 6-3M2 11l6 3 6-3"],
  ],
  [
    ["workers", "Workers", "M4 4h8v8H4zm2-2v2m4-2v2m-4 8v2m4-2v2M2 8h2m8 0h2"],
    ["messages", "Messages", "M2 3.5h12v9H2zM2 4l6 5 6-5"],
    ["timers", "Timers", "M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2m0 3v3l2 2"],
  ],
  [
    ["processes", "Processes", "M2 2h5v5H2zm7 7h5v5H9zM7 4.5h4.5V9"],
    ["decisions", "Decisions", "M2 2.5h12v11H2zM2 6h12M2 10h12M6.5 6v7.5"],
    ["forms", "Forms", "M3 2h10v12H3zm2.5 3h5m-5 3h5m-5 3h2"],
    ["variables", "Variables", "M6 2H4v4L2 8l2 2v4h2m4-12h2v4l2 2-2 2v4h-2"],
    ["expressions", "Expressions", "M2 6h12M2 10h12"],
    ["deploy", "Deploy", "M8 10.5V2M4.5 5.5 8 2l3.5 3.5M2 10v4h12v-4"],
  ],
  [
    ["backups", "Backups", "M2 2.5h12V6H2zM3 6v8h10V6M6.5 9h3"],
    ["cluster", "Cluster", "M2 2h12v5H2zm0 7h12v5H2zm2.5-4.5h1m-1 7h1"],
    ["identity", "Identity", "M8 2a3 3 0 1 0 0 6 3 3 0 0 0 0-6M2.5 14c0-5 11-5 11 0z"],
    ["audit", "Audit log", "M2 3h12M2 7h8m-8 4h4m3 1 2 2 3-4"],
  ],
] as const;

/** Milliseconds between checks for leaders and the site's role: their changes write no record. */
const LEADERS_EVERY = 5000;

function Icon({ path }: { path: string }) {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={path} />
    </svg>
  );
}

interface Properties {
  children: ComponentChildren;
  roleChanged?: (isStandby: boolean) => void;
}

export function Shell({ children, roleChanged }: Properties) {
  const place = usePlace();
  const here = place.path[0] ?? "";
  const isSigningIn = here === "sign-in";
  const { data: withoutLeader = [] } = useLoaded(
    async (signal) => (isSigningIn ? [] : leaderlessPartitions(signal)),
    [isSigningIn],
    { live: false, every: LEADERS_EVERY },
  );
  const { data: site, error: siteError } = useLoaded(
    async (signal) => {
      if (isSigningIn) return undefined;
      const next = await call<Site>("GET", "/standby", { signal, staysOnPage: true });
      setReadOnly(next.role === "STANDBY");
      roleChanged?.(next.role === "STANDBY");
      return next;
    },
    [isSigningIn],
    { live: false, every: LEADERS_EVERY },
  );
  const isStandby = site?.role === "STANDBY";
  // A standby has no leaders.
  const leaderless = isStandby || !(site || siteError) ? [] : withoutLeader;
  // The sidebar is a popover on narrow screens; on wide ones the style sheet always shows it.
  const side = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    side.current?.togglePopover(false);
  }, [place]);
  const offered = groups
    .map((views) => views.filter(([path]) => !isSigningIn && mayOpen(path)))
    .filter((views) => views.length > 0);
  return (
    <div class="shell">
      <a class="skip" href="#main">
        Skip to content
      </a>
      <aside class="side" id="side" popover="auto" ref={side}>
        <a class="brand" href="/">
          <img src="/icon.svg" width="24" height="24" alt="" />
          Skep
        </a>
        <nav aria-label="Views">
          {offered.map((views) => (
            <ul key={views[0]?.[0]}>
              {views.map(([path, name, icon]) => (
                <li key={path}>
                  <a href={`/${path}`} aria-current={path === here ? "page" : undefined}>
                    <Icon path={icon} />
                    {name}
                  </a>
                </li>
              ))}
            </ul>
          ))}
        </nav>
        <footer>
          {!isSigningIn && <Account />}
          <Theme />
        </footer>
      </aside>
      <div>
        <header class="top">
          <button type="button" popovertarget="side" aria-label="Menu">
            <Icon path="M2 3.5h12M2 8h12M2 12.5h12" />
          </button>
          {!isSigningIn && mayOpen("search") && <SearchBox />}
          {isPerTenant(here) && <TenantSelect view={here} />}
          <Live lacksLeader={leaderless.length > 0} isStandby={isStandby} />
        </header>
        <main id="main" tabIndex={-1}>
          {site && <SiteBanner site={site} isOutdated={!!siteError} />}
          {!isSigningIn && features().managementPortOpen && <OpenPortNotice />}
          <IncompleteBanner />
          {leaderless.length > 0 && (
            <p class="notice" role="alert">
              No leader for {leaderless.length > 1 ? "partitions" : "partition"}{" "}
              {leaderless.join(", ")}. This page may be outdated or incomplete, and changes may
              fail.{" "}
              {mayOpen("cluster") && (
                <>
                  See <a href="/cluster">Cluster</a>.
                </>
              )}
            </p>
          )}
          {children}
        </main>
      </div>
    </div>
  );
}

/** Finds any key, id or value. `/` goes there from anywhere. */
function SearchBox() {
  const place = usePlace();
  const input = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => {
    const focus = (event: KeyboardEvent) => {
      const isTyping = (event.target as Element).closest("input, textarea, select, dialog");
      if (event.key !== "/" || isTyping || event.metaKey || event.ctrlKey) return;
      event.preventDefault();
      input.current?.focus();
      input.current?.select();
    };
    addEventListener("keydown", focus);
    return () => removeEventListener("keydown", focus);
  }, []);
  const submit = (event: Event) => {
    event.preventDefault();
    const text = input.current?.value.trim();
    if (!text) return;
    go(`/search?q=${encodeURIComponent(text)}`);
    // The keyboard goes on with what was found.
    document.getElementById("main")?.focus({ preventScroll: true });
  };
  const asked = place.path[0] === "search" ? (place.query.get("q") ?? "") : "";
  useLayoutEffect(() => {
    // Never what somebody is typing.
    const isTyping = document.activeElement === input.current;
    if (input.current && !isTyping) input.current.value = asked;
  }, [asked]);
  return (
    <form role="search" onSubmit={submit}>
      <input
        ref={input}
        type="search"
        aria-label="Search"
        aria-keyshortcuts="/"
        placeholder="Search keys, names, values ( / )"
      />
    </form>
  );
}

function Live({ lacksLeader, isStandby }: { lacksLeader: boolean; isStandby: boolean }) {
  const { state, behind } = useFreshness();
  const text = {
    live: lacksLeader ? "No leader" : isStandby ? "Standby" : "Live",
    old: `Data is ${duration(behind)} old`,
    off: "Not connected",
  }[state];
  return (
    <span class="live" data-state={lacksLeader ? "off" : state} role="status">
      {text}
    </span>
  );
}

function OpenPortNotice() {
  return (
    <section class="notice" aria-label="Open management port">
      <p>
        <strong>The management port is open.</strong> It accepts changes, such as the deletion of
        backups, without credentials. Set <code>management.server.authentication.mode</code> to{" "}
        <code>PERMISSIONS</code> or <code>BASIC</code>, or to <code>NONE</code> to keep it open.
      </p>
    </section>
  );
}

/** Light, dark, or as the system has it. */
function Theme() {
  const [theme, setTheme] = useState(localStorage.getItem("theme") ?? "");
  useEffect(() => {
    document.documentElement.dataset.theme = theme;
    localStorage.setItem("theme", theme);
  }, [theme]);
  const change = (event: Event) => setTheme((event.target as HTMLSelectElement).value);
  return (
    <select aria-label="Theme" value={theme} onChange={change}>
      <option value="">Theme: system</option>
      <option value="light">Theme: light</option>
      <option value="dark">Theme: dark</option>
    </select>
  );
}
