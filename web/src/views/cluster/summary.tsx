// The verdict at the top of Cluster and Backups, and the brokers.

import { may } from "../../access/rights.ts";
import { call } from "../../api/client.ts";
import { useLoaded } from "../../live.ts";
import { Command } from "../../ui/command.tsx";
import { Loading } from "../../ui/parts.tsx";
import { State } from "../../ui/state.tsx";
import type { Exporter } from "../exporters.tsx";
import type { Broker } from "./health.ts";
import { loadState } from "./state.ts";

/** Milliseconds between two looks: a broker that goes away writes no record. */
const EVERY = 5000;

/** The answer of `GET /v2/verdict`. */
interface Verdict {
  serves: boolean;
  canLoseBroker: boolean | null;
  totalLossCost: string;
  cause: string | null;
  command: string | null;
}

/** The verdict. After a failed request, nothing old is claimed. */
export function useVerdict() {
  const { data, error, reload } = useLoaded(
    (signal) => call<Verdict>("GET", "/verdict", { signal }),
    [],
    { live: false, every: EVERY },
  );
  return { verdict: error ? undefined : data, error, reload };
}

/** The brokers and their layout. After a failed request, nothing old is claimed. */
export function useCluster() {
  const isPermitted = may("SYSTEM", "READ", "*");
  const { data, error, reload } = useLoaded(
    async (signal) => {
      const [reports, state] = await Promise.all([
        isPermitted
          ? call<{ items: Broker[]; exporters?: Exporter[] }>("GET", "/brokers", { signal })
          : undefined,
        isPermitted ? loadState(signal) : undefined,
      ]);
      return { brokers: reports?.items, exporters: reports?.exporters, state };
    },
    [isPermitted],
    { pause: 1000, every: EVERY },
  );
  return { ...(error ? undefined : data), error, reload };
}

export function Summary(props: { verdict: Verdict | undefined; error: Error | undefined }) {
  if (props.error) return null;
  if (!props.verdict) {
    return (
      <div class="panel">
        <Loading what="the verdict" />
      </div>
    );
  }
  const { serves, canLoseBroker, totalLossCost, cause, command } = props.verdict;
  return (
    <section class="panel verdict" aria-label="Verdict">
      <p>
        <State kind={serves ? "done" : "stuck"}>{serves ? "Serves" : "Does not serve"}</State>
        {canLoseBroker === null ? (
          <State kind="ended">Fault tolerance unknown</State>
        ) : (
          <State kind={canLoseBroker ? "done" : "waiting"}>
            {canLoseBroker ? "Can" : "Cannot"} lose a broker
          </State>
        )}
        <strong>A total loss now would cost {totalLossCost}.</strong>
      </p>
      {cause && command && (
        <dl class="facts">
          <dt>Cause</dt>
          <dd>{cause}</dd>
          <dt>Run</dt>
          <dd>
            <Command text={command} />
          </dd>
        </dl>
      )}
    </section>
  );
}
