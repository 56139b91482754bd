#!/usr/bin/env python3
"""Checks that what a study recommends passes (rule 23): `check` finds no defect in it, `run` does not miss it, and no pod is
on a platform that lacks what it needs.

A seed draws a well-built cluster, and gives it one need. The platforms that lack each need are written down here, from AWS's
documentation, so the check does not rely on the program's own description. `--quick` gives `benchmark` one run of
each scenario instead of two.
"""

import json
import random
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import cases
import objects
from objects import Object

LACKING = {
    "hostPath": "fargate",
    "latency": "fargate",
    "network-plugin": "auto-mode",
    "capability": "fargate",
    "pod-identity": "fargate",
    "govcloud": "fargate",
    "two-zone-region": "three-zones",
    "ebs": "",
    "secrets-driver": "fargate",
    "nothing": "",
}
KINDS = list(LACKING)
NAMES = ["fargate", "auto-mode", "three-zones"]
REGIONS = {"govcloud": "us-gov-west-1", "two-zone-region": "us-west-1"}
VOLUMES: dict[str, Object] = {
    "hostPath": {"hostPath": {"path": "/var/run/agent"}},
    "secrets-driver": {"csi": {"driver": "secrets-store.csi.k8s.io"}},
}
# A pod of Fargate has only the CPU that it requests, so this service is slow there.
LATENCY = """deployments = [{ name = "web", namespace = "app", service_time = "100ms", cpu_per_request = "90ms" }]
traffic = [{ name = "web", rate = "2/s" }]
normal_operation = { p99 = "300ms" }
"""


def cluster(kind: str, draw: random.Random) -> list[Object]:
    zones, region = "ab" if kind == "two-zone-region" else "abc", REGIONS.get(kind, "us-east-1")
    nodes = len(zones) * draw.randint(1, 2)
    config = objects.cluster_config(zones, [objects.node_group("main", nodes, nodes, nodes)])
    config["metadata"]["region"], config["availabilityZones"] = region, [region + zone for zone in zones]
    web = objects.workload("web", draw.randint(7, 10))
    pod, container = objects.pod_of(web), objects.container_of(web)
    pod["topologySpreadConstraints"] = [objects.spread("web", when="ScheduleAnyway")]
    container["lifecycle"] = {"preStop": {"sleep": {"seconds": 25}}}
    spec = {"maxUnavailable": 1, "selector": {"matchLabels": {"app": "web"}}}
    others = [
        objects.network_load_balancer("web"),
        objects.resource("policy/v1", "PodDisruptionBudget", "web", spec=spec),
    ]
    if kind in VOLUMES:
        pod["volumes"] = [{"name": "extra", **VOLUMES[kind]}]
    elif kind == "capability":
        added = draw.choice(["NET_ADMIN", "SYS_PTRACE", "IPC_LOCK"])
        container["securityContext"] = {"capabilities": {"add": [added]}}
    elif kind == "pod-identity":
        pod["serviceAccountName"] = "web"
        config["iam"] = {"podIdentityAssociations": [{"namespace": "app", "serviceAccountName": "web"}]}
    elif kind == "network-plugin":
        others.append(objects.workload("cilium", 0, "DaemonSet", "kube-system", "quay.io/cilium/cilium:v1.17.0"))
    elif kind == "ebs":
        store = objects.workload("store", 3, "StatefulSet")
        store["spec"]["volumeClaimTemplates"] = objects.volume_claim_templates()
        objects.pod_of(store)["topologySpreadConstraints"] = [objects.spread("store")]
        others.append(store)
    return [config, web, *others]


@dataclass(frozen=True)
class Program:
    path: Path
    folder: Path

    def call(self, words: list[str]) -> subprocess.CompletedProcess[str]:
        files = [f"-f={it.name}" for it in sorted(self.folder.glob("input.*"))]
        return subprocess.run([self.path, *words, *files], cwd=self.folder, capture_output=True, text=True, check=False)

    def ask(self, *words: str, runs: int = 2) -> Object:
        """Returns nothing if the program refuses the question."""
        done = self.call([*words, f"--replications={runs}", "--threads=1", "--quiet", "--out=out"])
        if done.returncode == 2:
            return {}
        if done.returncode not in (0, 99):
            raise RuntimeError(done.stderr)
        result: Object = json.loads((self.folder / "out/result.json").read_text())
        return result


def sets_of(result: Object, name: str) -> list[str]:
    return next((it["set"] for it in result.get("architectures", []) if it["name"] == name), [])


def recommendations(program: Program, benchmark_runs: int) -> list[tuple[str, list[str]]]:
    """Returns each study that recommends something, with the settings of that."""
    found = []
    compared = program.ask("compare", "zone-outage", *[f"--try={it}" for it in NAMES])
    if compared.get("recommended"):
        found.append(("compare", sets_of(compared, compared["recommended"])))
    benchmark = program.ask("benchmark", *NAMES, "--suite=requests", runs=benchmark_runs)
    if benchmark and not benchmark["choice"].get("misses"):
        found.append(("benchmark", sets_of(benchmark, benchmark["choice"]["architecture"])))
    sized = program.ask("size", "zone-outage")
    if sized.get("best"):
        found.append(("size", sized["best"]["set"]))
    if sized.get("fargate", {}).get("is_cheapest"):
        found.append(("size", sized["fargate"]["set"]))
    for name in NAMES:
        swept = program.ask("sweep", "zone-outage", f"architecture=node-groups,{name}")
        if swept and swept["rows"][-1]["verdict"] == "met":
            found.append(("sweep", [f"architecture={name}"]))
    return found


def problems_of(program: Program, kind: str, sets: list[str]) -> list[str]:
    flags, problems = [f"--set={it}" for it in sets], []
    if f"architecture={LACKING[kind]}" in sets:
        problems.append(f"{LACKING[kind]} lacks what it needs")
    checked = program.call(["check", "--format=json", *flags])
    if checked.returncode != 0 or any(it["severity"] == "missed" for it in json.loads(checked.stdout)["defects"]):
        problems.append("check refuses it")
    if program.ask("run", "zone-outage", "--sensitivity=off", *flags).get("verdict", "missed") == "missed":
        problems.append("run misses it")
    return problems


def check(path: Path, seed: int, is_quick: bool = False) -> list[str]:
    kind = KINDS[seed % len(KINDS)]
    with tempfile.TemporaryDirectory() as temporary:
        program = Program(path, Path(temporary))
        (program.folder / "input.yaml").write_text(objects.to_yaml(cluster(kind, random.Random(seed))))
        if kind == "latency":
            (program.folder / "input.toml").write_text(LATENCY)
        found = recommendations(program, 1 if is_quick else 2)
        studies = {study for study, _ in found}
        problems = [f"{it} recommends nothing for a well-built cluster" for it in {"compare", "size"} - studies]
        for study, sets in found:
            problems += [f"{study} recommends {sets}, but {it}" for it in problems_of(program, kind, sets)]
        return sorted(problems)


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, KINDS, check, quick_check=partial(check, is_quick=True)))
