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
      // A job can be delivered twice, and a restore or a rewind can change its keys. So give the bank
      // what identifies the claim, and it pays only once: the instance's first key, or your own number.
      const claimId = job.customHeaders["io.skep:originalInstanceKey"] ?? job.processInstanceKey;
      return job.complete({ receipt: `R-${String(claimId)}` });
    },
  });
}
