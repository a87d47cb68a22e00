"""Creates and works on orders with pyzeebe, and checks that none is lost or executed twice.

It answers each line on standard input once more work has been acknowledged. At the end of the
input it finishes all orders, and compares what was acknowledged with what the cluster has.
"""

import asyncio
import collections
import itertools
import json
import logging
import os
import re
import sys
import time
import urllib.request

import grpc
from pyzeebe import Job, ZeebeClient, ZeebeWorker
from pyzeebe.errors import UnknownGrpcStatusCodeError, ZeebeBackPressureError, ZeebeGatewayUnavailableError

TIMEOUT_SECONDS = 120
CREATORS = 3
TASKS = ("payment", "shipping")

created = {}  # order -> acknowledged instance key
in_doubt = set()  # orders whose creation may have been executed
jobs = collections.defaultdict(set)  # (order, task) -> {(instance key, job key)}
completions = collections.Counter()  # job key -> acknowledged completions
failures = collections.Counter()  # (call, status code) -> count
times = []  # of acknowledged creations


class Observer(grpc.aio.UnaryUnaryClientInterceptor):
    """Records the responses that the worker does not show to its handlers."""

    async def intercept_unary_unary(self, continuation, details, request):
        call = await continuation(details, request)
        name, code = details.method.decode().rpartition("/")[2], await call.code()
        if code != grpc.StatusCode.OK:
            failures[name, code.name] += 1
        elif name == "CompleteJob":
            completions[request.jobKey] += 1
        return call


async def create(client, orders, stop):
    order = next(orders)
    while not stop.is_set():
        await asyncio.sleep(0.1)
        try:
            response = await client.run_process("order", variables={"order": order})
            created[order] = response.process_instance_key
            times.append(time.monotonic())
        except (ZeebeGatewayUnavailableError, ZeebeBackPressureError) as error:
            # If this promise were false, the order would get two instances.
            if re.search("Nothing was executed|was not executed", error.grpc_error.details() or ""):
                continue
            in_doubt.add(order)
        except UnknownGrpcStatusCodeError as error:
            if error.grpc_error.code() not in (grpc.StatusCode.ABORTED, grpc.StatusCode.UNKNOWN):
                raise
            in_doubt.add(order)
        order = next(orders)


async def handle(job: Job, order: int) -> dict:
    jobs[order, job.type].add((job.process_instance_key, job.key))
    return {}


async def work(channel: grpc.aio.Channel) -> None:
    """Starts the worker again when it ends because the proxy has cut a long poll."""
    while True:
        worker = ZeebeWorker(channel, max_connection_retries=-1)
        for task in TASKS:
            worker.task(task, timeout_ms=8000, max_running_jobs=1000)(handle)
        try:
            await worker.work()
        except* UnknownGrpcStatusCodeError as group:
            if any(error.grpc_error.code() != grpc.StatusCode.UNKNOWN for error in group.exceptions):
                raise
            failures["ActivateJobs", "UNKNOWN"] += 1


def search():
    """The key and state of every instance."""
    found, page = [], {"limit": 1000}
    url = os.environ["CAMUNDA_REST_ADDRESS"] + "/v2/process-instances/search"
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    while True:
        request = urllib.request.Request(url, json.dumps({"page": page}).encode(), {"Content-Type": "application/json"})
        result = json.load(direct.open(request, timeout=TIMEOUT_SECONDS))
        found += [(int(item["processInstanceKey"]), item["state"]) for item in result["items"]]
        if len(result["items"]) < page["limit"]:
            return found
        page["after"] = result["page"]["endCursor"]


async def until_empty(what, missing):
    end = time.monotonic() + TIMEOUT_SECONDS
    while found := missing():
        assert time.monotonic() < end, f"{what}: {found}; failed calls: {failures}"
        await asyncio.sleep(0.2)


async def progress():
    goals = [(counted, len(counted) + 10) for counted in (created, completions)]
    await until_empty("no progress", lambda: [goal for counted, goal in goals if len(counted) < goal])
    pause = max(later - earlier for earlier, later in zip(times, times[1:]))
    del times[:-1]
    print(f"{len(created)} orders; longest pause {pause:.1f} s", flush=True)


async def verify():
    def worked():
        return {(instance, "COMPLETED") for seen in jobs.values() for instance, _ in seen}

    await until_empty("lost", lambda: set(itertools.product(created, TASKS)) - jobs.keys())
    await until_empty("the search and the workers disagree", lambda: set(search()) ^ worked())
    orders = {order for order, _ in jobs}
    refused = orders - created.keys() - in_doubt
    assert not refused, f"refused, but executed: {refused}"
    for (order, task), seen in jobs.items():
        assert len(seen) == 1, f"order {order} has several {task} jobs: {seen}"
        [(instance, job)] = seen
        assert created.get(order, instance) == instance, f"order {order} has another instance"
        assert completions[job] <= 1, f"an acknowledged completion of job {job} was lost"
    assert len(search()) == len(orders), "orders and instances are not one to one"
    print(
        f"verified {len(created)} creations and {len(completions)} completions;",
        f"{len(orders & in_doubt)} of {len(in_doubt)} in doubt were executed; failed calls: {dict(failures)}",
    )


async def main():
    channel = grpc.aio.insecure_channel(os.environ["ZEEBE_ADDRESS"], interceptors=[Observer()])
    # By default, pyzeebe closes its channel after ten failures in its whole life.
    client = ZeebeClient(channel, max_connection_retries=-1)
    orders, stop = itertools.count(), asyncio.Event()
    working = asyncio.create_task(work(channel))
    creating = asyncio.gather(*(create(client, orders, stop) for _ in range(CREATORS)))
    while await asyncio.to_thread(sys.stdin.readline):
        for ended in filter(asyncio.Future.done, (working, creating)):
            ended.result()
        await progress()
    stop.set()
    await creating
    await verify()


logging.getLogger("pyzeebe").setLevel(logging.CRITICAL)
asyncio.run(main())
