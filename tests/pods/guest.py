"""Commands, polling and Kubernetes objects in the guest."""

import json
import os
import ssl
import subprocess
import time
from collections.abc import Callable
from contextlib import closing
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any

Json = Any
PATIENCE_SECONDS = 600
VOLUMES = Path("/srv/volumes")


class Failure(Exception):
    pass


def run(*command: str) -> str:
    result = subprocess.run(command, capture_output=True, text=True, timeout=2 * PATIENCE_SECONDS)
    with open("/log/commands.log", "a") as log:
        print(time.strftime("%T $"), *command, f"\n{result.stdout}{result.stderr}", file=log)
    if result.returncode != 0:
        raise Failure(f"{' '.join(command)} ended with {result.returncode}: {result.stdout}{result.stderr}")
    return result.stdout


def require(condition: object, complaint: str) -> None:
    if not condition:
        raise Failure(complaint)


def eventually(check: Callable[[], object]) -> None:
    """Repeats the check until it raises no Failure."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while True:
        try:
            check()
            return
        except Failure:
            if time.monotonic() > deadline:
                raise
        time.sleep(2)


def api(method: str, path: str, body: Json = None) -> Json:
    """Starting kubectl takes seconds on an emulated processor, which is too long for polling."""
    tls = ssl.create_default_context(cafile="/etc/kubernetes/certificate.pem")
    with closing(HTTPSConnection(os.environ["NODE"], 6443, context=tls, timeout=PATIENCE_SECONDS)) as connection:
        headers = {"Authorization": "Bearer test", "Content-Type": "application/json"}
        connection.request(method, f"/api/v1/{path}", body and json.dumps(body), headers)
        response = connection.getresponse()
        answer = json.load(response)
    require(response.status < 300, f"{method} {path}: {answer}")
    return answer


def get(path: str) -> Json:
    return api("GET", f"namespaces/default/{path}")


def create_volumes(count: int) -> None:
    """They belong to root, so only the chart's fsGroup lets a broker write."""
    here = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}
    for number in range(count):
        directory = VOLUMES / f"volume-{number}"
        directory.mkdir(parents=True)
        spec = {
            "capacity": {"storage": "32Gi"},
            "accessModes": ["ReadWriteOnce"],
            "local": {"path": str(directory)},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [here]}},
        }
        api("POST", "persistentvolumes", {"metadata": {"name": directory.name}, "spec": spec})
