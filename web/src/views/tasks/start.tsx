// The processes that a user may start, each with its start form at an address of its own.

import { mayOnInstances } from "../../access/rights.ts";
import { searchUpTo } from "../../form/sources.ts";
import { useLoaded } from "../../live.ts";
import { address } from "../../router.ts";
import { Head } from "../../ui/head.tsx";
import { Empty, Failure, Title } from "../../ui/parts.tsx";
import { Start } from "../deploy/start.tsx";
import { type Definition, nameOf } from "../processes/data.ts";

/** `/tasks/start`, and `/tasks/start/ID`. */
export function StartProcess({ id }: { id: string | undefined }) {
  // An open form stays on its version, so that a deployment does not discard the input.
  const { data, error } = useLoaded(
    (signal) => {
      const filter = { isLatestVersion: true, processDefinitionId: id };
      return searchUpTo<Definition>("/process-definitions/search", { filter }, Infinity, signal);
    },
    [id],
    { live: false },
  );
  const permitted = data?.items
    .filter((one) => mayOnInstances("CREATE", one.processDefinitionId))
    .sort((one, other) => nameOf(one).localeCompare(nameOf(other)));
  const chosen = id ? permitted?.[0] : undefined;
  return (
    <>
      <Title trail={<a href="/tasks">Tasks</a>}>
        {chosen ? nameOf(chosen) : "Start a process"}
      </Title>
      <Failure error={error} />
      {permitted && (
        <section class="panel">
          {chosen ? (
            <div class="inside">
              <Start
                key={chosen.processDefinitionKey}
                definition={chosen.processDefinitionKey}
                process={chosen.processDefinitionId}
              />
            </div>
          ) : (
            <Choice processes={permitted} />
          )}
        </section>
      )}
    </>
  );
}

function Choice({ processes }: { processes: Definition[] }) {
  if (processes.length === 0)
    return (
      <Empty title="No process was found that you may start.">
        It must be deployed, and you need READ_PROCESS_DEFINITION and CREATE_PROCESS_INSTANCE for
        it.
      </Empty>
    );
  return (
    <table>
      <Head of={["Process"]} />
      <tbody>
        {processes.map((one) => (
          <tr key={one.processDefinitionKey}>
            <td>
              <a href={address(["tasks", "start", one.processDefinitionId])}>{nameOf(one)}</a>
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
