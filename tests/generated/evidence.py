"""Checks that what the input shows outranks the model, on random healthy clusters.

Each case checks that its cluster is MET, changes one thing, and then expects:

- harm: a service without a Ready pod, or a scrape with rejections, is not MET. One broken pod of several is named.
- start: pods that run in the dump give no MISSED, even if the model has no addresses for them.
- peak: a further scrape or audit log never lowers the use of the API servers.
- assumption: without a replica count or a node group's maximum, the verdict is MET or OPEN.

`--quick` runs each incident of an audit only twice.
"""

import json
import random
import subprocess
import sys
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import cases
import objects as k8s
from objects import Object

NOW, LONG_AGO = "2026-05-01T12:00:00Z", "2026-05-01T09:00:00Z"
COMMANDS = [["audit", "--no-fixes"], ["run", "steady-state", "--sensitivity", "off"], ["headroom"]]
WAITING_REASONS = ["ImagePullBackOff", "CreateContainerError", "RunContainerError", "ContainerCreating", "SomethingNew"]


class Cluster:
    """A dump of a healthy cluster with the Cluster Autoscaler, and the measurements of its API."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.nodes = [node(index) for index in range(self.random.choice([3, 6]))]
        self.workloads = [k8s.workload(name, len(self.nodes)) for name in ["web", "api"][: self.random.randint(1, 2)]]
        for owner in self.workloads:
            k8s.pod_of(owner)["topologySpreadConstraints"] = [k8s.spread(name_of(owner), when="ScheduleAnyway")]
        self.has_pods = True
        self.pods = [pod for owner in self.workloads for pod in self.pods_of(owner)]
        self.max_nodes: int | None = 40
        self.measurements: dict[str, str] = {}

    def pods_of(self, owner: Object) -> list[Object]:
        return [running_pod(owner, index, len(self.nodes)) for index in range(owner["spec"]["replicas"])]

    def files(self) -> dict[str, str]:
        budgets = [k8s.disruption_budget(name_of(owner), maxUnavailable=1) for owner in self.workloads]
        services = [k8s.service(name_of(owner)) for owner in self.workloads]
        autoscaler = k8s.cluster_autoscaler(2)
        k8s.pod_of(autoscaler)["affinity"] = k8s.anti_affinity("cluster-autoscaler", k8s.ZONE_LABEL)
        objects = [*self.nodes, *self.workloads, *budgets, *services, autoscaler, *(self.pods if self.has_pods else [])]
        files = {"dump.yaml": k8s.to_yaml(objects), **self.measurements}
        if self.max_nodes:
            sizes = {"minSize": len(self.nodes), "desiredSize": len(self.nodes), "maxSize": self.max_nodes}
            files["group.json"] = json.dumps({"nodegroup": {"nodegroupName": "general", "scalingConfig": sizes}})
        return files


@dataclass(frozen=True)
class Program:
    path: Path
    is_quick: bool

    def result(self, cluster: Cluster, command: list[str]) -> Object:
        with tempfile.TemporaryDirectory() as directory:
            inputs = []
            for name, text in cluster.files().items():
                Path(directory, name).write_text(text)
                inputs += ["-f", name]
            arguments = [str(self.path), *command, *inputs, "--threads", "1", "--out", "out", "--quiet"]
            if self.is_quick and command[0] == "audit":
                arguments += ["--replications", "2"]
            done = subprocess.run(arguments, cwd=directory, capture_output=True, text=True, check=False)
            if done.returncode not in (0, 99):
                return {"verdict": f"exit code {done.returncode}: {done.stderr}"}
            result: Object = json.loads(Path(directory, "out", "result.json").read_text())
            return result

    def expect(self, cluster: Cluster, verdicts: set[str], commands: list[list[str]], naming: str = "") -> list[str]:
        results = [(command[0], self.result(cluster, command)) for command in commands]
        wrong = [f"{name} is {it['verdict']}" for name, it in results if it["verdict"] not in verdicts]
        silent = [name for name, it in results if naming not in json.dumps(it.get("short_answer"))]
        return wrong + [f"{name} does not say {naming}" for name in silent]


def name_of(item: Object) -> str:
    return str(item["metadata"]["name"])


def node(index: int) -> Object:
    item = k8s.resource("v1", "Node", f"n{index}", None)
    item["metadata"]["labels"] = {
        "eks.amazonaws.com/nodegroup": "general",
        "node.kubernetes.io/instance-type": "m6i.large",
        k8s.ZONE_LABEL: f"us-east-1{'abc'[index % 3]}",
    }
    item["status"] = {"conditions": [{"type": "Ready", "status": "True", "lastHeartbeatTime": NOW}]}
    return item


def running_pod(owner: Object, index: int, nodes: int) -> Object:
    spec = k8s.pod_of(owner) | {"nodeName": f"n{index % nodes}"}
    status = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
    pod = k8s.resource("v1", "Pod", f"{name_of(owner)}-{index}", spec=spec, status=status)
    references = [{"kind": "ReplicaSet", "name": name_of(owner), "controller": True}]
    pod["metadata"] |= {"labels": {"app": name_of(owner)}, "ownerReferences": references, "creationTimestamp": LONG_AGO}
    return pod


def broken_status(draw: random.Random) -> tuple[str, Object]:
    """Returns the reason and the status of a pod that has not been Ready for hours."""
    reason = draw.choice([*WAITING_REASONS, "ContainersNotReady", "ContainersNotReady"])
    is_running = reason not in WAITING_REASONS
    state = {"running": {"startedAt": LONG_AGO}} if is_running else {"waiting": {"reason": reason}}
    return reason, {
        "phase": "Running" if is_running else "Pending",
        "conditions": [{"type": "Ready", "status": "False", "reason": "ContainersNotReady"}],
        "containerStatuses": [{"name": "web", "ready": False, "restartCount": 0, "state": state}],
    }


def scrapes(started: int, counts_by_uptime: dict[int, dict[int, int]]) -> str:
    """Returns the scrapes of one server, each with the number of its reads by response code."""
    lines = []
    for uptime, counts in counts_by_uptime.items():
        lines.append(f'apiserver_flowcontrol_read_vs_write_current_requests_count{{phase="waiting"}} {uptime}e9')
        for code, count in counts.items():
            labels = f'code="{code}",resource="configmaps",scope="resource",verb="GET"'
            lines.append(f"apiserver_request_total{{{labels}}} {count}")
        lines += ['kubernetes_build_info{git_version="v1.35.0-eks-1"} 1', f"process_start_time_seconds {started}"]
    return "\n".join(lines) + "\n"


def audit_log(hour: int, rate: int) -> str:
    """Returns the events of 20 seconds."""
    events = []
    for number in range(20 * rate):
        time = f"2026-05-01T{hour:02}:00:{number / rate:09.6f}Z"
        fields = {"auditID": time, "verb": "get", "objectRef": {"resource": "configmaps", "name": "a"}}
        events.append(json.dumps({"kind": "Event", **fields, "requestReceivedTimestamp": time}))
    return "\n".join(events) + "\n"


def no_ready_pod(program: Program, cluster: Cluster) -> list[str]:
    reason, status = broken_status(cluster.random)
    own = [pod for pod in cluster.pods if name_of(pod).startswith("web")]
    own[0]["status"] = status
    problems = program.expect(cluster, {"met"}, [["headroom"]], naming=reason)
    for pod in own:
        pod["status"] = status
    return problems + program.expect(cluster, {"missed"}, COMMANDS, naming=reason)


def rejections(program: Program, cluster: Cluster) -> list[str]:
    served = cluster.random.randint(600, 6_000)
    rejected = served // cluster.random.randint(2, 50)
    cluster.measurements["api.prom"] = scrapes(1_777_000_000, {600: {200: 1}, 660: {200: served, 429: rejected}})
    return program.expect(cluster, {"missed"}, COMMANDS, naming="429")


def denser_than_the_model(program: Program, cluster: Cluster) -> list[str]:
    web = cluster.workloads[0]
    web["spec"]["replicas"] = cluster.random.randint(30, 40) * len(cluster.nodes)
    k8s.container_of(web)["resources"]["requests"] = {"cpu": "5m", "memory": "16Mi"}
    for item in cluster.nodes:
        item["status"]["allocatable"] = {"cpu": "1930m", "memory": "7Gi", "pods": "110"}
    cluster.pods = [pod for owner in cluster.workloads for pod in cluster.pods_of(owner)]
    return program.expect(cluster, {"open"}, COMMANDS, naming="in the model")


def further_measurements(program: Program, cluster: Cluster) -> list[str]:
    draw, start = cluster.random, 1_777_000_000
    rate, quiet = draw.randint(100, 300), draw.randint(1, 20)
    busy_scrapes = scrapes(start, {30_000: {200: 10**6}, 30_060: {200: 10**6 + 60 * rate}})
    first = draw.choice([busy_scrapes, audit_log(8, rate)])
    further = [
        scrapes(start, {1_000: {200: 10**6 - 29_000 * quiet}}),
        scrapes(start + 500, {29_500: {200: 1}, 29_560: {200: 60 * quiet}}),
        scrapes(start + 90_000, {100: {200: 1}, 160: {200: 60 * quiet}}),
        audit_log(11, quiet),
    ]
    draw.shuffle(further)
    uses = []
    for index, text in enumerate([first, *further]):
        cluster.measurements[f"measurement-{index}.txt"] = text
        limits = program.result(cluster, ["headroom"])["headroom"]["limits"]
        uses.append(next(limit["used"] for limit in limits if limit["kind"] == "api-cpu"))
    return [] if uses == sorted(uses) else [f"the use of the API servers falls: {uses}"]


def no_replica_count(program: Program, cluster: Cluster) -> list[str]:
    cluster.has_pods = False
    strict = ["--set", "service_limits.other=2m"]
    commands = [[*COMMANDS[0], *strict], ["run", "zone-outage", "--sensitivity", "off", *strict], ["headroom"]]
    problems = program.expect(cluster, {"met"}, commands)
    del cluster.random.choice(cluster.workloads)["spec"]["replicas"]
    return problems + program.expect(cluster, {"met", "open"}, commands)


def no_maximum(program: Program, cluster: Cluster) -> list[str]:
    cluster.has_pods = False
    k8s.container_of(cluster.workloads[0])["resources"]["requests"]["cpu"] = f"{cluster.random.randint(900, 1_100)}m"
    commands = [COMMANDS[0], ["headroom", "--traffic-grows", "2x"], ["run", "zone-outage", "--sensitivity", "off"]]
    problems = program.expect(cluster, {"met", "open"}, commands)
    cluster.max_nodes = None
    return problems + program.expect(cluster, {"met", "open"}, commands)


CHECKS: list[Callable[[Program, Cluster], list[str]]] = [
    no_ready_pod,
    rejections,
    denser_than_the_model,
    further_measurements,
    no_replica_count,
    no_maximum,
]


def check(path: Path, seed: int, is_quick: bool = False) -> list[str]:
    program = Program(path, is_quick)
    healthy = [f"the healthy twin: {it}" for it in program.expect(Cluster(seed), {"met"}, COMMANDS)]
    return healthy + CHECKS[seed % len(CHECKS)](program, Cluster(seed))


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, [it.__name__ for it in CHECKS], check, quick_check=partial(check, is_quick=True)))
