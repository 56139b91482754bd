"""Checks that `diff` gives the verdict of `diff --exhaustive`, on generated clusters with one edit of a workload."""

import copy
import json
import random
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

import cases
import objects as k8s
from objects import Object

Edit = Callable[[Object, random.Random], list[Object] | None]


def cpu(owner: Object, amount: str) -> Object:
    k8s.container_of(owner)["resources"]["requests"]["cpu"] = amount
    return owner


def readiness(delay: int) -> Object:
    return {"httpGet": {"path": "/", "port": 8080}, "initialDelaySeconds": delay}


def set_cpu(owner: Object, draw: random.Random) -> None:
    cpu(owner, draw.choice(["100m", "600m", "1500m"]))


def toggle_spread(owner: Object, _: random.Random) -> None:
    if not k8s.pod_of(owner).pop("topologySpreadConstraints", None):
        k8s.pod_of(owner)["topologySpreadConstraints"] = [k8s.spread("edited")]


def cron_job(_: Object, draw: random.Random) -> list[Object]:
    template = cpu(k8s.workload("report", 1), draw.choice(["100m", "2"]))["spec"]["template"]
    template["spec"]["restartPolicy"] = "Never"
    spec = {"schedule": "*/10 * * * *", "jobTemplate": {"spec": {"template": template}}}
    return [k8s.resource("batch/v1", "CronJob", "report", spec=spec)]


STRATEGIES: list[Object] = [{"type": "Recreate"}, {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}]
# Each edit changes the workload, or returns new objects.
EDITS: dict[str, Edit] = {
    "replicas": lambda it, draw: it["spec"].update(replicas=it["spec"]["replicas"] + draw.choice([-1, 1, 4])),
    "cpu": set_cpu,
    "spread": toggle_spread,
    "readiness": lambda it, draw: k8s.container_of(it).update(readinessProbe=readiness(draw.choice([15, 90, 300]))),
    "preStop": lambda it, draw: k8s.container_of(it)["lifecycle"]["preStop"]["sleep"].update(
        seconds=draw.choice([1, 25])
    ),
    "strategy": lambda it, draw: it["spec"].update(strategy=draw.choice(STRATEGIES)),
    "budget": lambda _, draw: [k8s.disruption_budget("edited", minAvailable=draw.choice([1, 2]))],
    "zone": lambda it, _: k8s.pod_of(it)["nodeSelector"].update({k8s.ZONE_LABEL: "us-east-1a"}),
    "anti-affinity": lambda it, draw: k8s.pod_of(it).update(affinity=k8s.anti_affinity(draw.choice(["edited", "web"]))),
    "worker": lambda _, draw: [cpu(k8s.workload("added", draw.randint(1, 3)), draw.choice(["100m", "2"]))],
    "CronJob": cron_job,
}


def draw_cluster(draw: random.Random) -> list[Object]:
    """Returns a cluster whose last object is the workload to edit."""
    autoscaler, nodes = draw.choice(["none", "cluster-autoscaler", "karpenter"]), draw.randint(3, 5)
    config = k8s.cluster_config("abc", [k8s.node_group("core", nodes, nodes, 9)])
    config["vpc"]["clusterEndpoints"]["privateAccess"] = draw.random() < 0.7
    found = [config, k8s.namespace_with_readiness_gates(), k8s.ingress(draw.choice(["web", "edited"]))]
    found += [k8s.cluster_autoscaler(2)] if autoscaler == "cluster-autoscaler" else []
    found += [k8s.karpenter(2), k8s.node_pool("pool", ["on-demand"])] if autoscaler == "karpenter" else []
    for name in ("web", "other", "edited"):
        owner = cpu(k8s.workload(name, draw.randint(1, 3)), draw.choice(["200m", "500m", "900m"]))
        k8s.pod_of(owner)["nodeSelector"] = {"role": "pool" if autoscaler == "karpenter" else "core"}
        k8s.container_of(owner).update(readinessProbe=readiness(5), lifecycle={"preStop": {"sleep": {"seconds": 20}}})
        if draw.random() < 0.5:
            k8s.pod_of(owner)["topologySpreadConstraints"] = [k8s.spread(name)]
        if name == "web" and draw.random() < 0.5:
            k8s.container_of(owner)["env"] = [{"name": "API_URL", "value": "http://edited.app.svc:80"}]
        found += [k8s.service(name), owner]
    return found


def write_sides(seed: int, directory: Path) -> None:
    draw = random.Random(seed)
    old = draw_cluster(draw)
    new = copy.deepcopy(old)
    new += list(EDITS.values())[seed % len(EDITS)](new[-1], draw) or []
    (directory / "old.yaml").write_text(k8s.to_yaml(old))
    (directory / "new.yaml").write_text(k8s.to_yaml(new))


def check(program: Path, seed: int) -> list[str]:
    with tempfile.TemporaryDirectory() as scratch:
        write_sides(seed, Path(scratch))
        command = [str(program), "diff", "old.yaml", "new.yaml", "--threads", "1", "--format", "json", "--quiet"]
        narrow, full = (
            json.loads(subprocess.run(command + more, cwd=scratch, stdout=subprocess.PIPE, check=False).stdout)
            for more in ([], ["--exhaustive"])
        )
    summaries = [f"{it['verdict']} in {it['runs']} runs" for it in (narrow, full)]
    print(*summaries, sep=", exhaustively ", end=": ")
    names = narrow["regression_names"] + full["regression_names"]
    return [] if narrow["verdict"] == full["verdict"] else [f"the verdicts differ: {names}"]


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, list(EDITS), check))
