// Lists, creates, changes and deletes authorizations.

import { useState } from "preact/hooks";
import { may } from "../../access/rights.ts";
import { call, search } from "../../api/client.ts";
import { refine } from "../../router.ts";
import { type Column, List } from "../../ui/list.tsx";
import { Dialog, Empty } from "../../ui/parts.tsx";
import { kindOf, owners, role, user } from "./kinds.ts";
import { IdInput, optionsOf, Reference, Select } from "./parts.tsx";
import {
  permissionsOf,
  properties,
  ResourceInput,
  resourceOf,
  resourceTypes,
} from "./resources.tsx";

const PATH = "/authorizations";

interface Owner {
  ownerType: string;
  ownerId: string;
}

export interface Authorization extends Owner {
  authorizationKey?: string;
  resourceType: string;
  resourceId?: string | null;
  resourcePropertyName?: string | null;
  permissionTypes: string[];
}

const isBuiltIn = (owner?: Owner) =>
  owner?.ownerType === "ROLE" && !!role.builtIn?.includes(owner.ownerId);

const blank: Authorization = {
  ownerType: "USER",
  ownerId: "",
  resourceType: "PROCESS_DEFINITION",
  permissionTypes: [],
};

const ownerColumn: Column<Authorization> = {
  title: "Owner",
  width: "20%",
  cell: ({ ownerType, ownerId }) => (
    <>
      <span class="muted">{kindOf(ownerType)?.noun}</span>{" "}
      <Reference kind={kindOf(ownerType)} id={ownerId} />
    </>
  ),
};

/** The authorizations of one owner, or those that the query of the URL selects. */
export function Authorizations({ owner, query }: { owner?: Owner; query?: URLSearchParams }) {
  const [open, setOpen] = useState<{ action: "edit" | "delete" | "show"; item: Authorization }>();
  const close = () => setOpen(undefined);
  const ownerId = query?.get("owner") ?? "";
  const resourceType = query?.get("type") ?? "";
  const filter = { ...(ownerId && { ownerId }), ...(resourceType && { resourceType }), ...owner };
  const button = (action: "edit" | "delete" | "show", item: Authorization, label: string) => (
    <button type="button" class="plain" onClick={() => setOpen({ action, item })}>
      {label}
    </button>
  );
  const mayChange = (action: "UPDATE" | "DELETE", item: Authorization) =>
    !isBuiltIn(item) && may("AUTHORIZATION", action, item.authorizationKey);
  const columns: Column<Authorization>[] = [
    ...(owner ? [] : [ownerColumn]),
    { title: "Resource type", width: "22%", cell: (item) => <code>{item.resourceType}</code> },
    { title: "Resource", width: "20%", cell: resourceOf },
    { title: "Permissions", cell: (item) => <code>{item.permissionTypes.join(", ")}</code> },
    {
      title: <span class="hidden">Actions</span>,
      width: "140px",
      isNumber: true,
      cell: (item) => (
        <>
          {mayChange("UPDATE", item) ? button("edit", item, "Edit") : button("show", item, "Show")}
          {mayChange("DELETE", item) && button("delete", item, "Revoke")}
        </>
      ),
    },
  ];
  return (
    <section class="panel identity" aria-label="Authorizations">
      <header>
        {owner ? (
          <h2>Authorizations</h2>
        ) : (
          <Filters ownerId={ownerId} resourceType={resourceType} />
        )}
        {may("AUTHORIZATION", "CREATE", "*") && !isBuiltIn(owner) && (
          <button
            type="button"
            class={owner ? undefined : "primary"}
            onClick={() => setOpen({ action: "edit", item: { ...blank, ...filter } })}
          >
            Create authorization
          </button>
        )}
      </header>
      <List<Authorization>
        name="Authorizations"
        inputs={[filter]}
        load={(page, signal) => search(PATH, { filter, page }, signal)}
        itemKey={(item) => item.authorizationKey ?? ""}
        columns={columns}
        empty={
          <Empty
            title={owner ? "No direct authorizations." : "No authorizations match this filter."}
          />
        }
      />
      {open?.action === "edit" && <Edit item={open.item} hasOwner={!!owner} close={close} />}
      {open?.action === "show" && (
        <Dialog title="Authorization" close={close}>
          <Facts {...open.item} />
        </Dialog>
      )}
      {open?.action === "delete" && (
        <Dialog
          title="Revoke this authorization?"
          action="Revoke"
          isDanger
          submit={() => call("DELETE", `${PATH}/${open.item.authorizationKey}`)}
          close={close}
        >
          <Facts {...open.item} />
        </Dialog>
      )}
    </section>
  );
}

function Filters({ ownerId, resourceType }: { ownerId: string; resourceType: string }) {
  return (
    <>
      <input
        type="search"
        aria-label="Owner ID"
        placeholder="Owner ID"
        value={ownerId}
        onInput={(event) => refine({ owner: event.currentTarget.value })}
      />
      <select
        aria-label="Filter by resource type"
        value={resourceType}
        onChange={(event) => refine({ type: event.currentTarget.value })}
      >
        <option value="">All resource types</option>
        {resourceTypes().map((type) => (
          <option key={type}>{type}</option>
        ))}
      </select>
    </>
  );
}

function Facts(item: Authorization) {
  return (
    <dl class="facts">
      <dt>Owner</dt>
      <dd>
        {kindOf(item.ownerType)?.noun} {item.ownerId}
      </dd>
      <dt>Resource type</dt>
      <dd>
        <code>{item.resourceType}</code>
      </dd>
      <dt>Resource</dt>
      <dd>{resourceOf(item)}</dd>
      <dt>Permissions</dt>
      <dd>
        <code>{item.permissionTypes.join(", ")}</code>
      </dd>
    </dl>
  );
}

function Edit({
  item,
  hasOwner,
  close,
}: {
  item: Authorization;
  hasOwner: boolean;
  close: () => void;
}) {
  const [edited, setEdited] = useState(item);
  const change = (some: Partial<Authorization>) => setEdited((before) => ({ ...before, ...some }));
  const {
    authorizationKey: key,
    ownerType,
    ownerId,
    resourceType,
    resourceId,
    resourcePropertyName,
    permissionTypes,
  } = edited;
  const toggle = (permission: string) =>
    change({
      permissionTypes: permissionTypes.includes(permission)
        ? permissionTypes.filter((one) => one !== permission)
        : [...permissionTypes, permission],
    });
  const body = {
    ownerType,
    ownerId: ownerId.trim(),
    resourceType,
    permissionTypes,
    ...(resourcePropertyName ? { resourcePropertyName } : { resourceId: resourceId?.trim() }),
  };
  return (
    <Dialog
      title={`${key ? "Edit" : "Create"} authorization${hasOwner ? ` for ${ownerId}` : ""}`}
      action={key ? "Save" : "Create"}
      isReady={permissionTypes.length > 0}
      submit={() => (key ? call("PUT", `${PATH}/${key}`, { body }) : call("POST", PATH, { body }))}
      close={close}
    >
      {!hasOwner && (
        <div class="fields">
          <Select
            label="Owner type"
            options={optionsOf(owners)}
            value={ownerType}
            change={(ownerType) => change({ ownerType, ownerId: "" })}
          />
          <IdInput
            kind={kindOf(ownerType) ?? user}
            value={ownerId}
            change={(ownerId) => change({ ownerId })}
          />
        </div>
      )}
      <Select
        label="Resource type"
        options={resourceTypes()}
        value={resourceType}
        change={(resourceType) =>
          change({
            resourceType,
            resourceId: null,
            resourcePropertyName: null,
            permissionTypes: [],
          })
        }
      />
      {resourceType === "USER_TASK" && (
        <Select
          label="Applies to"
          options={[["", "Tasks by key"], ...Object.entries(properties)]}
          value={resourcePropertyName ?? ""}
          change={(resourcePropertyName) => change({ resourcePropertyName })}
        />
      )}
      {!resourcePropertyName && (
        <ResourceInput
          type={resourceType}
          value={resourceId ?? ""}
          change={(resourceId) => change({ resourceId })}
        />
      )}
      <fieldset class="permissions">
        <legend>Permissions</legend>
        {permissionsOf(resourceType).map((permission) => (
          <label key={permission}>
            <input
              type="checkbox"
              checked={permissionTypes.includes(permission)}
              onChange={() => toggle(permission)}
            />
            <code>{permission}</code>
          </label>
        ))}
      </fieldset>
      <p class="muted">An authorization applies in all tenants of the caller.</p>
    </Dialog>
  );
}
