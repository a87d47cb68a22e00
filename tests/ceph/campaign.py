"""Restarts, restores and promotes clusters on a versioned bucket of Ceph 16, which ignores conditional writes.

Run it as the command of tests/ceph/serve.
"""

import argparse
import base64
import hmac
import http.client
import json
import os
import random
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack, closing
from email.utils import formatdate
from pathlib import Path
from urllib.parse import urlsplit

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "engine"))
from broker import PATIENCE_SECONDS, Answer, Failure, Json, default_program, die_with_parent, form, free_port
from notation import resource

MODEL = "placed: start message=order\nplaced -> ship"
NOTICE = "NO_CONDITIONAL_WRITES"
REFUSED = 6
# The status of a request without an answer.
UNANSWERED = 0


def expect(what: str, observe: Callable[[], object], expected: object) -> None:
    """Polls, within the management API's rate limit, until the observation is as expected."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while (seen := observe()) != expected:
        if time.monotonic() > deadline:
            raise Failure(f"{what}: expected {expected}, but found {seen}")
        time.sleep(0.2)


def send(port: int, method: str, path: str, body: bytes | None, headers: dict[str, str]) -> Answer:
    try:
        with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE_SECONDS)) as connection:
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            text = response.read().decode()
    except (OSError, http.client.HTTPException) as error:
        return UNANSWERED, str(error)
    return response.status, json.loads(text) if text.startswith(("{", "[")) else text


def put_to_ceph(path: str, body: bytes = b"") -> None:
    date = formatdate(usegmt=True)
    signature = hmac.digest(os.environ["CEPH_SECRET_KEY"].encode(), f"PUT\n\n\n{date}\n{path}".encode(), "sha1")
    credentials = f"AWS {os.environ['CEPH_ACCESS_KEY']}:{base64.b64encode(signature).decode()}"
    port = urlsplit(os.environ["CEPH_ENDPOINT"]).port
    assert port
    expect(path, lambda: send(port, "PUT", path, body, {"Date": date, "Authorization": credentials}), (200, ""))


class Cluster:
    def __init__(self, program: str, directory: Path, bucket: str, is_standby: bool) -> None:
        self.program, self.directory, self.bucket, self.is_standby = program, directory, bucket, is_standby
        self.nodes = range(3)
        self.processes: list[subprocess.Popen[bytes]] = []
        ports: set[int] = set()
        while len(ports) < 4 * len(self.nodes):
            ports.add(free_port())
        self.grpc, self.rest, self.management, self.internal = ([ports.pop() for _ in self.nodes] for _ in range(4))
        directory.mkdir()

    def environment(self, node: int) -> dict[str, str]:
        broker = {
            "CLUSTER_NODEID": node,
            "CLUSTER_CLUSTERSIZE": len(self.nodes),
            "CLUSTER_REPLICATIONFACTOR": len(self.nodes),
            "CLUSTER_PARTITIONSCOUNT": 3,
            "CLUSTER_INITIALCONTACTPOINTS": ",".join(f"127.0.0.1:{port}" for port in self.internal),
            "NETWORK_HOST": "127.0.0.1",
            "NETWORK_INTERNALAPI_PORT": self.internal[node],
            "GATEWAY_NETWORK_PORT": self.grpc[node],
            "BACKPRESSURE_ENABLED": "false",
            "STANDBY_ENABLED": str(self.is_standby).lower(),
            "DATA_DIRECTORY": self.directory / f"data-{node}",
            "DATA_DISK_FREESPACE_PROCESSING": "64MB",
            "DATA_BACKUP_CONTINUOUS": "true",
            "DATA_BACKUP_CONTINUOUSINTERVAL": "1s",
            "DATA_BACKUP_STORE": "S3",
            "DATA_BACKUP_S3_BUCKETNAME": self.bucket,
            "DATA_BACKUP_S3_REGION": "us-east-1",
            "DATA_BACKUP_S3_ENDPOINT": os.environ["CEPH_ENDPOINT"],
            "DATA_BACKUP_S3_ACCESSKEY": os.environ["CEPH_ACCESS_KEY"],
            "DATA_BACKUP_S3_SECRETKEY": os.environ["CEPH_SECRET_KEY"],
        }
        return {f"ZEEBE_BROKER_{name}": str(value) for name, value in broker.items()} | {
            "SERVER_ADDRESS": "127.0.0.1",
            "SERVER_PORT": str(self.rest[node]),
            "MANAGEMENT_SERVER_ADDRESS": "127.0.0.1",
            "MANAGEMENT_SERVER_PORT": str(self.management[node]),
            "SKEP_MANAGEMENT": f"http://127.0.0.1:{self.management[node]}",
        }

    def spawn(self, node: int, command: str, output: int) -> subprocess.Popen[bytes]:
        return subprocess.Popen(
            [self.program, *command.split()],
            env=self.environment(node),
            cwd=self.directory,
            stdout=output,
            stderr=subprocess.STDOUT,
            preexec_fn=die_with_parent,
        )

    def run(self, command: str, node: int = 0, code: int = 0, says: str = "") -> None:
        process = self.spawn(node, command, subprocess.PIPE)
        output = process.communicate(timeout=PATIENCE_SECONDS)[0].decode()
        if process.returncode != code or says not in output:
            raise Failure(f"skep {command}: expected {code} {says}, but found {process.returncode} {output}")

    def start(self) -> None:
        for node in self.nodes:
            with (self.directory / f"{node}.log").open("a") as log:
                self.processes.append(self.spawn(node, "broker", log.fileno()))
        self.expect_probe("readiness", 200)

    def stop(self) -> None:
        for process in self.processes:
            process.terminate()
        expect("the exit codes", lambda: {process.poll() for process in self.processes}, {0})
        self.processes.clear()

    def kill(self) -> None:
        for process in self.processes:
            process.kill()
        while self.processes:
            self.processes.pop().wait()

    def restore(self) -> None:
        """Loses all data, and continues from the store."""
        self.kill()
        for data in list(self.directory.glob("data-*")):
            shutil.rmtree(data)
        for node in self.nodes:
            self.run("restore offline", node)
        self.start()

    def get(self, path: str, node: int = 0) -> Json:
        status, answer = send(self.management[node], "GET", f"/actuator/{path}", None, {})
        # Health that is DOWN has 503.
        if status not in (200, 503):
            raise Failure(f"GET {path}: {status} {answer}")
        return answer

    def post(self, path: str, body: Json) -> Json:
        is_form = isinstance(body, bytes)
        headers = {"Content-Type": "multipart/form-data; boundary=PART" if is_form else "application/json"}
        answers: list[Answer] = []

        def is_answered() -> bool:
            answers.append(send(self.rest[0], "POST", path, body if is_form else json.dumps(body).encode(), headers))
            return answers[-1][0] not in (UNANSWERED, 503, 504)

        expect(f"an answer to {path}", is_answered, True)
        status, answer = answers[-1]
        # A repeated message is refused if an earlier attempt has arrived.
        if status >= 300 and not (status == 409 and len(answers) > 1):
            raise Failure(f"POST {path}: {status} {answer}")
        return answer

    def expect_probe(self, name: str, status: int) -> None:
        path = f"/actuator/health/{name}"
        expect(path, lambda: {send(port, "GET", path, None, {})[0] for port in self.management}, {status})

    def health(self, detail: str) -> list[Json]:
        return [one for node in self.nodes for one in self.get("health", node).get("details", {}).get(detail, [])]

    def expect_sound(self, timelines: int) -> None:
        """The cluster is active and healthy, and the store has all its work."""
        self.expect_probe("active", 200)
        archived = {"restorable": True, "millisecondsBehind": 0, "problem": None}
        expect(str(archived), lambda: list(map(self.get("backupRecovery").get, archived)), list(archived.values()))
        if len(found := self.get("backupTimelines")["timelines"]) != timelines:
            raise Failure(f"expected {timelines} timelines, but found {len(found)}: {found}")
        expect("problems", lambda: self.health("problems"), [])
        notices = len(self.nodes) if self.bucket == "versioned" else 0
        expect(NOTICE, lambda: sum(one["code"] == NOTICE for one in self.health("conditions")), notices)


class Ledger:
    """The acknowledged orders. Each waits at a job, which shows its variables."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.orders: dict[str, Json] = {}
        self.instances: dict[str, str] = {}

    def place(self, cluster: Cluster) -> None:
        for _ in range(self.random.randint(10, 30)):
            name = f"order-{len(self.orders)}"
            order = {"id": name, "items": self.random.randbytes(self.random.randint(1000, 4000)).hex()}
            message = {"name": "order", "messageId": name, "correlationKey": name, "timeToLive": 3_600_000}
            cluster.post("/v2/messages/publication", message | {"variables": order})
            self.orders[name] = order

    def check(self, cluster: Cluster) -> None:
        missing = set(self.orders)

        def activate() -> set[str]:
            request = {"type": "ship", "timeout": 1000, "maxJobsToActivate": 1000, "requestTimeout": -1}
            for job in cluster.post("/v2/jobs/activation", request)["jobs"]:
                name, instance = job["variables"].get("id"), job["processInstanceKey"]
                if job["variables"] != self.orders.get(name) or self.instances.setdefault(name, instance) != instance:
                    raise Failure(f"{name} of instance {instance} is unknown, changed or duplicated")
                missing.discard(name)
            return missing

        expect("missing orders", activate, set())
        # The jobs' timeouts are the last writes, so brokers that restore beside this cluster find the same point.
        waiting = {"filter": {"state": "TIMED_OUT"}}
        expect("waiting jobs", lambda: cluster.post("/v2/jobs/search", waiting)["page"]["totalItems"], len(self.orders))


def campaign(program: str, ledger: Ledger, directory: Path, cleanup: ExitStack) -> None:
    began = time.monotonic()

    def cluster(name: str, bucket: str = "versioned", is_standby: bool = False) -> Cluster:
        created = Cluster(program, directory / name, bucket, is_standby)
        cleanup.callback(created.kill)
        return created

    def check(step: str, site: Cluster, timelines: int) -> None:
        ledger.place(site)
        ledger.check(site)
        site.expect_sound(timelines)
        print(f"{time.monotonic() - began:4.0f} s  ok: {step}, with {len(ledger.orders)} orders", flush=True)

    put_to_ceph("/plain")
    put_to_ceph("/versioned")
    put_to_ceph("/versioned?versioning", b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
    deployment = form({"order.bpmn": resource("order.bpmn", MODEL)})
    control = cluster("control", "plain")
    control.start()
    control.post("/v2/deployments", deployment)
    control.expect_sound(timelines=1)
    control.kill()

    production = cluster("production")
    production.start()
    production.post("/v2/deployments", deployment)
    production.expect_sound(timelines=1)
    check("first start", production, timelines=1)
    for step, end in ("clean restart", production.stop), ("kill of all brokers", production.kill):
        ledger.place(production)
        end()
        production.start()
        check(step, production, timelines=1)
    production.restore()
    check("total loss", production, timelines=2)

    copy = cluster("copy")
    copy.restore()
    expect("the copy's isolation", lambda: "ISOLATED" in str(copy.health("conditions")), True)
    copy.expect_probe("active", 503)
    production.run("backup take --wait")
    check("a restored copy beside production", production, timelines=2)
    production.run("backup verify latest")
    copy.expect_probe("active", 503)
    copy.kill()

    # The standby has only the store, so its orders also show that the copy has not harmed the backups.
    standby = cluster("standby", is_standby=True)
    standby.start()
    standby.run("standby switchover --yes", code=REFUSED, says="conditional")
    check("refused switchover", production, timelines=2)
    production.kill()
    standby.run("standby promote --yes", code=REFUSED, says="conditional")
    standby.expect_probe("active", 503)
    standby.run("standby promote --yes --force")
    check("forced promotion", standby, timelines=3)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", type=os.path.abspath, default=default_program(), help="the skep program")
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    if "CEPH_ENDPOINT" not in os.environ:
        parser.error("run it as the command of tests/ceph/serve")
    directory = Path(tempfile.mkdtemp(prefix="skep-ceph-brokers-"))
    try:
        with ExitStack() as cleanup:
            campaign(options.program, Ledger(options.seed), directory, cleanup)
    except (Failure, OSError, subprocess.TimeoutExpired) as error:
        print(f"FAIL with --seed {options.seed}: {error}\nLogs and data are in {directory}", file=sys.stderr)
        return 1
    shutil.rmtree(directory)
    return 0


if __name__ == "__main__":
    sys.exit(main())
