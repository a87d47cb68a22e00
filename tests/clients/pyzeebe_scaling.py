"""Runs orders with a task, a message and a timer, and checks that none is lost or executed twice.

It answers each line on standard input once more orders have ended. At the end of the input it
finishes all orders. Half of the messages are published before their instance exists.
"""

import asyncio
import collections
import itertools
import logging
import os
import sys
from pathlib import Path

import grpc
from pyzeebe import Job, ZeebeClient, ZeebeWorker
from pyzeebe.errors import (
    MessageAlreadyExistsError,
    UnknownGrpcStatusCodeError,
    ZeebeBackPressureError,
    ZeebeGatewayUnavailableError,
)

TIMEOUT_SECONDS = 120
TASKS = ("first-step", "second-step")
# pyzeebe has no exception of its own for ABORTED.
RETRYABLE = (ZeebeGatewayUnavailableError, ZeebeBackPressureError, UnknownGrpcStatusCodeError)

created: dict[int, int] = {}  # order -> acknowledged instance key
in_doubt: set[int] = set()  # orders whose creation may have been executed
# (order, task) -> {(instance key, job key)}
jobs: dict[tuple[int, str], set[tuple[int, int]]] = collections.defaultdict(set)


async def publish(client: ZeebeClient, order: int) -> None:
    while True:
        try:
            await client.publish_message("paid", str(order), time_to_live_in_milliseconds=600_000, message_id=str(order))
            return
        except MessageAlreadyExistsError:
            return
        except RETRYABLE:
            await asyncio.sleep(0.1)


async def create(client: ZeebeClient, stop: asyncio.Event) -> None:
    for order in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()):
        if order % 2:
            await publish(client, order)
        try:
            response = await client.run_process("scaling", variables={"order": order})
            created[order] = response.process_instance_key
        except RETRYABLE:
            in_doubt.add(order)
        if not order % 2:
            await publish(client, order)
        await asyncio.sleep(0.02)


async def handle(job: Job, order: int) -> dict[str, int]:
    jobs[order, job.type].add((job.process_instance_key, job.key))
    return {}


def ended() -> set[int]:
    return {order for order, task in jobs if task == TASKS[-1]}


async def await_ends(orders: set[int], count: int) -> None:
    async with asyncio.timeout(TIMEOUT_SECONDS):
        while not (orders <= ended() and len(ended()) >= count):
            await asyncio.sleep(0.05)


async def main() -> None:
    logging.disable(logging.WARNING)
    channel = grpc.aio.insecure_channel(os.environ["ZEEBE_ADDRESS"])
    client, worker = ZeebeClient(channel, -1), ZeebeWorker(channel, max_connection_retries=-1, poll_retry_delay=1)
    await client.deploy_resource(Path(__file__).parent / "models" / "scaling.bpmn")
    for task in TASKS:
        worker.task(task_type=task, timeout_ms=5_000)(handle)
    stop = asyncio.Event()
    working, creating = asyncio.create_task(worker.work()), asyncio.create_task(create(client, stop))
    while await asyncio.to_thread(sys.stdin.readline):
        await await_ends(set(created), len(created) + 20)
        print("working", flush=True)
    stop.set()
    await creating
    await await_ends(set(created), 0)
    working.cancel()
    for (order, task), seen in jobs.items():
        assert len(seen) == 1, f"order {order} has the {task} jobs {seen}"
        assert order in in_doubt or next(iter(seen))[0] == created[order], f"order {order} has another instance"
    partitions = sorted({key >> 51 for key in created.values()})
    print(f"{len(created)} orders, {len(in_doubt)} in doubt, on partitions {partitions}", flush=True)


asyncio.run(main())
