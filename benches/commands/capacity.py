"""Measures `headroom` and `size` against an earlier program, and the audit that confirms a size.

The commands take turns on each cluster. Prints a Markdown table of CPU seconds, and the ratios of their sums.
"""

import argparse
import tempfile
from pathlib import Path

from compare import measure


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=Path, help="the program to compare with")
    parser.add_argument("new", type=Path, help="the program to measure")
    parser.add_argument("clusters", type=Path, nargs="+", help="a directory with the files of each cluster")
    arguments = parser.parse_args()
    old, new = arguments.old.resolve(), arguments.new.resolve()
    commands = [(old, "headroom"), (new, "headroom"), (old, "size"), (new, "audit --no-fixes"), (new, "size")]
    print("| Cluster | Old `headroom` | `headroom` | Old `size` | `audit --no-fixes` | `size` |")
    print("| --- | ---: | ---: | ---: | ---: | ---: |")
    rows = []
    for cluster in arguments.clusters:
        with tempfile.TemporaryDirectory() as scratch:
            (Path(scratch) / "cluster").symlink_to(cluster.resolve())
            rows.append([measure(program, f"{it} -f cluster", Path(scratch)).cpu_s for program, it in commands])
        print(f"| {cluster.name} | {' | '.join(f'{it:.1f}' for it in rows[-1])} |", flush=True)
    old_headroom, headroom, old_size, audit, size = map(sum, zip(*rows, strict=True))
    print(f"\n`headroom` takes {headroom / old_headroom:.2f} times the old program.")
    print(f"`size` takes {size / (old_size + audit):.2f} times the old `size` and an audit together.")


if __name__ == "__main__":
    main()
