// Decisions: what is deployed, and what was decided.

import { mayOpen } from "../../access/views.ts";
import type { View } from "../../app.tsx";
import { address } from "../../router.ts";
import { List } from "../../ui/list.tsx";
import { Empty, Title } from "../../ui/parts.tsx";
import { DeployButton } from "../deploy/button.tsx";
import { latestVersions, NameFilter } from "../latest-versions.tsx";
import type { Definition } from "./data.ts";
import { Decision } from "./decision.tsx";
import { Evaluations } from "./evaluations.tsx";

const Decisions: View = ({ place: { path, query } }) => {
  const id = path[1];
  if (id) return <Decision key={id} id={id} query={query} />;
  const isEvaluations = query.get("tab") === "evaluations";
  return (
    <>
      {isEvaluations ? <Title>Evaluations</Title> : <Title actions={<DeployButton />}>Decisions</Title>}
      {isEvaluations ? <Evaluations query={query} /> : <Deployed query={query} />}
    </>
  );
};

function Deployed({ query }: { query: URLSearchParams }) {
  const { list } = latestVersions<Definition>(
    query,
    "/decision-definitions",
    "decisionDefinitionId",
  );
  return (
    <section class="panel" aria-label="Deployed">
      <header>
        <NameFilter query={query} />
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
            title={query.has("q") ? "No decision matches the filter." : "No decision is deployed."}
          >
            {mayOpen("deploy") && <a href="/deploy">Deploy a DMN file</a>}
          </Empty>
        }
      />
    </section>
  );
}

export const decisionViews = { decisions: Decisions };
