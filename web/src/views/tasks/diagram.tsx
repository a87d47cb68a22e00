// The place of a task in its process.

import { mayOnInstances } from "../../access/rights.ts";
import type { Badge } from "../../diagram.ts";
import { useLoaded } from "../../live.ts";
import { Diagram } from "../../ui/diagram.tsx";
import { Failure, Loading } from "../../ui/parts.tsx";
import { takenBy, xmlOf } from "../instance/data.ts";
import { nameOf, type Task } from "./task.ts";

const KINDS: Record<string, Badge["kind"]> = {
  CREATED: "running",
  COMPLETED: "done",
  CANCELED: "ended",
  FAILED: "stuck",
};

export function TaskDiagram({ task }: { task: Task }) {
  const { processDefinitionKey: definition, processDefinitionId: process } = task;
  const xml = useLoaded(() => xmlOf(definition), [definition], { live: false });
  const taken = useLoaded(
    async (signal) =>
      mayOnInstances("READ", process) ? takenBy(task.processInstanceKey, signal) : [],
    [],
  );
  const badge = { kind: KINDS[task.state] ?? "waiting", count: 1, text: "This task" };
  return (
    <>
      <Failure error={xml.error ?? taken.error} />
      {!xml.data && !xml.error && <Loading what="the diagram" />}
      {xml.data && (
        <Diagram
          xml={xml.data}
          process={process}
          marks={[{ element: task.elementId, badges: [badge] }]}
          taken={taken.data ?? []}
          label={`Process diagram, with the task ${nameOf(task)} highlighted.`}
        />
      )}
    </>
  );
}
