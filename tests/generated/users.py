"""Checks that what users feel depends on neither a light request rate nor the length of the run.

Each case has the public service `web`, and runs two built-in incidents that have no traffic of their own. It expects:

- a well-built cluster is MET, in `run` and in `audit`.
- in a zone outage, a single replica is OPEN behind a guessed call, and MISSED behind a declared one.
- a light rate changes no verdict, and no figure beyond the confidence intervals (rule 17).
- a longer run changes no verdict, time lost or time down, with or without a rate (rule 11).

The seeds 0 to 11 are the well-built clusters. To keep the files of each case, set KEEP to a directory.
"""

import itertools
import json
import os
import random
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

import cases
import objects as k8s
from objects import Object

TIERS = ["web", "api", "stock"]
ENTRIES = ["alb", "nlb", "nginx"]
INCIDENTS = ["zone-outage", "nodegroup-upgrade"]
# The other objectives of the incidents are not about users, and a few runs do not decide them.
LIMITS_ONLY = "--set objectives=null --set service_limits=true --replications 4 --sensitivity off"
RATE, LONGER = " --traffic web=5/s", " --set duration=3h"
# The least difference that counts in each figure of `web`, in seconds or as a fraction of the requests.
RESOLUTIONS = {
    "time_lost": 1.0,
    "downtime": 2.0,
    "time_slow": 5.0,
    "served": 0.0003,
    "user_latency.p99.pooled_before": 0.002,
}
# The options of two runs, and the figures in which they must agree.
PAIRS = [
    ("", RATE, list(RESOLUTIONS)),
    ("", LONGER, ["time_lost", "downtime"]),
    (RATE, RATE + LONGER, ["time_lost", "downtime"]),
]


@dataclass(frozen=True)
class Kind:
    tiers: int
    zones: int
    entry: str
    # The kind of call that leads to a single replica in the last tier. It is empty in a well-built cluster.
    flaw: str = ""

    def __str__(self) -> str:
        return f"{self.tiers}-tier-{self.zones}-zone-{self.entry}" + (f"-single-{self.flaw}" if self.flaw else "")


KINDS = [
    *(Kind(*it) for it in itertools.product([1, 3], [2, 3], ENTRIES)),
    *(Kind(3, *it) for it in itertools.product([3, 2], ENTRIES, ["guessed", "declared"])),
]
VERDICT_OF_FLAW = {"": "met", "guessed": "open", "declared": "missed"}


@dataclass
class Result:
    verdict: str
    # The mean and the half-width of each metric.
    metrics: dict[str, tuple[float, float]]


def robust(name: str, replicas: int, image: str = "") -> Object:
    owner = k8s.workload(name, replicas, image=image)
    k8s.pod_of(owner)["topologySpreadConstraints"] = [k8s.spread(name)]
    k8s.pod_of(owner)["terminationGracePeriodSeconds"] = 60
    k8s.container_of(owner)["lifecycle"] = {"preStop": {"sleep": {"seconds": 40}}}
    k8s.container_of(owner)["readinessProbe"] = {"httpGet": {"path": "/", "port": 8080}}
    return owner


def entry_point(entry: str) -> list[Object]:
    if entry == "alb":
        return [k8s.service("web"), k8s.ingress("web")]
    if entry == "nlb":
        return [k8s.network_load_balancer("web")]
    return [
        k8s.network_load_balancer("edge"),
        robust("edge", 6, "registry.k8s.io/ingress-nginx/controller:v1.12.0"),
        k8s.disruption_budget("edge", maxUnavailable=1),
        k8s.service("web"),
        k8s.ingress("web", "nginx"),
    ]


def write_cluster(directory: Path, kind: Kind, draw: random.Random) -> None:
    is_declared = (kind.flaw or draw.choice(["guessed", "declared"])) == "declared"
    names = TIERS[: kind.tiers]
    workloads = {name: robust(name, kind.zones * draw.choice([2, 3])) for name in names}
    if kind.flaw:
        workloads[names[-1]]["spec"]["replicas"] = 1
    objects = [k8s.namespace_with_readiness_gates(), *entry_point(kind.entry), *workloads.values()]
    objects += [k8s.disruption_budget(name, maxUnavailable=1) for name in names]
    tables = []
    for caller, callee in itertools.pairwise(names):
        objects.append(k8s.service(callee))
        if is_declared:
            tables.append(f'[[calls]]\nfrom = "app/{caller}"\nto = "app/{callee}"\n')
        else:
            k8s.container_of(workloads[caller])["env"] = [{"name": "API_URL", "value": f"http://{callee}.app.svc:80"}]
    if draw.choice([False, True]):
        tables.append('[[dependencies]]\nname = "orders"\ntype = "rds-multi-az"\nzone = "a"\nstandby_zones = ["b"]\n')
        tables.append(f'[[calls]]\nfrom = "app/{names[-1]}"\nto = "orders"\n')
    config = k8s.cluster_config("abc"[: kind.zones], [k8s.node_group("general", 6, 6, 12)])
    directory.mkdir(parents=True, exist_ok=True)
    (directory / "cluster.yaml").write_text(k8s.to_yaml([config]))
    (directory / "apps.yaml").write_text(k8s.to_yaml(objects))
    if tables:
        (directory / "calls.toml").write_text("\n".join(tables))


def run(program: Path, directory: Path, command: str) -> Result:
    files = [f"-f{path.name}" for path in sorted(directory.iterdir()) if path.is_file()]
    with tempfile.TemporaryDirectory() as out:
        options = ["--threads", "1", "--quiet", "--format", "json", "--out", out]
        arguments = [str(program), *command.split(), *files, *options]
        done = subprocess.run(arguments, cwd=directory, capture_output=True, text=True, check=False)
        if done.returncode not in (0, 99):
            raise RuntimeError(f"{command}: {done.stderr}")
        verdict = json.loads(Path(out, "result.json").read_text())["verdict"]
    estimates = json.loads(done.stdout)["findings"]["total"] if command.startswith("run") else []
    metrics = {it["name"]: (it["mean"], it["half_width"] or 0.0) for it in estimates if it["mean"] is not None}
    return Result(verdict, metrics)


def differences(one: Result, other: Result, figures: list[str]) -> list[str]:
    """Returns the figures whose confidence intervals are apart."""
    problems = []
    for figure in figures:
        name = f"service.web.{figure}"
        if name not in one.metrics or name not in other.metrics:
            problems.append(f"{name} is not measured")
            continue
        (first, first_error), (second, second_error) = one.metrics[name], other.metrics[name]
        if abs(first - second) > first_error + second_error + RESOLUTIONS[figure]:
            problems.append(f"{name} goes from {first:.5g} ±{first_error:.2g} to {second:.5g} ±{second_error:.2g}")
    return problems


def check_cluster(program: Path, directory: Path, kind: Kind) -> list[str]:
    """Returns the wrong verdicts or, if there are none, the figures that differ."""
    verdicts, figures = [], []
    for incident in INCIDENTS:
        results = {}
        for options in ("", RATE, LONGER, RATE + LONGER):
            results[options] = run(program, directory, f"run {incident} {LIMITS_ONLY}{options}")
        # A drain replaces even a single replica within the limits.
        expected = VERDICT_OF_FLAW[kind.flaw] if incident == "zone-outage" else "met"
        for options, result in results.items():
            if result.verdict != expected:
                verdicts.append(f"run {incident}{options} is {result.verdict}, not {expected}")
        for one, other, names in PAIRS:
            found = differences(results[one], results[other], names)
            figures += [f"run {incident}{one}, then with{other.removeprefix(one)}: {it}" for it in found]
    if not kind.flaw:
        for command in ("run zone-outage --sensitivity off", "audit --no-fixes --replications 6"):
            if (verdict := run(program, directory, command).verdict) != "met":
                verdicts.append(f"{command} is {verdict}, not met")
    return verdicts or figures


def check(program: Path, seed: int) -> list[str]:
    kind = KINDS[seed % len(KINDS)]
    with tempfile.TemporaryDirectory() as temporary:
        directory = Path(os.environ.get("KEEP", temporary), f"{seed}-{kind}")
        write_cluster(directory, kind, random.Random(seed))
        return check_cluster(program, directory, kind)


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, [str(it) for it in KINDS], check))
