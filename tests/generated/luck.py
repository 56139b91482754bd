"""Checks that luck gives no MET, on clusters of 3 to 600 nodes.

Each case has a weakness on one node, or in at least a fifth of the placements. It expects:

- weak: no seed is MET, with the default number of runs or with few, with idle nodes, or with many requests.
- the well-built twin: every seed is MET.

With `--quick`, two seeds are tried instead of ten.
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

NODE_COUNTS = [3, 6, 12, 30, 120, 600]
SPREAD = 'topology_spread = [{ topology_key = "topology.kubernetes.io/zone", when_unsatisfiable = "ScheduleAnyway" }]'
ZONE_A = 'kind = "zone.power_loss", zone = "a"'


@dataclass(frozen=True)
class Case:
    command: str
    # The tables of the weak cluster and of its twin, and further keys of `[cluster]`.
    weak: str
    twin: str
    cluster: str = ""
    # A twin that is exposed in two harmless ways needs a run for each.
    fewest_runs: int = 1


def cluster_of(nodes: int, keys: str = "") -> str:
    group = f'{{ name = "general", instance_type = "m6i.xlarge", desired = {nodes}, private = true }}'
    return f'[cluster]\nregion = "eu-west-1"\n{keys}node_groups = [{group}]\n[network]\nnat = "HighlyAvailable"\n'


def web(replicas: int, others: str = "") -> str:
    own = f'{{ name = "web", replicas = {replicas}, pre_stop = "25s", pdb_max_unavailable = "1", {SPREAD} }}'
    return (
        f'deployments = [{own}{others}]\nload_balancers = [{{ name = "web", type = "alb", readiness_gate = true }}]\n'
    )


def scenario(fault: str) -> str:
    return f'duration = "15m"\nservice_limits = true\nfaults = [{{ {fault}, at = "3m" }}]\n'


def single_replica_on_one_node(_: int) -> Case:
    return Case("run node-failure", web(1), web(3))


def slow_replacement_on_another_node(_: int) -> Case:
    others = (
        ', { name = "a", replicas = %d, cpu = "1" }, { name = "b", replicas = %d, cpu = "1", answers_after = "10m" }'
    )
    return Case("run node-failure", web(3, others % (1, 1)), web(3, others.replace("10m", "10s") % (3, 3)))


def single_replica_in_one_zone(_: int) -> Case:
    return Case("run", scenario(ZONE_A) + web(1), scenario(ZONE_A) + web(3))


def single_replica_beside_many_requests(nodes: int) -> Case:
    # That is over 10 million requests in a run, which makes the scenario a large one.
    busy = f', {{ name = "busy", replicas = {min(nodes, 12)}, cpu = "500m", {SPREAD} }}'
    tables = scenario(ZONE_A).replace("15m", "3h") + 'traffic = [{ name = "busy", rate = "1000/s" }]\n'
    tables += 'objectives = { "traffic.time_lost" = "<= 1m" }\n'
    return Case("run", tables + web(1, busy), tables + web(3, busy))


def single_replica_on_a_share_of_nodes(nodes: int) -> Case:
    fault = scenario('kind = "node.stop", share = "25%"')
    return Case("run", fault + web(1), fault + web(min(nodes, 9)), "coredns = { replicas = 6 }\n")


def primary_in_one_zone(_: int) -> Case:
    database = 'dependencies = [{ name = "db", type = "%s" }]\ncalls = [{ from = "web", to = "db" }]\n'
    return Case(
        "run", scenario(ZONE_A) + web(3) + database % "rds", scenario(ZONE_A) + web(3) + database % "rds-multi-az"
    )


def fargate_pods_in_one_zone(_: int) -> Case:
    profile = 'fargate_profiles = [{ name = "apps", selectors = [{ namespace = "default" }] }]\n'
    return Case("audit --no-fixes", web(2), web(9), profile)


def all_members_of_a_store_in_one_zone(_: int) -> Case:
    profile = 'fargate_profiles = [{ name = "data", selectors = [{ namespace = "data" }] }]\n'
    store = ', { name = "db", namespace = "data", replicas = %d, availability = "failover", failover_time = "10s" }'
    tables = scenario(ZONE_A.replace('"a"', '"every"')).replace("true", '{ other = "2m" }')
    return Case("run", tables + web(3, store % 2), tables + web(3, store % 9), profile, fewest_runs=2)


KINDS: list[Callable[[int], Case]] = [
    single_replica_on_one_node,
    slow_replacement_on_another_node,
    single_replica_in_one_zone,
    single_replica_beside_many_requests,
    single_replica_on_a_share_of_nodes,
    primary_in_one_zone,
    fargate_pods_in_one_zone,
    all_members_of_a_store_in_one_zone,
]


def verdict(program: Path, command: str, text: str) -> str:
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "in.toml").write_text(text)
        unchecked = ["--sensitivity=off"] if command.startswith("run") else []
        arguments = [str(program), *command.split(), "in.toml", *unchecked, "--threads=1", "--out=out"]
        done = subprocess.run(arguments, cwd=directory, capture_output=True, text=True, check=False)
        if done.returncode not in (0, 99):
            raise RuntimeError(f"{command}: {done.stderr}")
        return str(json.loads(Path(directory, "out", "result.json").read_text()).get("verdict"))


def check(program: Path, seed: int, seeds: int = 10) -> list[str]:
    nodes = NODE_COUNTS[sum(divmod(seed, len(KINDS))) % len(NODE_COUNTS)]
    case, draw, problems = KINDS[seed % len(KINDS)](nodes), random.Random(seed), []
    cluster = cluster_of(nodes, case.cluster)
    for index, simulation_seed in enumerate(draw.sample(range(1, 10_000), seeds)):
        runs = "" if index % 5 == 1 else f" --replications {max(case.fewest_runs, draw.choice([1, 2, 3, 6]))}"
        command = f"{case.command} --seed {simulation_seed}{runs}"
        if verdict(program, command, case.weak + cluster) not in ("missed", "open"):
            problems.append(f"{nodes} nodes, {command}: the weak cluster passes")
        if (found := verdict(program, command, case.twin + cluster)) != "met":
            problems.append(f"{nodes} nodes, {command}: the well-built twin is {found}")
    return problems


def check_quickly(program: Path, seed: int) -> list[str]:
    return check(program, seed, 2)


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, [it.__name__ for it in KINDS], check, quick_check=check_quickly))
