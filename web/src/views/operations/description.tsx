// The filter of a batch operation, with the message of each incident cause in place of its number.

import { ANY_TENANT } from "../../access/tenant.ts";
import { useLoaded } from "../../live.ts";
import { headline } from "../../outcome.ts";
import { causes } from "../incidents/data.ts";
import type { Operation } from "./data.ts";
import { describeFilter } from "./filter.ts";

export function Description({ operation: { filter } }: { operation: Operation }) {
  const cause = filter?.incidentCause;
  const { data } = useLoaded(
    async (signal) => (cause ? causes({ ...ANY_TENANT, cause }, 10, signal) : undefined),
    [cause],
    { live: false },
  );
  // The number remains if its incidents have expired.
  const text = (data?.items ?? []).reduce(
    (all, { cause, message }) =>
      message ? all.replace(cause, () => `“${headline(message)}”`) : all,
    describeFilter(filter),
  );
  return (
    <span class="operation-filter" title={text}>
      {text}
    </span>
  );
}
