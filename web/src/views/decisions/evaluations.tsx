// The evaluations of one decision or of all, the newest first.

import { search } from "../../api/client.ts";
import { containing, type Filter, oneOf, period } from "../../criteria.ts";
import { address } from "../../router.ts";
import { InstanceLink } from "../../ui/cells.tsx";
import { Filtered } from "../../ui/criteria.tsx";
import { Export } from "../../ui/export.tsx";
import { List } from "../../ui/list.tsx";
import { Empty } from "../../ui/parts.tsx";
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
  const searchOf = (filter: Filter) =>
    newest({ ...filter, ...(decision && { decisionDefinitionId: decision }) });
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
    <section class="panel" aria-label="Recent evaluations">
      {decision && (
        <header>
          <h2>Recent evaluations</h2>
        </header>
      )}
      <Filtered
        criteria={criteria}
        others={decision ? ["version", "evaluated"] : ["tab"]}
        actions={(filter) => (
          <Export<Evaluated>
            name="decisions"
            path={EVALUATED}
            query={() => searchOf(filter)}
            fields={fields}
          />
        )}
      >
        {(filter, isFiltered) => (
          <List<Evaluated>
            name="Evaluated decisions"
            inputs={[filter, decision]}
            load={(page, signal) => search(EVALUATED, { ...searchOf(filter), page }, signal)}
            itemKey={(item) => item.decisionEvaluationInstanceKey}
            columns={[
              { title: "Evaluated", width: "140px", cell: link },
              ...(decision ? [] : [{ title: "Decision", width: "25%", cell: nameOf }]),
              { title: "Result", cell: resultOf },
              { title: "Instance", width: "164px", cell: instanceOf },
            ]}
            brief={(item) => [resultOf(item), link(item), nameOf(item), instanceOf(item)]}
            empty={
              <Empty
                title={isFiltered ? "No evaluation matches the filter." : "No evaluations yet"}
              />
            }
          />
        )}
      </Filtered>
    </section>
  );
}
