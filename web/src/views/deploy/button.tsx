// Leads from a list of models to the deployment.

import { mayOpen } from "../../access/views.ts";

export function DeployButton() {
  if (!mayOpen("deploy")) return null;
  return (
    <a class="button" href="/deploy">
      Deploy
    </a>
  );
}
