// Lists, creates, changes and deletes authorizations.

import { useState } from "preact/hooks";
import { may } from "../../access/rights.ts";
import { call } from "../../api/client.ts";
import { matching, oneOf } from "../../criteria.ts";
import { useCriteria } from "../../ui/criteria.tsx";
import { type ListColumn, Listing } from "../../ui/listing.tsx";
import { Dialog } from "../../ui/parts.tsx";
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

const ownerColumn: ListColumn<Authorization> = {
  title: "Owner",
  width: "20%",
  value: ({ ownerType, ownerId }) => `${kindOf(ownerType)?.noun} ${ownerId}`,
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
  const types = resourceTypes();
  const filters = useCriteria([
    { ...matching("owner", "Owner ID", "ownerId"), placeholder: "exact" },
    {
      ...oneOf("type", "Resource type", "resourceType", types),
      options: Object.fromEntries(types.map((type) => [type, type])),
    },
  ]);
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
  const columns: ListColumn<Authorization>[] = [
    ...(owner ? [] : [ownerColumn]),
    {
      title: "Resource type",
      width: "22%",
      cell: (item) => <code>{item.resourceType}</code>,
      value: (item) => item.resourceType,
    },
    { title: "Resource", width: "20%", cell: resourceOf, value: resourceOf },
    {
      title: "Permissions",
      cell: (item) => <code>{item.permissionTypes.join(", ")}</code>,
      value: (item) => item.permissionTypes.join(", "),
    },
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
    <>
      <Listing<Authorization>
        noun="authorizations"
        heading={owner && "Authorizations"}
        filters={owner ? undefined : filters}
        tools={
          may("AUTHORIZATION", "CREATE", "*") &&
          !isBuiltIn(owner) && (
            <button
              type="button"
              class={owner ? undefined : "primary"}
              onClick={() => setOpen({ action: "edit", item: { ...blank, ...filter } })}
            >
              Create authorization
            </button>
          )
        }
        source={PATH}
        query={{ filter }}
        itemKey={(item) => item.authorizationKey ?? ""}
        columns={columns}
        empty={owner && "No direct authorizations."}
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
