"""The command line of the scripts that check one generated case for each seed."""

import argparse
from collections import Counter
from collections.abc import Callable
from pathlib import Path


def main(description: str | None, kinds: list[str], check: Callable[[Path, int], list[str]]) -> int:
    """Prints the problems that `check` finds for each seed, and returns the exit code. Seeds take `kinds` in turn."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("program", type=Path, help="the ekssim to test")
    parser.add_argument("--first", type=int, default=0, help="the first seed (default: 0)")
    parser.add_argument("--count", type=int, default=len(kinds), help="the number of cases (default: one per kind)")
    arguments = parser.parse_args()
    counts: Counter[str] = Counter()
    for seed in range(arguments.first, arguments.first + arguments.count):
        problems = check(arguments.program.resolve(), seed)
        counts["failed" if problems else "passed"] += 1
        kind = kinds[seed % len(kinds)]
        print(f"{'FAILED' if problems else 'passed'} {seed} {kind}", *problems, sep="\n  ", flush=True)
    print(f"{counts.total()} cases: {dict(sorted(counts.items()))}")
    return int(counts["failed"] > 0)
