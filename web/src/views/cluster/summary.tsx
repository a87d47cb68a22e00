// The verdict at the top of Cluster and Backups, and what it is made from.

import { isReadOnly, may } from "../../access/rights.ts";
import { call, Problem } from "../../api/client.ts";
import { leaderlessIn, topology } from "../../api/leaders.ts";
import { type Loaded, useLoaded } from "../../live.ts";
import { Command } from "../../ui/command.tsx";
import { Loading } from "../../ui/parts.tsx";
import type { Site } from "../../ui/standby.tsx";
import { State } from "../../ui/state.tsx";
import { type Recovery, recoveryStatus } from "../backups/data.ts";
import type { Exporter } from "../exporters.tsx";
import type { Broker } from "./health.ts";
import { loadState } from "./state.ts";
import { type Verdict, verdictOf } from "./verdict.ts";

/** Milliseconds between two looks: a broker that goes away writes no record. */
const EVERY = 5000;

/** The recovery status, which costs requests to the backup store. Only the primary knows it. */
export function useRecovery(every: number): Loaded<Recovery | null> {
  const isKnown = may("BACKUP", "READ", "*") && !isReadOnly();
  return useLoaded(async (signal) => (isKnown ? recoveryStatus(signal) : null), [isKnown], {
    live: false,
    every,
  });
}

/** The brokers, their layout and the verdict. After a failed request, nothing old is claimed. */
export function useCluster(recovery: Loaded<Recovery | null>) {
  const isPermitted = may("SYSTEM", "READ", "*");
  const { data, error, reload } = useLoaded(
    async (signal) => {
      const [shape, site, reports, state] = await Promise.all([
        topology(signal),
        call<Site>("GET", "/standby", { signal }),
        isPermitted
          ? call<{ items: Broker[]; exporters?: Exporter[] }>("GET", "/brokers", { signal })
          : undefined,
        isPermitted ? loadState(signal) : undefined,
      ]);
      return {
        isPrimary: site.role === "PRIMARY",
        isLed: leaderlessIn(shape).length === 0,
        replicationFactor: shape.replicationFactor,
        brokers: reports?.items,
        exporters: reports?.exporters,
        state,
      };
    },
    [isPermitted],
    { pause: 1000, every: EVERY },
  );
  const cluster = error ? undefined : data;
  const lacksStore = recovery.error instanceof Problem && recovery.error.status === 404;
  const status = recovery.error ? undefined : (recovery.data ?? undefined);
  const verdict =
    cluster && verdictOf({ ...cluster, recovery: lacksStore ? "no store" : status }, Date.now());
  // A store that does not answer must not hold back the other answers.
  const isCostKnown = recovery.data !== undefined || !!recovery.error;
  return { ...cluster, verdict, isCostKnown, error, reload };
}

export function Summary(props: {
  verdict: Verdict | undefined;
  isCostKnown: boolean;
  error: Error | undefined;
}) {
  if (props.error) return null;
  if (!props.verdict) {
    return (
      <div class="panel">
        <Loading what="the verdict" />
      </div>
    );
  }
  const { serves, canLoseBroker, totalLossCost, advice } = props.verdict;
  return (
    <section class="panel verdict" aria-label="Verdict">
      <p>
        <State kind={serves ? "done" : "stuck"}>{serves ? "Serves" : "Does not serve"}</State>
        {canLoseBroker === undefined ? (
          <State kind="ended">Fault tolerance unknown</State>
        ) : (
          <State kind={canLoseBroker ? "done" : "waiting"}>
            {canLoseBroker ? "Can" : "Cannot"} lose a broker
          </State>
        )}
        {props.isCostKnown && <strong>A total loss now would cost {totalLossCost}.</strong>}
      </p>
      {advice && (
        <dl class="facts">
          <dt>Cause</dt>
          <dd>{advice.cause}</dd>
          <dt>Run</dt>
          <dd>
            <Command text={advice.command} />
          </dd>
        </dl>
      )}
    </section>
  );
}
