// Decisions: what is deployed, and what was decided.

import { mayOpen } from "../../access/views.ts";
import { search } from "../../api/client.ts";
import type { View } from "../../app.tsx";
import { address } from "../../router.ts";
import { Export } from "../../ui/export.tsx";
import { List } from "../../ui/list.tsx";
import { Empty, Title } from "../../ui/parts.tsx";
import { State } from "../../ui/state.tsx";
import { Time } from "../../ui/time.tsx";
import { latestVersions, NameFilter } from "../latest-versions.tsx";
import { askedBy, type Definition, EVALUATED, type Evaluated, fields, newest } from "./data.ts";
import { Decision } from "./decision.tsx";

const Decisions: View = ({ place }) => {
  const id = place.path[1];
  if (id) return <Decision key={id} id={id} query={place.query} />;
  const { list } = latestVersions<Definition>(
    place.query,
    "/decision-definitions",
    "decisionDefinitionId",
  );
  return (
    <>
      <Title>Decisions</Title>
      <section class="panel" aria-labelledby="deployed">
        <header>
          <h2 id="deployed">Deployed</h2>
          <NameFilter query={place.query} />
        </header>
        <List<Definition>
          name="Decisions"
          {...list}
          itemKey={(item) => item.decisionDefinitionKey}
          columns={[
            {
              title: "Decision",
              field: "name",
              cell: (item) => (
                <a href={address(["decisions", item.decisionDefinitionId])}>
                  {item.name || item.decisionDefinitionId}
                </a>
              ),
            },
            {
              title: "ID",
              field: "decisionDefinitionId",
              cell: (item) => <code>{item.decisionDefinitionId}</code>,
            },
            { title: "DRD", isMinor: true, cell: (item) => item.decisionRequirementsName },
            { title: "Version", width: "90px", isNumber: true, cell: (item) => item.version },
          ]}
          empty={
            <Empty
              title={
                place.query.has("q")
                  ? "No decision matches the filter."
                  : "No decision is deployed."
              }
            >
              {mayOpen("deploy") && <a href="/deploy">Deploy a DMN file</a>}
            </Empty>
          }
        />
      </section>
      <EvaluatedList filter={{}} />
    </>
  );
};

/** A panel with the evaluations that a filter finds, the newest first. */
export function EvaluatedList({
  filter,
  open,
}: {
  filter: Record<string, unknown>;
  open?: string;
}) {
  const isOfOne = "decisionDefinitionId" in filter;
  return (
    <section class="panel" aria-labelledby="decided">
      <header>
        <h2 id="decided">Recent evaluations</h2>
        <div class="actions">
          <Export<Evaluated>
            name="decisions"
            path={EVALUATED}
            query={() => newest(filter)}
            fields={fields}
          />
        </div>
      </header>
      <List<Evaluated>
        name="Evaluated decisions"
        inputs={[filter, open]}
        load={(page, signal) => search(EVALUATED, { ...newest(filter), page }, signal)}
        itemKey={(item) => item.decisionEvaluationInstanceKey}
        columns={[
          {
            title: "Evaluated",
            width: "140px",
            cell: (item) => (
              <a
                href={address(["decisions", item.decisionDefinitionId], {
                  evaluated: item.decisionEvaluationInstanceKey,
                })}
                aria-current={item.decisionEvaluationInstanceKey === open ? "true" : undefined}
              >
                <Time at={item.evaluationDate} />
              </a>
            ),
          },
          ...(isOfOne
            ? []
            : [
                {
                  title: "Decision",
                  cell: (item: Evaluated) =>
                    item.decisionDefinitionName || item.decisionDefinitionId,
                },
              ]),
          { title: "Result", cell: (item) => <Result {...item} /> },
          {
            title: "Instance",
            width: "180px",
            cell: (item) =>
              askedBy(item) ? (
                <a class="key" href={`/instances/${item.processInstanceKey}`}>
                  {item.processInstanceKey}
                </a>
              ) : (
                <span class="muted">Standalone</span>
              ),
          },
        ]}
        empty={<Empty title="No evaluations yet" />}
      />
    </section>
  );
}

function Result({ result, evaluationFailure }: Evaluated) {
  if (evaluationFailure) return <State kind="stuck">{evaluationFailure}</State>;
  return <code title={result}>{result}</code>;
}

export const decisionViews = { decisions: Decisions };
