// The list, the page and the dialogs of users, groups, roles, tenants and mapping rules.

import { Fragment } from "preact";
import { useState } from "preact/hooks";
import { may, rights } from "../../access/rights.ts";
import { call, Problem } from "../../api/client.ts";
import { containing } from "../../criteria.ts";
import { useLoaded } from "../../live.ts";
import { address, go } from "../../router.ts";
import { textColumn } from "../../ui/cells.tsx";
import { useCriteria } from "../../ui/criteria.tsx";
import { Listing } from "../../ui/listing.tsx";
import { Dialog, Failure, Title } from "../../ui/parts.tsx";
import { Authorizations } from "./authorizations.tsx";
import {
  type Item,
  idOf,
  type Kind,
  labelOf,
  mayManage,
  owners,
  pageOf,
  pathOf,
  user,
} from "./kinds.ts";
import { Members, Memberships } from "./members.tsx";
import { Input, idContains, Reference } from "./parts.tsx";

export function Objects({ kind, query }: { kind: Kind; query: URLSearchParams }) {
  const [isCreating, setCreating] = useState(false);
  const filters = useCriteria([containing("q", kind.id.label, kind.id.name)]);
  const text = query.get("q")?.trim() ?? "";
  const creation = mayManage(kind, "CREATE", "*") && (
    <button type="button" class="primary" onClick={() => setCreating(true)}>
      Create {kind.noun}
    </button>
  );
  return (
    <>
      <Listing<Item>
        noun={`${kind.noun}s`}
        filters={filters}
        tools={creation}
        source={`/${kind.path}`}
        query={{ filter: idContains(kind, text), sort: [{ field: kind.id.name }] }}
        itemKey={(item) => idOf(kind, item)}
        columns={[
          {
            title: kind.id.label,
            cell: (item) => <Reference kind={kind} id={idOf(kind, item)} />,
            value: (item) => idOf(kind, item),
          },
          ...kind.fields.map(({ name, label }) => textColumn(label, (item: Item) => item[name])),
        ]}
      />
      {isCreating && <Edit kind={kind} close={() => setCreating(false)} />}
    </>
  );
}

export function OneObject({ kind, id }: { kind: Kind; id: string }) {
  const { data, error } = useLoaded(
    (signal) => call<Item>("GET", pathOf(kind, id), { signal }),
    [],
  );
  const [open, setOpen] = useState<"edit" | "delete">();
  const close = () => setOpen(undefined);
  const isBuiltIn = kind.builtIn?.includes(id);
  const isExternal = error instanceof Problem && error.status === 404 && kind === user;
  const readsGrants = may("AUTHORIZATION", "READ", "*");
  const list = address(["identity", kind.path]);
  const actions = (
    <>
      {kind === user && readsGrants && (
        <a class="button" href={address(["identity", "explain"], { caller: id })}>
          Check access
        </a>
      )}
      {data && !isBuiltIn && mayManage(kind, "UPDATE", id) && (
        <button type="button" onClick={() => setOpen("edit")}>
          Edit
        </button>
      )}
      {data && !isBuiltIn && mayManage(kind, "DELETE", id) && (
        <button type="button" class="danger" onClick={() => setOpen("delete")}>
          Delete
        </button>
      )}
    </>
  );
  return (
    <>
      <Title name={id} trail={<a href={list}>{labelOf(kind)}s</a>} actions={actions}>
        {id} {isBuiltIn && <small class="total">built in</small>}
      </Title>
      {isExternal ? (
        <p class="notice">
          The cluster stores no {kind.noun} with this ID. It may come from the configuration.
        </p>
      ) : (
        <Failure error={error} />
      )}
      {data && (
        <dl class="facts">
          {kind.fields.map(({ name, label }) => (
            <Fragment key={name}>
              <dt>{label}</dt>
              <dd>{data[name] || "–"}</dd>
            </Fragment>
          ))}
        </dl>
      )}
      {data && kind.members.length > 0 && <Members kind={kind} id={id} />}
      {(data || isExternal) && owners.includes(kind) && (
        <>
          {kind === user && readsGrants && <Memberships username={id} />}
          {readsGrants && <Authorizations owner={{ ownerType: kind.type, ownerId: id }} />}
        </>
      )}
      {open === "edit" && data && <Edit kind={kind} item={data} close={close} />}
      {open === "delete" && (
        <Dialog
          title={`Delete the ${kind.noun} ${id}?`}
          action={`Delete ${kind.noun}`}
          isDanger
          submit={() => call("DELETE", pathOf(kind, id)).then(() => go(list))}
          close={close}
        >
          <p>{kind.deletion}</p>
          {kind === user && id === rights().username && (
            <p class="notice">You are signed in as this user.</p>
          )}
        </Dialog>
      )}
    </>
  );
}

/** Changes `item`, or creates an object. */
function Edit({ kind, item, close }: { kind: Kind; item?: Item; close: () => void }) {
  const [typed, setTyped] = useState<Item>({});
  const values = { ...item, ...typed };
  const control = (name: string) => ({
    value: values[name] ?? "",
    change: (value: string) => setTyped((before) => ({ ...before, [name]: value })),
  });
  const fields = item ? kind.fields : [{ ...kind.id, isRequired: true }, ...kind.fields];
  const submit = async () => {
    const { password = "", repeated = "" } = typed;
    if (password !== repeated) throw new Error("The passwords do not match.");
    const body = {
      ...Object.fromEntries(fields.map(({ name }) => [name, values[name]?.trim() ?? ""])),
      ...(password && { password }),
    };
    if (item) return call<void>("PUT", pathOf(kind, idOf(kind, item)), { body });
    const id = idOf(kind, await call<Item>("POST", `/${kind.path}`, { body }));
    if (mayManage(kind, "READ", id)) go(pageOf(kind, id));
  };
  return (
    <Dialog
      title={item ? `Edit ${idOf(kind, item)}` : `Create ${kind.noun}`}
      action={item ? "Save" : "Create"}
      submit={submit}
      close={close}
    >
      {fields.map((field) => (
        <Input key={field.name} {...field} {...control(field.name)} />
      ))}
      {kind === user && (
        <>
          <Input
            label="Password"
            hint={item && "Leave it empty to keep the password. A new one signs the user out."}
            isPassword
            isRequired={!item}
            {...control("password")}
          />
          <Input label="Repeat password" isPassword isRequired={!item} {...control("repeated")} />
        </>
      )}
    </Dialog>
  );
}
