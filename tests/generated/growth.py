"""Checks that `headroom` and `run` agree on how far a cluster can grow (rule 8), and that each fix keeps its promise.

The runs use another seed. One grows the cluster with `incidents/growth`, and one with plain changes in `steady-state`.
The second judges only Pending pods, because a drain that takes a service down is no limit of growth. Nor is
the pace of its sudden scale-out, so pods that are Pending at its end get more time. Runs leave out the API requests of
add-ons, which take most of their time and place no pod.

`--quick` does not test the fix, which needs a second search for limits.
"""

import json
import math
import random
import subprocess
import sys
import tempfile
from functools import partial
from pathlib import Path
from typing import Any

import cases

KINDS = ["hpa", "zonal groups", "karpenter", "small subnets", "fixed group"]
ZONES = "abc"
OPTIONS = "--sensitivity off --seed 77 --set add_on_load=false"
RUN = f"--replications 6 {OPTIONS}"
# Well beyond a limit, one run mostly misses. Fewer than six also get no search for a fix.
SINGLE_RUN = f"--replications 1 {OPTIONS}"
# `headroom` stops where one of 24 runs fails, which fewer runs often do not show.
THOROUGH_RUN = f"--replications 24 {OPTIONS}"
# For each kind of limit, the causes that a run may give for the harm beyond it.
CAUSES = {
    "hpa": ["hpa-maximum"],
    "subnet": ["ip-addresses"],
    "node-group": ["node-group-maximum", "no-spare-capacity", "topology-spread"],
    "node-pool": ["node-group-maximum"],
}


class Cluster:
    """Random workloads with a store, HPAs and constraints, on one of `KINDS` of nodes."""

    def __init__(self, seed: int) -> None:
        self.draw = draw = random.Random(seed)
        self.kind = KINDS[seed % len(KINDS)]
        self.plain = {f"app-{it}": draw.randint(2, 12) for it in range(draw.randint(2, 6))}
        self.requests = {name: draw.choice([100, 250, 500, 900, 1500]) for name in self.plain}
        self.instance_type, self.vcpus = draw.choice([("m5.xlarge", 4), ("m6i.2xlarge", 8), ("c6i.4xlarge", 16)])
        cores = 4 + sum(self.requests[name] * replicas for name, replicas in self.plain.items()) / 1000
        self.nodes = 3 * math.ceil(cores / (self.vcpus - 1.5) / 3)
        self.most_nodes = 3 * math.ceil(self.nodes * draw.uniform(1, 2.5) / 3)

    def group(self, name: str, desired: int, maximum: int, more: str = "") -> str:
        sizes = f"min = {desired}\ndesired = {desired}\nmax = {maximum}\nprivate = true\n"
        return f'[[cluster.node_groups]]\nname = "{name}"\ninstance_type = "{self.instance_type}"\n{sizes}{more}\n'

    def infrastructure(self) -> str:
        autoscaler = '[autoscaler]\nkind = "cluster-autoscaler"\n'
        if self.kind == "fixed group":
            return self.group("general", self.most_nodes, self.most_nodes)
        if self.kind == "zonal groups":
            groups = (self.group(it, self.nodes // 3, self.most_nodes // 3, f'zones = ["{it}"]') for it in ZONES)
            return "".join(groups) + autoscaler
        if self.kind == "karpenter":
            pool = f'[[node_pools]]\nname = "general"\ncpu_limit = {self.most_nodes * self.vcpus}\n'
            system = self.group("system", 2, 2, 'taints = ["CriticalAddonsOnly=true:NoSchedule"]')
            return system + '[autoscaler]\nkind = "karpenter"\n' + pool
        free = self.most_nodes * (25 if self.vcpus == 16 else 14) + 20 if self.kind == "small subnets" else 4000
        subnets = (
            f'[[network.subnets]]\nname = "{kind}-{zone}"\nzone = "{zone}"\ncidr = "10.0.{16 * at + base}.0/20"\n{more}\n'
            for kind, base, more in [("private", 0, f"available_addresses = {free}"), ("public", 64, "public = true")]
            for at, zone in enumerate(ZONES)
        )
        return self.group("general", self.nodes, 300) + autoscaler + "".join(subnets)

    def toml(self) -> str:
        keys = {
            name: f'replicas = {replicas}\ncpu = "{self.requests[name]}m"\n'
            + self.draw.choice(["", "", "spread_zones = true"])
            for name, replicas in self.plain.items()
        }
        keys["db"] = 'kind = "StatefulSet"\nreplicas = 3\ncpu = "500m"\nvolume = "10Gi"\nload = "100m"'
        keys["web"] = 'replicas = 4\ncpu = "500m"\ncpu_limit = "500m"\nhpa_min = 4\nhpa_target = "60%"\n'
        if self.kind == "hpa":
            keys["web"] += f'hpa_max = {self.draw.randint(5, 14)}\ncpu_per_request = "20ms"\nservice_time = "30ms"\n'
            keys["web"] += f'[[traffic]]\nname = "users"\nto = "web"\nrate = "{self.draw.randint(40, 60)}/s"'
        else:
            keys["web"] += 'hpa_max = 60\nload = "1"'
        tables = (f'[[deployments]]\nname = "{name}"\nmemory = "512Mi"\n{more}\n' for name, more in keys.items())
        return '[cluster]\nregion = "eu-west-1"\nversion = "1.35"\n' + self.infrastructure() + "".join(tables)


def call(program: Path, directory: Path, command: str) -> Any:
    words = [*command.split(), "-f", "cluster.toml", "--threads", "1", "--quiet", "--out", "out"]
    done = subprocess.run([program, *words], cwd=directory, capture_output=True, text=True, check=False)
    if done.returncode not in (0, 99):
        sys.exit(f"{command}: {done.stderr}")
    return json.loads((directory / "out/result.json").read_text())


def causes_in(value: Any) -> set[str]:
    if isinstance(value, dict):
        return {str(value["cause"])} if "cause" in value else causes_in(list(value.values()))
    return set[str]().union(*map(causes_in, value)) if isinstance(value, list) else set()


def check_growth(program: Path, directory: Path, cluster: Cluster, growth: float, sets: str) -> list[str]:
    """Returns the runs that miss at a growth that `headroom` has passed."""
    scaled = (f"name={name},replicas={math.floor(pods * growth + 0.5)},at=5m" for name, pods in cluster.plain.items())
    changes = " ".join(f"--change deployment.scale,{it}" for it in scaled)
    changes += ' --set objectives={"pods.pending.end"="<=0"}'

    def misses(command: str) -> bool:
        return bool(call(program, directory, f"{command} {RUN} {sets}")["verdict"] == "missed")

    gradual, sudden = f"run incidents/growth --set growth={growth}", f"run steady-state {changes}"
    problems = [f"MISSED: {gradual} {sets}"] if misses(gradual) else []
    if misses(f"{sudden} --set duration=25m") and misses(f"{sudden} --set duration=2h"):
        problems.append(f"MISSED: {sudden} --set duration=2h {sets}")
    return problems


def check(program: Path, seed: int, is_quick: bool = False) -> list[str]:
    cluster, problems = Cluster(seed), list[str]()
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        (directory / "cluster.toml").write_text(cluster.toml())
        result = call(program, directory, "headroom")
        first, fix = result["headroom"]["limits"][0], result["headroom"]["fix"]
        if result["verdict"] != "met":
            return [f"a healthy cluster is {result['verdict']}: {first}"]
        growth = max(1, math.floor((first["breaks_at"] or 10) / 1.002 * 10) / 10)
        problems += check_growth(program, directory, cluster, growth, "")
        if cluster.kind == "hpa" and first["kind"] != "hpa":
            problems.append(f"the HPA is not the first limit: {first}")
        if first["breaks_at"]:
            harmful = first.get("harms_at") or first["breaks_at"]
            command = f"run incidents/growth --set growth={harmful * 1.25}"
            beyond = call(program, directory, f"{command} {SINGLE_RUN if is_quick else RUN}")
            if beyond["verdict"] == "met":
                beyond = call(program, directory, f"{command} {THOROUGH_RUN}")
            # More nodes that start at once can share a subnet's last addresses better than fewer.
            if beyond["verdict"] == "met":
                beyond = call(program, directory, f"run incidents/growth --set growth={harmful} {THOROUGH_RUN}")
            causes = causes_in(beyond.get("diagnosis"))
            is_named = not causes.isdisjoint(CAUSES.get(first["kind"], []))
            if beyond["verdict"] == "met" or not is_named:
                problems.append(f"beyond {first['name']}, a run is {beyond['verdict']} with {sorted(causes)}")
        if fix and fix["set"] and not is_quick:
            sets = " ".join(f"--set {it}" for it in fix["set"])
            fixed = call(program, directory, f"headroom --traffic-grows {fix['growth']} --seed 77 {sets}")
            # Today's peak is unknown for an HPA without a load, so a growth that is asked for can stay OPEN.
            rests_on_minimum = fixed["verdict"] == "open" and "if the HPAs are at their minimum" in str(fixed["answer"])
            if fixed["verdict"] != "met" and not rests_on_minimum:
                problems.append(f"the fix breaks its promise: {fix}")
            problems += check_growth(program, directory, cluster, fix["growth"], sets)
    return problems


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, KINDS, check, quick_check=partial(check, is_quick=True)))
