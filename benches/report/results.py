"""Runs the benchmarks behind docs/benchmarks.md, and reads their results."""

import argparse
import csv
import json
import shlex
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
REPOSITORY = HERE.parent.parent
SHOP = "examples/three-tier/design.toml"
OF_SHOP = f"benchmark --suite requests {SHOP}"
ONE_TYPE = '[{name="all",requirements=["node.kubernetes.io/instance-type in m5.2xlarge"]}]'
# Alternatives that have no name of their own, by the word that the template uses for them.
CHANGES = {
    "c6a": "resized,cluster.node_groups.general.instance_type=c6a.xlarge",
    "db-cluster": "resized,dependencies.db.type=rds-multi-az-cluster",
}
# The first study gives this to its resized rows by itself, because it has NodePools.
AUTOSHIFT = "--set cluster.zonal_shift=true --set zonal_shift.autoshift=true"
# The studies of the shop on the page.
STUDIES = {
    "compute": f"{OF_SHOP} karpenter auto-mode fargate spot karpenter-spot",
    "changes": f"{OF_SHOP} two-zones single-nat public {shlex.join(CHANGES.values())} {AUTOSHIFT}",
}
PUBLISHED = STUDIES | {
    "suite-1": "benchmark --suite recovery",
    "burst": "run three-ways-to-scale",
    "burst-one-type": f"run three-ways-to-scale --set 'variants.0.node_pools={ONE_TYPE}'",
    "suite-4": "benchmark --suite control-plane",
}
# The limits of suite 4 that rest on how many API servers one client reaches. Runs exceed them, so the page omits them.
LOWER_BOUNDS = {("suite-4/lists", "4xl"), ("suite-4/lists", "8xl")}
COMMANDS = PUBLISHED | {"suite-2": "benchmark --suite requests"}

Json = dict[str, Any]


@dataclass(frozen=True)
class Result:
    directory: Path
    data: Json

    @property
    def columns(self) -> list[str]:
        return [column["name"] for column in self.data["columns"]]

    def rows(self, scenario: str) -> list[Json]:
        """Returns the figures of a scenario, which is named without its suite."""
        return [row for row in self.data["scorecard"]["rows"] if row["scenario"].endswith(f"/{scenario}")]

    def sample(self, row: Json, architecture: str) -> Json:
        sample: Json = row["samples"][self.columns.index(architecture)]
        return sample

    def year(self, architecture: str) -> Json:
        year: Json = self.data["year"]["architectures"][self.columns.index(architecture)]
        return year

    def advantage(self, scenario: str, better: str, worse: str, figure: str = "") -> str | None:
        """Describes the first figure in which `better` is shown to beat `worse`, of those with `figure` in their name."""
        if "breaking_points" in self.data:
            points = [it for it in self.data["breaking_points"] if it["scenario"].endswith(f"/{scenario}")]
            loads = {it["tier"]: it["load"] for it in points}
            method = "load" if all(it["simulated"] for it in points) else "load, by arithmetic"
            return f"{method}: {loads[better]:g} against {loads[worse]:g}" if loads[better] > loads[worse] else None
        for row in self.rows(scenario):
            one, other = self.sample(row, better), self.sample(row, worse)
            if better in other["worse_than"] and figure in row["figure"]:
                return f"{row['figure']}: {one['mean']['text']} against {other['mean']['text']}"
        return None


def orderings() -> list[dict[str, str]]:
    with (HERE / "orderings.csv").open(encoding="utf-8", newline="") as file:
        return list(csv.DictReader(file))


def parse_arguments(description: str | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("program", type=Path, help="the ekssim program")
    parser.add_argument("--out", type=Path, default=REPOSITORY / "ekssim-out", help="where the reports are written")
    parser.add_argument(
        "--reuse", action="store_true", help="read the reports that are already there, whichever program wrote them"
    )
    arguments = parser.parse_args()
    if not arguments.program.is_file():
        parser.error(f"{arguments.program} is not a file")
    arguments.program, arguments.out = arguments.program.resolve(), arguments.out.resolve()
    return arguments


def run(arguments: argparse.Namespace, name: str, seed: int = 1, command: str = "") -> Result:
    command = command or COMMANDS[name]
    directory = arguments.out / f"{name}-seed-{seed}"
    if not (arguments.reuse and (directory / "result.json").exists()):
        words = [arguments.program, *shlex.split(command), "--seed", str(seed), "--out", directory, "--quiet"]
        subprocess.run(words, cwd=REPOSITORY, stdout=subprocess.DEVNULL, check=True)
    return Result(directory, json.loads((directory / "result.json").read_text(encoding="utf-8")))
