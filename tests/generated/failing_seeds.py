"""Reads and extends `failing_seeds.txt`, so that a seed that has failed once is checked again."""

import sys
from collections.abc import Container
from pathlib import Path

FILE = Path(__file__).with_suffix(".txt")
KNOWN = "known"


class FailingSeeds:
    """The kept seeds of the script that is running."""

    def __init__(self) -> None:
        self.script = Path(sys.argv[0]).stem
        rows = (line.partition("#")[0].split() for line in FILE.read_text().splitlines())
        self.is_known = {int(row[1]): row[2:] == [KNOWN] for row in rows if row[:1] == [self.script]}

    def outside(self, seeds: Container[int]) -> list[int]:
        return [seed for seed in self.is_known if seed not in seeds]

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
