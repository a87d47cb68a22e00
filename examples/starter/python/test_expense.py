"""Plays the process through on a broker of its own, with the real worker."""

import asyncio
import json
import os
import subprocess
import unittest
from pathlib import Path

from camunda_orchestration_sdk import CamundaAsyncClient, models
from camunda_orchestration_sdk.runtime.eventual import ConsistencyOptions

from worker import work

MODELS = Path(__file__).parent / "models"
WAIT_MS = 30_000


def setUpModule() -> None:
    """Starts a broker on free ports, so that no other worker takes the jobs."""
    command = ["skep", "dev", "--test", "--port", "0"]
    broker = unittest.enterModuleContext(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
    unittest.addModuleCleanup(broker.terminate)
    for line in broker.stdout or []:
        if line.strip().startswith("REST API"):
            os.environ["CAMUNDA_REST_ADDRESS"] = line.split()[-1]
            return
    raise RuntimeError("The broker has not started")


class ExpenseTest(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self) -> None:
        self.client = await self.enterAsyncContext(CamundaAsyncClient())
        files = [path for path in MODELS.iterdir() if path.suffix in (".bpmn", ".dmn", ".form")]
        await self.client.deploy_resources_from_files(files)
        self.addCleanup(asyncio.create_task(work()).cancel)

    async def submit(self, amount: int) -> str:
        claim = {"purpose": "Books", "amount": amount}
        data = models.ProcessCreationById.from_dict(
            {"processDefinitionId": "expense", "variables": claim}
        )
        return (await self.client.create_process_instance(data=data)).process_instance_key

    async def decide(self, instance: str, approved: bool) -> None:
        query = models.UserTaskSearchQuery.from_dict({"filter": {"processInstanceKey": instance}})
        found = ConsistencyOptions(WAIT_MS, predicate=lambda tasks: bool(tasks.items))
        tasks = await self.client.search_user_tasks(data=query, consistency=found)
        result = models.UserTaskCompletionRequest.from_dict({"variables": {"approved": approved}})
        await self.client.complete_user_task(tasks.items[0].user_task_key, data=result)

    async def result_of(self, instance: str) -> dict[str, object]:
        ended = ConsistencyOptions(WAIT_MS, predicate=lambda it: it.end_date or it.has_incident)
        found = await self.client.get_process_instance(instance, consistency=ended)
        self.assertFalse(found.has_incident, "The instance has an incident")
        query = models.VariableSearchQuery.from_dict({"filter": {"scopeKey": instance}})
        variables = await self.client.search_variables(data=query)
        return {variable.name: json.loads(variable.value) for variable in variables.items}

    async def test_small_claim_is_paid_at_once(self) -> None:
        self.assertIn("receipt", await self.result_of(await self.submit(40)))

    async def test_large_claim_is_paid_after_its_approval(self) -> None:
        instance = await self.submit(400)
        await self.decide(instance, approved=True)
        self.assertIn("receipt", await self.result_of(instance))

    async def test_rejected_claim_is_not_paid(self) -> None:
        instance = await self.submit(400)
        await self.decide(instance, approved=False)
        self.assertNotIn("receipt", await self.result_of(instance))
