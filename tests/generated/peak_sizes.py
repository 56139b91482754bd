#!/usr/bin/env python3
"""Checks that an advised size holds at the peak, and that the growth for a lost zone is what the survivors can bear.

Each case is a service with an HPA or fixed replicas, under a daily curve, the same curve as a CSV file, or a constant load.
Some have a second tier, or a Spot group beside their On-Demand nodes. The checks use scenarios of their own, whose rate and
replicas come from arithmetic, so they do not rely on how the program finds the peak.
"""

import json
import math
import os
import random
import subprocess
import sys
import tempfile
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import cases

KINDS = ["daily", "csv", "constant"]
ZONES = 3
PODS_PER_NODE = 3
SPOT_WORKERS = 4
SPOT_GROUP = '{ name = "spot", private = true, instance_type = "m6i.xlarge", spot = true, desired = 3 }'
SPOT_WORKER = (
    '{ name = "worker", replicas = 4, cpu = "1", node_selector = { "eks.amazonaws.com/capacityType" = "SPOT" } }'
)
STEADY = 'duration = "12m"\nwarm_up = "2m"\nobjectives = { "pods.pending.end" = "<= 0" }\n'
OUTAGE = """duration = "25m"
warm_up = "3m"
service_limits = true
faults = [{ kind = "zone.power_loss", zone = "every", at = "5m" }, { kind = "capacity.shortage", at = "5m" }]
objectives = { "pods.without_capacity" = "<= 0", "traffic.time_lost" = "<= 1m" }
"""


@dataclass(frozen=True)
class Tier:
    name: str
    cpu_ms: int
    replicas: int
    hpa_target: int | None
    hpa_max: int = 60

    def settled(self, rate: float) -> "Tier":
        if self.hpa_target is None:
            return self
        return replace(self, replicas=min(self.hpa_max, max(3, math.ceil(rate * self.cpu_ms / 10 / self.hpa_target))))

    def survivors(self, rate: float) -> "Tier":
        if self.hpa_target is None:
            return replace(self, replicas=left_of(self.replicas))
        return replace(self, hpa_max=left_of(self.hpa_max)).settled(rate)

    def table(self) -> str:
        hpa = f', hpa_min = 3, hpa_max = {self.hpa_max}, hpa_target = "{self.hpa_target}%"' if self.hpa_target else ""
        spread = '[{ topology_key = "topology.kubernetes.io/zone", when_unsatisfiable = "ScheduleAnyway" }]'
        return (
            f'{{ name = "{self.name}", replicas = {self.replicas}, cpu = "1", cpu_limit = "1", memory = "512Mi", '
            f'service_time = "{self.cpu_ms}ms", cpu_per_request = "{self.cpu_ms}ms", pre_stop = "20s", '
            f"topology_spread = {spread}{hpa} }}"
        )


@dataclass(frozen=True)
class Design:
    tiers: list[Tier]
    nodes: int
    traffic: str
    has_spot: bool

    def text(self) -> str:
        groups = [f'{{ name = "general", private = true, instance_type = "m6i.xlarge", desired = {self.nodes} }}']
        workloads = [tier.table() for tier in self.tiers]
        lines = [
            f"cluster = {{ zones = {ZONES}, node_groups = [{', '.join(groups + [SPOT_GROUP] * self.has_spot)}] }}",
            'network.nat = "HighlyAvailable"',
            f"deployments = [{', '.join(workloads + [SPOT_WORKER] * self.has_spot)}]",
            'load_balancers = [{ name = "web", type = "alb" }]',
            f'traffic = [{{ name = "web", {self.traffic} }}]',
            'normal_operation = { availability = "99.9%", p99 = "1500ms" }',
        ]
        if len(self.tiers) > 1:
            lines.append('calls = [{ from = "web", to = "api" }]')
        return "\n".join(lines) + "\n"


def for_users(scenario: str) -> str:
    """Leaves Pending pods unjudged. By chance, an HPA asks for a few more than the peak needs, which a size need not hold."""
    return scenario.replace('"<= 0"', '">= 0"')


def left_of(count: int) -> int:
    return count - math.ceil(count / ZONES)


def draw_tier(name: str, peak: int, draw: random.Random) -> Tier:
    cpu_ms = draw.choice([40, 60, 100])
    if draw.random() < 0.6:
        return Tier(name, cpu_ms, 3, draw.choice([40, 50, 60]))
    return Tier(name, cpu_ms, max(3, math.ceil(peak * cpu_ms / 1000 / draw.uniform(0.35, 0.75))), None)


def traffic_of(kind: str, low: int, peak: int, folder: Path) -> str:
    if kind == "csv":
        rates = [low + (peak - low) * (1 - math.cos(math.tau * hour / 24)) / 2 for hour in range(25)]
        rows = [f"{hour * 3600},{rate:.3f}" for hour, rate in enumerate(rates)]
        (folder / "day.csv").write_text("\n".join(["time_s,requests_per_s", *rows, ""]))
        return 'file = "day.csv"'
    return f'rate = "{low}/s", shape = "daily", peak = "{peak}/s"' if kind == "daily" else f'rate = "{peak}/s"'


@dataclass(frozen=True)
class Program:
    path: Path
    folder: Path

    def ask(self, design: Design, *words: str) -> dict[str, Any]:
        (self.folder / "design.toml").write_text(design.text())
        command: list[str | Path] = [self.path, *words, "-f", "design.toml", "--threads=1", "--quiet", "--out", "out"]
        done = subprocess.run(command, cwd=self.folder, capture_output=True, text=True, check=False)
        if done.returncode not in (0, 99):
            raise RuntimeError(done.stderr)
        result: dict[str, Any] = json.loads((self.folder / "out/result.json").read_text())
        return result

    def verdict(self, scenario: str, design: Design, *sets: str) -> str:
        (self.folder / "check.toml").write_text(scenario)
        options = ["--replications", "2", "--seed", "77", "--sensitivity", "off", *[f"--set={it}" for it in sets]]
        return str(self.ask(design, "run", "check.toml", *options)["verdict"])


def at_rate(design: Design, rate: float, has_all_zones: bool) -> Design:
    tiers = [tier.settled(rate) if has_all_zones else tier.survivors(rate) for tier in design.tiers]
    nodes = design.nodes if has_all_zones else left_of(design.nodes)
    return replace(design, tiers=tiers, nodes=nodes, traffic=f'rate = "{rate:.2f}/s"')


def with_advice(design: Design, sets: list[str]) -> Design:
    values = dict(it.split("=") for it in sets)
    replicas = [int(values.get(f"deployments.default/{it.name}.replicas", it.replicas)) for it in design.tiers]
    tiers = [replace(tier, replicas=count) for tier, count in zip(design.tiers, replicas, strict=True)]
    return replace(design, tiers=tiers, nodes=int(values.get("cluster.node_groups.general.desired", design.nodes)))


def problems_of_size(program: Program, advised: Design, peak: int, result: dict[str, Any]) -> list[str]:
    sets = [it for it in result["best"]["set"] if ".spot." in it]
    if advised.nodes < 2:
        return ["the service is left without On-Demand nodes in two zones"]
    problems = []
    pods = sum(tier.replicas for tier in at_rate(advised, peak, True).tiers)
    slots = PODS_PER_NODE * left_of(advised.nodes)
    if advised.has_spot:
        spot_nodes = dict(it.split("=") for it in sets).get("cluster.node_groups.spot.desired", "3")
        slots += PODS_PER_NODE * left_of(int(spot_nodes)) - SPOT_WORKERS
    if pods > slots:
        problems.append(f"without a zone, {advised.nodes} nodes do not hold the {pods} pods of the peak")
    if program.verdict(for_users(OUTAGE), at_rate(advised, peak, True), *sets) != "met":
        problems.append(f"on {advised.nodes} nodes, a zone outage at the peak is not MET")
    if program.verdict(for_users(STEADY), at_rate(advised, peak, False), *sets) != "met":
        problems.append(f"on {advised.nodes} nodes, the survivors miss a target")
    smaller = replace(advised, nodes=advised.nodes - ZONES)
    names_rule = any(rule in json.dumps(result) for rule in ["On-Demand node", "a weakness", "the weakness"])
    if smaller.nodes > 0 and not names_rule and program.verdict(OUTAGE, at_rate(smaller, peak, True), *sets) == "met":
        problems.append(f"{smaller.nodes} nodes are enough, and the answer names no rule that keeps more")
    return problems


def problems_of_headroom(program: Program, design: Design, peak: int) -> list[str]:
    growth = program.ask(design, "headroom")["headroom"].get("zone_lost", {}).get("growth")
    if growth is None:
        return ["headroom has no growth for a lost zone"]
    # The pods of the service could also use what is left of the Spot group.
    sets = ["cluster.node_groups.spot.desired=2"] * design.has_spot
    verdicts = [program.verdict(STEADY, at_rate(design, peak * growth * it, False), *sets) for it in (0.8, 1.25)]
    return [] if verdicts == ["met", "missed"] else [f"around {growth:.2f}x with a zone lost, the runs are {verdicts}"]


def check(path: Path, seed: int) -> list[str]:
    draw, kind = random.Random(seed), KINDS[seed % len(KINDS)]
    peak = draw.randint(30, 90)
    low = peak // draw.randint(3, 8)
    tiers = [draw_tier(name, peak, draw) for name in ["web", "api"][: draw.randint(1, 2)]]
    with tempfile.TemporaryDirectory() as temporary:
        program = Program(path, Path(os.environ.get("KEEP", temporary)))
        design = Design(tiers, draw.randint(4, 18), traffic_of(kind, low, peak, program.folder), draw.random() < 0.25)
        result = program.ask(design, "size", "--replications", "3")
        if result["verdict"] != "met":
            # No size may help, as when an HPA's target leaves the survivors too little.
            ample = at_rate(replace(design, nodes=30), peak, True)
            pinned = [replace(tier, replicas=left_of(tier.replicas), hpa_target=None) for tier in ample.tiers]
            # A target that the survivors keep only just is missed in some runs.
            survivors = replace(ample, tiers=pinned, traffic=f'rate = "{peak * 1.1:.2f}/s"')
            is_hopeless = program.verdict(STEADY, survivors) != "met" or program.verdict(OUTAGE, ample) != "met"
            return [] if is_hopeless else [f"size is {result['verdict']}, but 30 nodes are enough"]
        advised = with_advice(design, result["best"]["set"])
        problems = problems_of_size(program, advised, peak, result)
        if kind == "csv":
            daily = replace(design, traffic=traffic_of("daily", low, peak, program.folder))
            if program.ask(daily, "size", "--replications", "3")["best"]["set"] != result["best"]["set"]:
                problems.append("the curve gives another size as a daily shape")
        return problems or problems_of_headroom(program, advised, peak)


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, KINDS, check))
