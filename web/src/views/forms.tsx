// Deployed forms: their list, and a preview of each version.

import { useMemo, useRef } from "preact/hooks";
import { may } from "../access/rights.ts";
import { mayOpen } from "../access/views.ts";
import type { Page } from "../api/client.ts";
import type { View } from "../app.tsx";
import { containing, type Filter } from "../criteria.ts";
import { searchUpTo } from "../form/sources.ts";
import { useLoaded } from "../live.ts";
import { address, refine } from "../router.ts";
import { Filtered } from "../ui/criteria.tsx";
import { Form, type Values } from "../ui/form.tsx";
import { List } from "../ui/list.tsx";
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
async function latestForms(filter: Filter, signal: AbortSignal): Promise<Page<Deployed>> {
  const query = { filter: { ...filter, isLatestVersion: true } };
  const { items, page } = await searchUpTo<Deployed>("/forms/search", query, Infinity, signal);
  items.sort((one, other) => one.formId.localeCompare(other.formId));
  return { items, page: { ...page, endCursor: null } };
}

const Forms: View = ({ place: { path, query } }) => {
  if (path[1]) return <OneForm key={path[1]} id={path[1]} version={query.get("version")} />;
  return (
    <>
      <Title actions={<DeployButton />}>Forms</Title>
      <section class="panel">
        <Filtered criteria={criteria}>
          {(filter, isFiltered) => (
            <List<Deployed>
              name="Forms"
              inputs={[filter]}
              refresh={REFRESH}
              load={(_, signal) => latestForms(filter, signal)}
              itemKey={(item) => item.formKey}
              columns={[
                { title: "Form", cell: link },
                { title: "Key", width: "180px", cell: (item) => <code>{item.formKey}</code> },
                { title: "Version", width: "90px", isNumber: true, cell: (item) => item.version },
              ]}
              brief={(item) => [link(item), null, item.formKey, `Version ${item.version}`]}
              empty={
                <Empty title={isFiltered ? "No form matches the filter." : "No form is deployed."}>
                  {mayOpen("deploy") && <a href="/deploy">Deploy a form</a>}
                </Empty>
              }
            />
          )}
        </Filtered>
      </section>
    </>
  );
};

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
