// Keeps the keyboard on the page when what has its focus disappears.

import { useLayoutEffect } from "preact/hooks";

/**
 * When `box` is removed with the focus inside, the focus goes to the element that `find` gave when
 * the box appeared, or else to the page's content.
 */
export function useFocusReturn(
  box: { current: HTMLElement | null },
  find: () => Element | null | undefined,
): void {
  useLayoutEffect(() => {
    const [element, target] = [box.current, find()];
    return () => {
      // A button that is disabled while it works has already lost the focus of its dialog.
      const isModal = element?.matches(":modal, :has(:modal)");
      if (!isModal && !element?.contains(document.activeElement)) return;
      queueMicrotask(() => {
        for (const next of [target, document.getElementById("main")]) {
          if (document.activeElement === document.body && next instanceof HTMLElement)
            next.focus({ preventScroll: true });
        }
      });
    };
  }, []);
}
