"""Pays expense claims until Ctrl-C."""

import asyncio
import contextlib

from camunda_orchestration_sdk import CamundaAsyncClient, WorkerConfig
from camunda_orchestration_sdk.runtime.job_worker import JobContext


async def pay_out(job: JobContext) -> dict[str, str]:
    """Returns the new variables. An exception fails the job, which is then retried."""
    claim = job.variables.to_dict()
    print(f"Paid {claim['amount']} for {claim['purpose']}", flush=True)
    # A job can be delivered twice, and a restore or a rewind can change its keys. So give the bank
    # what identifies the claim, and it pays only once: the instance's first key, or your own number.
    claim_id = job.custom_headers.to_dict().get("io.skep:originalInstanceKey", job.process_instance_key)
    return {"receipt": f"R-{claim_id}"}


async def work() -> None:
    # CAMUNDA_REST_ADDRESS names the broker; without it, that is http://localhost:8080.
    async with CamundaAsyncClient() as client:
        config = WorkerConfig(job_type="pay-out", job_timeout_milliseconds=60_000)
        client.create_job_worker(config, pay_out)
        await client.run_workers()


if __name__ == "__main__":
    with contextlib.suppress(KeyboardInterrupt):
        asyncio.run(work())
