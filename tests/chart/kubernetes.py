"""A real API server, which validates and admits objects. It has no controllers and runs no pods."""

import base64
import functools
import json
import ssl
from http.client import HTTPSConnection
from pathlib import Path

from machine import CHART, TIMEOUT, TOOLS, Json, Process, attempt, free_port, listens, new_directory, run

PROGRAMS = TOOLS / "kubernetes/bin"
HELM = PROGRAMS / "helm"
TOKEN = "test"
PASSWORD = "sesame"
GROUPS = {
    "statefulsets": "apis/apps/v1",
    "deployments": "apis/apps/v1",
    "jobs": "apis/batch/v1",
    "ingresses": "apis/networking.k8s.io/v1",
    "poddisruptionbudgets": "apis/policy/v1",
    "servicemonitors": "apis/monitoring.coreos.com/v1",
    "prometheusrules": "apis/monitoring.coreos.com/v1",
}


class Refused(Exception):
    pass


class ApiServer:
    def __init__(self) -> None:
        home = new_directory()
        self.port, store_port = free_port(), free_port()
        store, peer = f"http://127.0.0.1:{store_port}", f"http://127.0.0.1:{free_port()}"
        etcd = Process(
            [PROGRAMS / "etcd", "--data-dir", home / "etcd", "--unsafe-no-fsync", f"--initial-cluster=default={peer}"]
            + [f"--{option}-client-urls={store}" for option in ("listen", "advertise")]
            + [f"--{option}-peer-urls={peer}" for option in ("listen", "initial-advertise")]
        )
        key, self.certificate = home / "key.pem", home / "certificate.pem"
        run(
            [PROGRAMS / "openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=test"]
            + ["-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", self.certificate]
        )
        (home / "tokens.csv").write_text(f"{TOKEN},admin,1,system:masters\n")
        etcd.until("etcd listens", lambda: listens(store_port))
        options = {
            "etcd-servers": store,
            "bind-address": "127.0.0.1",
            "advertise-address": "127.0.0.1",
            "secure-port": self.port,
            "endpoint-reconciler-type": "none",
            "tls-cert-file": self.certificate,
            "tls-private-key-file": key,
            "token-auth-file": home / "tokens.csv",
            "service-account-issuer": "test",
            "service-account-key-file": key,
            "service-account-signing-key-file": key,
            "service-cluster-ip-range": "10.0.0.0/24",
            # Only a controller would remove its finalizer from a deleted claim.
            "disable-admission-plugins": "StorageObjectInUseProtection",
        }
        server = Process([PROGRAMS / "kube-apiserver", *(f"--{name}={value}" for name, value in options.items())])
        self.tls = ssl.create_default_context(cafile=self.certificate)
        server.until("the API server is ready", lambda: listens(self.port) and self.ask("GET", "readyz")[0] == 200)
        self.variables = {"KUBECONFIG": str(self.write_kubeconfig(home))}

    def write_kubeconfig(self, home: Path) -> Path:
        cluster = {"server": f"https://127.0.0.1:{self.port}", "certificate-authority": str(self.certificate)}
        config = {
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": {"token": TOKEN}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "current-context": "test",
        }
        path = home / "kubeconfig"
        path.touch(mode=0o600)
        path.write_text(json.dumps(config))
        return path

    def ask(self, method: str, path: str, body: Json = None) -> tuple[int, str]:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        connection = HTTPSConnection("127.0.0.1", self.port, context=self.tls, timeout=TIMEOUT)
        try:
            headers = {"Authorization": f"Bearer {TOKEN}", "Content-Type": kind}
            connection.request(method, f"/{path}", body and json.dumps(body), headers)
            response = connection.getresponse()
            return response.status, response.read().decode()
        finally:
            connection.close()

    def call(self, method: str, path: str, body: Json = None) -> Json:
        status, text = self.ask(method, path, body)
        if status >= 300:
            raise Refused(text)
        return json.loads(text)


@functools.cache
def server() -> ApiServer:
    return ApiServer()


class Namespace:
    """Enforces the `restricted` Pod Security Standard, and has the management API's Secret."""

    def __init__(self, name: str) -> None:
        self.name = name
        labels = {"pod-security.kubernetes.io/enforce": "restricted"}
        server().call("POST", "api/v1/namespaces", {"metadata": {"name": name, "labels": labels}})
        self.create("serviceaccounts", "default")
        self.secret("skep-management", users=f"admin:{PASSWORD}")

    def path(self, kind: str, name: str = "") -> str:
        return f"{GROUPS.get(kind, 'api/v1')}/namespaces/{self.name}/{kind}/{name}".rstrip("/")

    def get(self, kind: str, name: str) -> Json:
        return server().call("GET", self.path(kind, name))

    def all(self, kind: str) -> dict[str, Json]:
        return {item["metadata"]["name"]: item for item in self.get(kind, "")["items"]}

    def create(self, kind: str, name: str, **fields: Json) -> Json:
        return server().call("POST", self.path(kind), {"metadata": {"name": name}} | fields)

    def delete(self, kind: str, name: str) -> None:
        server().call("DELETE", self.path(kind, name), {"propagationPolicy": "Background"})

    def secret(self, name: str, **data: str) -> None:
        self.create("secrets", name, stringData=data)

    def claim(self, name: str, labels: Json = None) -> None:
        spec = {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}
        self.create("persistentvolumeclaims", name, spec=spec, metadata={"name": name, "labels": labels})

    def data(self, kind: str, name: str) -> dict[str, str]:
        data = self.get(kind, name).get("data", {})
        return {key: base64.b64decode(value).decode() if kind == "secrets" else value for key, value in data.items()}

    def pod(self, owner: Json, name: str) -> Json:
        """The pod that a controller would create from the template, as admission returns it."""
        template = json.loads(json.dumps(owner["spec"]["template"]))
        template["metadata"]["name"] = name
        for claim in owner["spec"].get("volumeClaimTemplates", []):
            volume = claim["metadata"]["name"]
            source = {"claimName": f"{volume}-{name}"}
            template["spec"].setdefault("volumes", []).append({"name": volume, "persistentVolumeClaim": source})
        return server().call("POST", f"{self.path('pods')}?dryRun=All", template)

    def admitted(self) -> list[str]:
        """Creates a pod from each template in the namespace, and gives the names of their owners."""
        owners = self.all("statefulsets") | self.all("deployments") | self.all("jobs")
        for name, owner in owners.items():
            self.pod(owner, f"{name}-0")
        return sorted(owners)

    def kubectl(self, *arguments: str | Path, text: str = "") -> str:
        return run([PROGRAMS / "kubectl", f"--namespace={self.name}", *arguments], server().variables, text)

    def helm(self, *arguments: str | Path, text: str = "") -> str:
        result = attempt([HELM, f"--namespace={self.name}", *arguments], server().variables, text)
        if result.returncode != 0:
            raise Refused(result.stderr)
        return result.stdout

    def deploy(self, values: Json, *settings: str, release: str = "orders", chart: Path = CHART) -> str:
        """Installs or upgrades the release, and gives Helm's output with the notes."""
        options = [f"--set={setting}" for setting in settings]
        text = values if isinstance(values, str) else json.dumps(values)
        return self.helm("upgrade", "--install", release, chart, "--values=-", *options, text=text)

    def refusal(self, values: Json, *settings: str, release: str = "orders") -> str:
        try:
            self.deploy(values, *settings, release=release)
        except Refused as refusal:
            return str(refusal)
        raise AssertionError(f"{settings} were accepted")
