// Cluster variables: the global ones, and those of the selected tenant.

import { useState } from "preact/hooks";
import { may } from "../access/rights.ts";
import { selectedTenant } from "../access/tenant.ts";
import { call } from "../api/client.ts";
import type { View } from "../app.tsx";
import { containing } from "../criteria.ts";
import { read, write } from "../json.ts";
import { useLoaded } from "../live.ts";
import { useCriteria } from "../ui/criteria.tsx";
import { Listing } from "../ui/listing.tsx";
import { Dialog, Failure, LongText, Title } from "../ui/parts.tsx";
import { Input, Select } from "./identity/parts.tsx";

interface Variable {
  name: string;
  value: string;
  tenantId: string | null;
  isHidden?: boolean | null;
}

const PATH = "/cluster-variables";
const criteria = [containing("q", "Name", "name")];

const scopePath = (tenant: string | null) =>
  tenant ? `${PATH}/tenants/${encodeURIComponent(tenant)}` : `${PATH}/global`;
const pathOf = (one: Variable) => `${scopePath(one.tenantId)}/${encodeURIComponent(one.name)}`;
const scopeOf = ({ tenantId }: Variable) => (tenantId ? `Tenant ${tenantId}` : "Global");
const shownValue = (one: Variable) =>
  one.isHidden ? <span class="muted">Hidden</span> : <code>{one.value}</code>;

const ClusterVariables: View = () => {
  const [dialog, setDialog] = useState<{ create?: true; open?: Variable; remove?: Variable }>({});
  const close = () => setDialog({});
  const filters = useCriteria(criteria);
  const tenantId = selectedTenant();
  const scope = tenantId && { $or: [{ scope: "GLOBAL" }, { tenantId }] };
  const name = (one: Variable) => (
    <button type="button" class="plain" onClick={() => setDialog({ open: one })}>
      {one.name}
    </button>
  );
  const deletion = (one: Variable) =>
    may("CLUSTER_VARIABLE", "DELETE", one.name) && (
      <button
        type="button"
        class="plain"
        aria-label={`Delete ${one.name}`}
        onClick={() => setDialog({ remove: one })}
      >
        Delete
      </button>
    );
  const creation = may("CLUSTER_VARIABLE", "CREATE") && (
    <button type="button" class="primary" onClick={() => setDialog({ create: true })}>
      Create variable
    </button>
  );
  return (
    <>
      <Title actions={creation}>Cluster variables</Title>
      <Listing<Variable>
        noun="cluster variables"
        filters={filters}
        source={PATH}
        exportSource={(body, signal) =>
          call("POST", `${PATH}/search?truncateValues=false`, { body, signal })
        }
        query={{ filter: { ...filters.filter, ...scope }, sort: [{ field: "name" }] }}
        itemKey={pathOf}
        columns={[
          { title: "Name", width: "25%", cell: name, value: (one) => one.name },
          { title: "Value", cell: shownValue, value: (one) => (one.isHidden ? null : one.value) },
          { title: "Scope", width: "160px", cell: scopeOf, value: scopeOf },
          { title: <span class="hidden">Actions</span>, width: "90px", cell: deletion },
        ]}
        brief={(one) => [name(one), deletion(one), shownValue(one), scopeOf(one)]}
      />
      <p class="muted">
        Expressions read them as <code>camunda.vars.env.NAME</code>.
      </p>
      {dialog.create && <Create close={close} />}
      {dialog.open && <Edit variable={dialog.open} close={close} />}
      {dialog.remove && <Delete variable={dialog.remove} close={close} />}
    </>
  );
};

function parseValue(text: string): unknown {
  try {
    return read(text);
  } catch (error) {
    throw new Error(`The value is not JSON; text needs double quotes. ${(error as Error).message}`);
  }
}

function ValueField({ text, change }: { text: string; change: (text: string) => void }) {
  return (
    <label class="field">
      Value, as JSON
      <textarea
        value={text}
        rows={Math.min(16, text.split("\n").length + 1)}
        required
        spellcheck={false}
        autocapitalize="off"
        onInput={(event) => change(event.currentTarget.value)}
      />
    </label>
  );
}

function Create({ close }: { close: () => void }) {
  const tenant = selectedTenant();
  const [name, setName] = useState("");
  const [scope, setScope] = useState(tenant ?? "");
  const [text, setText] = useState("");
  const submit = () =>
    call<void>("POST", scopePath(scope), { body: { name: name.trim(), value: parseValue(text) } });
  return (
    <Dialog title="Create a cluster variable" action="Create" submit={submit} close={close}>
      <Input label="Name" value={name} change={setName} isRequired />
      {tenant && (
        <Select
          label="Scope"
          value={scope}
          change={setScope}
          options={[
            [tenant, `Tenant ${tenant}`],
            ["", "Global (all tenants)"],
          ]}
        />
      )}
      <ValueField text={text} change={setText} />
    </Dialog>
  );
}

function Edit({ variable, close }: { variable: Variable; close: () => void }) {
  const path = pathOf(variable);
  // The list has only the beginning of a long value.
  const { data, error } = useLoaded((signal) => call<Variable>("GET", path, { signal }), [path], {
    live: false,
  });
  const [typed, setTyped] = useState<string>();
  const [newer, setNewer] = useState<string>();
  const text = typed ?? (data && !data.isHidden ? write(read(data.value), 2) : "");
  const mayEdit = may("CLUSTER_VARIABLE", "UPDATE", variable.name);
  const submit = async () => {
    const value = parseValue(text);
    const current = await call<Variable>("GET", path);
    if (current.value !== (newer ?? data?.value)) {
      setNewer(current.value);
      throw new Error("The variable has changed to the value above. Save again to overwrite it.");
    }
    await call("PUT", path, { body: { value } });
  };
  return (
    <Dialog
      title={`${variable.name} (${scopeOf(variable)})`}
      action="Save"
      isReady={typed !== undefined}
      {...(mayEdit && { submit })}
      close={close}
    >
      <Failure error={error} />
      {!data && !error && <p class="muted">Loading…</p>}
      {data?.isHidden && <p class="notice">The current value is hidden.</p>}
      {data && (mayEdit ? <ValueField text={text} change={setTyped} /> : <LongText text={text} />)}
      {newer && <LongText text={newer} />}
    </Dialog>
  );
}

function Delete({ variable, close }: { variable: Variable; close: () => void }) {
  return (
    <Dialog
      title={`Delete ${variable.name} (${scopeOf(variable)})?`}
      action="Delete variable"
      isDanger
      submit={() => call("DELETE", pathOf(variable))}
      close={close}
    >
      <p>Expressions can no longer read it, including those of running instances.</p>
    </Dialog>
  );
}

export const clusterVariablesView = { variables: ClusterVariables };
