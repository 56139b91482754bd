"""Measures what the fixes and their retest add to an audit, and what writing the patch afterwards costs.

The commands take turns on each cluster. Prints a Markdown table of CPU seconds, and the ratios of their sums.
"""

import argparse
import tempfile
from pathlib import Path

from compare import Cost, measure_into


def measure_cluster(old: Path, new: Path, cluster: Path) -> list[Cost]:
    with tempfile.TemporaryDirectory() as scratch:
        directory, audit = Path(scratch), "audit -f cluster"
        (directory / "cluster").symlink_to(cluster)
        commands = [(old, "", "old"), (new, "--no-fixes", "survey"), (new, "", "new"), (new, "--patch fix", "new")]
        return [measure_into(program, f"{audit} {more}", directory, directory / out) for program, more, out in commands]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=Path, help="the program to compare with")
    parser.add_argument("new", type=Path, help="the program to measure")
    parser.add_argument("clusters", type=Path, nargs="+", help="a directory with the files of each cluster")
    arguments = parser.parse_args()
    print("| Cluster | Old `audit` | `audit --no-fixes` | `audit` | Then `--patch` | Ratio of peak memory |")
    print("| --- | ---: | ---: | ---: | ---: | ---: |")
    rows = []
    for cluster in arguments.clusters:
        costs = measure_cluster(arguments.old.resolve(), arguments.new.resolve(), cluster.resolve())
        rows.append([cost.cpu_s for cost in costs])
        seconds = " | ".join(f"{it:.1f}" for it in rows[-1])
        print(f"| {cluster.name} | {seconds} | {costs[2].memory_mib / costs[0].memory_mib:.2f} |", flush=True)
    old_s, survey_s, audit_s, patch_s = map(sum, zip(*rows, strict=True))
    print(
        f"\n`audit` takes {audit_s / survey_s:.2f} times `--no-fixes`, and {audit_s / old_s:.2f} times the old program."
    )
    print(f"`--patch` takes {patch_s / audit_s:.3f} times `audit`.")


if __name__ == "__main__":
    main()
