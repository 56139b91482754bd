"""Checks that a named architecture is one cluster in every command (rules 8 and 16): `compare`, `size`, `benchmark` and
`run` with the printed settings agree on its workloads, nodes and price.

A seed draws a cluster with one kind of compute, and tries every name on it. `--quick` tries only its own kind and the
next one.
"""

import json
import random
import re
import subprocess
import sys
import tempfile
from functools import partial
from pathlib import Path

import cases
from objects import Object

KINDS = ["node-groups", "karpenter", "fargate", "auto-mode"]
NAMES = [*KINDS, "spot", "two-zones", "three-zones", "single-nat", "public", "public-and-private", "private"]
PRICE_TOLERANCE = 0.005
"""The data that passes NAT gateways differs a little between scenarios."""
SIZE_SETTING = re.compile(r"cluster\.node_groups\.[^=]+\.(desired|min|max)=|capacity_buffers=")
"""The sizing rule chooses these. The other settings of a row are its name, and what its platform needs."""


def cluster(seed: int) -> tuple[str, set[str]]:
    """Returns a cluster, and the names that it has already."""
    draw, compute = random.Random(seed), KINDS[seed % len(KINDS)]
    zones, access = draw.choice([2, 3]), draw.choice(["public", "public-and-private"])
    lines = [
        f'cluster.region = "{draw.choice(["us-east-1", "eu-west-1", "ap-southeast-2"])}"',
        f"cluster.zones = {json.dumps(list('abc'[:zones]))}",
        f'network = {{ nat = "HighlyAvailable", access = "{access}" }}',
    ]
    if compute == "fargate":
        lines.append('cluster.fargate_profiles = [{ name = "own", selectors = [{ namespace = "*" }] }]')
    elif compute != "auto-mode":
        nodes = zones * (draw.randint(2, 3) if compute == "node-groups" else 1)
        lines.append(f'cluster.node_groups = [{{ name = "main", desired = {nodes}, private = true }}]')
    if compute in ("karpenter", "auto-mode"):
        lines.append(f'autoscaler.kind = "{compute}"')
    for index in range(draw.randint(1, 3)):
        lines.append(f'[[deployments]]\nname = "app-{index}"\nreplicas = {draw.randint(2, 4)}\nspread_zones = true')
        lines.append(f'cpu = "{draw.choice([100, 250, 500])}m"\nmemory = "{draw.choice([256, 1024])}Mi"')
    if compute != "fargate" and draw.random() < 0.3:
        lines.append('[[deployments]]\nname = "app-db"\nkind = "StatefulSet"\nreplicas = 1\nvolume = "10Gi"')
    return "\n".join(lines) + "\n", {compute, access, "two-zones" if zones == 2 else "three-zones"}


class Commands:
    def __init__(self, program: Path, directory: Path) -> None:
        self.program, self.directory = program, directory

    def result(self, command: str, sets: list[str]) -> Object:
        words = f"{command} -f prod.toml --replications 1 --threads 1 --quiet --out out".split()
        words += [f"--set={it}" for it in sets]
        done = subprocess.run([self.program, *words], cwd=self.directory, capture_output=True, text=True, check=False)
        if done.returncode not in (0, 99):
            sys.exit(f"{words}: {done.stderr}")
        result: Object = json.loads((self.directory / "out/result.json").read_text())
        return result

    def run(self, sets: list[str]) -> tuple[Object, Object]:
        """Returns the result and the plan."""
        result = self.result("run zone-outage --sensitivity off", sets)
        return result, json.loads((self.directory / "out/record.json").read_text())["plan"]


def kept(plan: Object) -> object:
    """Returns what no architecture may change."""
    own = [it for it in plan["deployments"] if it["name"].startswith("app-")]
    workloads = [(it["name"], it["replicas"], it["requests"]) for it in own]
    return plan["cluster"]["region"], plan["cluster"]["version"], workloads


def check(program: Path, seed: int, is_quick: bool = False) -> list[str]:
    (text, own), problems = cluster(seed), []
    names = [KINDS[it % len(KINDS)] for it in (seed, seed + 1)] if is_quick else NAMES
    with tempfile.TemporaryDirectory() as directory:
        (Path(directory) / "prod.toml").write_text(text)
        commands = Commands(program, Path(directory))
        compared = commands.result("compare zone-outage --try " + " --try ".join(names), [])
        benchmark = commands.result("benchmark " + " ".join(names), [])
        rows, columns = {it["name"]: it for it in compared["rows"]}, [it["name"] for it in benchmark["columns"]]
        settings = {it["name"]: it.get("set") for it in benchmark["architectures"]}
        today = commands.run([])[1]
        for alternative in (it for it in compared["architectures"] if it["name"] in names):
            name, sets = alternative["name"], alternative.get("set")
            if sets is None:
                problems += [] if name == "spot" and "fargate" in own else [f"{name}: {alternative['why_not']}"]
                continue
            run, plan = commands.run(sets)
            sizes = [it for it in sets if SIZE_SETTING.match(it)]
            size = commands.result("size --allow-launches", [it for it in sets if it not in sizes])["best"]
            pairs = {
                "the workloads": (kept(plan), kept(today)),
                "the settings in benchmark": (settings[name], sets),
                "the verdict in compare": (rows[name]["verdict"], run["verdict"]),
            }
            prices = {
                "compare": next(it["value"] for it in rows[name]["cells"] if it.get("measure") == "cost.month.total"),
                "benchmark": benchmark["rows"][-1]["cells"][columns.index(name)]["value"],
            }
            if size:
                pairs["the settings of size"], prices["size"] = (size["set"], sizes), size["usd_a_month"]
            if name in own:
                pairs["the cluster that it has already"] = (plan["cluster"], commands.run(sets[1:])[1]["cluster"])
            problems += [f"{name}, {what}: {one}, not {other}" for what, (one, other) in pairs.items() if one != other]
            # A verdict may take a more exposed placement, in which other traffic crosses the zones.
            measured = commands.run([*sets, "objectives=null"])[0]
            for study, usd in prices.items():
                expected = (run if study == "compare" else measured)["usd_a_month"]
                if abs(usd / expected - 1) > PRICE_TOLERANCE:
                    problems.append(f"{name} costs {usd:.0f} in {study}, and {expected:.0f} in run")
    return problems


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, KINDS, check, quick_check=partial(check, is_quick=True)))
