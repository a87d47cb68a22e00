// form-js updates an expression field once per edit, so one that reads another would be outdated.
// This replaces its guard against loops by one that lets the fields converge.

import type { Component } from "./components.ts";

/** Updates of one field per edit. It ends cycles between fields. */
const UPDATES_MAX = 20;

interface Rendered {
  props: { field: Component };
}

interface EventBus {
  on(name: string, listener: (event: { shouldNotRecompute?: boolean }) => void): void;
}

/** Such an expression, as in `count + 1`, would change with every update. */
function readsItself({ key = "", expression = "" }: Component): boolean {
  const paths = expression.replace(/"(?:[^"\\]|\\.)*"/g, " ").split(/[^\p{L}\p{N}_.]+/u);
  return paths.some((path) => `${path.replace(/^this\./, "")}.`.startsWith(`${key}.`));
}

function loopGuard(events: EventBus) {
  const updates = new Map<Rendered, number>();
  for (const name of ["field.updated", "import.done", "reset"]) {
    events.on(name, ({ shouldNotRecompute }) => {
      if (!shouldNotRecompute) updates.clear();
    });
  }
  return {
    registerExpressionExecution(rendered: Rendered): boolean {
      const count = updates.get(rendered) ?? 0;
      updates.set(rendered, count + 1);
      return count < (readsItself(rendered.props.field) ? 1 : UPDATES_MAX);
    },
  };
}

/** A module of form-js. */
export const chainedExpressions = {
  expressionLoopPreventer: ["factory", ["eventBus", loopGuard]],
};
