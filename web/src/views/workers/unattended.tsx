// Names the job types that no worker takes.

import { isReadOnly } from "../../access/rights.ts";
import { isUnavailable } from "../../api/client.ts";
import { useLoaded } from "../../live.ts";
import { Failure, number } from "../../ui/parts.tsx";
import { jobTypes, pageOf, REFRESH } from "./data.ts";

const NAMED = 5;

export function UnattendedJobTypes() {
  // The default order begins with them.
  const { data, error } = useLoaded(
    (signal) => jobTypes({ page: { limit: NAMED + 1 } }, signal),
    [],
    REFRESH,
  );
  // No worker is expected at a standby.
  if (isReadOnly() || isUnavailable(error)) return null;
  const types = data?.items.filter((one) => one.isUnattended) ?? [];
  if (error || types.length === 0) return <Failure error={error} />;
  return (
    <section class="notice unattended" aria-label="Jobs without a worker">
      <strong>No worker takes these jobs:</strong>
      {types.slice(0, NAMED).map(({ jobType, waiting }) => (
        <p key={jobType}>
          <a href={pageOf(jobType)}>{jobType}</a> ({number(waiting)})
        </p>
      ))}
      {types.length > NAMED && (
        <p>
          <a href="/workers">and more</a>
        </p>
      )}
      {data?.warnings.map((warning) => (
        <p key={warning}>{warning}</p>
      ))}
    </section>
  );
}
