"""The procedures of docs/guides/kubernetes.md with real pods. tests/pods/init runs this in the guest."""

import base64
import json
import random
import shutil
import subprocess
import sys
import time
from contextlib import closing
from http.client import HTTPConnection, HTTPException
from pathlib import Path

from guest import PATIENCE_SECONDS, VOLUMES, Failure, Json, api, create_volumes, eventually, get, require, run
from ledger import Ledger

BROKERS = "orders-zeebe"
SELECTOR = f"--selector=app={BROKERS}"
FIRST = f"{BROKERS}-0"
PASSWORD = "sesame"
CREDENTIALS = ("SKEP_MANAGEMENT_USERNAME=admin", f"SKEP_MANAGEMENT_PASSWORD={PASSWORD}")
GROWN = "orchestration.clusterSize=4"
CHANGED = "backup.schedule=PT2H"


def helm(verb: str, *settings: str) -> None:
    options = [f"--set={setting}" for setting in settings]
    run("helm", verb, "orders", "deploy/helm/skep", "--values=tests/pods/orders.yaml", *options)


def skep(*arguments: str) -> str:
    return run("kubectl", "exec", FIRST, "--", "env", *CREDENTIALS, "skep", *arguments)


def pods() -> list[Json]:
    return get(f"pods?labelSelector=app={BROKERS}")["items"]


def container(pod: Json) -> Json:
    return pod["status"].get("containerStatuses", [{}])[0]


def ask(pod: Json, path: str) -> str:
    """The answer of the pod's management API, which must be a success."""
    require("podIP" in pod["status"], "the pod has no address")
    headers = {"Authorization": "Basic " + base64.b64encode(f"admin:{PASSWORD}".encode()).decode()}
    try:
        with closing(HTTPConnection(pod["status"]["podIP"], 9600, timeout=30)) as connection:
            connection.request("GET", path, headers=headers)
            response = connection.getresponse()
            text = response.read().decode()
    except (OSError, HTTPException) as error:
        raise Failure(f"{path}: {error}") from error
    require(response.status == 200, f"{path} answered {response.status}: {text}")
    return text


def await_pods(count: int, state: str = "ready") -> None:
    """Waits until so many pods are `ready`, or `started`, and requires that none has been restarted."""

    def check() -> None:
        found = [container(pod).get(state) and "deletionTimestamp" not in pod["metadata"] for pod in pods()]
        require(found == [True] * count, f"{count} pods should be {state}, but they are {found}")

    eventually(check)
    restarted = [pod["metadata"]["name"] for pod in pods() if container(pod)["restartCount"]]
    require(not restarted, f"the kubelet has restarted {restarted}")


def await_rollout(count: int) -> None:
    run("kubectl", "rollout", "status", f"statefulset/{BROKERS}", f"--timeout={PATIENCE_SECONDS}s")
    await_pods(count)


def require_replicas(brokers: int) -> None:
    replicas = [len(broker["partitions"]) for broker in json.loads(skep("status", "--json"))["brokers"]]
    require(len(replicas) == brokers and all(replicas) and sum(replicas) == 9, f"the brokers have {replicas} replicas")


def install() -> None:
    run("kubectl", "label", "namespace", "default", "pod-security.kubernetes.io/enforce=restricted")
    # For four brokers, before and after the loss.
    create_volumes(8)
    secret = ("kubectl", "create", "secret", "generic")
    run(*secret, "bucket", "--from-literal=accessKey=access", "--from-literal=secretKey=secret")
    run(*secret, "skep-management", f"--from-literal=users=admin:{PASSWORD}")
    helm("install")
    await_rollout(3)
    run("kubectl", "cp", "examples/order.bpmn", f"{FIRST}:/tmp/order.bpmn")
    eventually(lambda: skep("deploy", "/tmp/order.bpmn"))


def serve(ledger: Ledger) -> None:
    with ledger.load():
        eventually(lambda: require_replicas(3))


def delete_a_pod(ledger: Ledger) -> None:
    name = f"{BROKERS}-{random.randrange(3)}"
    with ledger.load():
        run("kubectl", "delete", "pod", name)
        await_pods(3)


def roll_the_pods(ledger: Ledger) -> None:
    before = {pod["metadata"]["uid"] for pod in pods()}
    # A watch reports every change, in order. A pod that is terminating counts as unready.
    line = '{.metadata.name} {.metadata.deletionTimestamp}{.status.conditions[?(@.type=="Ready")].status}{"\\n"}'
    command = ["kubectl", "get", "pods", SELECTOR, "--watch", f"--output=jsonpath={line}"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as watch:
        try:
            changes = [watch.stdout.readline() for _ in before]
            with ledger.load():
                helm("upgrade", CHANGED)
                await_rollout(3)
            require(watch.poll() is None, "the watch has ended early")
        finally:
            watch.terminate()
        changes += watch.stdout
    require(before.isdisjoint(pod["metadata"]["uid"] for pod in pods()), "a pod was not replaced")
    unready: set[str] = set()
    most = 0
    for change in changes:
        name, *state = change.split()
        unready = unready - {name} if state == ["True"] else unready | {name}
        most = max(most, len(unready))
    require(most == 1, f"{most} brokers were unready at once:\n{''.join(changes)}")


def add_a_broker(ledger: Ledger) -> None:
    with ledger.load():
        helm("upgrade", CHANGED, "orchestration.spareBrokers=1")
        await_rollout(4)
        skep("cluster", "scale", "--brokers", "4", "--yes")
        helm("upgrade", CHANGED, GROWN, "scaledTo=4/3/3")
        await_rollout(4)
        eventually(lambda: require_replicas(4))


def lose_all_volumes_and_restore(ledger: Ledger) -> None:
    # Only what has reached the store can survive, so the load begins after the loss.
    now = time.time() * 1000

    def is_archived() -> None:
        recovery = json.loads(ask(pods()[0], "/actuator/backupRecovery"))
        behind = recovery["millisecondsBehind"]
        require(recovery["restorable"] and (behind == 0 or recovery["restorePointMs"] > now), f"not archived: {recovery}")

    eventually(is_archived)
    volumes = [claim["spec"]["volumeName"] for claim in get("persistentvolumeclaims")["items"]]
    run("kubectl", "delete", "persistentvolumeclaims", "--all", "--wait=false")
    run("kubectl", "delete", "pods", SELECTOR)
    run("kubectl", "delete", "persistentvolumes", *volumes)
    for volume in volumes:
        shutil.rmtree(VOLUMES / volume)
    with ledger.load():
        await_pods(4, "started")
        eventually(lambda: skep("restore", "cluster", "--dry-run", f"--address={BROKERS}:9600"))
        require(not any(container(pod)["ready"] for pod in pods()), "a broker is ready without its data")
        skep("restore", "cluster", "--to", "now", "--restore-identity", "--yes")
        await_pods(4)
        eventually(lambda: require_replicas(4))


def check_the_image(_: Ledger) -> None:
    run("kubectl", "exec", FIRST, "--", "healthcheck")

    # As on OpenShift. Without a volume, the data directory has the image's owner and mode.
    context = {
        "runAsUser": 1_000_650_000,
        "runAsGroup": 0,
        "runAsNonRoot": True,
        "allowPrivilegeEscalation": False,
        "capabilities": {"drop": ["ALL"]},
        "seccompProfile": {"type": "RuntimeDefault"},
    }
    broker = {"name": "broker", "image": pods()[0]["spec"]["containers"][0]["image"], "securityContext": context}
    spec = {"containers": [broker], "restartPolicy": "Never"}
    api("POST", "namespaces/default/pods", {"metadata": {"name": "arbitrary-user"}, "spec": spec})
    inside = ("kubectl", "exec", "arbitrary-user", "--")
    eventually(lambda: run(*inside, "healthcheck"))
    written = run(*inside, "find", "/usr/local/skep/data", "-type", "f", "-uid", str(context["runAsUser"]))
    require(written, "the broker has written no data")
    run("kubectl", "delete", "pod", "arbitrary-user")


def restart_without_a_quorum(ledger: Ledger) -> None:
    with ledger.load():
        run("kubectl", "scale", f"statefulset/{BROKERS}", "--replicas=1")
        eventually(lambda: require(len(pods()) == 1, "the other brokers have not stopped"))
        run("kubectl", "delete", "pod", FIRST)
        await_pods(1, "started")
        # For longer than the kubelet would tolerate a failing probe.
        probe = pods()[0]["spec"]["containers"][0]["livenessProbe"]
        end = time.monotonic() + probe["periodSeconds"] * (probe["failureThreshold"] + 1)
        while time.monotonic() < end:
            ask(pods()[0], probe["httpGet"]["path"])
            time.sleep(probe["periodSeconds"] / 2)
        run("kubectl", "scale", f"statefulset/{BROKERS}", "--replicas=4")
        await_pods(4)


def complete_all_instances(ledger: Ledger) -> None:
    ledger.complete()


def print_versions() -> None:
    print("==> versions")
    print("   ", skep("--version").strip())
    print("    image base: Debian", run("kubectl", "exec", FIRST, "--", "cat", "/etc/debian_version").strip())
    print("    guest: Debian", Path("/etc/debian_version").read_text().strip(), "with Linux", run("uname", "-r").strip())
    print("    helm:", run("helm", "version", "--short").strip())
    for program in ("kube-apiserver", "kubelet", "containerd", "runc", "buildah", "etcd", "coredns", "versitygw"):
        print(f"    {program}:", run(program, "--version").splitlines()[0])


def main(seed: int) -> None:
    random.seed(seed)
    began = time.monotonic()
    install()
    print(f"==> install: {time.monotonic() - began:.0f} s")
    ledger = Ledger(get(f"services/{BROKERS}-gateway")["spec"]["clusterIP"], seed)
    for step in (
        serve,
        delete_a_pod,
        roll_the_pods,
        add_a_broker,
        lose_all_volumes_and_restore,
        check_the_image,
        restart_without_a_quorum,
        complete_all_instances,
    ):
        began = time.monotonic()
        step(ledger)
        ledger.compare()
        print(f"==> {step.__name__.replace('_', ' ')}: {time.monotonic() - began:.0f} s, {ledger}")
    print_versions()


if __name__ == "__main__":
    main(int(sys.argv[1]))
