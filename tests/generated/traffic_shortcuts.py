"""Checks that extrapolated and thinned traffic change no answer: the default and `--exact` give the same verdict and figures.

Each case has one or two tiers behind a random kind of entry. Most have 1,500 to 3,000 requests a second, which keep their
connection pools busy, and the others 600 to 1,500. Time lost, time slow, the p99, the cost, the use of CPU and the replicas must agree within
5 %, or within their confidence intervals. A case without busy pods, rare failures or multiplexed connections must also simulate
fewer requests than `--exact`.
"""

import json
import random
import re
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

import cases

SCENARIO = """
duration = "9m"
warm_up = "30s"
service_limits = true
client_dial = "{dial}"
cluster = {{ zones = ["a", "b", "c"], node_groups = [{groups}] }}
deployments = [{deployments}]
calls = [{calls}]
dependencies = [{dependency}]
load_balancers = [{{ name = "web", {entry} }}]
traffic = [{{ name = "web", rate = "{rate}/s", {traffic} }}]
faults = [{fault}]
changes = [{change}]
objectives = {{ "traffic.availability" = ">= 99%", "traffic.latency.p99" = "<= {p99}ms" }}
"""
# Fewer than six replications get no search for a fix.
OPTIONS = "--replications 4 --sensitivity off --threads 1 --stats --format json --out out"
ENTRIES = [
    'type = "alb"',
    'type = "alb", readiness_gate = true',
    'type = "alb", target_type = "instance"',
    'type = "nlb"',
    'type = "nlb", cross_zone = true',
]
OUTAGE = 'kind = "zone.power_loss", zone = "a", duration = "4m"'
TOLERANCE = 0.05
# Each figure with the least difference that counts. Time is measured in windows of 10 s.
FIGURES = {
    "service.web.time_lost": 0.05,
    "traffic.time_slow": 10.0,
    "traffic.latency.p99.pooled_before": 0.0,
    "traffic.latency.p99.pooled_during": 0.0,
    "traffic.latency.p99.pooled_after": 0.0,
    "cost.total": 0.0,
    "cpu.node.mean": 0.0,
}
FIGURES_OF_HPA = {"workload.web.replicas.peak": 1.0}


@dataclass(frozen=True)
class Kind:
    fault: str = ""
    change: str = ""
    traffic: str = ""
    # The range of the share of the workers that are busy before the incident.
    load: tuple[float, float] = (0.1, 0.4)
    # The shares of the nodes in the zones.
    zones: tuple[int, int, int] = (1, 1, 1)
    # The range of the CPU usage, as a multiple of an HPA's target. It adds pods above 1.1.
    hpa_ratio: tuple[float, float] | None = None
    # The range of the share of a database's workers that are busy.
    database_load: tuple[float, float] | None = None
    is_extrapolated: bool = True


KINDS = {
    "a zone outage": Kind(OUTAGE),
    "a zone outage near saturation": Kind(OUTAGE, load=(0.5, 0.72), is_extrapolated=False),
    "an unequal zone": Kind(OUTAGE, load=(0.2, 0.45), zones=(3, 1, 1), is_extrapolated=False),
    "a retry storm": Kind(
        traffic='shape = "spike", peak = "3x", at = "2m", duration = "30s", timeout = "2s", retries = 3',
        load=(0.35, 0.6),
        is_extrapolated=False,
    ),
    "rare failures": Kind('kind = "deployment.impair", deployment = "LAST", errors = "0.1%"', is_extrapolated=False),
    "a rollout": Kind(change='kind = "deployment.update", deployment = "LAST"'),
    "a scale-in near saturation": Kind(
        change='kind = "deployment.scale", deployment = "LAST", replicas = HALF', load=(0.3, 0.5), is_extrapolated=False
    ),
    "a lost node": Kind('kind = "node.stop", zone = "a", count = 1'),
    "a slow zone": Kind('kind = "zone.slowdown", zone = "a", latency = "100ms", duration = "3m"'),
    "a cut-off zone": Kind('kind = "zone.cut_off", zone = "a", duration = "3m"'),
    "an HPA near its threshold": Kind('kind = "node.stop", zone = "a", count = 1', hpa_ratio=(0.95, 1.1)),
    "a database at its capacity": Kind(OUTAGE, database_load=(0.7, 1.0), is_extrapolated=False),
    "a database with room": Kind(OUTAGE, database_load=(0.1, 0.6)),
    "retries in a zone outage": Kind(
        OUTAGE, traffic='timeout = "5s", retries = 2', load=(0.2, 0.55), is_extrapolated=False
    ),
}


@dataclass
class Result:
    verdict: str
    # The mean and the half-width of each metric.
    metrics: dict[str, tuple[float, float]]
    simulated_requests: int


def tables(*keys: str) -> str:
    return ", ".join(f"{{ {it} }}" for it in keys if it)


def scenario(seed: int) -> str:
    draw, kind = random.Random(seed), list(KINDS.values())[seed % len(KINDS)]
    is_busy = seed // len(KINDS) % 5 > 0
    rate = draw.randrange(1500, 3000) if is_busy else draw.randrange(600, 1500)
    names, at = ["web", "api"][: draw.choice([1, 1, 2])], draw.randrange(90, 120)
    # The workers of a pod serve 400 requests a second.
    replicas, slowness = max(3, round(rate / 400 / draw.uniform(*kind.load))), 2 if is_busy else 1
    pod = f'replicas = {replicas}, cpu = "500m", workers = {8 * slowness}'
    pod += f', service_time = "lognormal(median {18 * slowness}ms, p95 {38 * slowness}ms)"'
    pod += draw.choice(["", ', pre_stop = "20s"'])
    if kind.hpa_ratio:
        cpu_ms = draw.uniform(*kind.hpa_ratio) * 0.5 * 500 * replicas / rate
        pod += (
            f', cpu_per_request = "{cpu_ms:.3f}ms", hpa_min = {replicas}, hpa_max = {2 * replicas}, hpa_target = "50%"'
        )
    calls, database = [f'from = "web", to = "{name}"' for name in names[1:]], ""
    if kind.database_load:
        workers = round(rate * 0.01 / draw.uniform(*kind.database_load))
        database = f'name = "db", type = "rds-multi-az", latency = "exponential(10ms)", workers = {workers}'
        calls.append(f'from = "{names[-1]}", to = "db"')
    nodes = -(-replicas * len(names) // (2 * sum(kind.zones)))
    group = 'name = "{0}", zones = ["{0}"], instance_type = "m6i.xlarge", desired = {1}'
    text = SCENARIO.format(
        dial=draw.choice(["sequential", "sequential", "happy-eyeballs", "one-address"]),
        groups=tables(*(group.format(zone, share * nodes) for zone, share in zip("abc", kind.zones, strict=True))),
        deployments=tables(*(f'name = "{name}", {pod}' for name in names)),
        calls=tables(*calls),
        dependency=tables(database),
        entry=draw.choice(ENTRIES),
        rate=rate,
        traffic=kind.traffic or f'connections = "{draw.choice(["pooled", "pooled", "per-request", "multiplexed"])}"',
        fault=tables(kind.fault and f'{kind.fault}, at = "{at}s"'),
        change=tables(kind.change and f'{kind.change}, at = "{at}s"'),
        p99=draw.choice([80, 100, 150, 300]) * len(names) * slowness,
    )
    return text.replace("LAST", names[-1]).replace("HALF", str(-(-replicas // 2)))


def run(program: Path, seed: int, option: str) -> Result:
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "in.toml").write_text(scenario(seed))
        line = f"run in.toml --seed {seed} {OPTIONS} {option}"
        done = subprocess.run([program, *line.split()], cwd=directory, capture_output=True, text=True, check=False)
        if done.returncode not in (0, 99):
            raise RuntimeError(f"{scenario(seed)}\n{done.stderr}")
        verdict = json.loads(Path(directory, "out/result.json").read_text())["verdict"]
    estimates = [it for it in json.loads(done.stdout)["findings"]["total"] if it["mean"] is not None]
    metrics = {it["name"]: (it["mean"], it["half_width"] or 0.0) for it in estimates}
    return Result(verdict, metrics, sum(map(int, re.findall(r"runs, (\d+) requests", done.stderr))))


def check(program: Path, seed: int) -> list[str]:
    default, exact = run(program, seed, ""), run(program, seed, "--exact")
    kind, problems = list(KINDS.values())[seed % len(KINDS)], []
    if default.verdict != exact.verdict:
        problems.append(f"the verdict is {default.verdict}, but {exact.verdict} with --exact")
    for name, resolution in (FIGURES | FIGURES_OF_HPA if kind.hpa_ratio else FIGURES).items():
        (mean, error), (exact_mean, exact_error) = default.metrics[name], exact.metrics[name]
        if abs(mean - exact_mean) > max(TOLERANCE * exact_mean, error + exact_error, resolution):
            problems.append(f"{name} is {mean:.4g} ±{error:.2g}, but {exact_mean:.4g} ±{exact_error:.2g} with --exact")
    # One connection for each client can pin too much of the load to one pod.
    must_extrapolate = kind.is_extrapolated and "multiplexed" not in scenario(seed)
    if must_extrapolate and default.simulated_requests >= exact.simulated_requests:
        problems.append("no request is extrapolated")
    return problems


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, list(KINDS), check))
