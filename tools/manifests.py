"""Generates every file in deploy/ that repeats another one. Run it as tools/manifests."""

import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import yaml

ROOT = Path(__file__).resolve().parent.parent
CHART = ROOT / "deploy/helm/skep"
HELM = ROOT / ".tools/kubernetes/bin/helm"
GENERATED = "# Generated from {} by tools/manifests.\n"
END_OF_VALUES = "tools/manifests copies them here.\n"

Values = dict[str, Any]

# Names, selectors, claims and host names are those of the first manifests. Kubernetes cannot change
# some of them, and certificates name the others.
CLIENTS = {"secretRef": {"name": "skep-clients", "optional": True}}
ALLOWED = {"matchLabels": {"skep-management": "allowed"}}
PLAIN: Values = {
    "fullnameOverride": "skep",
    "global": {"zeebeClusterName": "zeebe-cluster"},
    "clusterSecret": {"existingSecret": "skep-cluster"},
    "orchestration": {
        "pvcName": "data",
        "qualifiedHostNames": False,
        "embeddedGateway": True,
        "envFrom": [{"secretRef": {"name": "skep-s3"}}, CLIENTS],
        "serviceAccount": {"enabled": False},
        "service": {"managementPort": 0},
    },
    "zeebeGateway": {"envFrom": [CLIENTS], "serviceAccount": {"enabled": False}},
    "backup": {
        "store": "S3",
        "s3": {
            "bucketName": "backups",
            "endpoint": "http://s3.example:9000",
            "region": "us-east-1",
            "forcePathStyleAccess": True,
        },
    },
    "networkPolicy": {"managementFrom": [{"podSelector": ALLOWED}, {"namespaceSelector": ALLOWED}]},
}
FIRST_START = [
    "backup.continuous=true",
    "backup.schedule=PT1H",
    "standby.service.loadBalancerSourceRanges={198.51.100.0/24}",
]
SITE = [*FIRST_START, "standby.enabled=true"]
# The schema accepts no placeholder, so this id stands in for it.
SOME_BACKUP = "987654321"

HEADERS = {
    "configuration": """\
# Set the bucket here or in an overlay, and restart the pods after a change. Further settings:
# Client authentication, for brokers and gateways alike. The users belong in the optional Secret skep-clients: see docs/guides/sign-in.md.
#   CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
# Also admits nodes without the Secret skep-cluster, while they are being upgraded (docs/guides/security.md).
#   ZEEBE_BROKER_CLUSTER_TRUSTNETWORK: "true"
# The addresses of the ingress controller (docs/guides/sign-in.md).
#   SERVER_TRUSTEDPROXIES: 10.1.0.0/24
# Inter-node mTLS (docs/guides/security.md): mount a Secret with these three files at /tls in brokers and gateways. The certificate must name
# skep-0.skep, skep-1.skep and skep-2.skep; *.skep is refused, since a wildcard needs at least two further labels.
#   ZEEBE_BROKER_NETWORK_SECURITY_ENABLED: "true"
#   ZEEBE_BROKER_NETWORK_SECURITY_CERTIFICATECHAINPATH: /tls/tls.crt
#   ZEEBE_BROKER_NETWORK_SECURITY_PRIVATEKEYPATH: /tls/tls.key
#   ZEEBE_BROKER_NETWORK_SECURITY_CLIENTAUTHORITIESPATH: /tls/ca.crt
#   ZEEBE_GATEWAY_CLUSTER_SECURITY_ENABLED: "true"
#   ZEEBE_GATEWAY_CLUSTER_SECURITY_CERTIFICATECHAINPATH: /tls/tls.crt
#   ZEEBE_GATEWAY_CLUSTER_SECURITY_PRIVATEKEYPATH: /tls/tls.key
#   ZEEBE_GATEWAY_CLUSTER_SECURITY_CLIENTAUTHORITIESPATH: /tls/ca.crt
""",
    "brokers": "",
    "gateway": """\
# Brokers serve clients as well: the Deployment can be left out, with the Service's selector changed to {app: skep}.
""",
    "network-policy": """\
# Port 9600 is open to labelled pods of this namespace, and to labelled namespaces:
#   kubectl label namespace monitoring skep-management=allowed
""",
}
RESTORE = """\
# Rebuilds the data of all brokers from a backup, one job for each. Not part of the kustomization: it is run when all is lost.
# If an overlay sets the brokers' image, set it here too.
# Never run it while another site is the primary: a restore fences nobody. To rebuild one of two sites, apply deploy/standby/site.
# First run restore-check.yaml with the same backup or time, and continue only if it succeeds.
#   kubectl --namespace skep scale statefulset skep --replicas=0     (and wait until no pod is left)
#   kubectl --namespace skep delete pvc data-skep-0 data-skep-1 data-skep-2
#   sed "s/BACKUP_ID/7/; s/NONCE/$(date +%s)/" deploy/kubernetes/restore.yaml | kubectl --namespace skep apply --filename -
# or for the state at a time
#   sed "s/backupId=BACKUP_ID/to=2026-12-18T13:03:07Z/; s/NONCE/$(date +%s)/" deploy/kubernetes/restore.yaml | kubectl --namespace skep apply --filename -
#   kubectl --namespace skep wait --for=condition=complete --timeout=1h job --selector=app=skep-restore
#   kubectl --namespace skep get pods --selector=app=skep-restore --output=wide     (expect three different nodes)
#   kubectl --namespace skep delete job --selector=app=skep-restore
#   kubectl --namespace skep scale statefulset skep --replicas=3
# A job that fails is tried again, and says why in its log. One that runs twice changes nothing.
# The nonce makes jobs fail on the volumes of an earlier restore. To create one job again, give it the others' nonce.
# A volume may be bound to the node or zone of its first pod, so the jobs are spread like the brokers.
"""
RESTORE_CHECK = """\
# A dry run of restore.yaml. It uses no broker's volume, so run it before any volume is deleted:
#   sed 's/BACKUP_ID/7/' deploy/kubernetes/restore-check.yaml | kubectl --namespace skep apply --filename -
#   kubectl --namespace skep wait --for=condition=complete --timeout=1h job/skep-restore-check
#   kubectl --namespace skep logs job/skep-restore-check
#   kubectl --namespace skep delete job skep-restore-check
# It checks the partitions of broker 0. With fewer replicas than brokers, repeat it for each node id.
"""
FIRST_START_HEADER = """\
# The first primary, until its standby follows it; then apply ../site to it as well.
# Never use it to rebuild a site: its empty brokers would wait for a restore, and not become a standby.
#   kubectl --context east apply --kustomize deploy/standby/first-start
# The standby verifies itself at each backup. Choose a retention: docs/guides/backup/schedule.md.
"""
SITE_HEADER = """\
# Either site of a primary and its standby, each in its own Kubernetes cluster:
#   kubectl --context west apply --kustomize deploy/standby/site
# Brokers with empty volumes start as a standby, so the first primary begins with ../first-start.
"""


def render(*settings: str) -> dict[str, str]:
    """The text of each template, by its name. Text keeps the templates' comments."""
    command = [str(HELM), "template", "skep", str(CHART), "--namespace=skep", "--values=-"]
    command += [f"--set={setting}" for setting in settings]
    output = subprocess.run(command, input=json.dumps(PLAIN), stdout=subprocess.PIPE, text=True, check=True).stdout
    # The kustomization or the command line chooses the namespace.
    output = output.replace("\n  namespace: skep\n", "\n")
    # Unlike in the chart, the Secrets override the ConfigMap: existing installations may rely on that.
    output = re.sub(r"(envFrom:\n)((?:.*\n)*?)( *- configMapRef: \{name: skep\}\n)", r"\1\3\2", output)
    documents: dict[str, list[str]] = {}
    for document in re.split(r"^---\n", output, flags=re.MULTILINE)[1:]:
        source, text = document.split("\n", 1)
        documents.setdefault(Path(source).stem, []).append(text.strip() + "\n")
    return {name: "---\n".join(texts) for name, texts in documents.items()}


def overlay(resources: list[str], before: dict[str, str], after: dict[str, str]) -> str:
    """A kustomization that adds the settings of `after`, and restarts the brokers for them."""
    old, new = (yaml.safe_load(texts["configuration"])["data"] for texts in (before, after))
    added = "".join(f"        {key}: {json.dumps(value)}\n" for key, value in new.items() if old.get(key) != value)
    checksum = re.findall(r"checksum/config: \S+", after["brokers"])[0]
    listed = "".join(f"  - {resource}\n" for resource in resources)
    return f"""\
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: skep
resources:
{listed}patches:
  - patch: |
      apiVersion: v1
      kind: ConfigMap
      metadata: {{name: skep}}
      data:
{added}  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {{name: skep}}
      spec:
        template:
          metadata:
            annotations:
              {checksum}
"""


def manifests() -> dict[Path, str]:
    plain, first_start, site = render(), render(*FIRST_START), render(*SITE)
    restore = render(f"restore.backupId={SOME_BACKUP}", "restore.nonce=NONCE")["restore"]
    check = render(f"restore.backupId={SOME_BACKUP}", "restore.dryRun=true")["restore"]
    texts = {f"kubernetes/{name}.yaml": header + plain[name] for name, header in HEADERS.items()}
    texts |= {
        "kubernetes/restore.yaml": RESTORE + restore.replace(SOME_BACKUP, "BACKUP_ID"),
        "kubernetes/restore-check.yaml": RESTORE_CHECK + check.replace(SOME_BACKUP, "BACKUP_ID"),
        "standby/first-start/entry.yaml": "# Replace 198.51.100.0/24, twice, with the proxy's addresses.\n"
        + first_start["entry"],
        "standby/first-start/kustomization.yaml": FIRST_START_HEADER
        + overlay(["../../kubernetes", "entry.yaml"], plain, first_start),
        "standby/site/kustomization.yaml": SITE_HEADER + overlay(["../first-start"], first_start, site),
    }
    return {ROOT / "deploy" / name: GENERATED.format("deploy/helm/skep") + text for name, text in texts.items()}


def number(least: int) -> Values:
    """Camunda's chart has numbers as strings."""
    pattern = "^[1-9][0-9]*$" if least else "^[0-9]+$"
    return {"type": ["integer", "string", "null"], "minimum": least, "pattern": pattern}


def closed(**properties: Values) -> Values:
    return {"type": "object", "properties": properties, "additionalProperties": False}


SWITCH = {"type": ["boolean", "null"]}
MAP = {"type": ["object", "null"]}
TIME = r"[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-][0-9]{2}:[0-9]{2})"
# The values whose defaults do not show their types, by the end of their paths.
TYPES: dict[str, Values] = {
    "clusterSize|partitionCount|replicationFactor|grpcPort|restPort": number(1),
    "spareBrokers|replicas|managementPort": number(0),
    "backup.continuous|embeddedGateway|unprotectedApi|preferUsernameClaim|(authorizations|checks|api).enabled": SWITCH,
    "minAvailable|maxUnavailable": {"type": ["integer", "string", "null"]},
    "resources|SecurityContext|labels|annotations": MAP,
    "extraConfiguration": {
        "type": ["array", "object", "null"],
        "items": {"type": "object", "required": ["file", "content"]},
        "additionalProperties": {"type": "string"},
    },
    "env": {"type": ["array", "null"], "items": {"type": "object", "required": ["name"]}},
    "persistenceType": {"enum": ["disk", "local", "memory"]},
    "adaptSecurityContext": {"enum": ["auto", "force", "disabled"]},
    "authentication.method": {"enum": ["", "basic", "oidc", None]},
    "Probe.scheme": {"enum": ["HTTP", "HTTPS"]},
    "service.type": {"enum": ["ClusterIP", "NodePort", "LoadBalancer"]},
    "image.tag": {"type": ["string", "number", "null"]},
    "image.pullPolicy": {"enum": ["Always", "IfNotPresent", "Never"]},
    "image.repository|management.existingSecret|existingSecretKey": {"type": "string", "minLength": 1},
    "secret.existingSecretKey": {"type": ["string", "null"]},
    "backup.store": {"enum": ["", "S3", "GCS", "AZURE", "FILESYSTEM"]},
    "backup.retention": closed(
        window={"type": "string"},
        cleanupSchedule={"type": "string"},
        manual={"type": "boolean"},
        **{rule: number(0) for rule in ("count", "hourly", "daily", "weekly", "monthly")},
    ),
    "restore.backupId": {"type": ["integer", "string"], "minimum": 1, "pattern": "^([1-9][0-9]*|[0-9]+-base[0-9]+|latest)?$"},
    # Each job would resolve a relative time differently.
    "restore.to": {"type": "string", "pattern": f"^({TIME}|now)?$"},
    "restore.timeline": {"type": ["integer", "string"], "minimum": 0, "pattern": "^[0-9]*$"},
    "scaledTo": {"type": "string", "pattern": "^([0-9]+/[0-9]+/[0-9]+)?$"},
}
JSON_TYPES = {bool: "boolean", int: "integer", str: "string", list: "array", dict: "object"}


def schema_of(path: str, default: Any, of_camunda: bool) -> Values:
    """Sections with Camunda's names stay open: the templates refuse their unknown keys, with advice."""
    for ending, schema in reversed(TYPES.items()):
        if re.search(f"({ending})$", path):
            return schema
    kind = JSON_TYPES[type(default)]
    result: Values = {"type": [kind, "null"] if of_camunda else kind}
    if isinstance(default, dict) and default:
        properties = {key: schema_of(f"{path}.{key}", value, of_camunda) for key, value in default.items()}
        return result | ({"properties": properties} if of_camunda else closed(**properties))
    return result


def schema(values: Values, defaults: Values) -> str:
    properties = {key: schema_of(key, value, of_camunda=False) for key, value in values.items()}
    image = properties["global"]["properties"]["image"]
    brokers, gateways = (schema_of(key, defaults[key], of_camunda=True) for key in ("orchestration", "zeebeGateway"))
    gateways["properties"] |= {
        key: {"$ref": f"#/properties/orchestration/properties/{key}"}
        for key in brokers["properties"]
        if key not in gateways["properties"]
    }
    properties["global"] = schema_of("global", defaults["global"], of_camunda=True)
    properties["global"]["properties"]["image"] = image
    properties |= {
        "orchestration": brokers,
        "zeebe": {"$ref": "#/properties/orchestration"},
        "zeebeGateway": gateways,
        "zeebe-gateway": {"$ref": "#/properties/zeebeGateway"},
    }
    head = {"$schema": "http://json-schema.org/draft-07/schema#", "$comment": "Generated by tools/manifests."}
    return json.dumps(head | {"type": "object", "properties": properties}, indent=1) + "\n"


def chart_files() -> dict[Path, str]:
    """A packaged chart cannot read files outside of its directory, so it has copies."""
    defaults = (CHART / "files/defaults.yaml").read_text()
    values = (CHART / "values.yaml").read_text().split(END_OF_VALUES)[0] + END_OF_VALUES
    commented = "".join(f"# {line}".rstrip() + "\n" for line in ["", *defaults.splitlines()])
    alerts = "deploy/prometheus/alerts.yaml"
    return {
        CHART / "values.yaml": values + commented,
        CHART / "values.schema.json": schema(yaml.safe_load(values), yaml.safe_load(defaults)),
        CHART / "files/alerts.yaml": GENERATED.format(alerts) + (ROOT / alerts).read_text(),
        CHART / "files/dashboard.json": (ROOT / "deploy/grafana/skep.json").read_text(),
    }


def main(arguments: list[str]) -> int:
    if arguments not in ([], ["--check"]):
        print("usage: tools/manifests [--check]", file=sys.stderr)
        return 2
    stale = False
    for generate in (chart_files, manifests):
        for path, text in generate().items():
            if path.exists() and path.read_text() == text:
                continue
            if arguments:
                stale = True
                print(f"{path.relative_to(ROOT)} is stale: run tools/manifests", file=sys.stderr)
            else:
                path.write_text(text)
    return int(stale)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
