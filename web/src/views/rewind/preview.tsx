// What a rewind would do: its points on the diagram, and its effects in words.

import { useState } from "preact/hooks";
import type { Line } from "../../api/preview.ts";
import { useLoaded } from "../../live.ts";
import { Diagram } from "../../ui/diagram.tsx";
import { counted, Failure, number } from "../../ui/parts.tsx";
import { Lines } from "../../ui/preview.tsx";
import { xmlOf } from "../instance/data.ts";
import type { Version } from "../repair/data.ts";
import type { Result } from "./data.ts";

export function Points(props: {
  versions: readonly Version[];
  points: Result["points"];
  selected: string | undefined;
  choose: (element: string) => void;
  /** Gets the ids of the elements that are drawn. */
  onElements: (ids: string[]) => void;
}) {
  const { versions, points } = props;
  const withPoints = points.map((point) => ({
    key: point.processDefinitionKey,
    id: point.processDefinitionId,
    version: point.processDefinitionVersion,
  }));
  // A point can be in a called process, or in the version before a migration.
  const all = new Map([...withPoints, ...versions].map((one) => [one.key, one]));
  const [chosen, setChosen] = useState("");
  const shown = all.get(chosen) ?? [...all.values()][0];
  const xml = useLoaded(async () => shown && xmlOf(shown.key), [shown?.key], { live: false });
  if (xml.error) return <Failure error={xml.error} />;
  // Keeps its place, so that the controls below do not move.
  if (!shown || !xml.data) return <div class="panel filter-diagram" />;
  const marks = points
    .filter((point) => point.processDefinitionKey === shown.key)
    .map(({ elementId: element, count }) => ({
      element,
      badges: [{ kind: "waiting" as const, count, text: `${count} would return here` }],
    }));
  return (
    <div class="panel filter-diagram">
      <Diagram
        xml={xml.data}
        process={shown.id}
        marks={marks}
        selected={props.selected}
        onSelect={(element) => element && props.choose(element)}
        onModel={(model) =>
          props.onElements(
            model.filter((one) => one.parent && one.type !== "SequenceFlow").map(({ id }) => id),
          )
        }
        label="Process diagram with the points of the rewind. The preview lists them too."
      >
        {all.size > 1 && (
          <select
            aria-label="Diagram of"
            value={shown.key}
            onChange={(event) => setChosen(event.currentTarget.value)}
          >
            {[...all.values()].map(({ key, id, version }) => (
              <option key={key} value={key}>
                {id} v{version}
              </option>
            ))}
          </select>
        )}
        <small class="muted">Click an element to return before it.</small>
      </Diagram>
    </div>
  );
}

export function Preview({ result, dropsMessages }: { result: Result; dropsMessages: boolean }) {
  const { runningCount: running, endedCount: ended } = result;
  const lines: Line[] = [];
  const say = (kind: Line["kind"], text: string) => lines.push({ kind, text });
  const instances = (count: number) => counted(count, "instance");
  const list = (title: string, all: Result["repeatedJobs"]) => {
    const names = all.map(({ name, count }) => `${name} (${number(count)})`);
    if (names.length > 0) say("running", `${title}: ${names.join(", ")}`);
  };
  if (running > 0) say("done", `${counted(running, "running instance")} would be rewound`);
  if (ended > 0) say("done", `${counted(ended, "ended instance")} would continue under a new key`);
  for (const { elementId, count, ...of } of result.points) {
    const version = `${of.processDefinitionId} v${of.processDefinitionVersion}`;
    say("waiting", `${instances(count)} would return to ${elementId} in ${version}`);
  }
  list("Jobs that are repeated", result.repeatedJobs);
  list("User tasks that are repeated", result.repeatedUserTasks);
  list(
    `Messages that are ${dropsMessages ? "dropped" : "delivered again"}`,
    result.consumedMessages,
  );
  if (running + ended + result.skippedCount + result.refusedCount === 0)
    say("ended", "Nothing to rewind: no selected instance has passed this point");
  for (const { detail, count } of result.warnings)
    say("stuck", `Warning for ${instances(count)}: ${detail}`);
  for (const { detail, count, processInstanceKey } of result.skipped)
    say("ended", `Skipped: ${instances(count)}, such as ${processInstanceKey}: ${detail}`);
  for (const { detail, count, processInstanceKey } of result.refused)
    say("stuck", `Refused: ${instances(count)}, such as ${processInstanceKey}: ${detail}`);
  return (
    // The confirmation follows, so the preview must not stay out of sight.
    <div class="preview" ref={reveal}>
      <h3>Preview</h3>
      <Lines lines={lines} />
    </div>
  );
}

function reveal(element: HTMLElement | null): void {
  element?.scrollIntoView();
}
