// Incidents by cause: a repair begins with what is behind them.

import { useMemo, useState } from "preact/hooks";
import type { View } from "../../app.tsx";
import { useLoaded } from "../../live.ts";
import type { Field } from "../../table.ts";
import { Export } from "../../ui/export.tsx";
import { Filter, Refused } from "../../ui/filter.tsx";
import { HiddenVariables } from "../../ui/hidden-variables.tsx";
import { counted, Empty, Failure, Title } from "../../ui/parts.tsx";
import { faultIn, incidentFilter, incidentWords, wordsOf } from "../../words.ts";
import { IncidentChart } from "../charts/incidents.tsx";
import { useDefinitions } from "../definitions.ts";
import { Causes } from "./causes.tsx";
import { causes, typeInWords } from "./data.ts";

/** Causes that are loaded at once. */
const PAGE = 50;

interface Incident {
  incidentKey: string;
  errorType: string;
  errorMessage: string;
  creationTime: string;
  elementId: string;
  processDefinitionId: string;
  processInstanceKey: string;
}

const fields: Field<Incident>[] = [
  { title: "Message", value: (item) => item.errorMessage },
  { title: "Type", value: (item) => typeInWords(item.errorType) },
  { title: "Process", value: (item) => item.processDefinitionId },
  { title: "Element", value: (item) => item.elementId },
  { title: "Instance", value: (item) => item.processInstanceKey },
  { title: "Created", value: (item) => item.creationTime, isTime: true },
  { title: "Incident", value: (item) => item.incidentKey },
];

const Incidents: View = ({ place }) => {
  const words = wordsOf(place.query, incidentWords);
  const known = useDefinitions(words);
  const [limit, setLimit] = useState(PAGE);
  // An age such as 2h means the same moment for the list, its export and a repair.
  const now = useMemo(() => new Date(), [JSON.stringify(words)]);
  const { data, error } = useLoaded(
    (signal) => causes(incidentFilter(words, now), limit, signal),
    [words, limit],
  );
  const total = data?.page.totalItems ?? 0;
  const fault = faultIn(place.query, incidentWords);
  if (fault)
    return <Refused name="Incidents" fault={fault} meanings={incidentWords} known={known} />;
  return (
    <>
      <Title
        name="Incidents"
        actions={
          <Export<Incident>
            name="incidents"
            path="/incidents"
            query={() => ({
              filter: incidentFilter(words, now),
              sort: [{ field: "creationTime", order: "DESC" }],
            })}
            fields={fields}
          />
        }
      >
        Incidents {total > 0 && <small class="total">{counted(total, "cause")}</small>}
      </Title>
      <section class="panel">
        <header>
          <Filter meanings={incidentWords} known={known} example="order or element:collect-money" />
        </header>
        <HiddenVariables words={words} />
        <Failure error={error} />
        {data?.isMergeIncomplete && (
          <p class="inside muted">
            There are too many causes to merge all similar ones. Narrow the filter.
          </p>
        )}
        {data && total > 0 && <Causes items={data.items} words={words} now={now} />}
        {data && total === 0 && (
          <Empty
            title={words.length > 0 ? "No incidents match this filter." : "No open incidents."}
          >
            {words.length > 0 && "Remove or change a condition."}
          </Empty>
        )}
        {data && data.items.length < total && (
          <p class="more">
            <button type="button" onClick={() => setLimit(limit * 4)}>
              Show more
            </button>
          </p>
        )}
      </section>
      <IncidentChart title="Open incidents by creation time" filter={incidentFilter(words, now)} />
    </>
  );
};

export const incidentViews = { incidents: Incidents };
