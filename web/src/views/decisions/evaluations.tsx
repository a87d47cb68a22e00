// The evaluations of one decision or of all, the newest first.

import { containing, oneOf, period } from "../../criteria.ts";
import { address } from "../../router.ts";
import { InstanceLink } from "../../ui/cells.tsx";
import { useCriteria } from "../../ui/criteria.tsx";
import { Listing } from "../../ui/listing.tsx";
import { State } from "../../ui/state.tsx";
import { Time } from "../../ui/time.tsx";
import { askedBy, EVALUATED, type Evaluated, fields, newest } from "./data.ts";

const criteria = [
  containing("result", "Result", "result"),
  oneOf("state", "State", "state", ["EVALUATED", "FAILED"]),
  containing("failure", "Failure", "evaluationFailure"),
  ...period("Evaluated", "evaluationDate"),
];

const nameOf = (item: Evaluated) => item.decisionDefinitionName || item.decisionDefinitionId;

const resultOf = ({ result, evaluationFailure: failure }: Evaluated) =>
  failure ? (
    <span title={failure}>
      <State kind="stuck">Failed</State> {failure}
    </span>
  ) : (
    <code title={result}>{result}</code>
  );

const instanceOf = (item: Evaluated) =>
  askedBy(item) ? (
    <InstanceLink of={item.processInstanceKey} />
  ) : (
    <span class="muted">Standalone</span>
  );

export function Evaluations({ decision, query }: { decision?: string; query: URLSearchParams }) {
  const filters = useCriteria(criteria, decision ? ["version", "evaluated"] : ["tab"]);
  const link = ({ decisionEvaluationInstanceKey: evaluated, ...item }: Evaluated) => (
    <a
      href={address(["decisions", item.decisionDefinitionId], {
        ...Object.fromEntries(query),
        tab: undefined,
        evaluated,
      })}
      aria-current={evaluated === query.get("evaluated") ? "true" : undefined}
    >
      <Time at={item.evaluationDate} />
    </a>
  );
  return (
    <Listing<Evaluated>
      noun="evaluations"
      heading={decision && "Recent evaluations"}
      filters={filters}
      source={EVALUATED}
      query={newest({ ...filters.filter, ...(decision && { decisionDefinitionId: decision }) })}
      itemKey={(item) => item.decisionEvaluationInstanceKey}
      columns={[
        { title: "Evaluated", width: "140px", cell: link },
        ...(decision ? [] : [{ title: "Decision", width: "25%", cell: nameOf }]),
        { title: "Result", cell: resultOf },
        { title: "Instance", width: "164px", cell: instanceOf },
      ]}
      fields={fields}
      brief={(item) => [resultOf(item), link(item), nameOf(item), instanceOf(item)]}
    />
  );
}
