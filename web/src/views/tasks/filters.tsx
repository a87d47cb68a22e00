// The controls above the inbox. Their values are in the address.

import { useRef } from "preact/hooks";
import { refine } from "../../router.ts";
import { SelectField, TextField } from "../../ui/criteria.tsx";
import type { Filters } from "../../ui/listing.tsx";
import { type Named, ProcessField, useProcesses } from "../../ui/processes.tsx";
import { type Criteria, orders, shows } from "./criteria.ts";
import { processOf, type Task } from "./task.ts";

export function useFilters(criteria: Criteria, tasks: Task[], variables: string): Filters {
  const { text, process, group, show, sort } = criteria;
  const deployed = useProcesses()?.all ?? [];
  // A task worker cannot read process definitions.
  const listed = tasks.map((task): Named => [task.processDefinitionId, processOf(task)]);
  const groups = useRef(new Set<string>()).current;
  for (const one of tasks.flatMap((task) => task.candidateGroups)) groups.add(one);
  const sorts = Object.entries(orders)
    .filter(([order]) => order !== "completed" || show === "done")
    .map(([order, { label }]) => [order, label]);
  const fields = (
    <>
      <TextField name="q" label="Text" placeholder="name, ID or value" value={text} />
      <ProcessField
        processes={deployed.length > 0 ? deployed : listed}
        value={process}
        change={(id) => refine({ process: id })}
      />
      <TextField
        name="group"
        label="Candidate group"
        value={group}
        suggestions={[...groups].sort()}
      />
      <TextField name="variables" label="Variables to show" value={variables} />
      <SelectField
        name="sort"
        label="Sort by"
        value={sort}
        options={Object.fromEntries(sorts)}
        isRequired
      />
    </>
  );
  return {
    fields,
    isActive: !!(text || process || group),
    clear: () => refine({ process: "", group: "", q: "" }),
  };
}

export function Shows({ criteria }: { criteria: Criteria }) {
  return (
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
  );
}
