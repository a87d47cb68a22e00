// The banner of a site that does not accept commands.

import { duration, Time } from "./time.tsx";

/** The response of `GET /v2/standby`. */
export interface Site {
  role: "PRIMARY" | "FENCED" | "STANDBY";
  dataUntilMs: number | null;
  lagMs: number | null;
  delayMs: number | null;
  problems: string[];
}

/** `isOutdated`: the last request has failed, so the lag may have grown. */
export function SiteBanner({ site, isOutdated }: { site: Site; isOutdated: boolean }) {
  const { role, dataUntilMs, lagMs, delayMs, problems } = site;
  if (role === "PRIMARY") return null;
  return (
    <section class="notice" aria-label="Site role">
      {role === "STANDBY" ? (
        <p>
          <strong>Standby: read-only.</strong> Lag:{" "}
          {lagMs === null || isOutdated ? "unknown" : duration(lagMs)}
          {!!delayMs && ` (configured delay: ${duration(delayMs)})`}.{" "}
          {dataUntilMs !== null && (
            <>
              Data until <Time at={new Date(dataUntilMs).toISOString()} />.{" "}
            </>
          )}
          Make changes on the primary.
        </p>
      ) : (
        <p role="alert">
          <strong>Fenced: changes are refused.</strong> Another site may have taken over, so this
          page may be outdated.
        </p>
      )}
      {problems.map((problem) => (
        <p class="site-problem" key={problem}>
          Problem: {problem}
        </p>
      ))}
    </section>
  );
}
