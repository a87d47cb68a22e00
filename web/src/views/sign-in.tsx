// Signing in, where the cluster wants it: with a password, or at the identity provider.

import { useState } from "preact/hooks";
import type { View } from "../app.tsx";
import { useLoaded } from "../live.ts";
import { Failure, Title } from "../ui/parts.tsx";

/** Why the identity provider's way has ended here. */
const failures: Record<string, string> = {
  expired: "The sign-in expired or was started in another tab. Try again.",
  refused: "The identity provider rejected the sign-in.",
  unavailable: "The identity provider does not answer. Try again in a minute.",
  token: "Your token is not valid for this cluster. Contact its administrator.",
};

const SignIn: View = ({ place }) => {
  const then = ownAddress(place.query.get("then"));
  const failed = place.query.get("failed");
  // The refusal says which way there is.
  const way = useLoaded(
    async (signal) => {
      const headers = { "X-Skep-Request": "1" };
      const answer = await fetch("/v2/authentication/me", { signal, headers });
      return answer.ok ? "DONE" : (answer.headers.get("X-Skep-Sign-In") ?? "NOWHERE");
    },
    [],
    { live: false },
  );
  return (
    <section class="panel sign-in">
      <header>
        <Title>Sign in</Title>
      </header>
      <div class="inside">
        <Failure error={failed ? new Error(failures[failed] ?? "Sign-in failed.") : way.error} />
        {way.data === "BASIC" && <Password then={then} />}
        {way.data === "OIDC" && (
          <a class="button" href={`/sign-in/start?then=${encodeURIComponent(then)}`}>
            Sign in with your identity provider
          </a>
        )}
        {way.data === "DONE" && <a href={then}>You are signed in. Continue</a>}
        {way.data === "NOWHERE" && (
          <p>
            This cluster accepts OIDC tokens. Signing in with a browser also requires the setting{" "}
            <code>oidc.clientId</code>.
          </p>
        )}
      </div>
    </section>
  );
};

/** An address of this page; whatever else somebody has put into the link is ignored. */
export function ownAddress(then: string | null): string {
  // Browsers leave out tabs and line breaks, so only their own reading counts.
  const here = "http://here.invalid";
  if (!then?.startsWith("/") || !URL.canParse(then, here)) return "/";
  return new URL(then, here).origin === here ? then : "/";
}

function Password({ then }: { then: string }) {
  const [error, setError] = useState<Error>();
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    const fields = new FormData(event.currentTarget as HTMLFormElement);
    const answer = await fetch("/sign-in", {
      method: "POST",
      headers: { "Content-Type": "application/json", "X-Skep-Request": "1" },
      body: JSON.stringify(Object.fromEntries(fields)),
    });
    if (answer.ok) location.assign(then);
    else {
      const problem = await answer.json().catch(() => ({}));
      setError(new Error(String(problem.detail ?? answer.statusText)));
    }
  };
  return (
    <form class="work" onSubmit={submit}>
      <label class="field">
        User
        <input name="username" autocomplete="username" required />
      </label>
      <label class="field">
        Password
        <input name="password" type="password" autocomplete="current-password" required />
      </label>
      <Failure error={error} />
      <button type="submit" class="primary">
        Sign in
      </button>
    </form>
  );
}

export const signInView = { "sign-in": SignIn };
