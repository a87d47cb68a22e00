"""Runs the containers of admitted pods as processes, in place of controllers and the kubelet.

Arguments, variables, files and probes come from the API server. Only ports, host names and the
locations of volumes are replaced, since all pods share this machine.
"""

import functools
import json
import re
import sys
from dataclasses import dataclass
from http.client import HTTPConnection
from pathlib import Path

from kubernetes import PASSWORD, Namespace, Refused, server
from machine import SKEP, TIMEOUT, Json, Process, attempt, free_port, new_directory, run, until

# The image's working directory.
HOME = "/usr/local/skep"


@dataclass(frozen=True)
class Ports:
    gateway: int
    rest: int
    internal: int
    management: int


@functools.cache
def ports_of(_namespace: str, _pod: str) -> Ports:
    return Ports(free_port(), free_port(), free_port(), free_port())


@functools.cache
def volume_of(_claim_uid: str) -> Path:
    """A claim that is deleted and created again gets an empty volume."""
    path = new_directory()
    (path / "lost+found").mkdir()
    return path


class Pod:
    def __init__(self, namespace: Namespace, owner: Json, name: str) -> None:
        self.namespace, self.name = namespace, name
        self.template = owner["spec"]["template"]
        self.spec = namespace.pod(owner, name)["spec"]
        self.container = self.spec["containers"][0]
        self.root = new_directory()
        self.home = self.root / HOME[1:]
        self.home.mkdir(parents=True)
        for mount in self.container["volumeMounts"]:
            self.mount(mount)
        self.variables = {name: self.localised(value) for name, value in self.resolve().items()}

    @property
    def ports(self) -> Ports:
        return ports_of(self.namespace.name, self.name)

    def mount(self, mount: Json) -> None:
        volume = next(volume for volume in self.spec["volumes"] if volume["name"] == mount["name"])
        source, files = new_directory(), {}
        if claim := volume.get("persistentVolumeClaim"):
            source = volume_of(self.namespace.get("persistentvolumeclaims", claim["claimName"])["metadata"]["uid"])
        elif config := volume.get("configMap"):
            files = self.namespace.data("configmaps", config["name"])
        elif secret := volume.get("secret"):
            data = self.namespace.data("secrets", secret["secretName"])
            files = {item["path"]: data[item["key"]] for item in secret["items"]}
        for name, text in files.items():
            (source / name).write_text(text)
        target = self.root / mount["mountPath"][1:]
        target.parent.mkdir(parents=True, exist_ok=True)
        target.symlink_to(source / mount.get("subPath", ""))

    def resolve(self) -> dict[str, str]:
        variables: dict[str, str] = {}
        for source in self.container["envFrom"]:
            ((kind, reference),) = source.items()
            try:
                variables |= self.namespace.data("secrets" if kind == "secretRef" else "configmaps", reference["name"])
            except Refused:
                if not reference.get("optional"):
                    raise
        fields = {"metadata.name": self.name, "metadata.namespace": self.namespace.name}
        for variable in self.container["env"]:
            source = variable.get("valueFrom", {})
            if field := source.get("fieldRef"):
                value = fields[field["fieldPath"]]
            elif secret := source.get("secretKeyRef"):
                value = self.namespace.data("secrets", secret["name"])[secret["key"]]
            else:
                value = re.sub(r"\$\((\w+)\)", lambda found: variables[found[1]], variable.get("value", ""))
            variables[variable["name"]] = value
        return variables

    def localised(self, value: str) -> str:
        def address(found: re.Match[str]) -> str:
            # Only the headless Service of a StatefulSet gives its pods names.
            assert self.namespace.get("statefulsets", found["set"])["spec"]["serviceName"] == found["service"]
            assert self.namespace.get("services", found["service"])["spec"]["publishNotReadyAddresses"]
            port = f":{ports_of(self.namespace.name, found['pod']).internal}" if found["port"] else ""
            return f"127.0.0.1{port}"

        host = rf"(?P<pod>(?P<set>[a-z-]+)-\d+)\.(?P<service>[a-z-]+)(\.{self.namespace.name}\.svc)?(?P<port>:26502)?"
        value = re.sub(rf"(?<![^,]){host}(?![^,])", address, value)
        return re.sub(r"(/usr/local/skep|/etc/skep)/", lambda found: f"{self.root}{found[0]}", value)

    def start(self) -> None:
        listening = {"SERVER_PORT": self.ports.rest, "MANAGEMENT_SERVER_PORT": self.ports.management}
        addresses = ["SERVER_ADDRESS", "MANAGEMENT_SERVER_ADDRESS"]
        if self.container["args"] == ["gateway"]:
            listening["ZEEBE_GATEWAY_NETWORK_PORT"] = self.ports.gateway
            addresses.append("ZEEBE_GATEWAY_NETWORK_HOST")
        else:
            listening["ZEEBE_BROKER_GATEWAY_NETWORK_PORT"] = self.ports.gateway
            listening["ZEEBE_BROKER_NETWORK_INTERNALAPI_PORT"] = self.ports.internal
            addresses.append("ZEEBE_BROKER_NETWORK_HOST")
        local = {name: str(port) for name, port in listening.items()} | dict.fromkeys(addresses, "127.0.0.1")
        self.process = Process([SKEP, *self.container["args"]], self.variables | local, self.home)

    def complete(self, *arguments: str) -> str:
        """Runs the container's command, or another one with its settings, to a successful end."""
        return run([SKEP, *(arguments or self.container["args"])], self.variables, directory=self.home)

    def status(self, path: str, port: int | None = None) -> int:
        connection = HTTPConnection("127.0.0.1", port or self.ports.management, timeout=TIMEOUT)
        try:
            connection.request("GET", path)
            return connection.getresponse().status
        except OSError:
            return 0
        finally:
            connection.close()

    def passes(self, *probes: str) -> None:
        for probe in probes:
            request = self.container[probe]["httpGet"]
            assert {"name": request["port"], "containerPort": 9600, "protocol": "TCP"} in self.container["ports"]
            path = request["path"]
            self.process.until(f"{self.name} passes its {probe}", lambda path=path: self.status(path) == 200)

    def ready(self) -> None:
        self.passes("startupProbe", "livenessProbe", "readinessProbe")

    def warnings(self) -> list[str]:
        lines = [json.loads(line) for line in self.process.log.read_text().splitlines()]
        return [line["message"] for line in lines if line["level"] == "WARN"]


class Release:
    """The running pods of a release, or of the plain manifests."""

    def __init__(self, namespace: Namespace, name: str = "orders-zeebe") -> None:
        self.namespace, self.name = namespace, name
        self.pods: dict[str, Pod] = {}
        self.credentials: dict[str, str] = {}

    def __enter__(self) -> "Release":
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        for pod in self.pods.values() if failure else []:
            print(f"==> {pod.name}\n{pod.process.log.read_text()[-4000:]}", file=sys.stderr)
        self.crash()

    def crash(self) -> None:
        while self.pods:
            self.pods.popitem()[1].process.kill()

    def reconcile(self, ready: bool = True) -> list[str]:
        """Starts and stops pods, and restarts those of a changed template one by one. Names the latter."""
        wanted = {}
        for name, owner in (self.namespace.all("statefulsets") | self.namespace.all("deployments")).items():
            wanted |= {f"{name}-{index}": owner for index in range(owner["spec"]["replicas"])}
        for name in self.pods.keys() - wanted.keys():
            self.pods.pop(name).process.stop()
        changed = [name for name, pod in self.pods.items() if pod.template != wanted[name]["spec"]["template"]]
        for name in sorted(wanted.keys() - self.pods.keys()):
            self.start(wanted[name], name)
        for name in sorted(changed, reverse=True):
            self.pods[name].process.stop()
            self.start(wanted[name], name).ready()
        for pod in self.pods.values() if ready else []:
            pod.ready()
        return sorted(changed)

    def start(self, owner: Json, name: str) -> Pod:
        for template in owner["spec"].get("volumeClaimTemplates", []):
            claim = f"{template['metadata']['name']}-{name}"
            if claim not in self.namespace.all("persistentvolumeclaims"):
                metadata = {"name": claim, "labels": owner["spec"]["selector"]["matchLabels"]}
                self.namespace.create("persistentvolumeclaims", claim, spec=template["spec"], metadata=metadata)
        pod = self.pods[name] = Pod(self.namespace, owner, name)
        pod.start()
        return pod

    def run_jobs(self) -> str:
        output = ""
        for name, job in self.namespace.all("jobs").items():
            output += Pod(self.namespace, job, name).complete()
            server().call("PATCH", f"{self.namespace.path('jobs', name)}/status", {"status": {"succeeded": 1}})
        return output

    def serving(self) -> Pod:
        """A pod that the clients' Service selects."""
        selector = self.namespace.get("services", f"{self.name}-gateway")["spec"]["selector"]
        return next(pod for pod in self.pods.values() if selector.items() <= pod.template["metadata"]["labels"].items())

    def client(self) -> dict[str, str]:
        ports = self.serving().ports
        return self.credentials | {
            "ZEEBE_ADDRESS": f"127.0.0.1:{ports.gateway}",
            "CAMUNDA_REST_ADDRESS": f"http://127.0.0.1:{ports.rest}",
            "SKEP_MANAGEMENT": f"http://127.0.0.1:{ports.management}",
            "SKEP_MANAGEMENT_USERNAME": "admin",
            "SKEP_MANAGEMENT_PASSWORD": PASSWORD,
        }

    def skep(self, *arguments: str | Path) -> str:
        return run([SKEP, *arguments], self.client())

    def insist(self, *arguments: str | Path) -> None:
        """For commands that may be repeated, and are refused until the cluster has settled."""
        client, errors = self.client(), [""]

        def succeeds() -> bool:
            result = attempt([SKEP, *arguments], client)
            errors[0] = result.stdout + result.stderr
            return result.returncode == 0

        try:
            until(f"{arguments} succeeds", succeeds)
        except AssertionError as error:
            raise AssertionError(f"{error}: {errors[0]}") from None

    def has_instances(self, count: int) -> None:
        client = self.client()

        def found() -> bool:
            result = attempt([SKEP, "instances", "--json"], client)
            return result.returncode == 0 and len(json.loads(result.stdout)) == count

        until(f"{count} instances are found", found)
