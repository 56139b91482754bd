"""Tests the output of `ekssim advise --patch` and `audit --patch` with the real kustomize, Helm, patch and git.

Usage: real_kustomize.py EKSSIM DIR, where DIR holds kubectl and Helm 4. No cluster is contacted.
"""

import json
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

FIXTURE = Path(__file__).resolve().parents[2] / "scenarios/tests/patch"
MISSED = 99
# With CRLF and flow style, both of which the diff has to match.
SMALL_CLUSTER = """apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: {name: shop, region: eu-west-1}
managedNodeGroups:
- {name: general, desiredCapacity: 3}
""".replace("\n", "\r\n")
# Its pods fill the three nodes, and tolerate a lost one for too long.
WEB = """apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 6
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers: [{name: web, image: "web:1", resources: {requests: {cpu: 700m}}}]
"""
QUESTION = """duration = "8m"
clients = []
faults = [{kind = "zone.power_loss", zone = "a", at = "1m"}, {kind = "capacity.shortage", at = "1m"}]
objectives = {"workload.web.recovery" = "<= 4m"}
"""
SIX_NODES = """apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: {name: shop, region: eu-west-1}
vpc: {nat: {gateway: HighlyAvailable}}
managedNodeGroups: [{name: general, desiredCapacity: 6, maxSize: 6}]
"""
# A public service with one replica, and without a namespace.
APPLICATION = """apiVersion: apps/v1
kind: Deployment
metadata: {name: NAME, labels: {LABELS}}
spec:
  replicas: REPLICAS
  selector: {matchLabels: {app: NAME}}
  template:
    metadata: {labels: {app: NAME}}
    spec:
      containers: [{name: app, image: "app:1", ports: [{containerPort: 80}]}]
---
apiVersion: v1
kind: Service
metadata: {name: NAME}
spec: {type: LoadBalancer, selector: {app: NAME}, ports: [{port: 80}]}
"""


def expect(condition: bool, message: object) -> None:
    if not condition:
        raise SystemExit(f"FAILED: {message}")


class Folder:
    """A working directory, and the only environment that programs get."""

    def __init__(self, work: Path, programs: list[Path]) -> None:
        work.mkdir(parents=True)
        self.work = work
        self.environment = {"PATH": ":".join([*map(str, programs), "/usr/bin", "/bin"]), "HOME": str(work)}

    def run(self, *words: str, code: int | None = 0) -> str:
        done = subprocess.run(words, cwd=self.work, env=self.environment, capture_output=True, text=True, check=False)
        is_expected = done.returncode in ((0, MISSED) if code is None else (code,))
        expect(is_expected, f"{words} ended with {done.returncode}:\n{done.stdout}{done.stderr}")
        return done.stdout

    def write(self, name: str, text: str) -> None:
        (self.work / name).parent.mkdir(parents=True, exist_ok=True)
        (self.work / name).write_bytes(text.encode())


def differences(left: Any, right: Any, path: str) -> list[str]:
    """The paths at which two models differ, apart from where their values were written."""
    if isinstance(left, dict) and isinstance(right, dict):
        keys = sorted({*left, *right} - {"notes", "note_kinds", "settings", "source", "origin"})
        return [found for key in keys for found in differences(left.get(key), right.get(key), f"{path}.{key}")]
    if isinstance(left, list) and isinstance(right, list) and len(left) == len(right):
        return [found for at, item in enumerate(left) for found in differences(item, right[at], f"{path}.{at}")]
    return [] if left == right else [f"{path}: {left} and {right}"]


def patches_give_the_model_of_their_settings(folder: Folder) -> None:
    for section in (FIXTURE / "expected.txt").read_text().split("==> ")[1:]:
        name, text = section.split("\n", 1)
        folder.write(f"fix/{name}", text)
    inputs = shutil.copytree(FIXTURE, folder.work / "patch")

    def model(manifests: str, *settings: str) -> Any:
        command = ["ekssim", "run", "steady-state", "--set", "duration=2m", "--replications", "1", "--format", "json"]
        files = ["-f", "patch/cluster.yaml", "-f", manifests, "--traffic", "web=1/s", "--traffic", "api=1/s"]
        record = json.loads(folder.run(*command, *files, *(f"--set={it}" for it in settings), code=None))
        return {key: record[key] for key in ("plan", "objects")}

    promised = model("patch/manifests.yaml", *(inputs / "settings.txt").read_text().splitlines())
    folder.run("git", "apply", "--unidiff-zero", "fix/eksctl.diff")
    folder.write("patched.yaml", folder.run("kubectl", "kustomize", "fix"))
    found = differences(promised, model("patched.yaml", "deployments.web.load=400m"), "")
    expect(not found, "\n".join(found))


def printed_commands_give_the_promised_verdict(folder: Folder) -> None:
    folder.write("in/cluster.yaml", SMALL_CLUSTER)
    folder.write("in/web.yaml", WEB)
    folder.write("question.toml", QUESTION)
    question = ["question.toml", "-f", "in"]
    folder.run("ekssim", "run", *question, code=MISSED)
    printed = folder.run("ekssim", "advise", *question, "--patch", "fix", code=None).splitlines()
    expect(printed[0].startswith("MET"), "\n".join(printed))
    [patch] = [line for line in printed if line.startswith("    git apply ")]
    [check] = [line for line in printed if line.startswith(("    ekssim run ", "    kubectl kustomize fix | "))]
    expect((folder.work / "in/cluster.yaml").read_bytes() == SMALL_CLUSTER.encode(), "an input has changed")
    folder.run("sh", "-c", patch)
    verdict = folder.run("sh", "-c", check)
    expect("\nMET" in verdict and "--seed 2" in check, f"{check}\n{verdict}")


def application(name: str, replicas: str = "1", labels: str = "") -> str:
    return APPLICATION.replace("NAME", name).replace("REPLICAS", replicas).replace("LABELS", labels)


def audit(folder: Folder, rendered: str, *options: str) -> Any:
    folder.write("cluster.yaml", SIX_NODES)
    folder.write("rendered.yaml", rendered)
    files = ["-f", "cluster.yaml", "-f", "rendered.yaml"]
    return json.loads(folder.run("ekssim", "audit", *files, "--format", "json", *options, code=None))


def expect_only_the_remainder(folder: Folder, first: Any, patched: str) -> None:
    """Another audit of the patched objects may fail only for what the first said would remain."""
    second = audit(folder, patched, "--seed", "2", "--no-fixes")
    found = {weakness["name"] for weakness in second["audit"]["weaknesses"] if weakness["decides"]}
    remaining = {finding["weakness"] for finding in first["remaining"]}
    expect(first["verdict"] == "missed" and found <= remaining, f"{found} instead of {remaining}")
    expect(not any(name.startswith("single-replica") for name in found), found)


def component_applies_under_a_namespace(folder: Folder) -> None:
    # Two kustomizations have a Deployment of the same name.
    for name in ("shop", "blog"):
        folder.write(f"{name}/web.yaml", application("web"))
        folder.write(f"{name}/kustomization.yaml", f"namespace: {name}\nresources: [web.yaml]\n")

    def build() -> str:
        return "---\n".join(folder.run("kubectl", "kustomize", name) for name in ("shop", "blog"))

    first = audit(folder, build(), "--patch", "fix", "--only", "single-replica")
    for name in ("shop", "blog"):
        component = f"components: [../fix/by-source/namespace-{name}]\n"
        folder.write(f"{name}/kustomization.yaml", f"namespace: {name}\nresources: [web.yaml]\n{component}")
    expect_only_the_remainder(folder, first, build())


def each_release_has_a_post_renderer_and_values(folder: Folder) -> None:
    folder.write("chart/Chart.yaml", "apiVersion: v2\nname: chart\nversion: 1.0.0\n")
    folder.write("chart/values.yaml", "replicaCount: 1\n")
    name = "{{ .Release.Name }}"
    template = application(f'"{name}"', "{{ .Values.replicaCount }}", f'app.kubernetes.io/instance: "{name}"')
    folder.write("chart/templates/all.yaml", template)
    releases = ("shop", "blog")
    first = audit(
        folder,
        "".join(folder.run("helm", "template", it, "chart") for it in releases),
        "--patch",
        "fix",
        "--only",
        "single-replica",
    )
    patched = ""
    for release in releases:
        folder.run("helm", "plugin", "install", f"fix/by-source/helm-{release}")
        patched += folder.run("helm", "template", release, "chart", "--post-renderer", f"helm-{release}")
        with_values = folder.run(
            "helm", "template", release, "chart", "-f", f"fix/by-source/helm-{release}/values.yaml"
        )
        expect("replicas: 2" in with_values, with_values)
    expect_only_the_remainder(folder, first, patched)
    # A second run replaces the earlier directories.
    audit(folder, patched, "--patch", "fix", "--replications", "1")


def main() -> None:
    programs = [Path(sys.argv[1]).resolve().parent, Path(sys.argv[2]).resolve()]
    with tempfile.TemporaryDirectory() as work:
        for test in (
            patches_give_the_model_of_their_settings,
            printed_commands_give_the_promised_verdict,
            component_applies_under_a_namespace,
            each_release_has_a_post_renderer_and_values,
        ):
            test(Folder(Path(work) / test.__name__, programs))
            print(f"ok {test.__name__}")


if __name__ == "__main__":
    main()
