import type { CamundaClient } from "@camunda8/orchestration-cluster-api";

export function startWorker(client: CamundaClient) {
  return client.createJobWorker({
    jobType: "pay-out",
    maxParallelJobs: 10,
    jobTimeoutMs: 60_000,
    // An exception fails the job, which is then retried.
    jobHandler: (job) => {
      const { amount, purpose } = job.variables;
      if (typeof amount !== "number") throw new Error("The claim has no amount");
      console.log(`Paid ${amount} for ${purpose}`);
      // A job can be delivered twice, and after a restore it has another key. So give the bank
      // what identifies the claim, and it pays only once: the instance, or your own claim number.
      return job.complete({ receipt: `R-${job.processInstanceKey}` });
    },
  });
}
