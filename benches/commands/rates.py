"""Measures the studies at real request rates, with one tier of services and with three, on a cluster to match.

Each design is measured with fixed replicas and with an HPA. One more has a service of 1,200 replicas at a low rate.
Prints a Markdown table of CPU seconds and peak memory on one thread. Earlier builds take turns with the program, so a
change in the machine's speed affects all.
"""

import argparse
import itertools
import shlex
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

import inputs
from compare import SUCCESS, measure

RATES = (200, 2000, 20000)
TIERS = (1, 3)
DESIGNS = ("fixed", "hpa", "large")
LARGE_REPLICAS = 1200
STUDIES = {
    "run": "run zone-outage",
    "compare": "compare zone-outage --try two-zones --try karpenter",
    "size": "size",
    "headroom": "headroom",
    "availability": "availability",
}


def execute(program: Path, command: str, directory: Path, options: str) -> tuple[float, str, bytes]:
    """Returns the wall time in seconds, the standard error and the bytes of `result.json`."""
    with tempfile.TemporaryDirectory() as out:
        words = [str(program), *shlex.split(f"{command} {options}"), "--out", out]
        start = time.monotonic()
        done = subprocess.run(words, cwd=directory, capture_output=True, text=True, check=False)
        if done.returncode not in SUCCESS:
            raise SystemExit(f"{command} exited with {done.returncode}:\n{done.stderr}")
        return time.monotonic() - start, done.stderr, Path(out, "result.json").read_bytes()


def cpu_cells(arguments: argparse.Namespace, command: str, directory: Path) -> list[str]:
    earlier = [measure(program, command, directory) for program in arguments.against]
    own = measure(arguments.program, command, directory)
    ratios = [f"{own.cpu_s / it.cpu_s:.2f} of {it.cpu_s:.1f}" for it in earlier]
    return [f"{own.cpu_s:.1f}", f"{own.memory_mib:.0f}", *ratios]


def thread_cells(arguments: argparse.Namespace, command: str, directory: Path) -> list[str]:
    one, two = (execute(arguments.program, command, directory, f"--threads {count}") for count in (1, 2))
    if one[2] != two[2]:
        raise SystemExit(f"{command}: the result depends on the number of threads")
    return [f"{one[0]:.1f}", f"{two[0]:.1f}", f"{one[0] / two[0]:.2f}"]


def phase_cells(arguments: argparse.Namespace, command: str, directory: Path) -> list[str]:
    _, log, _ = execute(arguments.program, command, directory, "--stats")
    return ["<br>".join(line.removeprefix("phase").strip() for line in log.splitlines() if line.startswith("phase "))]


def designs(arguments: argparse.Namespace) -> Iterator[tuple[str, Callable[[Path], None]]]:
    """Yields the cells that describe each design, and a function that writes it."""
    for kind in arguments.design or DESIGNS:
        if kind == "large":
            yield f"{LARGE_REPLICAS} | 1 | 50", partial(inputs.large_service, replicas=LARGE_REPLICAS)
            continue
        for tiers, rate in itertools.product(arguments.tiers or TIERS, arguments.rate or RATES):
            yield f"{kind} | {tiers} | {rate}", partial(inputs.design, tiers=tiers, rate=rate, has_hpa=kind == "hpa")


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=lambda it: Path(it).resolve(), help="the program to measure")
    parser.add_argument("--study", action="append", choices=STUDIES, help="a study to run (default: all)")
    parser.add_argument("--rate", action="append", type=int, help=f"requests a second (default: {RATES})")
    parser.add_argument("--tiers", action="append", type=int, help=f"services in a row (default: {TIERS})")
    parser.add_argument("--design", action="append", choices=DESIGNS, help="a kind of design (default: all)")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument(
        "--against", action="append", default=[], type=lambda it: Path(it).resolve(), help="an earlier build"
    )
    mode.add_argument("--phases", action="store_true", help="count the runs and requests of each phase instead")
    mode.add_argument("--threads", action="store_true", help="compare the wall time on one and two threads instead")
    arguments = parser.parse_args()
    for path in (arguments.program, *arguments.against):
        if not path.is_file():
            parser.error(f"no such program: {path}")
    if any(count < 1 for count in (arguments.rate or []) + (arguments.tiers or [])):
        parser.error("--rate and --tiers: expected at least 1")
    return arguments


def main() -> None:
    arguments = parse_arguments()
    cells, headings = cpu_cells, ["CPU s", "Peak memory, MiB", *(f"Against {it.name}" for it in arguments.against)]
    if arguments.phases:
        cells, headings = phase_cells, ["Phases"]
    if arguments.threads:
        cells, headings = thread_cells, ["One thread, s", "Two threads, s", "Speedup"]
    headings = ["Study", "Replicas", "Tiers", "Requests a second", *headings]
    print(f"| {' | '.join(headings)} |\n|{' --- |' * len(headings)}")
    for study, (description, write) in itertools.product(arguments.study or STUDIES, list(designs(arguments))):
        with tempfile.TemporaryDirectory() as scratch:
            write(Path(scratch, "design.toml"))
            row = cells(arguments, f"{STUDIES[study]} -f design.toml", Path(scratch))
        print(f"| `{study}` | {description} | {' | '.join(row)} |", flush=True)


if __name__ == "__main__":
    main()
