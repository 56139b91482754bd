"""Checks that a shortcut changes no answer: the default and `--exact` give the same verdict and the same figures.

Each case has a steady API load that is light enough to be sampled. Then a client starts, the load grows, or the control
plane fails. Its healthy twin has the same load without that event, and must be sampled and MET.

Runs are random, so figures are compared with their confidence intervals.
"""

import json
import random
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

import cases

SCENARIO = """
duration = "8m"
warm_up = "30s"
clients = [
    {{ class = "operator", name = "sync", does = "update", count = {count}, requests = [{{ rate = "{rate}/s" }}] }},
    {client}
]
deployments = [{{ name = "web", replicas = 6 }}, {{ name = "policy", replicas = 1 }}]
webhooks = [{webhook}]
faults = [{fault}]
changes = [{{ kind = "deployment.scale", deployment = "web", replicas = 12, at = "5m" }}, {change}]
objectives = {{ "workload.growth" = "<= 2m", "api.availability.workload" = ">= 99.9%" }}
cluster = {{ node_groups = [{{ name = "general", instance_type = "m5.xlarge", desired = 3 }}] }}
"""
OPTIONS = "--replications 5 --sensitivity off --threads 1 --quiet --format json --out out"
OTHER = 'class = "operator", name = "other"'
START = 'kind = "clients.start", client = "other"'
WEBHOOK = 'name = "policy", reviews = "all", failure_policy = "Ignore"'


@dataclass
class Event:
    """The keys of each table that an event adds. SIZE stands for one of `sizes`."""

    fault: str = ""
    change: str = ""
    client: str = ""
    webhook: str = ""
    sizes: tuple[int, ...] = (0,)


EVENTS = {
    "a late client fills etcd": Event(
        change=START,
        client=f'{OTHER}, does = "update", requests = [{{ rate = "100/s", object_bytes = SIZE }}]',
        sizes=(500_000, 900_000),
    ),
    "a slow webhook": Event('kind = "webhook.slow", webhook = "policy", by = "SIZEs"', webhook=WEBHOOK, sizes=(5, 8)),
    "a zone outage": Event('kind = "zone.power_loss", zone = "b"'),
    "a late client is light": Event(change=START, client=f'{OTHER}, does = "get", requests = [{{ rate = "50/s" }}]'),
    "a late client lists": Event(
        change=START,
        client=f'{OTHER}, does = "list", requests = [{{ rate = "SIZE/s", objects = 20000 }}]',
        sizes=(2, 10),
    ),
    "the load helps to fill etcd": Event(
        'kind = "etcd.fill", object_bytes = 1000000, per_second = SIZE',
        client=f'{OTHER}, does = "create", requests = [{{ rate = "20/s", object_bytes = 100000 }}]',
        sizes=(20, 30),
    ),
    "a webhook loses its pod": Event(
        change='kind = "deployment.scale", deployment = "policy", replicas = 0',
        webhook='name = "policy", reviews = "all", deployment = "policy"',
    ),
    "a slow disk": Event('kind = "etcd.slow_disk", member = "leader", times = SIZE', sizes=(30, 300, 1000)),
    "a lost quorum": Event('kind = "etcd.partition", target = "all", duration = "SIZEs"', sizes=(20, 100)),
    "a lost etcd leader and a restarted client": Event(
        'kind = "etcd.member_loss", zone = "leader"', change='kind = "clients.restart", client = "sync"'
    ),
    "a lost API server": Event('kind = "apiserver.member_loss", zone = "leader"'),
    "a crashed API server": Event('kind = "apiserver.crash", zone = "leader"'),
    "a restarted control plane": Event(change='kind = "control_plane.restart"'),
    "a slow zone": Event('kind = "zone.slowdown", zone = "a", latency = "SIZEms"', sizes=(100, 1000)),
    "a subnet cut": Event('kind = "subnet.disrupt", zone = "a", duration = "SIZEs"', sizes=(150, 300)),
    "a lost node": Event('kind = "node.stop", zone = "a"'),
}
# Each figure with the least difference that counts. Time is measured in windows of 10 s.
FIGURES = {
    "client.sync.availability": 0.005,
    "client.sync.rate": 0.0,
    "client.sync.time_down": 5.0,
    "client.sync.time_slow": 5.0,
    "api.availability.workload": 0.005,
    "api.availability.kubelet": 0.005,
    "api.time_down.controllers": 5.0,
    "workload.growth": 5.0,
}


@dataclass
class Result:
    verdict: str
    # The mean and the half-width of each metric.
    metrics: dict[str, tuple[float, float]]
    is_sampled: bool


def scenario(seed: int, event: Event) -> str:
    draw = random.Random(seed)
    rate, replicas, at = draw.randrange(60, 160), draw.choice([1, 2]), f', at = "{draw.randrange(60, 120)}s"'
    tables = {
        "fault": event.fault and event.fault + at,
        "change": event.change and event.change + at,
        "client": event.client,
        "webhook": event.webhook,
    }
    tables = {name: keys and f"{{ {keys} }}" for name, keys in tables.items()}
    text = SCENARIO.format(rate=rate, count=replicas, **tables)
    return text.replace("SIZE", str(draw.choice(event.sizes)))


def run(program: Path, seed: int, text: str, option: str = "") -> Result:
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "in.toml").write_text(text)
        line = f"run in.toml --seed {seed} {OPTIONS} {option}"
        done = subprocess.run([program, *line.split()], cwd=directory, capture_output=True, text=True, check=False)
        if done.returncode not in (0, 99):
            raise RuntimeError(f"{text}\n{done.stderr}")
        verdict = json.loads(Path(directory, "out/result.json").read_text())["verdict"]
    estimates = [it for it in json.loads(done.stdout)["findings"]["total"] if it["mean"] is not None]
    metrics = {it["name"]: (it["mean"], it["half_width"] or 0.0) for it in estimates}
    return Result(verdict, metrics, '"sampling"' in done.stdout)


def check(program: Path, seed: int) -> list[str]:
    event = list(EVENTS.values())[seed % len(EVENTS)]
    default, exact = (run(program, seed, scenario(seed, event), option) for option in ("", "--exact"))
    problems = []
    if default.verdict != exact.verdict:
        problems.append(f"the verdict is {default.verdict}, but {exact.verdict} with --exact")
    for name, resolution in FIGURES.items():
        (mean, error), (exact_mean, exact_error) = default.metrics[name], exact.metrics[name]
        if abs(mean - exact_mean) > error + exact_error + resolution:
            problems.append(f"{name} is {mean:.4g} ±{error:.2g}, but {exact_mean:.4g} ±{exact_error:.2g} with --exact")
    twin = run(program, seed, scenario(seed, Event(webhook=event.webhook)))
    if twin.verdict != "met" or not twin.is_sampled:
        problems.append(f"the healthy twin is {twin.verdict}, and {'' if twin.is_sampled else 'not '}sampled")
    return problems


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, list(EVENTS), check))
