// Incidents by cause: a repair begins with what is behind them.

import { useMemo, useState } from "preact/hooks";
import { type Search, search } from "../../api/client.ts";
import type { View } from "../../app.tsx";
import { useLoaded } from "../../live.ts";
import type { Field } from "../../table.ts";
import { wordFilters } from "../../ui/filter.tsx";
import { HiddenVariables } from "../../ui/hidden-variables.tsx";
import { ListPanel, ListStatus } from "../../ui/listing.tsx";
import { counted, Title } from "../../ui/parts.tsx";
import { incidentFilter, incidentWords, wordsOf } from "../../words.ts";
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
  const example = "order or element:collect-money";
  const filters = wordFilters(place, { meanings: incidentWords, known, example });
  const list = { noun: "incidents", filters, empty: "No open incidents." };
  const filter = incidentFilter(words, now);
  const query: Search = { filter, sort: [{ field: "creationTime", order: "DESC" }] };
  return (
    <>
      <Title name="Incidents">
        Incidents{" "}
        {total > 0 && !filters.fault && <small class="total">{counted(total, "cause")}</small>}
      </Title>
      <ListPanel<Incident>
        {...list}
        exported={{
          query,
          fields,
          load: (page, signal) => search("/incidents", { ...query, page }, signal),
        }}
      >
        <HiddenVariables words={words} />
        <ListStatus {...list} count={data && total} error={error} />
        {data?.isMergeIncomplete && (
          <p class="inside muted">
            There are too many causes to merge all similar ones. Narrow the filter.
          </p>
        )}
        {data && total > 0 && <Causes items={data.items} words={words} now={now} />}
        {data && data.items.length < total && (
          <p class="more">
            <button type="button" onClick={() => setLimit(limit * 4)}>
              Show more
            </button>
          </p>
        )}
      </ListPanel>
      {!filters.fault && <IncidentChart title="Open incidents by creation time" filter={filter} />}
    </>
  );
};

export const incidentViews = { incidents: Incidents };
