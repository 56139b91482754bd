"""The command line of the scripts that check one generated case for each seed."""

import argparse
from collections import Counter
from collections.abc import Callable
from pathlib import Path

from failing_seeds import FailingSeeds, add_replay_options


def main(
    description: str | None,
    kinds: list[str],
    check: Callable[[Path, int], list[str]],
    check_directory: Callable[[Path, Path], list[str]] | None = None,
    quick_check: Callable[[Path, int], list[str]] | None = None,
) -> int:
    """Prints the problems that `check` finds for each seed, and returns the exit code. Seeds take `kinds` in turn.

    With `--quick`, `quick_check` takes the place of `check`. It checks less of the same case.
    """
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("program", type=Path, help="the ekssim to test")
    parser.add_argument("--first", type=int, default=0, help="the first seed (default: 0)")
    parser.add_argument("--count", type=int, default=len(kinds), help="the number of cases (default: one per kind)")
    add_replay_options(parser)
    if quick_check:
        parser.add_argument("--quick", action="store_true", help="check less of each case, as described above")
    if check_directory:
        parser.add_argument("directories", type=Path, nargs="*", help="further clusters to check")
    arguments = parser.parse_intermixed_args()
    if not arguments.program.is_file():
        parser.error(f"no such program: {arguments.program}")
    if quick_check and arguments.quick:
        check = quick_check
    counts: Counter[str] = Counter()

    def report(outcome: str, name: str, problems: list[str]) -> None:
        counts[outcome] += 1
        print(f"{outcome.upper() if problems else outcome} {name}", *problems, sep="\n  ", flush=True)

    kept, seeds = FailingSeeds(), range(arguments.first, arguments.first + arguments.count)
    for seed in [*kept.to_replay(arguments, seeds), *seeds]:
        try:
            problems = check(arguments.program.resolve(), seed)
        except (Exception, SystemExit):
            # A command that crashes ends the script, even for a known seed.
            kept.record(seed, has_failed=True)
            raise
        report(kept.record(seed, bool(problems)), f"{seed} {kinds[seed % len(kinds)]}", problems)
    if check_directory:
        for directory in arguments.directories:
            problems = check_directory(arguments.program.resolve(), directory)
            report("failed" if problems else "passed", str(directory), problems)
    print(f"{counts.total()} cases: {dict(sorted(counts.items()))}")
    return int(counts["failed"] > 0)
