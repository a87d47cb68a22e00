"""The procedures of docs/guides/kubernetes.md, with the rendered containers as processes."""

import base64
import json
import re
import unittest
import urllib.request
from pathlib import Path

import yaml
from kubernetes import HELM, Namespace
from machine import CHART, ROOT, TOOLS, Json, Process, free_port, listens, new_directory, run, until
from pods import Pod, Release

ORDER = ROOT / "examples/order.bpmn"
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))
ONE_BROKER = {"clusterSize": "1", "partitionCount": "1", "replicationFactor": "1"}
# As `openssl rand -base64 32 > FILE` writes it.
KEY = base64.b64encode(bytes(range(32))).decode() + "\n"


class Recovery(unittest.TestCase):
    def serve(self, command: list[str | Path], port: int) -> str:
        process = Process(command)
        self.addCleanup(process.kill)
        process.until("the store listens", lambda: listens(port))
        return f"http://127.0.0.1:{port}"

    def bucket(self) -> Json:
        root, port = new_directory(), free_port()
        (root / "backups").mkdir()
        options = ["--access=access", "--secret=secret", "--quiet", f"--port=127.0.0.1:{port}"]
        endpoint = self.serve([TOOLS / "bin/versitygw", *options, "posix", root], port)
        s3 = {"bucketName": "backups", "region": "us-east-1", "endpoint": endpoint, "forcePathStyleAccess": True}
        return {"store": "S3", "s3": s3 | {"existingSecret": "bucket"}, "encryption": {"existingSecret": "key"}}

    def site(self, name: str) -> Release:
        namespace = Namespace(name)
        namespace.secret("bucket", accessKey="access", secretKey="secret")
        namespace.secret("key", key=KEY)
        return Release(namespace)

    def assert_settings_are_read(self, release: Release) -> None:
        for pod in release.pods.values():
            self.assertEqual([text for text in pod.warnings() if "is ignored" in text], [], pod.name)

    def test_backup_drill_total_loss_and_restore(self) -> None:
        backup = self.bucket() | {"continuous": True, "schedule": "PT1H", "retention": {"window": "P2D", "daily": 30}}
        values = {"zeebe": {"partitionCount": "2"}, "zeebe-gateway": {"replicas": 1}, "backup": backup}
        with self.site("production") as release:
            namespace = release.namespace
            namespace.deploy(values)
            release.reconcile()
            self.assert_settings_are_read(release)
            broker = release.pods["orders-zeebe-0"]
            self.assertFalse(listens(broker.ports.gateway), "clients could bypass the gateways")
            self.assertEqual(release.serving().status("/actuator/backups"), 401)
            self.assertEqual(release.serving().status("/actuator/prometheus"), 200)
            release.insist("deploy", ORDER)
            release.skep("start", "order", "--count=5")
            # Large enough for Helm to read it as a float with an exponent.
            backup_id = 1767200000
            release.skep("backup", "take", str(backup_id), "--wait")
            restore = values | {"restore": {"backupId": backup_id}}

            self.assertIn("skep restore cluster", namespace.refusal(restore))
            namespace.deploy(restore, "restore.dryRun=true")
            self.assertIn(str(backup_id), release.run_jobs())
            self.assertEqual(release.reconcile(), [])
            self.drill(values, backup_id)

            release.crash()
            namespace.helm("uninstall", "orders")
            self.assertIn("skep-orders-zeebe-2 may hold", namespace.refusal(restore))
            for claim in namespace.all("persistentvolumeclaims"):
                namespace.delete("persistentvolumeclaims", claim)
            namespace.deploy(restore)
            release.reconcile()
            self.assertEqual(release.pods, {})
            self.assertIn("orders-zeebe-restore-2 has not succeeded", namespace.refusal(values))
            release.run_jobs()
            # Jobs that run again, as after one has failed, change nothing.
            namespace.deploy(restore)
            release.run_jobs()
            namespace.deploy(values)
            self.assertEqual(namespace.all("jobs"), {})
            release.reconcile()
            release.has_instances(5)
            release.skep("work", "payment", "--max=5")
            release.insist("backup", "take", "--wait")

    def drill(self, production: Json, backup_id: int) -> None:
        values = production | {"zeebe": production["zeebe"] | {"clusterSize": 1, "replicationFactor": 1}, "drill": True}
        # Production's values may have this, and a drill must ignore it.
        values["standby"] = {"enabled": True}
        with self.site("drill") as drill:
            drill.name = "test-zeebe"
            drill.namespace.deploy(values, f"restore.backupId={backup_id}", release="test")
            drill.run_jobs()
            drill.namespace.deploy(values, release="test")
            drill.reconcile()
            drill.has_instances(5)
            self.assertEqual(drill.pods["test-zeebe-0"].status("/actuator/health/active"), 503)

            drill.crash()
            drill.namespace.helm("uninstall", "test")
            again = values | {"restore": {"backupId": backup_id}}
            self.assertIn("skep-test-zeebe-0 may hold", drill.namespace.refusal(again, release="test"))
            # As Argo CD does it: the chart sees no claims, so the job must fail. Each rendering is another restore.
            jobs = []
            for _ in range(2):
                text = run([HELM, "template", "test", CHART, "--namespace=drill", "--values=-"], text=json.dumps(again))
                jobs += [one for one in yaml.safe_load_all(text) if one and one["kind"] == "Job"]
            self.assertNotEqual(*jobs)
            drill.namespace.kubectl("apply", "--filename=-", text=text)
            with self.assertRaisesRegex(AssertionError, "already restored from backup"):
                drill.run_jobs()

    def test_lost_volumes_are_restored_in_place_without_helm(self) -> None:
        values = {"backup": self.bucket() | {"continuous": True, "schedule": "PT1H"}}
        with self.site("in-place") as release:
            release.namespace.deploy(values)
            release.reconcile()
            release.insist("deploy", ORDER)
            release.skep("start", "order", "--count=5")
            release.insist("backup", "take", "--wait")
            release.crash()
            for claim in release.namespace.all("persistentvolumeclaims"):
                release.namespace.delete("persistentvolumeclaims", claim)
            release.reconcile(ready=False)
            for pod in release.pods.values():
                pod.passes("startupProbe", "livenessProbe")
                self.assertEqual(pod.status("/actuator/health/readiness"), 503)
            release.insist("restore", "cluster", "--to=now", "--restore-identity", "--yes")
            release.has_instances(5)

    def test_standby_takes_over(self) -> None:
        values = {"orchestration": ONE_BROKER, "backup": self.bucket() | {"continuous": True, "schedule": "PT1H"}}
        with self.site("east") as east, self.site("west") as west:
            east.namespace.deploy(values)
            east.reconcile()
            east.insist("deploy", ORDER)
            east.skep("start", "order", "--count=3")
            east.insist("backup", "take", "--wait")
            west.namespace.deploy(values, "standby.enabled=true")
            west.reconcile()
            west.has_instances(3)
            # The alert about unattended backups relies on this.
            metrics = f"http://127.0.0.1:{west.serving().ports.management}/actuator/prometheus"
            until("west reports its role", lambda: b"skep_standby_role 2" in DIRECT.open(metrics).read())
            east.namespace.deploy(values, "standby.enabled=true")
            self.assertEqual(east.reconcile(), ["orders-zeebe-0"])
            self.assert_settings_are_read(east)
            west.insist("standby", "switchover", "--yes")
            until("west is active", lambda: west.serving().status("/actuator/health/active") == 200)
            west.skep("start", "order")
            east.has_instances(4)

    def test_scaling_follows_the_advice_of_the_refusals(self) -> None:
        users = {"users": [{"username": "ada", "password": "${ADMIN}"}], "defaultRoles": {"admin": {"users": ["ada"]}}}
        small = ONE_BROKER | {
            "security": {"authentication": {"method": "basic"}, "initialization": users},
            "env": [{"name": "ADMIN", "valueFrom": {"secretKeyRef": {"name": "admin", "key": "password"}}}],
            "extraConfiguration": [{"file": "more.yaml", "content": "camunda.rest.console.enabled: false"}],
        }
        large = small | {"clusterSize": "3", "partitionCount": "2", "replicationFactor": "3"}
        backup = {"store": "FILESYSTEM", "filesystem": {"existingClaim": "backups"}}
        with Release(Namespace("scaling")) as release:
            namespace = release.namespace
            namespace.claim("backups")
            namespace.secret("admin", password="honey")
            release.credentials = {"CAMUNDA_BASIC_AUTH_USERNAME": "ada", "CAMUNDA_BASIC_AUTH_PASSWORD": "honey"}

            def values(brokers: Json) -> Json:
                return {"orchestration": brokers, "backup": backup}

            def follow(refusal: str, brokers: Json) -> None:
                release.insist(*re.findall(r"`skep (cluster scale [^`]+)`", refusal)[0].split(), "--yes")
                namespace.deploy(values(brokers), *re.findall(r"`--set (scaledTo=[^`]+)`", refusal))
                release.reconcile()

            namespace.deploy(values(small))
            release.reconcile()
            pod = release.serving()
            self.assertEqual(pod.status("/v2/topology", pod.ports.rest), 401)
            self.assertNotEqual(pod.status("/", pod.ports.rest), 200, "more.yaml switches the console off")
            release.insist("deploy", ORDER)
            release.skep("start", "order", "--count=3")
            release.skep("backup", "take", "--wait")

            refusal = namespace.refusal(values(large), "scaledTo=3/2/3")
            namespace.deploy(values(small), *re.findall(r"`--set (\S+spareBrokers=2)`", refusal))
            self.assertEqual(release.reconcile(), [])
            # The spare brokers may have joined by now.
            self.assertIn("First run", namespace.refusal(values(small)))
            follow(refusal, large)
            brokers = json.loads(release.skep("status", "--json"))["brokers"]
            self.assertEqual([len(broker["partitions"]) for broker in brokers], [2, 2, 2])

            self.assertIn("partitions cannot be removed", namespace.refusal(values(small), "scaledTo=1/1/1"))
            small["partitionCount"] = "2"
            follow(namespace.refusal(values(small), "scaledTo=3/2/3"), small)
            self.assertEqual(list(release.pods), ["orders-zeebe-0"])
            release.has_instances(3)

    def test_settings_of_gcs_and_azure_reach_their_emulators(self) -> None:
        namespace, gcs_port, azure_port = Namespace("clouds"), free_port(), free_port()
        gcs = self.serve([TOOLS / "bin/gcs-emulator", f"127.0.0.1:{gcs_port}", new_directory(), "backups"], gcs_port)
        azurite = TOOLS / "azurite/node_modules/azurite/dist/src/blob/main.js"
        options = ["--blobHost=127.0.0.1", f"--blobPort={azure_port}", "--silent", "--disableTelemetry", "--skipApiVersionCheck"]
        azure = self.serve(["node", azurite, *options, "--location", new_directory()], azure_port)
        # The emulator's fixed account.
        key = "Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw=="
        account = f"AccountName=devstoreaccount1;AccountKey={key};BlobEndpoint={azure}/devstoreaccount1"
        namespace.secret("cloud", connectionString=account, **{"key.json": "{}"})
        no_token = [{"name": "ZEEBE_BROKER_DATA_BACKUP_GCS_AUTH", "value": "NONE"}]
        stores = {"azure": ({"basePath": "backups"}, []), "gcs": ({"bucketName": "backups", "host": gcs}, no_token)}
        for store, (settings, env) in stores.items():
            backup = {"store": store.upper(), store: settings | {"existingSecret": "cloud"}}
            restore = {"to": "now", "dryRun": True}
            namespace.deploy({"backup": backup, "restore": restore, "orchestration": {"env": env}}, release=store)
            name = f"{store}-zeebe-restore-check"
            pod = Pod(namespace, namespace.get("jobs", name), name)
            pod.complete("backup", "check-store")
        self.assertEqual(Path(pod.variables["GOOGLE_APPLICATION_CREDENTIALS"]).read_text(), "{}")
