"""Checks that the limit that is printed is the limit that is applied, on clusters of 3 to 600 nodes.

Each case takes a public service down, in a scenario file or a built-in incident. It expects:

- weak: the outage is longer than the limit on the first screen, and every seed is MISSED.
- the well-built twin: every seed is MET, and its outage is within that limit.

With `--quick`, two seeds are tried instead of ten.
"""

import json
import random
import re
import subprocess
import sys
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import cases
from luck import NODE_COUNTS, cluster_of, web

OWN_TARGET = 'objectives = { "api.availability" = ">= 90%" }\n'


@dataclass(frozen=True)
class Case:
    command: str
    weak: str
    twin: str


def scenario(fault: str, duration: str = "15m") -> str:
    return f'duration = "{duration}"\nwarm_up = "2m"\nfaults = [{{ {fault}, at = "3m" }}]\n{OWN_TARGET}'


def database(keys: str = "") -> str:
    return f'dependencies = [{{ name = "db", type = "rds-multi-az"{keys} }}]\ncalls = [{{ from = "web", to = "db" }}]\n'


def outage_of(seconds: int, duration: str = "15m") -> str:
    fault = f'kind = "dependency.down", dependency = "db", duration = "{seconds}s"'
    return scenario(fault, duration) + web(3) + database()


def default_limit_in_own_scenario() -> Case:
    fault = scenario('kind = "node.stop", deployment = "web"')
    return Case("run in.toml", fault + web(1), fault + web(3))


def limits_file_beside_own_scenario() -> Case:
    return Case("run in.toml -f limits.toml", outage_of(45), outage_of(5))


def long_run() -> Case:
    return Case("run in.toml", outage_of(90, "2h"), outage_of(20, "2h"))


def slow_failover() -> Case:
    return Case("run failover in.toml", *(web(3) + database(f', failover_time = "{it}s"') for it in (185, 100)))


def outage_of_a_database_that_could_fail_over() -> Case:
    return Case("run in.toml", outage_of(100), outage_of(20))


KINDS: list[Callable[[], Case]] = [
    default_limit_in_own_scenario,
    limits_file_beside_own_scenario,
    long_run,
    slow_failover,
    outage_of_a_database_that_could_fail_over,
]


def printed_limit_s(screen: str) -> float:
    """Returns the last limit of a public service that the screen gives, or infinity."""
    limits = re.findall(r"(?:limit on downtime is|service that needs it has) (\d+)( s|m)", screen)
    return float(limits[-1][0]) * (60 if limits[-1][1] == "m" else 1) if limits else float("inf")


def answer(program: Path, command: str, text: str) -> tuple[str, float, float]:
    """Returns the verdict, the longest downtime of a public service, and its printed limit."""
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "in.toml").write_text(text)
        Path(directory, "limits.toml").write_text('[service_limits]\npublic = "30s"\n')
        arguments = [str(program), *command.split(), "--sensitivity=off", "--threads=1", "--out=out", "--brief"]
        done = subprocess.run(arguments, cwd=directory, capture_output=True, text=True, check=False)
        if done.returncode not in (0, 99):
            raise RuntimeError(f"{command}: {done.stderr}")
        result, record = (json.loads(Path(directory, "out", f"{it}.json").read_text()) for it in ("result", "record"))
    downtime = next(it for it in record["findings"]["total"] if it["name"] == "service.public_downtime")
    return result["verdict"], downtime["range"][1], printed_limit_s(" ".join(done.stdout.split()))


def check(program: Path, seed: int, seeds: int = 10) -> list[str]:
    nodes, case, problems = NODE_COUNTS[seed % len(NODE_COUNTS)], KINDS[seed % len(KINDS)](), []
    for simulation_seed in random.Random(seed).sample(range(1, 10_000), seeds):
        command = f"{case.command} --seed {simulation_seed} --replications 2"
        for name, tables, expected in (("weak cluster", case.weak, "missed"), ("well-built twin", case.twin, "met")):
            verdict, downtime_s, limit_s = answer(program, command, tables + cluster_of(nodes))
            if verdict != expected or (downtime_s <= limit_s) != (verdict == "met"):
                problems.append(f"{nodes} nodes, {command}: the {name} is {verdict}, {downtime_s:.0f} of {limit_s} s")
    return problems


def check_quickly(program: Path, seed: int) -> list[str]:
    return check(program, seed, 2)


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, [it.__name__ for it in KINDS], check, quick_check=check_quickly))
