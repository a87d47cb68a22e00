"""The files that tools/manifests generates."""

import sys
import tomllib
import unittest

import yaml
from kubernetes import Namespace
from machine import CHART, ROOT, run


class Manifests(unittest.TestCase):
    def test_generated_files_are_current(self) -> None:
        run([sys.executable, "-B", ROOT / "tools/manifests.py", "--check"])

    def test_secrets_override_the_config_map(self) -> None:
        for name in ("brokers", "gateway", "restore", "restore-check"):
            documents = yaml.safe_load_all((ROOT / f"deploy/kubernetes/{name}.yaml").read_text())
            pods = [one["spec"]["template"]["spec"] for one in documents if "template" in one["spec"]]
            firsts = {next(iter(pod["containers"][0]["envFrom"][0])) for pod in pods}
            self.assertEqual(firsts, {"configMapRef"}, name)

    def test_chart_has_the_version_of_the_program(self) -> None:
        version = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]["version"]
        chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
        self.assertEqual((chart["version"], chart["appVersion"]), (version, version))

    def test_manifests_apply_and_are_admitted(self) -> None:
        namespace = Namespace("skep")
        namespace.kubectl("apply", "--validate=strict", "--kustomize", ROOT / "deploy/standby/site")
        self.assertEqual(namespace.data("configmaps", "skep")["ZEEBE_BROKER_STANDBY_ENABLED"], "true")

        jobs = [(ROOT / f"deploy/kubernetes/{name}.yaml").read_text() for name in ("restore", "restore-check")]
        namespace.kubectl(
            "apply", "--validate=strict", "--filename=-", text="---\n".join(jobs).replace("BACKUP_ID", "7")
        )
        restores = [f"skep-restore-{suffix}" for suffix in (0, 1, 2, "check")]
        self.assertEqual(namespace.admitted(), ["skep", "skep-gateway", *restores])
        self.assertEqual(list(namespace.all("persistentvolumeclaims")), [f"data-skep-{node}" for node in range(3)])
        self.assertEqual(list(namespace.all("secrets")), ["skep-management"])
