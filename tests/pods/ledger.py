"""Creates instances of examples/order.bpmn, and compares the cluster with what it has acknowledged."""

import json
import random
import re
import threading
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from functools import partial
from http.client import HTTPConnection, HTTPException

from guest import Json, eventually, require

PAUSE_SECONDS = 0.25
# The statuses of requests that got no connection, and no answer.
UNSENT, UNANSWERED = -1, 0


def is_refusal(status: int, text: str) -> bool:
    """Whether the command was certainly not executed."""
    return status in (UNSENT, 404) or status == 503 and re.search("UNAVAILABLE|RESOURCE_EXHAUSTED", text) is not None


def require_same(what: str, found: dict[str, Json], expected: dict[str, Json]) -> None:
    differences = {
        "missing": expected.keys() - found.keys(),
        "unexpected": found.keys() - expected.keys(),
        "different": {key for key in found.keys() & expected.keys() if found[key] != expected[key]},
    }
    report = [f"{len(keys)} {kind}, such as {sorted(keys)[:5]}" for kind, keys in differences.items() if keys]
    require(not report, f"{what}: {'; '.join(report)}")


class Ledger:
    def __init__(self, host: str, seed: int) -> None:
        self.host = host
        self.random = random.Random(seed)
        self.statuses: Counter[int] = Counter()
        # The variable `order` of each instance that must exist, by instance key.
        self.orders: dict[str, Json] = {}
        self.unknown: list[Json] = []
        self.completed: set[str] = set()
        # By the order's number, to explain an instance that should not exist.
        self.answers: list[str] = []

    def send(self, path: str, body: Json) -> tuple[int, str]:
        with closing(HTTPConnection(self.host, 8080, timeout=2)) as connection:
            try:
                connection.connect()
            except OSError as error:
                return UNSENT, str(error)
            try:
                connection.sock.settimeout(90)
                connection.request("POST", f"/v2/{path}", json.dumps(body), {"Content-Type": "application/json"})
                response = connection.getresponse()
                return response.status, response.read().decode()
            except (OSError, HTTPException) as error:
                return UNANSWERED, str(error)

    def call(self, path: str, body: Json) -> Json:
        status, text = self.send(path, body)
        require(status in (200, 204), f"{path} answered {status}: {text}")
        return json.loads(text or "null")

    def search(self, what: str) -> Iterator[Json]:
        page: Json = {"limit": 500}
        while (answer := self.call(f"{what}/search", {"page": page}))["items"]:
            yield from answer["items"]
            page["after"] = answer["page"]["endCursor"]

    def create(self) -> None:
        order = {"number": self.statuses.total(), "text": self.random.randbytes(self.random.randint(500, 1000)).hex()}
        status, text = self.send("process-instances", {"processDefinitionId": "order", "variables": {"order": order}})
        self.statuses[status] += 1
        self.answers.append(f"{status} {text}")
        if status == 200:
            key = json.loads(text)["processInstanceKey"]
            require(key not in self.orders, f"the key {key} was given twice")
            self.orders[key] = order
        elif not is_refusal(status, text):
            self.unknown.append(order)

    @contextmanager
    def load(self) -> Iterator[None]:
        """Creates instances during the block, and until 30 more are acknowledged after it."""
        stop = threading.Event()

        def keep_creating() -> None:
            while not stop.wait(PAUSE_SECONDS):
                self.create()

        with ThreadPoolExecutor() as pool:
            creating = pool.submit(keep_creating)
            try:
                yield
                goal = len(self.orders) + 30
                eventually(lambda: require(creating.done() or len(self.orders) >= goal, "no instances are created"))
            finally:
                stop.set()
            creating.result()

    def compare(self) -> None:
        """Searches lag behind commands, so a difference counts only if it stays."""
        eventually(self.compare_once)

    def compare_once(self) -> None:
        variables, instances = list(self.search("variables")), list(self.search("process-instances"))
        orders = {one["processInstanceKey"]: json.loads(one["value"]) for one in variables}
        states = {one["processInstanceKey"]: one["state"] for one in instances}
        require((len(orders), len(states)) == (len(variables), len(instances)), "a search found an instance twice")
        # An unknown outcome may appear once, and must then stay.
        for key in orders.keys() - self.orders.keys():
            order = orders[key]
            cause = "twice" if order in self.orders.values() else "although it was refused"
            require(order in self.unknown, f"{key} exists {cause}; the answer was {self.answers[order['number']]}")
            self.unknown.remove(order)
            self.orders[key] = order
        require_same("variables", orders, self.orders)
        require_same("instances", states, {key: "COMPLETED" if key in self.completed else "ACTIVE" for key in orders})

    def complete(self) -> None:
        """Jobs show the engine's state, whereas searches show the index."""
        running = {key: {"order": order} for key, order in self.orders.items() if key not in self.completed}
        for kind in ("payment", "shipping"):
            self.work(kind, running)
        self.completed |= running.keys()

    def work(self, kind: str, expected: dict[str, Json]) -> None:
        """Completes all jobs of the type, which must have these variables by instance key."""
        seen: dict[str, Json] = {}
        request = {"type": kind, "timeout": 120_000, "maxJobsToActivate": 100, "requestTimeout": 5000}

        # Leaders change after a restart. The jobs of a lost activation return after their timeout.
        def drain() -> None:
            while jobs := self.call("jobs/activation", request)["jobs"]:
                for job in jobs:
                    seen[job["jobKey"]] = job
                    eventually(partial(self.complete_job, job["jobKey"]))
            require_same(f"{kind} jobs", {job["processInstanceKey"]: job["variables"] for job in seen.values()}, expected)

        eventually(drain)
        require(len(seen) == len(expected), f"an instance has two {kind} jobs")

    def complete_job(self, key: str) -> None:
        """A job is not found if an attempt with an unknown outcome has completed it."""
        status, text = self.send(f"jobs/{key}/completion", {})
        require(status in (204, 404), f"the completion of job {key} answered {status}: {text}")

    def __str__(self) -> str:
        names = {UNSENT: "no connection", UNANSWERED: "no answer"}
        answers = ", ".join(f"{names.get(status, status)}: {count}" for status, count in self.statuses.most_common())
        return f"{len(self.orders)} instances, {len(self.completed)} completed (requests so far: {answers})"
