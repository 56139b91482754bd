"""Checks that simulated harm is reported, and that `run` and `audit` agree, on random clusters.

Each case plants one flaw in a healthy cluster that has an HPA, a CronJob, DaemonSets and NodeLocal DNSCache. It expects:

- reported: the `run` of the flaw's incident is MISSED, with the flaw's cause.
- agreement: `audit` has a weakness with that cause, and names it on its first screen.
- the healthy twin: both commands are MET, and the audit names nothing.
"""

import json
import random
import subprocess
import sys
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import cases
import objects as k8s
from objects import Object

AUDIT = "audit --no-fixes --replications 6"
UPGRADE = "incidents/audit --change node_group.update,node_group=general"


class Cluster:
    """A well-built cluster."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.group = k8s.node_group("general", 6, self.random.choice([6, 9]), 12)
        self.config = k8s.cluster_config("abc", [self.group])
        self.web = k8s.workload("web", self.random.choice([4, 6]))
        k8s.pod_of(self.web)["topologySpreadConstraints"] = [k8s.spread("web")]
        k8s.container_of(self.web)["lifecycle"] = {"preStop": {"sleep": {"seconds": 25}}}
        k8s.container_of(self.web)["readinessProbe"] = {"tcpSocket": {"port": 8080}}
        target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
        self.hpa: Object = {"minReplicas": 3, "maxReplicas": 9, "scaleTargetRef": target}
        self.job: Object = {"template": k8s.workload("report", 1)["spec"]["template"]}
        self.daemons = [daemon_set(f"agent{index}") for index in range(self.random.randint(2, 4))]
        self.daemons.append(daemon_set("node-local-dns", "registry.k8s.io/dns/k8s-dns-node-cache:1.26.4"))
        self.sets = ["jobs.report.run_time=50m", f"coredns.names_per_second={self.random.randint(700, 800)}"]
        self.sets += ["coredns.external_share=0.8", "coredns.cache_hits=0.5"]

    def objects(self) -> list[Object]:
        cron_job = {"schedule": "0 0 * * *", "jobTemplate": {"spec": self.job}}
        return [
            self.config,
            self.web,
            k8s.service("web"),
            k8s.ingress("web"),
            k8s.namespace_with_readiness_gates(),
            k8s.disruption_budget("web", maxUnavailable=1),
            k8s.resource("autoscaling/v2", "HorizontalPodAutoscaler", "web", spec=self.hpa),
            k8s.resource("batch/v1", "CronJob", "report", spec=cron_job),
            *self.daemons,
        ]


@dataclass(frozen=True)
class Flaw:
    incident: str
    cause: str
    # A text on the audit's first screen.
    words: str


def daemon_set(name: str, image: str = "") -> Object:
    owner = k8s.workload(name, 0, "DaemonSet", "kube-system", image)
    k8s.pod_of(owner)["priorityClassName"] = "system-node-critical"
    return owner


def no_dns_cache(cluster: Cluster) -> Flaw:
    cluster.daemons.pop()
    return Flaw("steady-state", "cluster-dns", "lookups")


def job_without_retries(cluster: Cluster) -> Flaw:
    cluster.job["backoffLimit"] = 0
    return Flaw(UPGRADE, "evicted-work", "app/report")


def agents_from_docker_hub(cluster: Cluster) -> Flaw:
    for owner in cluster.daemons[:-1]:
        k8s.container_of(owner)["image"] = f"example/{owner['metadata']['name']}:1"
    cluster.sets.append("image.public_pulls=2")
    return Flaw(UPGRADE, "image-registry", "DaemonSets")


def amazon_linux_2(cluster: Cluster) -> Flaw:
    cluster.config["metadata"]["version"], cluster.group["amiFamily"] = "1.32", "AmazonLinux2"
    return Flaw("incidents/audit --change control_plane.upgrade", "ami-family", "Amazon Linux 2")


def one_nat_gateway(cluster: Cluster) -> Flaw:
    cluster.config["vpc"] = {"nat": {"gateway": "Single"}}
    return Flaw("zone-outage", "single-nat-gateway", "NAT gateway")


def spread_counts_failed_zone(cluster: Cluster) -> Flaw:
    cluster.web["spec"]["replicas"] = 6
    k8s.pod_of(cluster.web)["topologySpreadConstraints"][0]["minDomains"] = 3
    return Flaw("zone-outage", "topology-spread", "spread")


FLAWS: list[Callable[[Cluster], Flaw]] = [
    no_dns_cache,
    job_without_retries,
    agents_from_docker_hub,
    amazon_linux_2,
    one_nat_gateway,
    spread_counts_failed_zone,
]


def answer(program: Path, cluster: Cluster, command: str) -> tuple[Object, str]:
    """Returns the result and the first screen, on one line."""
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "in.yaml").write_text(k8s.to_yaml(cluster.objects()))
        sets = [f"--set={it}" for it in cluster.sets]
        arguments = [str(program), *command.split(), *sets, "-f", "in.yaml", "--threads=1", "--out=out", "--brief"]
        done = subprocess.run(arguments, cwd=directory, capture_output=True, text=True, check=False)
        if done.returncode not in (0, 99):
            raise RuntimeError(f"{command}: {done.stderr}")
        return json.loads(Path(directory, "out", "result.json").read_text()), " ".join(done.stdout.split())


def check(program: Path, seed: int) -> list[str]:
    cluster = Cluster(seed)
    flaw = FLAWS[seed % len(FLAWS)](cluster)
    command = f"run {flaw.incident} --sensitivity off"
    (run, _), (audit, screen) = answer(program, cluster, command), answer(program, cluster, AUDIT)
    (twin_run, _), (twin, _) = answer(program, Cluster(seed), command), answer(program, Cluster(seed), AUDIT)
    named = [it["weakness"] for it in twin["audit"]["findings"] if not it["is_secondary"]]
    expected = {
        f"run is {run['verdict']}": run["verdict"] == "missed",
        f"run does not blame {flaw.cause}": f'"{flaw.cause}"' in json.dumps(run),
        f"audit is {audit['verdict']}": audit["verdict"] == "missed",
        f"audit lacks {flaw.cause}": any(it["cause"] == flaw.cause for it in audit["audit"]["weaknesses"]),
        f"audit does not say {flaw.words}": flaw.words in screen,
        f"the healthy twin: run is {twin_run['verdict']}": twin_run["verdict"] == "met",
        f"the healthy twin: audit is {twin['verdict']}, with {named}": twin["verdict"] == "met" and not named,
    }
    return [problem for problem, holds in expected.items() if not holds]


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, [it.__name__ for it in FLAWS], check))
