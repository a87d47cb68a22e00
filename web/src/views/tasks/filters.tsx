// The controls above the inbox. Their values are in the address.

import { useEffect, useRef, useState } from "preact/hooks";
import { useLoaded } from "../../live.ts";
import { refine } from "../../router.ts";
import { latest } from "../definitions.ts";
import { type Criteria, orders, shows } from "./criteria.ts";
import { processOf, type Task } from "./task.ts";

/** Milliseconds without a keystroke before a typed filter applies. */
const DEBOUNCE = 250;

export function Filters(props: { criteria: Criteria; tasks: Task[]; variables: string }) {
  const { criteria, tasks } = props;
  const { data: definitions = [] } = useLoaded(latest, [], { live: false });
  const processes = new Map<string, string>(
    criteria.process ? [[criteria.process, criteria.process]] : [],
  );
  // A task worker cannot read process definitions.
  for (const task of definitions.length === 0 ? tasks : [])
    processes.set(task.processDefinitionId, processOf(task));
  for (const { processDefinitionId: id, name } of definitions) {
    const isAmbiguous = definitions.filter((other) => other.name === name).length > 1;
    processes.set(id, name && isAmbiguous ? `${name} (${id})` : name || id);
  }
  const groups = useRef(new Set<string>()).current;
  for (const group of tasks.flatMap((task) => task.candidateGroups)) groups.add(group);
  return (
    <div class="task-filters">
      <div class="choice" role="group" aria-label="Task filter">
        {Object.entries(shows).map(([show, label]) => (
          <button
            type="button"
            key={show}
            aria-pressed={criteria.show === show}
            onClick={() => refine({ show })}
          >
            {label}
          </button>
        ))}
      </div>
      <TextFilter name="q" label="Name, ID, assignee or variable value" value={criteria.text} />
      <select
        aria-label="Process"
        value={criteria.process}
        onChange={(event) => refine({ process: event.currentTarget.value })}
      >
        <option value="">All processes</option>
        {[...processes].map(([id, name]) => (
          <option key={id} value={id}>
            {name}
          </option>
        ))}
      </select>
      <TextFilter name="group" label="Candidate group" value={criteria.group} list="task-groups" />
      <TextFilter name="variables" label="Variables to show" value={props.variables} />
      <datalist id="task-groups">
        {[...groups].sort().map((group) => (
          <option key={group} value={group} />
        ))}
      </datalist>
    </div>
  );
}

export function Sorting({ criteria }: { criteria: Criteria }) {
  const offered = Object.entries(orders).filter(
    ([sort]) => sort !== "completed" || criteria.show === "done",
  );
  return (
    <select
      aria-label="Sort by"
      value={criteria.sort}
      onChange={(event) => refine({ sort: event.currentTarget.value })}
    >
      {offered.map(([sort, { label }]) => (
        <option key={sort} value={sort}>
          {label}
        </option>
      ))}
    </select>
  );
}

function TextFilter(props: { name: string; label: string; value: string; list?: string }) {
  const [typed, setTyped] = useState<string>();
  const apply = () => typed !== undefined && refine({ [props.name]: typed.trim() });
  useEffect(() => {
    const timer = setTimeout(apply, DEBOUNCE);
    return () => clearTimeout(timer);
  }, [typed]);
  return (
    <input
      name={props.name}
      aria-label={props.label}
      placeholder={props.label}
      list={props.list}
      autocomplete="off"
      autocapitalize="off"
      value={typed ?? props.value}
      onInput={(event) => setTyped(event.currentTarget.value)}
      onBlur={() => {
        apply();
        setTyped(undefined);
      }}
    />
  );
}
