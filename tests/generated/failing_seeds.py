"""Reads and extends `failing_seeds.txt`, so that a seed that has failed once is checked again."""

import argparse
import sys
from collections.abc import Container
from pathlib import Path

FILE = Path(__file__).with_suffix(".txt")
KNOWN = "known"


def add_replay_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--replay", action="store_true", help="also check every seed that has failed before")
    parser.add_argument("--replay-kinds", action="store_true", help="also check one seed for each kind of past failure")


class FailingSeeds:
    """The kept seeds of the script that is running."""

    def __init__(self) -> None:
        self.script = Path(sys.argv[0]).stem
        rows = (line.partition("#")[0].split() for line in FILE.read_text().splitlines())
        self.is_known: dict[int, bool] = {}
        self.first_of_kinds: list[int] = []
        for row in rows:
            if row[:1] == [self.script]:
                self.is_known |= {int(seed): KNOWN in row for seed in row[1:] if seed != KNOWN}
                self.first_of_kinds.append(int(row[1]))

    def to_replay(self, arguments: argparse.Namespace, others: Container[int]) -> list[int]:
        """Returns the seeds that the options of `add_replay_options` ask for, without `others`."""
        seeds = list(self.is_known) if arguments.replay else self.first_of_kinds if arguments.replay_kinds else []
        return [seed for seed in seeds if seed not in others]

    def record(self, seed: int, has_failed: bool) -> str:
        """Keeps a seed that fails for the first time, and returns `passed`, `failed` or `known`."""
        if has_failed and seed not in self.is_known:
            self.is_known[seed] = False
            with FILE.open("a") as file:
                file.write(f"{self.script} {seed}\n")
        if not self.is_known.get(seed):
            return "failed" if has_failed else "passed"
        if has_failed:
            return KNOWN
        print(f"Seed {seed} now passes. Remove its mark '{KNOWN}' from {FILE.name}.")
        return "passed"
