// Waits for the effects of form-js, in which dates and expressions get their values.

/** A hidden tab draws no frames. Preact then runs effects after at most 100 ms. */
const FRAME_TIMEOUT = 200;

const nextTask = () => new Promise((resolve) => setTimeout(resolve));

/** Resolves when pending renderings and their effects, which follow the next frame, have run. */
export async function afterEffects(): Promise<void> {
  await nextTask();
  await new Promise((resolve) => {
    requestAnimationFrame(resolve);
    setTimeout(resolve, FRAME_TIMEOUT);
  });
  await nextTask();
}
