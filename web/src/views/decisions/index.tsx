// Decisions: what is deployed, and what was decided.

import { mayOpen } from "../../access/views.ts";
import type { View } from "../../app.tsx";
import { address } from "../../router.ts";
import { textColumn } from "../../ui/cells.tsx";
import { type ListColumn, Listing } from "../../ui/listing.tsx";
import { Title } from "../../ui/parts.tsx";
import { DeployButton } from "../deploy/button.tsx";
import { useLatestVersions } from "../latest-versions.tsx";
import type { Definition } from "./data.ts";
import { Decision } from "./decision.tsx";
import { Evaluations } from "./evaluations.tsx";

const Decisions: View = ({ place: { path, query } }) => {
  const id = path[1];
  if (id) return <Decision key={id} id={id} query={query} />;
  const isEvaluations = query.get("tab") === "evaluations";
  return (
    <>
      {isEvaluations ? (
        <Title>Evaluations</Title>
      ) : (
        <Title actions={<DeployButton />}>Decisions</Title>
      )}
      {isEvaluations ? <Evaluations query={query} /> : <Deployed query={query} />}
    </>
  );
};

const nameOf = (item: Definition) => item.name || item.decisionDefinitionId;

const columns: ListColumn<Definition>[] = [
  {
    title: "Decision",
    field: "name",
    cell: (item) => <a href={address(["decisions", item.decisionDefinitionId])}>{nameOf(item)}</a>,
    value: nameOf,
  },
  {
    title: "ID",
    field: "decisionDefinitionId",
    cell: (item) => <code>{item.decisionDefinitionId}</code>,
    value: (item) => item.decisionDefinitionId,
  },
  { ...textColumn("DRD", (item: Definition) => item.decisionRequirementsName), isMinor: true },
  {
    title: "Version",
    width: "90px",
    isNumber: true,
    cell: (item) => item.version,
    value: (item) => item.version,
  },
];

function Deployed({ query }: { query: URLSearchParams }) {
  const list = useLatestVersions<Definition>(
    query,
    "/decision-definitions",
    "decisionDefinitionId",
  );
  return (
    <Listing<Definition>
      noun="decisions"
      {...list}
      itemKey={(item) => item.decisionDefinitionKey}
      columns={columns}
      empty="No decision is deployed yet."
      hint={mayOpen("deploy") && <a href="/deploy">Deploy a DMN file</a>}
    />
  );
}

export const decisionViews = { decisions: Decisions };
