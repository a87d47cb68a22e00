// Who works here: the signed-in user, or the name that somebody has given where nobody signs in.

import { useState } from "preact/hooks";
import { rights } from "../../access/rights.ts";

const NAME = "user";

/** The user's name, whether it can be changed, and how. */
export function useUser(): { name: string; isOpen: boolean; rename: (name: string) => void } {
  const signedIn = rights().username;
  const [name, setName] = useState(localStorage.getItem(NAME) ?? "");
  const rename = (next: string) => {
    localStorage.setItem(NAME, next);
    setName(next);
  };
  return { name: signedIn ?? name, isOpen: signedIn === null, rename };
}
