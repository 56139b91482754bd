"""Compares two builds of ekssim on a family of clusters with Karpenter, EKS Auto Mode or the Cluster Autoscaler.

The builds take turns. Prints each pair to stderr, and then a Markdown table that also says whether they gave the same
results: the bytes of a run's record apart from the program's name, the findings of an audit, or a study's rows.
"""

import argparse
import json
import re
import sys
import tempfile
from pathlib import Path

from autoscaled_inputs import AUTOSCALERS, autoscaled_cluster
from compare import Cost, measure_into
from family import COMMANDS

# The Deployments, and the NodePools or node groups, of each cluster.
SIZES = {
    "karpenter": ((20, 1), (20, 3), (40, 6), (80, 12), (150, 30), (300, 80)),
    "auto-mode": ((20, 3), (80, 12), (300, 80)),
    "cluster-autoscaler": ((80, 40), (300, 40)),
}


def results_in(out: Path) -> object:
    if (out / "record.json").exists():
        return re.sub(rb'"program":"[^"]*"', b"", (out / "record.json").read_bytes())
    result = json.loads((out / "result.json").read_text())
    return result["verdict"], result["audit"]["findings"] if "audit" in result else result["rows"]


def compare(programs: tuple[Path, Path], command: str, directory: Path) -> tuple[Cost, Cost, bool]:
    """Returns the cost of a command with each program, and whether their results are the same."""
    with tempfile.TemporaryDirectory() as scratch:
        old_out, new_out = Path(scratch) / "old", Path(scratch) / "new"
        old = measure_into(programs[0], command, directory, old_out)
        new = measure_into(programs[1], command, directory, new_out)
        return old, new, results_in(old_out) == results_in(new_out)


def table_row(name: str, pairs: list[tuple[Cost, Cost, bool]]) -> str:
    old_s, new_s = sum(old.cpu_s for old, _, _ in pairs), sum(new.cpu_s for _, new, _ in pairs)
    memory = max(new.memory_mib / old.memory_mib for old, new, _ in pairs)
    same = sum(is_same for _, _, is_same in pairs)
    return f"| {name} | {old_s:.0f} | {new_s:.0f} | {new_s / old_s:.3f} | {memory:.2f} | {same} of {len(pairs)} |"


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=Path, help="the program to compare with")
    parser.add_argument("new", type=Path, help="the program to measure")
    parser.add_argument("--only", action="append", choices=COMMANDS, help="a command to run (default: all)")
    parser.add_argument("--autoscaler", action="append", choices=AUTOSCALERS, help="an autoscaler (default: all)")
    parser.add_argument("--up-to", type=int, default=300, help="the most Deployments in a cluster (default: 300)")
    arguments = parser.parse_args()
    for path in (arguments.old, arguments.new):
        if not path.exists():
            parser.error(f"{path} does not exist")
    return arguments


def main() -> None:
    arguments = parse_arguments()
    programs = (arguments.old.resolve(), arguments.new.resolve())
    print("| Command | Old, CPU s | New, CPU s | Ratio of the sums | Worst ratio of peak memory | Same results |")
    print("| --- | ---: | ---: | ---: | ---: | ---: |")
    with tempfile.TemporaryDirectory() as scratch:
        directory = Path(scratch)
        for autoscaler in dict.fromkeys(arguments.autoscaler or AUTOSCALERS):
            clusters = []
            for deployments, teams in SIZES[autoscaler]:
                if deployments <= arguments.up_to:
                    clusters.append(f"{autoscaler}-{deployments}-{teams}")
                    autoscaled_cluster(directory / clusters[-1], autoscaler, deployments, teams, deployments + teams)
            for name in arguments.only or COMMANDS:
                pairs = []
                for cluster in clusters:
                    pairs.append(compare(programs, f"{COMMANDS[name]} -f {cluster}", directory))
                    print(f"{name} {cluster}: {pairs[-1]}", file=sys.stderr, flush=True)
                if pairs:
                    print(table_row(f"`{name}`, {autoscaler}", pairs), flush=True)


if __name__ == "__main__":
    main()
