"""Measures `compare` with named architectures, and `headroom`, against `run zone-outage` on the same cluster.

The commands take turns on each cluster. Prints a Markdown table of CPU seconds, and the ratios of their sums.
"""

import argparse
import tempfile
from pathlib import Path

from compare import measure

ARCHITECTURES = ["fargate", "karpenter", "two-zones"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the program to measure")
    parser.add_argument("clusters", type=Path, nargs="+", help="a directory with the files of each cluster")
    arguments = parser.parse_args()
    commands = ["run zone-outage", "compare zone-outage --try " + " --try ".join(ARCHITECTURES), "headroom"]
    print("| Cluster | `run` | `compare` | `headroom` |\n| --- | ---: | ---: | ---: |")
    rows = []
    for cluster in arguments.clusters:
        with tempfile.TemporaryDirectory() as scratch:
            (Path(scratch) / "cluster").symlink_to(cluster.resolve())
            program = arguments.program.resolve()
            rows.append([measure(program, f"{it} -f cluster", Path(scratch)).cpu_s for it in commands])
        print(f"| {cluster.name} | {' | '.join(f'{it:.1f}' for it in rows[-1])} |", flush=True)
    run, compare, headroom = map(sum, zip(*rows, strict=True))
    compared = len(ARCHITECTURES) + 1
    print(f"\n`compare` takes {compare / run / compared:.2f} times `run` for each of its {compared} architectures.")
    print(f"`headroom` takes {headroom / run:.2f} times `run`.")


if __name__ == "__main__":
    main()
