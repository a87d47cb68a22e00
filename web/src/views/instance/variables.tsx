// Variables and how they are changed.

import { useState } from "preact/hooks";
import { mayOnInstances } from "../../access/rights.ts";
import { call, type Page, search } from "../../api/client.ts";
import { useLoaded } from "../../live.ts";
import { Head } from "../../ui/head.tsx";
import { Dialog, Empty, Failure, LongText } from "../../ui/parts.tsx";
import { Preview } from "../../ui/preview.tsx";
import { Time } from "../../ui/time.tsx";
import type { Job, Variable } from "./data.ts";
import type { Scoped } from "./details.tsx";
import { Earlier } from "./earlier.tsx";
import { type Command, setterOf } from "./setter.ts";
import { check, indented } from "./value.ts";

const PAGE = 100;

/** What tells who has set a value. */
interface Witnesses {
  commands: Command[];
  jobs: Job[];
}

export function Variables({ instance, at, nameOf }: Scoped) {
  const key = instance.processInstanceKey;
  const scope = at ?? key;
  const [limit, setLimit] = useState(PAGE);
  const [edited, setEdited] = useState<Partial<Variable>>();
  const { data, error } = useLoaded(
    async (signal) => {
      // Those of single elements are shown with their element: there may be thousands.
      const filter = { processInstanceKey: key, scopeKey: scope };
      const [variables, witnesses] = await Promise.all([
        search<Variable>(
          "/variables",
          { filter, sort: [{ field: "name" }], page: { limit } },
          signal,
        ),
        witnessesOf(key, signal),
      ]);
      return { variables, witnesses };
    },
    [key, at, limit],
  );
  const isEditable =
    instance.endDate === null && mayOnInstances("UPDATE", instance.processDefinitionId);
  const add = isEditable && (
    <p class="more">
      <button type="button" onClick={() => setEdited({ scopeKey: scope })}>
        Add variable
      </button>
    </p>
  );
  return (
    <>
      <Failure error={error} />
      {data?.variables.items.length === 0 && (
        <Empty
          title={at ? "This element has no local variables." : "This instance has no variables."}
        />
      )}
      {data && data.variables.items.length > 0 && (
        <table class="variables cards">
          <Head of={["Name", "Value", "Updated", { name: "Actions", kind: "hidden" }]} />
          {data.variables.items.map((variable) => (
            <Line
              key={variable.variableKey}
              variable={variable}
              witnesses={data.witnesses}
              nameOf={nameOf}
              edit={isEditable ? () => setEdited(variable) : undefined}
            />
          ))}
        </table>
      )}
      {data && data.variables.page.totalItems > data.variables.items.length && (
        <p class="more">
          <button type="button" onClick={() => setLimit(limit + PAGE)}>
            Show more
          </button>
        </p>
      )}
      {add}
      {edited && <Edit variable={edited} close={() => setEdited(undefined)} />}
    </>
  );
}

async function witnessesOf(instance: string, signal: AbortSignal): Promise<Witnesses> {
  const page = { limit: 500 };
  const [commands, jobs] = await Promise.all([
    search<Command>(
      "/audit-logs",
      {
        filter: { processInstanceKey: instance },
        sort: [{ field: "timestamp", order: "DESC" }],
        page,
      },
      signal,
    ),
    search<Job>(
      "/jobs",
      {
        filter: { processInstanceKey: instance, state: "COMPLETED" },
        sort: [{ field: "endTime", order: "DESC" }],
        page,
      },
      signal,
    ),
  ]);
  return { commands: commands.items, jobs: jobs.items };
}

interface LineProperties {
  variable: Variable;
  witnesses: Witnesses;
  nameOf: Scoped["nameOf"];
  edit: (() => void) | undefined;
}

function Line({ variable, witnesses, nameOf, edit }: LineProperties) {
  const [isOpen, setOpen] = useState(false);
  const by = (at: string | null | undefined) =>
    at ? setterOf(at, witnesses.commands, witnesses.jobs, nameOf) : undefined;
  return (
    <tbody>
      <tr>
        <td>
          <button
            type="button"
            class="plain"
            aria-expanded={isOpen}
            title="Show full value and history"
            onClick={() => setOpen(!isOpen)}
          >
            {variable.name}
          </button>
        </td>
        <td class="value">
          <Value variable={variable} isOpen={isOpen} />
        </td>
        <td>
          <Time at={variable.setAt} />
          {by(variable.setAt) && <small class="muted">{by(variable.setAt)}</small>}
        </td>
        <td class="number">
          {edit && (
            <button type="button" class="plain" onClick={edit} aria-label={`Edit ${variable.name}`}>
              Edit
            </button>
          )}
        </td>
      </tr>
      {isOpen && <Earlier variable={variable} by={by} />}
    </tbody>
  );
}

/** A value: the beginning, or all of it when its row is open. */
function Value({ variable, isOpen }: { variable: Variable; isOpen: boolean }) {
  const whole = useLoaded(
    async (signal) => {
      if (!isOpen || !variable.isTruncated) return variable.value;
      const path = `/variables/${variable.variableKey}`;
      return (await call<Variable>("GET", path, { signal })).value;
    },
    // The end of a long value can change alone.
    [variable.variableKey, variable.value, variable.setAt, isOpen],
    { live: false },
  );
  if (variable.isHidden) return <em class="muted">Hidden</em>;
  if (!isOpen) return <code class="short">{variable.value.slice(0, 300)}</code>;
  return <LongText text={indented(whole.data ?? variable.value)} />;
}

/** The variable of this name in a scope, with its whole value. */
async function lookUp(scopeKey: string | undefined, name: string, signal?: AbortSignal) {
  const body = { filter: { scopeKey, name } };
  const path = "/variables/search?truncateValues=false";
  return (await call<Page<Variable>>("POST", path, { body, signal })).items[0];
}

/** Differs after every change. Of a hidden variable, only the time of the change is known. */
const revisionOf = (variable?: Variable) => (variable?.isHidden ? variable.setAt : variable?.value);

/** Changes a variable, or sets a new one. */
function Edit({ variable, close }: { variable: Partial<Variable>; close: () => void }) {
  const whole = useLoaded(
    async (signal) =>
      variable.name ? lookUp(variable.scopeKey, variable.name, signal) : undefined,
    [variable.variableKey],
    { live: false },
  );
  const [name, setName] = useState(variable.name ?? "");
  const [typed, setTyped] = useState<string>();
  const [found, setFound] = useState<{ current: Variable; isAccepted: boolean }>();
  const conflict = found?.current.name === name ? found : undefined;
  // The placeholder of a hidden value must never be saved as the value.
  const text = typed ?? (whole.data && !whole.data.isHidden ? indented(whole.data.value) : "");
  const checked = check(text);
  const path = `/element-instances/${variable.scopeKey}/variables`;
  const body = { variables: { [name]: checked.value }, local: true };
  const isReady = name !== "" && typed !== undefined && checked.problem === undefined;
  const submit = async () => {
    // The API has no conditional update, so this is checked as late as possible.
    const current = await lookUp(variable.scopeKey, name);
    if (current && revisionOf(current) !== revisionOf(conflict?.current ?? whole.data)) {
      setFound({ current, isAccepted: false });
      const reason = variable.name ? "was changed while you were editing it" : "already exists";
      throw new Error(`Not saved: ${name} ${reason}.`);
    }
    await call("PUT", path, { body });
  };
  return (
    <Dialog
      title={variable.name ? `Edit ${variable.name}` : "Add variable"}
      action="Save"
      isReady={isReady && (!conflict || conflict.isAccepted)}
      submit={submit}
      close={close}
    >
      <Failure error={whole.error} />
      {variable.isHidden && (
        <p class="notice">The current value is hidden. Saving replaces all of it.</p>
      )}
      {!variable.name && (
        <label class="field">
          Name
          <input required value={name} onInput={(event) => setName(event.currentTarget.value)} />
        </label>
      )}
      <label class="field">
        Value, as JSON
        <textarea
          value={text}
          disabled={!!variable.name && !whole.data}
          spellcheck={false}
          aria-invalid={!!checked.problem}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
        {text && checked.problem && <small class="wrong">{checked.problem}</small>}
      </label>
      {conflict && (
        <div>
          <h3>Current value</h3>
          <LongText
            text={conflict.current.isHidden ? "Hidden" : indented(conflict.current.value)}
          />
          <label class="inline">
            <input
              type="checkbox"
              checked={conflict.isAccepted}
              onChange={(event) =>
                setFound({ ...conflict, isAccepted: event.currentTarget.checked })
              }
            />
            Overwrite it
          </label>
        </div>
      )}
      {isReady && <Preview method="PUT" path={path} body={body} />}
    </Dialog>
  );
}
