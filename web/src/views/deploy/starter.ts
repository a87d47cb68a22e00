// Deploys the models that `skep init` writes.

import process from "../../../../examples/starter/models/expense.bpmn";
import approval from "../../../../examples/starter/models/expense-approval.form";
import claim from "../../../../examples/starter/models/expense-claim.form";
import policy from "../../../../examples/starter/models/expense-policy.dmn";
import { call } from "../../api/client.ts";
import { go } from "../../router.ts";

const files = {
  "expense.bpmn": process,
  "expense-policy.dmn": policy,
  "expense-claim.form": claim,
  "expense-approval.form": approval,
};

/** Deploys them, and opens the start form. */
export async function deployStarter(): Promise<void> {
  const body = new FormData();
  for (const [name, text] of Object.entries(files))
    body.append("resources", new Blob([text]), name);
  await call("POST", "/deployments", { body });
  go("/processes/expense?start=1");
}
