// The signed-in user, and signing out.

import { useState } from "preact/hooks";
import { OWN_PERMISSIONS } from "../access/guard.tsx";
import { rights } from "../access/rights.ts";
import { replaceSession } from "../api/client.ts";
import { features } from "../api/me.ts";
import { Failure } from "./parts.tsx";

/** Milliseconds for the next page to load. Opening the sign-in view sooner could cancel that. */
const NAVIGATION_TIME = 10_000;

async function signOut(): Promise<void> {
  // Drafts of tasks must not stay behind for the next user.
  sessionStorage.clear();
  const answer = await fetch("/sign-out", { method: "POST", headers: { "X-Skep-Request": "1" } });
  if (!answer.ok) throw new Error(answer.statusText);
  // With status 200, the identity provider's logout page comes next.
  location.assign(answer.status === 200 ? String((await answer.json()).url) : "/sign-in");
  await new Promise((resolve) => setTimeout(resolve, NAVIGATION_TIME));
}

export function Account() {
  const [error, setError] = useState<Error>();
  const name = rights().username;
  if (!name) return null;
  const leave = () =>
    replaceSession(signOut()).catch(() =>
      setError(new Error("You are still signed in. Try again.")),
    );
  return (
    <>
      <span>
        <a href={OWN_PERMISSIONS} title="My permissions">
          {name}
        </a>
        {features().canLogout && (
          <>
            {" · "}
            <button type="button" class="plain" onClick={leave}>
              Sign out
            </button>
          </>
        )}
      </span>
      <Failure error={error} />
    </>
  );
}
