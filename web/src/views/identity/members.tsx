// The members of a group, role or tenant, and the memberships of a user.

import { useState } from "preact/hooks";
import { call, search } from "../../api/client.ts";
import { useLoaded } from "../../live.ts";
import { List } from "../../ui/list.tsx";
import { Dialog, Empty, Failure, number } from "../../ui/parts.tsx";
import { membershipsOf } from "./data.ts";
import {
  type Item,
  idOf,
  type Kind,
  kindOf,
  labelOf,
  mayManage,
  pathOf,
  role,
  stored,
  user,
} from "./kinds.ts";
import { IdInput, optionsOf, Reference, Select } from "./parts.tsx";

interface Named {
  kind: Kind;
  id: string;
}

const membership = (method: "PUT" | "DELETE", of: Named, member: Named) =>
  call<void>(method, pathOf(of.kind, of.id) + pathOf(member.kind, member.id));

export function Members(of: Named) {
  const [chosen, choose] = useState<Kind>();
  const [isAdding, setAdding] = useState(false);
  const [removed, setRemoved] = useState<Named>();
  const kinds = of.kind.members;
  const find = (kind: Kind, page: { limit: number }, signal: AbortSignal) =>
    search<Item>(`${pathOf(of.kind, of.id)}/${kind.path}`, { page }, signal);
  const { data: counts } = useLoaded(
    (signal) =>
      Promise.all(
        kinds.map(async (one) => (await find(one, { limit: 1 }, signal)).page.totalItems),
      ),
    [],
  );
  const kind = chosen ?? kinds.find((_, index) => counts?.[index]) ?? user;
  const mayUpdate = mayManage(of.kind, "UPDATE", of.id);
  return (
    <section class="panel identity" aria-label="Members">
      <header>
        <h2>Members</h2>
        <div class="choice" role="group" aria-label="Member type">
          {kinds.map((one, index) => (
            <button
              key={one.type}
              type="button"
              aria-pressed={one === kind}
              onClick={() => choose(one)}
            >
              {labelOf(one)}s <span class="muted">{counts && number(counts[index] ?? 0)}</span>
            </button>
          ))}
        </div>
        {mayUpdate && (
          <button type="button" onClick={() => setAdding(true)}>
            Add member
          </button>
        )}
      </header>
      <List<Item>
        name="Members"
        inputs={[kind.type]}
        load={(page, signal) => find(kind, page, signal)}
        itemKey={(item) => idOf(kind, item)}
        columns={[
          { title: kind.id.label, cell: (item) => <Reference kind={kind} id={idOf(kind, item)} /> },
          {
            title: <span class="hidden">Actions</span>,
            isNumber: true,
            cell: (item) =>
              mayUpdate &&
              !(of.kind.builtIn?.includes(of.id) && kind.builtIn?.includes(idOf(kind, item))) && (
                <button
                  type="button"
                  class="plain"
                  aria-label={`Remove ${idOf(kind, item)}`}
                  onClick={() => setRemoved({ kind, id: idOf(kind, item) })}
                >
                  Remove
                </button>
              ),
          },
        ]}
        empty={<Empty title={`No ${kind.noun}s are direct members.`} />}
      />
      {isAdding && (
        <Add
          title={`Add a member to ${of.id}`}
          kinds={kinds}
          first={kind}
          add={(member) => membership("PUT", of, member).then(() => choose(member.kind))}
          close={() => setAdding(false)}
        />
      )}
      {removed && <Remove of={of} member={removed} close={() => setRemoved(undefined)} />}
    </section>
  );
}

export function Memberships({ username }: { username: string }) {
  const member = { kind: user, id: username };
  const [isAdding, setAdding] = useState(false);
  const { data, error } = useLoaded((signal) => membershipsOf(username, signal), []);
  const kinds = stored.filter((kind) => kind.members.includes(member.kind));
  const editable = kinds.filter((kind) => mayManage(kind, "UPDATE"));
  return (
    <section class="panel identity" aria-label="Memberships">
      <header>
        <h2>Memberships</h2>
        <span class="muted">direct and inherited</span>
        {editable[0] && (
          <button type="button" onClick={() => setAdding(true)}>
            Add membership
          </button>
        )}
      </header>
      <Failure error={error} />
      {data && (
        <dl class="facts inside">
          {kinds.flatMap((kind) => [
            <dt key={kind.type}>{labelOf(kind)}s</dt>,
            <dd key={kind.path} class="ids">
              {data.some(({ type }) => type === kind.type)
                ? data.map(
                    ({ type, id }) =>
                      type === kind.type && <Reference key={id} kind={kind} id={id} />,
                  )
                : "–"}
            </dd>,
          ])}
        </dl>
      )}
      {isAdding && editable[0] && (
        <Add
          title={`Add a membership for ${member.id}`}
          kinds={editable}
          first={editable[0]}
          add={(of) => membership("PUT", of, member)}
          close={() => setAdding(false)}
        />
      )}
    </section>
  );
}

function Add(props: {
  title: string;
  kinds: Kind[];
  first: Kind;
  add: (chosen: Named) => Promise<void>;
  close: () => void;
}) {
  const [{ kind, id }, choose] = useState({ kind: props.first, id: "" });
  return (
    <Dialog
      title={props.title}
      action="Add"
      submit={() => props.add({ kind, id: id.trim() })}
      close={props.close}
    >
      <div class="fields">
        <Select
          label="Type"
          options={optionsOf(props.kinds)}
          value={kind.type}
          change={(type) => choose({ kind: kindOf(type) ?? kind, id: "" })}
        />
        <IdInput kind={kind} value={id} change={(id) => choose({ kind, id })} />
      </div>
    </Dialog>
  );
}

function Remove({ of, member, close }: { of: Named; member: Named; close: () => void }) {
  return (
    <Dialog
      title={`Remove ${member.id} from ${of.id}?`}
      action="Remove"
      isDanger
      submit={() => membership("DELETE", of, member)}
      close={close}
    >
      <p>
        The {member.kind.noun} loses the access that this {of.kind.noun} gives, unless another
        membership gives it too.
      </p>
      {of.kind === role && of.id === "admin" && (
        <p class="notice">
          If no administrator remains, access can only be recovered on a broker's machine.
        </p>
      )}
    </Dialog>
  );
}
