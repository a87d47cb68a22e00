"""A broker in test mode, driven over REST and observed through the file exporter."""

import base64
import ctypes
import http.client
import json
import os
import random
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
from typing import Any

Json = Any
Answer = tuple[int, Json]

PATIENCE_SECONDS = 60
# 2031-01-06T00:00:00Z, a Monday.
EPOCH_MILLIS = 1_925_424_000_000
KEY_BITS = 51
# Keys that no partition reaches.
BARRIER_KEYS = 1 << 50


class Failure(Exception):
    """The broker did not do what was expected."""


def wait_for(what: str, is_done: Callable[[], bool]) -> None:
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not is_done():
        if time.monotonic() > deadline:
            raise Failure(f"timed out waiting for {what}")
        time.sleep(0.01)


def free_port() -> int:
    """A port below those of outgoing connections and of the Rust tests."""
    while True:
        port = random.SystemRandom().randrange(10_000, 19_000)
        try:
            socket.create_server(("127.0.0.1", port)).close()
            return port
        except OSError:
            continue


def die_with_parent() -> None:
    if sys.platform == "linux":
        set_death_signal = 1
        ctypes.CDLL(None).prctl(set_death_signal, signal.SIGKILL)


class Broker:
    def __init__(self, program: str, settings: dict[str, str]) -> None:
        self.program, self.settings = program, settings
        self.directory = Path(tempfile.mkdtemp(prefix="skep-engine-"))
        self.partitions = int(settings.get("ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT", 1))
        self.records: list[Json] = []
        self.offsets: dict[Path, int] = {}
        self.positions: dict[int, int] = {}
        self.barrier = 0
        self.barrier_at: list[int] = []
        self.awaited: set[int] = set()
        self.now = EPOCH_MILLIS
        self.backups = 0
        (self.directory / "backups").mkdir()
        self.start()

    def environment(self) -> dict[str, str]:
        exporter = "ZEEBE_BROKER_EXPORTERS_FILE_"
        return {
            "TZ": "UTC",
            "ZEEBE_CLOCK_CONTROLLED": "true",
            "ZEEBE_BROKER_DATA_DIRECTORY": str(self.directory / "data"),
            "ZEEBE_BROKER_DATA_DISK_FREESPACE_PROCESSING": "64MB",
            "ZEEBE_BROKER_BACKPRESSURE_ENABLED": "false",
            "ZEEBE_BROKER_NETWORK_HOST": "127.0.0.1",
            "ZEEBE_BROKER_GATEWAY_NETWORK_PORT": str(self.grpc),
            "ZEEBE_BROKER_GATEWAY_CLUSTER_REQUESTTIMEOUT": "2m",
            "SERVER_ADDRESS": "127.0.0.1",
            "SERVER_PORT": str(self.rest),
            "MANAGEMENT_SERVER_ADDRESS": "127.0.0.1",
            "MANAGEMENT_SERVER_PORT": str(self.management),
            "MANAGEMENT_SERVER_AUTHENTICATION_MODE": "NONE",
            exporter + "CLASSNAME": "JsonLinesExporter",
            exporter + "ARGS_DIRECTORY": str(self.directory / "records"),
            exporter + "ARGS_FLUSHINTERVAL": "20ms",
            **self.settings,
        }

    def start(self) -> None:
        log = self.directory / "log"
        # Another process can take a port before the broker does.
        for _ in range(3):
            self.grpc, self.rest, self.management = free_port(), free_port(), free_port()
            with log.open("w") as output:
                self.process = subprocess.Popen(
                    [self.program, "broker"],
                    env=self.environment(),
                    cwd=self.directory,
                    stdout=output,
                    stderr=output,
                    preexec_fn=die_with_parent,
                )
            wait_for("the start", lambda: self.process.poll() is not None or "is running" in log.read_text())
            if self.process.poll() is None:
                wait_for("readiness", lambda: self.request("GET", "/v2/status")[0] < 300)
                wait_for("the users", lambda: self.request("GET", "/v2/topology")[0] < 300)
                return
        raise Failure(f"the broker does not start:\n{log.read_text()}")

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def close(self) -> None:
        self.kill()
        shutil.rmtree(self.directory)

    def request(self, method: str, path: str, body: Json = None, user: str = "admin") -> Answer:
        """Sends JSON, or bytes as a form. A user's password is the name, followed by `-password`."""
        is_form = isinstance(body, bytes)
        headers = {"Content-Type": "multipart/form-data; boundary=PART" if is_form else "application/json"}
        if "CAMUNDA_SECURITY_AUTHENTICATION_METHOD" in self.settings:
            headers["Authorization"] = "Basic " + base64.b64encode(f"{user}:{user}-password".encode()).decode()
        port = self.management if path.startswith("/actuator") else self.rest
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE_SECONDS)
        try:
            connection.request(method, path, body if is_form or body is None else json.dumps(body).encode(), headers)
            response = connection.getresponse()
            text = response.read().decode()
            is_json = text and "json" in response.getheader("Content-Type", "")
            return response.status, json.loads(text) if is_json else text
        finally:
            connection.close()

    def require(self, method: str, path: str, body: Json = None) -> Json:
        status, answer = self.request(method, path, body)
        if status >= 300:
            raise Failure(f"{method} {path}: {status} {answer}")
        return answer

    def send_in_background(self, method: str, path: str, body: Json, user: str = "admin") -> Future[Answer]:
        """Returns when the broker has begun with a request, whose answer may wait for later ones."""
        before = len(self.records)
        answer = ThreadPoolExecutor(1).submit(self.request, method, path, body, user)
        wait_for("the request", lambda: answer.done() or (self.read() and len(self.records) > before))
        return answer

    def back_up_and_restore(self) -> None:
        """Takes a backup, loses all data, and continues from the backup."""
        self.backups += 1
        self.require("POST", "/actuator/backups", {"backupId": self.backups})
        wait_for("the backup", lambda: "COMPLETED" in self.require("GET", f"/actuator/backups/{self.backups}").values())
        self.kill()
        for folder in "data", "records":
            shutil.rmtree(self.directory / folder)
        self.offsets.clear()
        command = [self.program, "restore", f"--backupId={self.backups}"]
        restore = subprocess.run(command, env=self.environment(), cwd=self.directory, capture_output=True, text=True)
        if restore.returncode:
            raise Failure(f"the restore failed: {restore.stdout}{restore.stderr}")
        self.start()
        self.settle()

    def upgrade(self, program: str, level: int) -> None:
        self.process.terminate()
        self.process.wait()
        self.program = program
        self.start()
        raised = f"partition=1 feature_level={level}"
        wait_for("the feature level", lambda: raised in (self.directory / "log").read_text())

    def pin(self, millis: int) -> None:
        self.now = millis
        self.require("POST", "/actuator/clock/pin", {"epochMilli": millis})

    def reset(self) -> None:
        if self.barrier:
            self.read()
            self.records = []
            self.require("POST", "/actuator/cluster/purge")
            wait_for("the purge", lambda: not self.require("GET", "/actuator/cluster").get("pendingChange"))
        if "CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME" in self.settings:
            wait_for("the configured users", lambda: self.read() and bool(self.events("USER", "CREATED")))
        self.pin(EPOCH_MILLIS)
        self.settle()
        self.records = []

    def read(self) -> bool:
        """Reads the new records, and returns whether all barriers have arrived."""
        for path in sorted(self.directory.glob("records/*/*.jsonl")):
            with path.open("rb") as file:
                file.seek(self.offsets.get(path, 0))
                lines, end, _ = file.read().rpartition(b"\n")
            self.offsets[path] = self.offsets.get(path, 0) + len(lines) + len(end)
            for record in map(json.loads, lines.splitlines()):
                if record["valueType"] == "INCIDENT" and record["key"] > 0 and record["key"] & BARRIER_KEYS:
                    self.awaited.discard(record["key"])
                    if record["recordType"] == "COMMAND":
                        self.barrier_at.append(len(self.records))
                elif record["position"] > self.positions.get(record["partitionId"], 0):
                    self.positions[record["partitionId"]] = record["position"]
                    self.records.append(record)
        return not self.awaited

    def settle(self) -> None:
        """Waits until the partitions are idle: nothing is written between rejected commands."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while time.monotonic() < deadline:
            before = len(self.records)
            self.barrier_at.clear()
            for partition in [*range(1, self.partitions + 1)] * 3:
                self.barrier += 1
                key = partition << KEY_BITS | BARRIER_KEYS | self.barrier
                self.awaited.add(key)
                self.send_barrier(key)
            wait_for("the exporter", self.read)
            # The files of several partitions have no common order.
            if len(self.records) == (self.barrier_at[0] if self.partitions == 1 else before) and not self.is_due():
                return
        raise Failure("the broker does not become idle")

    def is_due(self) -> bool:
        """Whether a time has come that the partitions, which poll for it, have not noticed yet."""
        times: dict[int, int] = {}
        for record in self.records:
            key, value = record["key"], record["value"]
            match record["valueType"], record["intent"]:
                case "TIMER", "CREATED" | "MIGRATED":
                    times[key] = value["dueDate"]
                case "JOB_BATCH", "ACTIVATED":
                    times.update(zip(value["jobKeys"], (job["deadline"] for job in value["jobs"]), strict=True))
                case "JOB", "FAILED":
                    times[key] = value["recurringTime"]
                case "JOB", "TIMEOUT_UPDATED" | "UPDATED" | "MIGRATED":
                    times[key] = value["deadline"]
                case "MESSAGE", "PUBLISHED":
                    times[key] = value["deadline"] + 1
                case "JOB" | "MESSAGE", _ if record["recordType"] == "EVENT":
                    times.pop(key, None)
                case "TIMER" | "SECRET_REFERENCE", _:
                    times.pop(key, None)
        return any(0 < due <= self.now for due in times.values())

    def send_barrier(self, key: int) -> None:
        wait_for("a partition", lambda: self.request("POST", f"/v2/incidents/{key}/resolution", {})[0] == 404)

    def events(self, value_type: str, *intents: str) -> list[Json]:
        return [
            record
            for record in self.records
            if record["recordType"] == "EVENT" and record["valueType"] == value_type and record["intent"] in intents
        ]

    def open(self, value_type: str, begins: str, *ends: str) -> list[Json]:
        """The last event of each object that has begun and not ended."""
        found: dict[int, Json] = {}
        for record in self.records:
            if record["recordType"] != "EVENT" or record["valueType"] != value_type:
                continue
            if record["intent"] in ends:
                found.pop(record["key"], None)
            elif record["intent"] == begins or record["key"] in found:
                found[record["key"]] = record
        return list(found.values())

    def active_elements(self) -> list[Json]:
        return self.open("PROCESS_INSTANCE", "ELEMENT_ACTIVATING", "ELEMENT_COMPLETED", "ELEMENT_TERMINATED")

    def open_incidents(self) -> list[Json]:
        return self.open("INCIDENT", "CREATED", "RESOLVED")

    def open_jobs(self) -> list[Json]:
        return self.open("JOB", "CREATED", "COMPLETED", "CANCELED", "ERROR_THROWN")


def form(resources: dict[str, bytes], tenant: str | None = None) -> bytes:
    """The body of a deployment."""
    parts = [(f'name="resources"; filename="{name}"', content) for name, content in resources.items()]
    if tenant is not None:
        parts.append(('name="tenantId"', tenant.encode()))
    part = b"--PART\r\nContent-Disposition: form-data; %s\r\n\r\n%s\r\n"
    return b"".join(part % (head.encode(), content) for head, content in parts) + b"--PART--\r\n"


def default_program() -> str:
    return os.environ.get("SKEP", str(Path(__file__).resolve().parents[2] / "target/release/skep"))
