"""Ports, directories and processes of the tests. Everything listens on 127.0.0.1."""

import atexit
import os
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
TOOLS = ROOT / ".tools"
CHART = ROOT / "deploy/helm/skep"
SKEP = Path(os.environ["SKEP_PROGRAM"]).resolve()
TIMEOUT = 120

Json = Any
Command = Sequence[str | Path]

_scratch = tempfile.TemporaryDirectory(prefix="skep-chart-")
atexit.register(_scratch.cleanup)
_first_port = int(os.environ.get("SKEP_FIRST_PORT", "23000"))
_ports = iter(range(_first_port, _first_port + 96))


def free_port() -> int:
    return next(_ports)


def new_directory() -> Path:
    return Path(tempfile.mkdtemp(dir=_scratch.name))


def environment(variables: dict[str, str] | None) -> dict[str, str]:
    """Nothing of the caller's, so that no proxy, cloud profile or kubeconfig is used."""
    return {"PATH": os.environ["PATH"], "HOME": _scratch.name} | (variables or {})


def attempt(
    command: Command, variables: dict[str, str] | None = None, text: str = "", directory: Path | None = None
) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        command, env=environment(variables), input=text, cwd=directory, capture_output=True, text=True, timeout=TIMEOUT
    )


def run(
    command: Command, variables: dict[str, str] | None = None, text: str = "", directory: Path | None = None
) -> str:
    result = attempt(command, variables, text, directory)
    assert result.returncode == 0, f"{command} ended with {result.returncode}:\n{result.stdout}{result.stderr}"
    return result.stdout


def until(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting until {what}"
        time.sleep(0.05)


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Process:
    """Runs in the background, until it is killed or the tests end."""

    def __init__(self, command: Command, variables: dict[str, str] | None = None, directory: Path | None = None):
        self.log = new_directory() / "log"
        with self.log.open("w") as log:
            self.child = subprocess.Popen(
                command, env=environment(variables), cwd=directory, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )
        atexit.register(self.kill)

    def until(self, what: str, condition: Callable[[], object]) -> None:
        try:
            until(what, lambda: self.child.poll() is not None or condition())
            assert self.child.poll() is None, f"{self.child.args!r} ended with {self.child.returncode}"
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.log.read_text()[-6000:]}") from None

    def stop(self) -> None:
        self.child.terminate()
        assert self.child.wait(TIMEOUT) == 0, self.log.read_text()[-6000:]

    def kill(self) -> None:
        self.child.kill()
        self.child.wait()
