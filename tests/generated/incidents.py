"""Checks that latency and availability describe the incident, for each kind of control plane and network fault.

Each case runs one fault on a small cluster with API clients and traffic. It expects:

- a worse fault never looks better: a longer or larger one serves no more, and is down or slow for no less time.
  The exception is a fault whose timeline shows that it made something fail over, which the milder one did not.
- a longer run never hides the incident: quiet time changes no time down, time slow or figure for "during".
- the healthy twin, whose fault is too small to feel, is MET and never down or slow.

Runs are random, so figures are compared with their confidence intervals.
"""

import itertools
import json
import random
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

import cases

SCENARIO = """
duration = "{minutes}m"
warm_up = "1m"
clients = [{{ class = "admin" }}, {{ class = "operator", name = "op", does = "update", {pace} }}]
deployments = [{{ name = "web", replicas = 6 }}, {{ name = "cart", replicas = 3 }}]
calls = [{{ name = "cart", from = "web", to = "cart" }}]
traffic = [{{ name = "web", rate = "20/s" }}]
webhooks = [{{ name = "policy", reviews = "all" }}]
faults = [{{ at = "3m", {fault} }}]
objectives = {{ "client.op.latency.p99" = "<= 1s", "traffic.availability" = ">= 99%" }}
network = {{ access = "{access}", vpc_endpoints = ["sts"] }}
cluster = {{ node_groups = [{{ name = "general", desired = 6, private = true, rebalance = false }}] }}
"""
# Each kind with its keys, and its sizes in rising order.
FAULTS: dict[str, tuple[str, list[str]]] = {
    "etcd.slow_disk": ('member = "follower"', ["times = 100", "times = 1000", "times = 10000"]),
    "etcd.partition": ('target = "all"', []),
    "apiserver.member_loss": ('zone = "leader"', []),
    "network.latency": ('deployment = "web"', ['latency = "300ms"', 'latency = "3s"', 'latency = "40s"']),
    "etcd.member_loss": ('zone = "leader"', []),
    "etcd.stalled_disk": ('member = "follower"', []),
    "etcd.fill": ("object_bytes = 1000000", ["per_second = 1", "per_second = 20"]),
    "sts.outage": ('answer = "silent"', []),
    "sts.slow": ('name = "slow"', ['by = "1s"', 'by = "5s"', 'by = "60s"']),
    "webhook.down": ('webhook = "policy", answer = "refuses"', []),
    "webhook.slow": ('webhook = "policy"', ['by = "300ms"', 'by = "3s"', 'by = "30s"']),
    "zone.power_loss": ('zone = "b"', []),
    "zone.cut_off": ('zone = "b"', []),
    "zone.impair": ('zone = "b"', ['loss = "1%"', 'loss = "5%"', 'loss = "20%"']),
    "zone.slowdown": ('zone = "b"', ['latency = "300ms"', 'latency = "2s"']),
    "subnet.disrupt": ('zone = "b"', []),
    "nat.loss": ('zone = "a"', []),
    "eni.loss": ('zone = "b"', []),
    "vpc_endpoint.loss": ('service = "sts"', []),
    "network.loss": ('deployment = "web"', ['loss = "5%"', 'loss = "30%"', 'loss = "90%"']),
    "network.partition": ('deployment = "cart"', ["count = 1", "count = 2", "count = 3"]),
    "network.port_blackhole": ('deployment = "cart"', ["count = 1", "count = 3"]),
    "dns.error": ('answer = "refuses"', ['share = "20%"', 'share = "100%"']),
    "dns.slow": ('name = "slow"', ['by = "500ms"', 'by = "3s"', 'by = "30s"']),
    "dns.upstream_loss": ('name = "loss"', []),
}
OPTIONS = "--replications 5 --sensitivity off --threads 1 --quiet --format json --out out"
REQUESTERS = ["client.op.{}", "api.{}.admin", "api.{}.kubelet", "traffic.{}"]
FAILOVERS = {"etcd/elected", "etcd/link", "nlb/unhealthy", "node/not-ready", "pod/probe-failed"}
# The least difference in a time that counts, in seconds, and that in any figure as a fraction of it.
TIME_RESOLUTION, RELATIVE_RESOLUTION = 5.0, 0.05


@dataclass
class Result:
    # The mean and the half-width of each metric.
    metrics: dict[str, tuple[float, float]]
    verdicts: list[str]
    events: set[str]


def run(program: Path, seed: int, fault: str, minutes: int = 20) -> Result:
    draw = random.Random(seed)
    pace, access = draw.choice(["qps = 5", 'rate = "5/s"']), draw.choice(["public", "public-and-private"])
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "in.toml").write_text(SCENARIO.format(minutes=minutes, fault=fault, pace=pace, access=access))
        options = f"run in.toml --seed {seed} {OPTIONS}"
        done = subprocess.run([program, *options.split()], cwd=directory, capture_output=True, text=True, check=False)
    if done.returncode not in (0, 99):
        raise RuntimeError(f"{fault}: {done.stderr}")
    record = json.loads(done.stdout)
    estimates = [it for it in record["findings"]["total"] if it["mean"] is not None]
    return Result(
        {it["name"]: (it["mean"], it["half_width"] or 0.0) for it in estimates},
        [it["outcome"] for it in record["findings"]["decisions"]],
        {event["kind"] for it in record["records"] for event in it["timeline"]},
    )


def looks_better(one: Result, other: Result, quantities: list[str]) -> list[str]:
    """Returns the figures in which `one` is clearly better than `other`."""
    problems = []
    for requester, quantity in itertools.product(REQUESTERS, quantities):
        name = requester.format(quantity) + (".pooled_during" if quantity.startswith("latency") else "")
        if name not in one.metrics or name not in other.metrics:
            problems.append(f"{name} is not measured")
            continue
        (first, first_error), (second, second_error) = one.metrics[name], other.metrics[name]
        harms = (1 - first, 1 - second) if quantity in ("availability", "served_during") else (first, second)
        resolution = max(RELATIVE_RESOLUTION * harms[1], TIME_RESOLUTION if quantity.startswith("time") else 0.002)
        if harms[1] - harms[0] > max(first_error, second_error) + resolution:
            problems.append(f"{name} is {first:.4g} against {second:.4g}")
    return problems


def check(program: Path, seed: int) -> list[str]:
    kind = list(FAULTS)[seed % len(FAULTS)]
    keys, sizes = FAULTS[kind]
    sized = [f'kind = "{kind}", {keys}' + (f", {size}" if size else "") for size in sizes or [""]]
    faults = [f'{sized[0]}, duration = "30s"', *(f'{fault}, duration = "2m"' for fault in sized)]
    results = [run(program, seed, fault) for fault in faults]
    problems = []
    for fault, (milder, worse) in zip(faults[1:], itertools.pairwise(results), strict=True):
        found = looks_better(worse, milder, ["availability", "time_down", "time_slow"])
        if ("missed", "met") in zip(milder.verdicts, worse.verdicts, strict=True):
            found.append("a missed objective is met")
        if found and (failovers := (worse.events - milder.events) & FAILOVERS):
            print(f"explained by {sorted(failovers)}: {fault}: {found}")
        else:
            problems += [f"the worse fault looks better ({fault}): {it}" for it in found]
    both = (results[-1], run(program, seed, faults[-1], minutes=120))
    for one, other in itertools.permutations(both):
        found = looks_better(one, other, ["time_down", "time_slow", "served_during", "latency.p99"])
        problems += [f"the length of the run matters: {it}" for it in found]
    twin = run(program, seed, 'kind = "sts.slow", by = "1ms", duration = "2m"')
    harmed = [name for name, (mean, _) in twin.metrics.items() if ".time_slow" in name and mean > 0]
    if harmed or set(twin.verdicts) != {"met"}:
        problems.append(f"the healthy twin is {twin.verdicts}, with {harmed}")
    return problems


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, list(FAULTS), check))
