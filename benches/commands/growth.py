"""Measures how the CPU time of whole commands grows with ten times the pods, services or request rate.

The small and the large input take turns. Prints a Markdown table of medians.
"""

import argparse
import statistics
import tempfile
from pathlib import Path

import inputs
from compare import measure

DUMP = "az-failure -f pods-{}.json --replications 1"
# Only the large cluster misses the scenario's own target. Both miss this one, so both need the same kind of search.
STRICT_TARGET = "--objective workload.recovery<=1m"
PODS, SERVICES = 500, 300

COMMANDS = [
    (f"run {DUMP}", PODS),
    (f"size {DUMP}", PODS),
    (f"size {DUMP} {STRICT_TARGET}", PODS),
    (f"advise {DUMP}", PODS),
    (f"advise {DUMP} {STRICT_TARGET}", PODS),
    ("check az-failure -f pods-{}.json", PODS),
    ("check az-failure -f services-{}.jsonl", SERVICES),
    ("run az-failure --traffic web={}/s --replications 1 --set faults.0.zone=a", 2000),
]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the program to measure")
    parser.add_argument("--pairs", type=int, default=3, choices=range(1, 10), help="runs of each size (default: 3)")
    arguments = parser.parse_args()
    if not arguments.program.exists():
        parser.error(f"{arguments.program} does not exist")
    program = arguments.program.resolve()
    print("| Command | CPU s | At ten times the size | Ratio |")
    print("| --- | ---: | ---: | ---: |")
    with tempfile.TemporaryDirectory() as scratch:
        directory = Path(scratch)
        for factor in (1, 10):
            inputs.cluster_dump(directory / f"pods-{factor * PODS}.json", factor * PODS)
            inputs.service_traces(directory / f"services-{factor * SERVICES}.jsonl", factor * SERVICES)
        for template, size in COMMANDS:
            commands = (template.format(size), template.format(10 * size))
            pairs = [[measure(program, each, directory).cpu_s for each in commands] for _ in range(arguments.pairs)]
            small, large = (statistics.median(times) for times in zip(*pairs, strict=True))
            print(f"| `{commands[0]}` | {small:.2f} | {large:.1f} | {large / small:.1f} |", flush=True)


if __name__ == "__main__":
    main()
