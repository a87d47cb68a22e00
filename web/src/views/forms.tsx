// Deployed forms: their list, and a preview of each version.

import { useMemo, useRef } from "preact/hooks";
import { may } from "../access/rights.ts";
import { mayOpen } from "../access/views.ts";
import type { Page, Search } from "../api/client.ts";
import type { View } from "../app.tsx";
import { containing } from "../criteria.ts";
import { searchUpTo } from "../form/sources.ts";
import { useLoaded } from "../live.ts";
import { address, refine } from "../router.ts";
import { useCriteria } from "../ui/criteria.tsx";
import { Form, type Values } from "../ui/form.tsx";
import { type ListColumn, Listing } from "../ui/listing.tsx";
import { Empty, Failure, LongText, Title } from "../ui/parts.tsx";
import { DeleteVersion } from "./deletion.tsx";
import { DeployButton } from "./deploy/button.tsx";
import { Download } from "./download.tsx";

interface Deployed {
  formKey: string;
  formId: string;
  version: number;
  schema: string;
}

const criteria = [containing("q", "Form ID", "formId")];
const link = ({ formId }: Deployed) => <a href={address(["forms", formId])}>{formId}</a>;

/** Each form comes with its whole schema, so the list is refreshed rarely. */
const REFRESH = { pause: 10_000 };

/** In alphabetical order, whatever the letter case. */
async function latestForms({ filter }: Search, signal: AbortSignal): Promise<Page<Deployed>> {
  const query = { filter: { ...filter, isLatestVersion: true } };
  const { items, page } = await searchUpTo<Deployed>("/forms/search", query, Infinity, signal);
  items.sort((one, other) => one.formId.localeCompare(other.formId));
  return { items, page: { ...page, endCursor: null } };
}

const columns: ListColumn<Deployed>[] = [
  { title: "Form", cell: link, value: (item) => item.formId },
  {
    title: "Key",
    width: "180px",
    cell: (item) => <code>{item.formKey}</code>,
    value: (item) => item.formKey,
  },
  {
    title: "Version",
    width: "90px",
    isNumber: true,
    cell: (item) => item.version,
    value: (item) => item.version,
  },
];

const Forms: View = ({ place: { path, query } }) =>
  path[1] ? <OneForm key={path[1]} id={path[1]} version={query.get("version")} /> : <All />;

function All() {
  const filters = useCriteria(criteria);
  return (
    <>
      <Title actions={<DeployButton />}>Forms</Title>
      <Listing<Deployed>
        noun="forms"
        filters={filters}
        source={latestForms}
        query={{ filter: filters.filter }}
        refresh={REFRESH}
        itemKey={(item) => item.formKey}
        columns={columns}
        brief={(item) => [link(item), null, item.formKey, `Version ${item.version}`]}
        empty="No form is deployed yet."
        hint={mayOpen("deploy") && <a href="/deploy">Deploy a form</a>}
      />
    </>
  );
}

function OneForm({ id, version }: { id: string; version: string | null }) {
  // Not live: each version comes with its whole schema.
  const { data, error } = useLoaded(
    (signal) =>
      searchUpTo<Deployed>(
        "/forms/search",
        { filter: { formId: id }, sort: [{ field: "version", order: "DESC" }] },
        Infinity,
        signal,
      ),
    [id],
    { live: false },
  );
  const shown = data?.items.find((one) => !version || String(one.version) === version);
  const actions = shown && (
    <>
      <label class="inline">
        <span class="hidden">Version</span>
        <select
          value={shown.version}
          onChange={(event) => refine({ version: event.currentTarget.value })}
        >
          {data?.items.map((one) => (
            <option key={one.formKey} value={one.version}>
              Version {one.version}
            </option>
          ))}
        </select>
      </label>
      <Download name={id} extension="form" text={shown.schema} />
      {may("RESOURCE", "DELETE_FORM", id) && (
        <DeleteVersion
          resource={shown.formKey}
          name={`version ${shown.version} of ${id}`}
          list="/forms"
        >
          A new user task raises an incident if it finds no version of its form.
        </DeleteVersion>
      )}
    </>
  );
  return (
    <>
      <Title trail={<a href="/forms">Forms</a>} actions={actions}>
        {id}
      </Title>
      <Failure error={error} />
      {!data && !error && <p class="muted">Loading…</p>}
      {data && !shown && (
        <Empty title={version ? `There is no version ${version}.` : "This form is not deployed."} />
      )}
      {shown && <Preview key={shown.formKey} text={shown.schema} />}
    </>
  );
}

function Preview({ text }: { text: string }) {
  const values = useRef<Values>(async () => undefined);
  const schema = useMemo<unknown>(() => JSON.parse(text.trim()), [text]);
  return (
    <>
      <section class="panel" aria-labelledby="preview">
        <header>
          <h2 id="preview">Preview</h2>
          <span class="muted">Input is not saved.</span>
        </header>
        <div class="inside work">
          <Form schema={schema} data={{}} values={values} submit={() => values.current()} />
        </div>
      </section>
      <details class="panel source">
        <summary>JSON</summary>
        <div class="inside">
          <LongText text={text} />
        </div>
      </details>
    </>
  );
}

export const formsView = { forms: Forms };
