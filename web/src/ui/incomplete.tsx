// The banner of a page that lacks history after a restore.

import { useLayoutEffect, useState } from "preact/hooks";
import { responses } from "../api/client.ts";
import { usePlace } from "../router.ts";

export function IncompleteBanner() {
  const [isShown, show] = useState(false);
  const path = usePlace().path.join("/");
  useLayoutEffect(() => {
    show(false);
    const note = () => show(true);
    responses.addEventListener("incomplete", note);
    return () => responses.removeEventListener("incomplete", note);
  }, [path]);
  return isShown ? (
    <p class="notice" role="alert">
      The history is incomplete, so instances may be missing. Reload this page later.
    </p>
  ) : null;
}
