"""Plants one limit in each of many random clusters, and checks that `ekssim headroom` names it.

It then runs each cluster at 0.8 and at 1.25 times the growth that `headroom` gave: the first must pass, and the second not.
"""

import json
import math
import random
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

import cases

AUTOSCALER = '[autoscaler]\nkind = "cluster-autoscaler"\n'
ZONES = "abc"


class Cluster:
    """Random workloads, and about the nodes that they need. Every limit is far away until one is planted."""

    def __init__(self, seed: int) -> None:
        self.draw = draw = random.Random(seed)
        self.growth = draw.uniform(1.6, 4)
        self.instance_type, self.vcpus = draw.choice([("m5.xlarge", 4), ("m6i.2xlarge", 8), ("c6i.4xlarge", 16)])
        self.workloads = [(draw.randint(4, 16), draw.choice([250, 500, 750, 1000])) for _ in range(draw.randint(3, 10))]
        self.pods = sum(replicas for replicas, _ in self.workloads)
        self.cores = sum(replicas * milli for replicas, milli in self.workloads) / 1000
        self.nodes = max(3, math.ceil(self.cores / (self.vcpus - 1)) + 1)

    def planted(self, today: float) -> int:
        return math.ceil(today * self.growth)

    def group(self, desired: int, maximum: int) -> str:
        sizes = f"min = {desired}\ndesired = {desired}\nmax = {maximum}\nprivate = true\n"
        return f'[[cluster.node_groups]]\nname = "general"\ninstance_type = "{self.instance_type}"\n{sizes}'

    def ample_nodes(self) -> str:
        return self.group(self.nodes, 1000) + AUTOSCALER

    def operator(self, verb: str, rate: float, request: str) -> str:
        """A single process, so that one API server gets all the load until it is full."""
        requests = f'requests = [{{ rate = "{rate / self.growth:.2f}/s", resource = "configmaps", {request} }}]'
        return f'[[clients]]\nclass = "operator"\nname = "sync"\ndoes = "{verb}"\ncount = 1\n{requests}\n'

    def toml(self, limit: str) -> str:
        deployments = [
            f'[[deployments]]\nname = "app-{index}"\nnamespace = "apps"\nreplicas = {replicas}\ncpu = "{milli}m"\n'
            'memory = "256Mi"\n'
            for index, (replicas, milli) in enumerate(self.workloads)
        ]
        return '[cluster]\nregion = "eu-west-1"\nversion = "1.35"\n' + limit + "".join(deployments)


def node_group(it: Cluster) -> str:
    if it.draw.random() < 0.5:
        return it.group(it.planted(it.nodes), it.planted(it.nodes))
    return it.group(it.nodes, it.planted(it.nodes)) + AUTOSCALER


def node_pool(it: Cluster) -> str:
    system = '[[cluster.node_groups]]\nname = "system"\ndesired = 2\ntaints = ["CriticalAddonsOnly=true:NoSchedule"]\n'
    pool = f'[[node_pools]]\nname = "general"\ncpu_limit = {it.planted(it.nodes * it.vcpus)}\n'
    return system + '[autoscaler]\nkind = "karpenter"\n' + pool


def subnet(it: Cluster) -> str:
    free = it.planted(it.pods + it.nodes * 32) // len(ZONES)
    subnets = (
        f'[[network.subnets]]\nname = "{kind}-{zone}"\nzone = "{zone}"\ncidr = "10.0.{16 * index + offset}.0/20"\n{more}\n'
        for kind, offset, more in [("private", 0, f"available_addresses = {free}"), ("public", 64, "public = true")]
        for index, zone in enumerate(ZONES)
    )
    return it.ample_nodes() + "".join(subnets)


def quota(it: Cluster) -> str:
    hard = it.draw.choice([f"pods = {it.planted(it.pods)}", f'cpu = "{it.planted(it.cores)}"'])
    return it.ample_nodes() + f'[[resource_quotas]]\nname = "team"\nnamespace = "apps"\n{hard}\n'


def fargate(it: Cluster) -> str:
    profile = '[[cluster.fargate_profiles]]\nname = "apps"\nselectors = [{ namespace = "apps" }]\n'
    return it.group(2, 2) + profile + f"[parameters]\nfargate.vcpus = {it.planted(it.cores * 1.2)}\n"


def dns(it: Cluster) -> str:
    names = 19_000 / it.planted(it.pods)
    return it.ample_nodes() + f"[parameters]\ncoredns.external_share = 0\ncoredns.names_per_second = {names:.1f}\n"


def pod_creation(it: Cluster) -> str:
    # Churn deletes any pod, so most pods must be short-lived ones.
    batch = '[[deployments]]\nname = "batch"\nreplicas = 600\ncpu = "10m"\nmemory = "16Mi"\n'
    churn = f'[workload]\nchurn = "{8 / it.growth:.2f}/s"\n[parameters]\ncontrollers.qps = 4\n'
    return it.group(250, 250) + batch + churn


def api_cpu(it: Cluster) -> str:
    objects = it.draw.randint(2000, 10_000)
    return it.ample_nodes() + it.operator("list", 80_000 / objects, f"objects = {objects}, object_bytes = 5000")


def api_seats(it: Cluster) -> str:
    watchers = it.draw.randint(60, 90)
    load = it.operator("update", 150, f"watchers = {watchers}, object_bytes = 500")
    return it.ample_nodes() + load + "[parameters]\nflow_control.seats = 100\nflow_control.watcher_work = '100ms'\n"


def etcd_size(it: Cluster) -> str:
    size = it.draw.randint(200_000, 900_000)
    return it.ample_nodes() + it.operator("update", 13e6 / size, f"object_bytes = {size}")


PLANTERS: dict[str, Callable[[Cluster], str]] = {
    "node-group": node_group,
    "max-nodes-total": lambda it: it.ample_nodes() + f"max_nodes_total = {it.planted(it.nodes)}\n",
    "node-pool": node_pool,
    "subnet": subnet,
    "quota": quota,
    "fargate-vcpus": fargate,
    "coredns": dns,
    "pod-creation": pod_creation,
    "api-cpu": api_cpu,
    "api-seats": api_seats,
    "etcd-size": etcd_size,
}


def call(program: Path, directory: Path, command: str) -> Any:
    words = [*command.split(), "-f", "cluster.toml", "--threads", "1", "--quiet", "--out", "out"]
    done = subprocess.run([program, *words], cwd=directory, capture_output=True, text=True, check=False)
    if done.returncode not in (0, 99):
        sys.exit(f"{command}: {done.stderr}\n{(directory / 'cluster.toml').read_text()}")
    return json.loads((directory / "out/result.json").read_text())


def check(program: Path, seed: int) -> list[str]:
    """Returns the problems of a seed, followed by its input if there are any."""
    kind, cluster = list(PLANTERS)[seed % len(PLANTERS)], Cluster(seed)
    text = cluster.toml(PLANTERS[kind](cluster))
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        (directory / "cluster.toml").write_text(text)
        limits = call(program, directory, "headroom")["headroom"]["limits"]
        nearest: Any = next(
            (it for it in limits if it["measured"] and it["breaks_at"]), {"kind": None, "breaks_at": 10}
        )
        run = "run incidents/growth --replications 1 --sensitivity off --set scaling.enabled=false --set growth="
        below, above = (f"{run}{nearest['breaks_at'] * it:.3f}x" for it in (0.8, 1.25))
        passes = call(program, directory, below)["verdict"] == "met"
        # A limit of the API holds in 9 of 10 draws. Further connections relieve a full server in about 7 of 8.
        seeds = range(1, 31 if kind.startswith("api-") else 2)
        is_harmed = any(call(program, directory, f"{above} --seed {it}")["verdict"] != "met" for it in seeds)
    checks = {
        "named": nearest["kind"] == kind,
        "passes at 0.8": passes,
        "harmed at 1.25": is_harmed,
    }
    failed = [f"NOT {claim}" for claim, holds in checks.items() if not holds]
    return [f"found {nearest['kind']} at {nearest['breaks_at']:.2f}", *failed, text] if failed else []


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, list(PLANTERS), check))
