// form-js passes a date or time through a chain of effects, one per frame. Each works with the
// state of its own rendering, so it overwrites whatever the user has entered since.

import { options } from "./preact.ts";

/** Expressions that never settle must not freeze the page. */
const ROUNDS_MAX = 50;

let timer: ReturnType<typeof setTimeout> | undefined;
const restore = () => delete options.requestAnimationFrame;

/** Runs the effects of the current event, and those that they cause, before the next event. */
export function runEffectsEagerly(): void {
  let rounds = 0;
  options.requestAnimationFrame = (runEffects) => {
    if (++rounds === ROUNDS_MAX) restore();
    queueMicrotask(runEffects);
  };
  clearTimeout(timer);
  timer = setTimeout(restore);
}
