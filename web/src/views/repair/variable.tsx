// Sets a variable in many instances: asks what and where, then works through them while the page is
// open, and says what came of each.

import { useEffect, useRef, useState } from "preact/hooks";
import { call, search } from "../../api/client.ts";
import { noteChange, useLoaded } from "../../live.ts";
import { repairable } from "../../repair.ts";
import { Copy, counted, Dialog, Failure, number } from "../../ui/parts.tsx";
import { Preview } from "../../ui/preview.tsx";
import { type Kind, State } from "../../ui/state.tsx";
import { check } from "../instance/value.ts";
import { INSTANCES, type Instance } from "../instances/data.ts";
import {
  type Failed,
  type Found,
  INSTANCES_MAX,
  keysOf,
  type Outcome,
  setEach,
  type Tally,
} from "./each.ts";

type Filter = Record<string, unknown>;

/** What is set, and where. */
interface Task {
  keys: readonly string[];
  name: string;
  value: unknown;
}

const PAGE = 1000;

const pathOf = (key: string) => `/element-instances/${key}/variables`;
const bodyOf = ({ name, value }: Omit<Task, "keys">) => ({
  variables: { [name]: value },
  local: false,
});

/** Sets a variable in the running instances that a filter finds. */
export function SetVariable({ filter, close }: { filter: Filter; close: () => void }) {
  const [task, setTask] = useState<Task>();
  if (task) return <Progress task={task} close={close} />;
  return <Question filter={filter} begin={setTask} close={close} />;
}

async function running(given: Filter, signal: AbortSignal): Promise<Found> {
  const filter = repairable(given, "set");
  // In the order of their keys, no page changes when an instance does.
  const query = { filter, sort: [{ field: "processInstanceKey" }] };
  return keysOf((after) =>
    search<Instance>(
      INSTANCES,
      { ...query, page: { limit: PAGE, ...(after && { after }) } },
      signal,
    ),
  );
}

function Question(props: { filter: Filter; begin: (task: Task) => void; close: () => void }) {
  const { filter, begin, close } = props;
  const { data, error } = useLoaded((signal) => running(filter, signal), [filter], { live: false });
  const [name, setName] = useState("");
  const [text, setText] = useState("");
  const { value, problem } = check(text);
  const given = useRef<Task>(undefined);
  const keys = data?.keys ?? [];
  const [first] = keys;
  const isReady = first !== undefined && name !== "" && problem === undefined;
  const amount = first === undefined ? "" : ` in ${counted(keys.length, "instance")}`;
  return (
    <Dialog
      title={`Set a variable${amount}`}
      action={`Set${amount}`}
      isReady={isReady}
      submit={async () => {
        given.current = { keys, name, value };
      }}
      close={() => (given.current ? begin(given.current) : close())}
    >
      <Failure error={error} />
      {!data && !error && <p class="muted">Counting…</p>}
      {data?.count === 0 && <p class="notice">None of these instances is running.</p>}
      {data && !data.keys && <TooMany {...data} />}
      {first !== undefined && (
        <>
          <label class="field">
            Name
            <input required value={name} onInput={(event) => setName(event.currentTarget.value)} />
          </label>
          <label class="field">
            Value, as JSON
            <textarea
              value={text}
              spellcheck={false}
              aria-invalid={text !== "" && !!problem}
              onInput={(event) => setText(event.currentTarget.value)}
            />
            {text && problem && <small class="wrong">{problem}</small>}
          </label>
        </>
      )}
      {isReady && (
        <div>
          <Preview method="PUT" path={pathOf(first)} body={bodyOf({ name, value })} />
          <p class="muted">Dry run on instance {first}. Nothing has been changed yet.</p>
        </div>
      )}
    </Dialog>
  );
}

function TooMany({ count, isMore }: Found) {
  return (
    <p class="notice">
      These are {isMore && "more than "}
      {counted(count, "running instance")}, and a variable can be set in {number(INSTANCES_MAX)} at
      once. Filter by a process, a version or the time of their start, such as after:2h, until it
      finds fewer.
    </p>
  );
}

/** Does it, and then says what came of it. */
function Progress({ task, close }: { task: Task; close: () => void }) {
  const { keys, name } = task;
  const dialog = useRef<HTMLDialogElement>(null);
  const end = useRef(new AbortController());
  const [tally, setTally] = useState<Tally>({ set: 0, refused: 0, unsure: 0 });
  const [outcome, setOutcome] = useState<Outcome>();
  const [isStopped, setStopped] = useState(false);
  useEffect(() => {
    dialog.current?.showModal();
    const { signal } = end.current;
    // The browser asks before somebody closes the page.
    const warn = (event: Event) => event.preventDefault();
    addEventListener("beforeunload", warn);
    const body = bodyOf(task);
    const set = (key: string) => call("PUT", pathOf(key), { body, isOneOfMany: true });
    setEach(keys, set, { signal, tell: setTally }).then((found) => {
      removeEventListener("beforeunload", warn);
      setOutcome(found);
      noteChange();
    });
    return () => {
      end.current.abort();
      removeEventListener("beforeunload", warn);
    };
  }, []);
  const stop = () => {
    end.current.abort();
    setStopped(true);
  };
  // Escape stops it, too, but what came of it is still to be said.
  const closed = () => {
    if (outcome) return close();
    stop();
    dialog.current?.showModal();
  };
  return (
    <dialog ref={dialog} onClose={closed} aria-labelledby="dialog-title">
      <form onSubmit={(event) => event.preventDefault()}>
        <h2 id="dialog-title">
          Set {name} in {counted(keys.length, "instance")}
        </h2>
        {!outcome && <Running tally={tally} total={keys.length} />}
        <div role="status">{outcome && <Results {...outcome} />}</div>
        <div class="actions">
          <button
            type="button"
            disabled={isStopped && !outcome}
            onClick={() => (outcome ? dialog.current?.close() : stop())}
          >
            {outcome ? "Close" : isStopped ? "Stopping…" : "Stop"}
          </button>
        </div>
      </form>
    </dialog>
  );
}

function Running({ tally, total }: { tally: Tally; total: number }) {
  const { set, refused, unsure } = tally;
  return (
    <>
      <div>
        <progress aria-label="Instances done" max={total} value={set + refused + unsure} />
        {number(set)} of {number(total)} set
        {refused > 0 && `, ${number(refused)} rejected`}
        {unsure > 0 && `, ${number(unsure)} without a response`}
      </div>
      <p class="notice">
        Keep this page open: if you leave it, the remaining instances are skipped.
      </p>
    </>
  );
}

function Results({ set, refused, unsure, left }: Outcome) {
  return (
    <div class="preview">
      <h3>Results</h3>
      <ul>
        <li>
          <strong>{number(set)}</strong>
          <State kind="done">set</State>
        </li>
        {refused.map((group) => (
          <Failures key={group.reason} {...group} kind="stuck" what="rejected" />
        ))}
        {unsure.map((group) => (
          <Failures key={group.reason} {...group} kind="waiting" what="result unknown" />
        ))}
        {left > 0 && (
          <li>
            <strong>{number(left)}</strong>
            <State kind="ended">skipped</State>
          </li>
        )}
      </ul>
    </div>
  );
}

/** At most so many instances of a group are named. */
const NAMED = 5;

function Failures({ reason, keys, kind, what }: Failed & { kind: Kind; what: string }) {
  const others = keys.length - NAMED;
  return (
    <li>
      <strong>{number(keys.length)}</strong>
      <State kind={kind}>{what}</State>
      <span>
        {reason}{" "}
        {keys.slice(0, NAMED).map((key) => (
          <a key={key} class="key" href={`/instances/${key}`}>
            {key}{" "}
          </a>
        ))}
        {others > 0 && (
          <>
            and {number(others)} more <Copy text={keys.join("\n")} label="Copy all keys" />
          </>
        )}
      </span>
    </li>
  );
}
