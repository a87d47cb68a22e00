// The frame of all views: where one can go, the search box, and how new the data is.

import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { setReadOnly } from "./access/rights.ts";
import { isPerTenant, mayOpen } from "./access/views.ts";
import { call } from "./api/client.ts";
import { leaderlessPartitions } from "./api/leaders.ts";
import { useFreshness, useLoaded } from "./live.ts";
import { isCurrent, offeredMenu, tabsAt } from "./menu.ts";
import { go, usePlace } from "./router.ts";
import { Account } from "./ui/account.tsx";
import { IncompleteBanner } from "./ui/incomplete.tsx";
import { type Site, SiteBanner } from "./ui/standby.tsx";
import { Tabs } from "./ui/tabs.tsx";
import { TenantSelect } from "./ui/tenant.tsx";
import { duration } from "./ui/time.tsx";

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
  const tabs = tabsAt(place);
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
          {(isSigningIn ? [] : offeredMenu()).map(([group, entries]) => (
            <div key={group}>
              <p id={`menu-${group}`}>{group}</p>
              <ul aria-labelledby={`menu-${group}`}>
                {entries.map((entry) => (
                  <li key={entry.label}>
                    <a
                      href={entry.pages[0]?.href ?? "/"}
                      aria-current={isCurrent(entry, place) ? "page" : undefined}
                    >
                      <Icon path={entry.icon} />
                      {entry.label}
                    </a>
                  </li>
                ))}
              </ul>
            </div>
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
          {!isSigningIn && <Live lacksLeader={leaderless.length > 0} isStandby={isStandby} />}
        </header>
        <main id="main" tabIndex={-1}>
          {site && <SiteBanner site={site} isOutdated={!!siteError} />}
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
          {tabs && <Tabs {...tabs} />}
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
