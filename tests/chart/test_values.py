"""What the chart makes of values, and which it refuses."""

import json
import re
import shutil
import unittest

import yaml
from kubernetes import HELM, Namespace, server
from machine import CHART, ROOT, TOOLS, Json, attempt, new_directory, run, until

# In the style of a user of Camunda's chart for 8.3.
OF_8_3 = """
global:
  identity: {auth: {enabled: false}}
  elasticsearch: {disableExporter: true}
  image: {registry: registry.example, tag: 1.2.3, pullSecrets: [{name: registry}]}
zeebe:
  clusterSize: "1"
  partitionCount: "2"
  replicationFactor: "1"
  cpuThreadCount: "2"
  pvcSize: 10Gi
  pvcStorageClassName: fast
  resources: {requests: {cpu: 100m}, limits: {memory: null}}
  containerSecurityContext: {runAsUser: 1001}
  service: {annotations: {of: brokers}}
  env:
    - {name: ZEEBE_BROKER_DATA_KEYSABOVE, value: "9007199254740993"}
    - {name: ZEEBE_BROKER_FLOWCONTROL_WRITE_LIMIT, value: 10000000}
    - {name: ZEEBE_BROKER_CLUSTER_ZONE, value: "{{ .Release.Name }}-$(K8S_NAMESPACE)"}
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector: {matchLabels: {app.kubernetes.io/component: zeebe-broker}}
zeebe-gateway:
  replicas: 1
  logLevel: warn
  podDisruptionBudget: {enabled: true, minAvailable: 1}
  service: {type: NodePort, gatewayPort: 443}
  ingress: {enabled: true, host: zeebe.example, tls: {enabled: true, secretName: certificate}}
operate: {enabled: false, resources: {}}
elasticsearch: {enabled: false}
"""
OF_8_9 = """
global:
  security: {authentication: {method: oidc}}
  commonLabels: {team: orders}
orchestration:
  persistenceType: memory
  serviceAccount: {annotations: {eks.amazonaws.com/role-arn: role}}
  service: {httpPort: 80}
  ingress: {rest: {enabled: true, host: orders.example}}
  sidecars:
    - name: proxy
      image: proxy
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
  security:
    authentication:
      oidc:
        issuer: https://login.example
        audience: orders
        clientId: console
        redirectUrl: https://orders.example
        secret: {existingSecret: oidc, existingSecretKey: secret}
connectors: {enabled: false}
"""
# Unquoted scalars, templates and conventions that users of Camunda's chart rely on.
LOOSE = """
global:
  image: {registry: r.example.com/, tag: "1.10"}
  commonLabels: {release: "{{ .Release.Name }}", critical: true}
  annotations: {wave: 2}
executionIdentity: {enabled: false, image: {tag: latest}}
zeebe:
  pvcStorageClassName: "-"
  podLabels: {tier: 1}
  podAnnotations:
    prometheus.io/scrape: false
    build: 1798741234
    vault: '{{- with secret "a/b" -}}{{ .Data.password }}{{- end }}'
    escaped: '{{ `{{ .Data.user }}` }}'
    vault.hashicorp.com/agent-inject: true
    sidecar.istio.io/inject: true
    linkerd.io/inject: enabled
  service: {annotations: {external-dns.alpha.kubernetes.io/hostname: brokers.example}}
  env:
    - {name: PW, valueFrom: {secretKeyRef: {name: admin, key: password}}}
    - {name: ZEEBE_BROKER_EXPORTERS_FILE_CLASSNAME, value: JsonLinesExporter}
    - {name: ZEEBE_BROKER_DATA_BACKUP_SCHEDULE, value: "0 0 3 * * *"}
  security:
    initialization: {users: [{username: ada, password: "${PW}"}], defaultRoles: {admin: {users: [ada]}}}
  topologySpreadConstraints:
    - labelSelector: {matchLabels: {app.kubernetes.io/component: zeebe-broker, tier: "1"}}
    - labelSelector: {matchLabels: {app: database}}
zeebeGateway:
  service:
    type: LoadBalancer
    loadBalancerIP: 192.0.2.1
    loadBalancerSourceRanges: [192.0.2.0/24]
    annotations:
      external-dns.alpha.kubernetes.io/hostname: zeebe.example
      service.beta.kubernetes.io/aws-load-balancer-internal: true
"""
STORE = "backup: {store: FILESYSTEM, filesystem: {existingClaim: backups}, continuous: true}\n"
# Values, and parts of the one message that refuses them.
REFUSED = {
    """
    global: {identity: {auth: {enabled: true}}, elasticsearch: {external: true}, multiregion: {regions: 2}}
    orchestration: {clusterSize: "3"}
    zeebe:
      image: {repository: camunda/zeebe}
      clusterSize: "1"
      pvcSise: 1Gi
      configuration: "camunda: {cluster: {partition-count: 8}}"
      env:
        - {name: ZEEBE_BROKER_DATA_KEYSABOVE, value: 9007199254740993}
        - {name: ZEEBE_BROKER_CLUSTER_NODE_ID, value: "0"}
        - {name: ZEEBE_RESTORE, value: "true"}
        - {name: CAMUNDA_SECURITY_AUTHENTICATION_METHOD, value: basic}
      extraInitContainers: [{name: fetch-jar, volumeMounts: [{name: exporters, mountPath: /exporters}]}]
      extraVolumes: [{name: own}]
      extraVolumeMounts: [{name: own, mountPath: /usr/local/zeebe/config/application.yaml}]
    backup: {schedule: PT1H, s3: {bucketName: backups}}
    """: [
        "global.identity.auth: set enabled to false",
        "global.elasticsearch: set enabled to false",
        "global.multiregion.regions: remove it, and run a standby",
        "zeebe.image.repository: remove it",
        "orchestration.clusterSize and zeebe.clusterSize are two names",
        "cannot exceed clusterSize",
        "zeebe.pvcSise: remove it, or correct its name",
        "camunda.cluster.partition-count in application.yaml of zeebe",
        "KEYSABOVE: put the number in quotes",
        "ZEEBE_BROKER_CLUSTER_NODE_ID in zeebe.env",
        "set restore.backupId",
        "only the brokers would authenticate",
        "remove fetch-jar",
        "Skep does not read /usr/local/zeebe/config",
        "backup.s3 has no effect",
        "backup.schedule needs a backup store",
    ],
    """
    global: {identity: {auth: {enabled: false}}, image: {tag: 8.5.3}}
    orchestration: {service: {type: LoadBalancer}, podLabels: {app: other}}
    backup: {store: AZURE, continuous: false}
    standby: {enabled: true}
    restore: {backupId: 7, to: now}
    """: [
        "exposed without authentication",
        "names Camunda's image",
        "podLabels: remove app",
        "set backup.azure.basePath",
        "needs backup.continuous",
        "either backupId or to",
        "second primary",
    ],
    STORE + "drill: true\nrestore: {to: now}\norchestration: {security: {authentication: {method: basic}}}": [
        "another newest state",
        "no default user",
    ],
    """
    global: {image: {tag: 1.10}}
    fullnameOverride: 1st
    misspelt: {one: 1, more: {two: 2, three: 3}}
    backup: {schedule: "0 * * * *", retention: {cleanupSchedule: daily}}
    zeebe:
      configuration: "camunda.data.exporters.audit.class-name: com.example.Audit"
      env: [{name: ZEEBE_BROKER_EXPORTERS_HAZELCAST_CLASSNAME, value: io.zeebe.hazelcast.exporter.HazelcastExporter}]
      security: {initialization: {users: [{username: ada, password: "${PW}"}]}}
      envFrom: [{secretRef: {name: passwords}}]
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - labelSelector: {matchLabels: {app.kubernetes.io/name: camunda-platform}}
    zeebeGateway:
      affinity:
        podAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - podAffinityTerm: {labelSelector: {matchLabels: {app: zeebe}}}
      topologySpreadConstraints:
        - labelSelector:
            matchLabels: {app.kubernetes.io/instance: camunda}
            matchExpressions: [{key: app.kubernetes.io/component, operator: In, values: [zeebe-gateway]}]
    """: [
        "global.image.tag: put it in quotes",
        "beginning with a letter",
        "- misspelt: remove it",
        "backup.schedule: expected",
        "backup.retention.cleanupSchedule: expected",
        "audit.class-name in application.yaml of zeebe: Java exporters do not run",
        "HAZELCAST_CLASSNAME in zeebe.env: Java exporters do not run",
        "set PW in zeebeGateway.env",
        "zeebe.affinity: a selector",
        "zeebeGateway.affinity: a selector",
        "zeebeGateway.topologySpreadConstraints: a selector",
    ],
    OF_8_9.replace("https://orders.example", "https://orders.example/orchestration").replace(
        "global:", "global:\n  image: {tag: latest}"
    ): [
        "global.image.tag is latest",
        "redirectUrl: remove its path",
    ],
    """
    zeebe: {env: [{name: MANAGEMENT_ENDPOINTS_WEB_EXPOSURE_INCLUDE, value: prometheus}]}
    zeebeGateway: {configuration: "management.endpoints.enabled-by-default: false"}
    """: ["in zeebe.env: add health", "of zeebeGateway: also set management.endpoint.health.enabled"],
    "{backup: {stor: S3}, restore: {to: 10 minutes ago}, zeebe: {clusterSize: three}, drill: 'no'}": [
        "stor",
        "/restore/to",
        "/zeebe/clusterSize",
        "/drill",
    ],
}


def rendered(values: str, *options: str) -> dict[str, Json]:
    # A generated secret would differ each time.
    options += ("--set=clusterSecret.existingSecret=cluster",)
    output = run([HELM, "template", "orders", CHART, "--values=-", *options], text=values)
    return {f"{one['kind']}/{one['metadata']['name']}": one for one in yaml.safe_load_all(output) if one}


def container(owner: Json) -> Json:
    return owner["spec"]["template"]["spec"]["containers"][0]


def variables(owner: Json) -> dict[str, str | None]:
    return {variable["name"]: variable.get("value") for variable in container(owner)["env"]}


class Values(unittest.TestCase):
    def test_retention_of_history_reaches_the_brokers(self) -> None:
        values = """
        global: {image: {tag: 1.2.3}}
        orchestration:
          security: {authentication: {unprotectedApi: true}}
          history: {retention: {enabled: false, minimumAge: 365d}}
        """
        settings = rendered(values)["ConfigMap/orders-zeebe"]["data"]
        self.assertEqual(settings["CAMUNDA_DATA_SECONDARYSTORAGE_RETENTION_ENABLED"], "false")
        self.assertEqual(settings["CAMUNDA_DATA_SECONDARYSTORAGE_RETENTION_MINIMUMAGE"], "365d")

    def test_values_for_8_3_take_effect(self) -> None:
        namespace = Namespace("old")
        notes = namespace.deploy(OF_8_3)
        self.assertIn("zeebe.cpuThreadCount: Skep has no Java", notes)
        self.assertIn("Clients need no credentials", notes)
        self.assertEqual(namespace.admitted(), ["orders-zeebe", "orders-zeebe-gateway"])
        self.assertEqual(namespace.data("configmaps", "orders-zeebe")["ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT"], "2")
        brokers = namespace.get("statefulsets", "orders-zeebe")
        gateways = namespace.get("deployments", "orders-zeebe-gateway")
        self.assertEqual([container(one)["image"] for one in (brokers, gateways)], ["registry.example/skep:1.2.3"] * 2)
        self.assertEqual(container(brokers)["resources"], {"requests": {"cpu": "100m", "memory": "512Mi"}})
        self.assertEqual(brokers["spec"]["volumeClaimTemplates"][0]["spec"]["storageClassName"], "fast")
        self.assertEqual(
            brokers["spec"]["template"]["metadata"]["labels"]["app.kubernetes.io/component"], "zeebe-broker"
        )
        expected = {
            "ZEEBE_BROKER_DATA_KEYSABOVE": "9007199254740993",
            "ZEEBE_BROKER_FLOWCONTROL_WRITE_LIMIT": "10000000",
            "ZEEBE_BROKER_CLUSTER_ZONE": "orders-$(K8S_NAMESPACE)",
            "K8S_NAMESPACE": None,
        }
        self.assertLessEqual(expected.items(), variables(brokers).items())
        self.assertEqual(variables(gateways)["ZEEBE_LOG_LEVEL"], "warn")
        self.assertEqual(namespace.get("poddisruptionbudgets", "orders-zeebe-gateway")["spec"]["minAvailable"], 1)
        self.assertEqual(namespace.get("services", "orders-zeebe")["metadata"]["annotations"]["of"], "brokers")
        service = namespace.get("services", "orders-zeebe-gateway")["spec"]
        self.assertEqual((service["type"], service["ports"][0]["port"]), ("NodePort", 443))
        ingress = namespace.get("ingresses", "orders-zeebe-gateway-grpc")["spec"]
        self.assertEqual(ingress["tls"], [{"hosts": ["zeebe.example"], "secretName": "certificate"}])

        refusal = namespace.refusal(OF_8_3, "zeebe.pvcSize=20Gi", "drill=true")
        self.assertIn("--cascade=orphan", refusal)
        self.assertIn("drill cannot change", refusal)
        self.assertIn("would be replaced by empty ones", namespace.refusal(OF_8_3, "fullnameOverride=other"))
        namespace.delete("statefulsets", "orders-zeebe")
        namespace.deploy(OF_8_3, "zeebe.pvcSize=20Gi")
        self.assertEqual([name for name in namespace.all("secrets") if "helm" not in name], ["orders-zeebe-cluster", "skep-management"])

    def test_cluster_secret_is_introduced_and_then_kept(self) -> None:
        namespace = Namespace("secret")

        def is_optional() -> bool:
            return "TRUSTNETWORK" in str(namespace.get("statefulsets", "orders-zeebe")["spec"])

        namespace.deploy({})
        secret = namespace.data("secrets", "orders-zeebe-cluster")
        self.assertFalse(is_optional())
        # The pods of chart 0.3.0.
        namespace.kubectl("set", "env", "statefulset/orders-zeebe", "ZEEBE_BROKER_CLUSTER_SECRET-")
        self.assertIn("run the same upgrade again", namespace.deploy({}))
        self.assertTrue(is_optional())
        namespace.deploy({})
        self.assertFalse(is_optional())
        self.assertEqual(namespace.data("secrets", "orders-zeebe-cluster"), secret)

    def test_values_for_8_9_take_effect_in_the_packaged_chart(self) -> None:
        namespace, packages = Namespace("new"), new_directory()
        run([HELM, "package", CHART, "--version=9.9.9", "--app-version=9.9.9", "--destination", packages])
        for kind in ("ServiceMonitor", "PrometheusRule"):
            define(kind)
        monitoring = [
            f"{part}.enabled=true" for part in ("prometheusServiceMonitor", "prometheusRule", "grafanaDashboard")
        ]
        namespace.deploy(OF_8_9, *monitoring, chart=packages / "skep-9.9.9.tgz")
        self.assertEqual(namespace.admitted(), ["orders-zeebe"])
        self.assertEqual(container(namespace.get("statefulsets", "orders-zeebe"))["image"], "skep:9.9.9")
        service = namespace.get("services", "orders-zeebe-gateway")["spec"]
        self.assertEqual((service["selector"], service["ports"][1]["port"]), ({"app": "orders-zeebe"}, 80))
        security = namespace.data("configmaps", "orders-zeebe-files")["chart-security.yaml"]
        self.assertIn("oidc.redirectUri: https://orders.example/sso-callback", security)
        dashboard = namespace.data("configmaps", "orders-zeebe-dashboard")["skep.json"]
        self.assertEqual(dashboard, (ROOT / "deploy/grafana/skep.json").read_text())
        self.check_alerts(namespace)

    def check_alerts(self, namespace: Namespace) -> None:
        """Another release's backup must not hide that this one has none."""
        monitor = namespace.get("servicemonitors", "orders-zeebe")["spec"]
        selected = namespace.get("services", "orders-zeebe")["metadata"]["labels"]
        self.assertLessEqual(monitor["selector"]["matchLabels"].items(), selected.items())
        labels = ",".join(
            f'{one["targetLabel"]}="{one["replacement"]}"' for one in monitor["endpoints"][0]["relabelings"]
        )
        series = [f"up{{{labels}}}", 'skep_backup_last_completed_timestamp_seconds{skep_cluster="other"}']
        firing = 'count(ALERTS{alertstate="firing",skep_cluster="new/orders-zeebe"})'
        check = {"expr": firing, "eval_time": "150m", "exp_samples": [{"labels": "{}", "value": 2}]}
        test = {"interval": "5m", "input_series": [{"series": one, "values": "0x30"} for one in series]}
        directory = new_directory()
        (directory / "rules.yaml").write_text(json.dumps(namespace.get("prometheusrules", "orders-zeebe")["spec"]))
        tests = {
            "rule_files": ["rules.yaml"],
            "evaluation_interval": "5m",
            "tests": [test | {"promql_expr_test": [check]}],
        }
        (directory / "test.yaml").write_text(json.dumps(tests))
        run([shutil.which("promtool") or TOOLS / "bin/promtool", "test", "rules", directory / "test.yaml"])

    def test_all_problems_are_named_at_once(self) -> None:
        for values, parts in REFUSED.items():
            result = attempt([HELM, "template", "orders", CHART, "--values=-"], text=values)
            for part in parts:
                with self.subTest(part):
                    self.assertIn(part, result.stderr)

    def test_components_of_camunda_are_only_listed(self) -> None:
        values = {name: {"enabled": True} for name in ["operate", "elasticsearch", "connectors"]}
        values |= {"tasklist": {"enabled": False}, "global": {"elasticsearch": {"enabled": True}}}
        notes = Namespace("components").deploy(values)
        listed = re.findall(r"^- ([\w.]+): ", notes, re.MULTILINE)
        self.assertEqual(sorted(listed), ["connectors", "elasticsearch", "global.elasticsearch", "operate"])

    def test_the_tag_latest_of_a_registry_is_only_a_warning(self) -> None:
        namespace, warning = Namespace("latest"), "WARNING: global.image.tag is latest"
        self.assertIn(warning, namespace.deploy({"global": {"image": {"registry": "r.example", "tag": "latest"}}}))

    def test_no_probe_that_kills_depends_on_a_quorum(self) -> None:
        probes = {"livenessProbe": {"probePath": "/actuator/health/readiness"}, "startupProbe": {"probePath": "/ready"}}
        brokers = rendered(json.dumps({"orchestration": probes}))["StatefulSet/orders-zeebe"]
        container = brokers["spec"]["template"]["spec"]["containers"][0]
        for kind in ["startup", "liveness", "readiness"]:
            self.assertEqual(container[f"{kind}Probe"]["httpGet"]["path"], f"/actuator/health/{kind}")

    def test_spare_brokers_are_contact_points(self) -> None:
        settings = rendered("orchestration: {spareBrokers: 2}")["ConfigMap/orders-zeebe"]["data"]
        self.assertIn("orders-zeebe-4.", settings["ZEEBE_BROKER_CLUSTER_INITIALCONTACTPOINTS"])

    def test_waiting_brokers_block_no_drain(self) -> None:
        for version, policy in {"1.26.0": None, "1.27.0-gke.1": "AlwaysAllow"}.items():
            budget = rendered("{}", f"--kube-version={version}")["PodDisruptionBudget/orders-zeebe"]
            self.assertEqual(budget["spec"].get("unhealthyPodEvictionPolicy"), policy)

    def test_zeebe_is_never_replaced_by_accident(self) -> None:
        namespace, chart = Namespace("zeebe"), new_directory()
        labels = {"app": "camunda-platform", "app.kubernetes.io/component": "zeebe-broker"}
        template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "zeebe", "image": "zeebe"}]}}
        brokers = {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "orders-zeebe"}}
        brokers |= {"spec": {"selector": {"matchLabels": labels}, "template": template}}
        (chart / "templates").mkdir()
        (chart / "templates/brokers.yaml").write_text(yaml.safe_dump(brokers))
        (chart / "Chart.yaml").write_text("{apiVersion: v2, name: camunda-platform, version: 10.0.0}")
        namespace.deploy({}, chart=chart)
        namespace.claim("data-orders-zeebe-0")
        self.assertIn("Skep cannot run on Zeebe's volumes", namespace.refusal({}))
        namespace.helm("uninstall", "orders")
        self.assertIn("repeats its keys", namespace.refusal({}))
        namespace.deploy(STORE, "restore.backupId=1")
        claims = ["data-orders-zeebe-0", *(f"skep-orders-zeebe-{node}" for node in range(3))]
        self.assertEqual(list(namespace.all("persistentvolumeclaims")), claims)
        self.assertNotIn("data-orders-zeebe", json.dumps(namespace.all("jobs")))

    def test_claims_of_any_zeebe_demand_new_keys(self) -> None:
        namespace = Namespace("beside")
        namespace.claim("data-camunda-zeebe-0", {"app": "zeebe", "app.kubernetes.io/name": "zeebe"})
        namespace.claim("data-engine-0", {"app.kubernetes.io/component": "zeebe-broker"})
        namespace.claim("data-postgresql-0")
        namespace.claim("data-other-zeebe-0", {"app": "other-zeebe"})
        self.assertIn("the claims data-camunda-zeebe-0, data-engine-0 are", namespace.refusal({}))
        namespace.deploy({}, "unrelatedToZeebe=true")
        namespace.deploy({})

        refusal = namespace.refusal(
            STORE, "global.zeebeClusterName=orders-zeebe", "drill=true", "restore.backupId=1", release="drill"
        )
        self.assertRegex(refusal, "belongs to the release orders.*another namespace")
        self.assertNotRegex(refusal, "uninstall|delete")

    def test_a_drill_takes_over_no_claims(self) -> None:
        namespace = Namespace("retained")
        namespace.deploy(STORE)
        namespace.claim("skep-orders-zeebe-0", {"app": "orders-zeebe"})
        namespace.claim("skep-orders-zeebe-1")
        namespace.helm("uninstall", "orders")
        name, dry_run = "global.zeebeClusterName=orders-zeebe", "restore.backupId=1,restore.dryRun=true"
        both = "skep-orders-zeebe-0, skep-orders-zeebe-1 may hold"
        self.assertIn(both, namespace.refusal(STORE, name, "drill=true", release="drill"))
        self.assertIn(both, namespace.refusal(STORE, name, "drill=true", dry_run, release="drill"))
        # A dry run does not make them the release's own.
        namespace.deploy(STORE, name, dry_run, release="drill")
        for mode in ("drill=true", "restore.backupId=1", "drill=true,restore.backupId=1"):
            self.assertIn("may hold", namespace.refusal(STORE, name, mode, release="drill"))
        namespace.helm("uninstall", "drill")
        namespace.deploy(STORE)

    def test_a_dry_run_neither_starts_nor_stops_brokers(self) -> None:
        namespace, values = Namespace("dry"), STORE + "zeebeGateway: {replicas: 2}"
        dry_run = "restore.backupId=1,restore.dryRun=true"

        def replicas() -> list[int]:
            owners = namespace.all("statefulsets") | namespace.all("deployments")
            return [owner["spec"]["replicas"] for owner in owners.values()]

        self.assertIn("No broker runs", namespace.deploy(values, dry_run))
        self.assertEqual(replicas(), [0, 0])
        namespace.claim("data-camunda-zeebe-0")
        namespace.deploy(values, dry_run, "orchestration.partitionCount=6")
        self.assertEqual(replicas(), [0, 0])
        self.assertIn("repeats its keys", namespace.refusal(values))
        namespace.deploy(values, "restore.backupId=1")
        self.assertIn("has not succeeded", namespace.refusal(values, dry_run))
        for job in namespace.all("jobs"):
            server().call("PATCH", f"{namespace.path('jobs', job)}/status", {"status": {"succeeded": 1}})
        namespace.deploy(values)
        namespace.deploy(values, dry_run, "orchestration.spareBrokers=1")
        self.assertEqual(replicas(), [3, 2])
        # As Argo CD does it: the dry run adds its job, and changes nothing else.
        objects = rendered(values, f"--set={dry_run}")
        del objects["Job/orders-zeebe-restore-check"]
        self.assertEqual(objects, rendered(values))

    def test_env_from_does_not_override_the_chart(self) -> None:
        namespace = Namespace("sources")
        namespace.create("configmaps", "more", data={"PARTITIONCOUNT": "8"})
        namespace.secret("more", ZEEBE_BROKER_DATA_DIRECTORY="/tmp")
        sources = [{"prefix": "CAMUNDA_CLUSTER_", "configMapRef": {"name": "more"}}, {"secretRef": {"name": "more"}}]
        values = {"orchestration": {"envFrom": sources}}
        refusal = namespace.refusal(values)
        self.assertIn("CAMUNDA_CLUSTER_PARTITIONCOUNT in the ConfigMap more", refusal)
        self.assertIn("ZEEBE_BROKER_DATA_DIRECTORY in the Secret more", refusal)
        # The last source wins, also where the chart cannot read the others.
        brokers = rendered(json.dumps(values))["StatefulSet/orders-zeebe"]
        self.assertEqual(container(brokers)["envFrom"], [*sources, {"configMapRef": {"name": "orders-zeebe"}}])

    def test_values_mean_what_they_do_in_camundas_chart(self) -> None:
        objects = rendered(LOOSE + STORE, "--set=grafanaDashboard.enabled=true,grafanaDashboard.labels.board=1")
        for name, one in objects.items():
            for metadata in (one["metadata"], one.get("spec", {}).get("template", {}).get("metadata", {})):
                texts = metadata.get("labels", {}) | metadata.get("annotations", {})
                self.assertEqual([key for key, value in texts.items() if not isinstance(value, str)], [], name)
            self.assertEqual(one["metadata"]["labels"]["release"], "orders")
        brokers = objects["StatefulSet/orders-zeebe"]
        expected = {
            "prometheus.io/scrape": "false",
            "build": "1798741234",
            "vault": '{{- with secret "a/b" -}}{{ .Data.password }}{{- end }}',
            "escaped": "{{ .Data.user }}",
        }
        self.assertLessEqual(expected.items(), brokers["spec"]["template"]["metadata"]["annotations"].items())
        self.assertEqual(brokers["spec"]["volumeClaimTemplates"][0]["spec"]["storageClassName"], "")
        self.assertEqual(container(brokers)["image"], "r.example.com/skep:1.10")
        password = {"name": "PW", "valueFrom": {"secretKeyRef": {"name": "admin", "key": "password"}}}
        self.assertIn(password, container(objects["Deployment/orders-zeebe-gateway"])["env"])

    def test_restore_jobs_get_the_exact_id_and_no_proxy(self) -> None:
        from_file = rendered(LOOSE + STORE + "restore: {backupId: 1798741234, podLabels: {own: 1}}")
        for objects in (rendered(LOOSE + STORE, "--set=restore.backupId=1798741234"), from_file):
            jobs = [objects[f"Job/orders-zeebe-restore-{node}"] for node in range(3)]
            self.assertEqual(container(jobs[0])["args"][:2], ["restore", "--backupId=1798741234"])
            self.assertEqual(len({tuple(container(job)["args"]) for job in jobs}), 1)
        metadata = jobs[0]["spec"]["template"]["metadata"]
        self.assertLessEqual({"sidecar.istio.io/inject": "false", "own": "1"}.items(), metadata["labels"].items())
        expected = {
            "sidecar.istio.io/inject": "false",
            "linkerd.io/inject": "disabled",
            "vault.hashicorp.com/agent-inject": "true",
            "vault.hashicorp.com/agent-pre-populate-only": "true",
        }
        self.assertLessEqual(expected.items(), metadata["annotations"].items())

    def test_chart_knows_the_exporters_of_the_program(self) -> None:
        known = re.findall(r'"([\w.]+Exporter)"', (ROOT / "crates/base/config/src/exporters.rs").read_text())
        self.assertEqual(set(yaml.safe_load((CHART / "files/camunda.yaml").read_text())["exporters"]), set(known))

    def test_openshift_gets_no_fixed_ids(self) -> None:
        values = STORE + "restore: {to: now}\nzeebe: {containerSecurityContext: {runAsUser: 1001}}"
        objects = rendered(values, "--api-versions=security.openshift.io/v1")
        self.assertIn("Job/orders-zeebe-restore-0", objects)
        self.assertIn("Deployment/orders-zeebe-gateway", objects)
        self.assertNotRegex(json.dumps(objects), "runAsUser|runAsGroup|fsGroup")

    def test_a_drill_takes_no_traffic_and_raises_no_alerts(self) -> None:
        values = OF_8_3 + STORE + "standby: {enabled: true, service: {loadBalancerSourceRanges: [192.0.2.0/24]}}"
        options = ["--set=prometheusServiceMonitor.enabled=true,prometheusRule.enabled=true"]
        omitted = rendered(values, *options).keys() - rendered(values, *options, "--set=drill=true").keys()
        expected = ["Ingress/orders-zeebe-gateway-grpc", "NetworkPolicy/orders-zeebe-site"]
        self.assertEqual(sorted(omitted), [*expected, "PrometheusRule/orders-zeebe", "Service/orders-zeebe-site"])
        drill = rendered(LOOSE, "--set=drill=true")
        self.assertNotRegex(json.dumps(drill), "(?i)load-?balancer|external-dns")

    def test_a_drill_takes_no_traffic_through_extra_manifests(self) -> None:
        def manifest(kind: str, name: str, **spec: Json) -> Json:
            return {"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, "spec": spec}

        text = yaml.safe_dump_all([manifest("Ingress", "{{ .Release.Name }}"), manifest("ExternalSecret", "store")])
        items = [manifest("Service", "outer", type="LoadBalancer"), manifest("Service", "inner")]
        extra = [text, manifest("GRPCRoute", "own"), manifest("PrometheusRule", "own")]
        values = json.dumps({"global": {"extraManifests": extra + items}})
        drill = rendered(values, "--set=drill=true")
        omitted = sorted(rendered(values).keys() - drill.keys())
        self.assertEqual(omitted, ["GRPCRoute/own", "Ingress/orders", "PrometheusRule/own", "Service/outer"])
        extra.append({"apiVersion": "v1", "kind": "List", "items": items})
        self.assertEqual(rendered(json.dumps({"global": {"extraManifests": extra}}), "--set=drill=true"), drill)


def define(kind: str) -> None:
    """Defines a resource of the Prometheus Operator, without its schema."""
    group, plural = "monitoring.coreos.com", f"{kind.lower()}s"
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    version = {"name": "v1", "served": True, "storage": True, "schema": schema}
    spec = {"group": group, "scope": "Namespaced", "names": {"kind": kind, "plural": plural}, "versions": [version]}
    definition = {"metadata": {"name": f"{plural}.{group}"}, "spec": spec}
    server().call("POST", "apis/apiextensions.k8s.io/v1/customresourcedefinitions", definition)
    until(f"{plural} are served", lambda: plural in server().ask("GET", f"apis/{group}/v1")[1])
