"""The command line of the scripts that check one generated case for each seed."""

import argparse
from collections import Counter
from collections.abc import Callable
from pathlib import Path


def main(
    description: str | None,
    kinds: list[str],
    check: Callable[[Path, int], list[str]],
    check_directory: Callable[[Path, Path], list[str]] | None = None,
) -> int:
    """Prints the problems that `check` finds for each seed, and returns the exit code. Seeds take `kinds` in turn."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("program", type=Path, help="the ekssim to test")
    parser.add_argument("--first", type=int, default=0, help="the first seed (default: 0)")
    parser.add_argument("--count", type=int, default=len(kinds), help="the number of cases (default: one per kind)")
    if check_directory:
        parser.add_argument("directories", type=Path, nargs="*", help="further clusters to check")
    arguments = parser.parse_intermixed_args()
    counts: Counter[str] = Counter()

    def report(name: str, problems: list[str]) -> None:
        counts["failed" if problems else "passed"] += 1
        print(f"{'FAILED' if problems else 'passed'} {name}", *problems, sep="\n  ", flush=True)

    for seed in range(arguments.first, arguments.first + arguments.count):
        report(f"{seed} {kinds[seed % len(kinds)]}", check(arguments.program.resolve(), seed))
    if check_directory:
        for directory in arguments.directories:
            report(str(directory), check_directory(arguments.program.resolve(), directory))
    print(f"{counts.total()} cases: {dict(sorted(counts.items()))}")
    return int(counts["failed"] > 0)
