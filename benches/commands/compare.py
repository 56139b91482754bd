"""Compares the CPU time and peak memory of whole commands between two builds of ekssim.

The builds take turns, so a change in the machine's speed affects both. Prints a Markdown table of medians.
"""

import argparse
import os
import shlex
import statistics
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

import inputs

REPOSITORY = Path(__file__).resolve().parents[2]
# Exit code 99 is a result too: an objective is missed.
SUCCESS = (0, 99)

AUTOSCALERS = ("karpenter", "cluster-autoscaler")
SPREAD_NODES = (100, 1000)
FULL_NODES = (200, 5000)

COMMANDS = (
    {
        "run": "run az-failure",
        "run-p400": "run az-failure -f p400",
        "size": "size az-failure -f p120",
        "advise": "advise az-failure -f p120",
        "benchmark": "benchmark examples/cluster.yaml karpenter",
        "suite-1": "benchmark",
        "suite-2": "benchmark --suite 2",
        "suite-3": "benchmark --suite 3",
        "suite-4": "benchmark --suite 4",
        "headroom-p400": "headroom -f p400",
        "availability": "availability -f examples/cluster.yaml",
        "traffic": "run az-failure -f examples/cluster.yaml -f online-boutique --traffic frontend=200/s",
        "busy-hour": "run benches/busy-hour.toml --replications 1",
        "thresholds": "run benches/thresholds.toml --replications 1",
        "pod-trace": "run benches/pod-trace.toml --pods pods.csv --replications 1",
    }
    | {
        f"spread-{autoscaler}-{nodes}": f"run spread-{autoscaler}-{nodes}.toml"
        for autoscaler in AUTOSCALERS
        for nodes in SPREAD_NODES
    }
    | {f"headroom-{it}-{nodes}": f"headroom -f full-{it}-{nodes}.toml" for it in AUTOSCALERS for nodes in FULL_NODES}
)


@dataclass(frozen=True)
class Cost:
    cpu_s: float
    memory_mib: float


def measure(program: Path, command: str, directory: Path) -> Cost:
    """Runs a command on one thread, and returns what the operating system accounts for it."""
    with tempfile.TemporaryDirectory() as scratch:
        return measure_into(program, command, directory, Path(scratch) / "result")


def measure_into(program: Path, command: str, directory: Path, out: Path) -> Cost:
    """Like `measure`, but keeps the command's files in `out`."""
    with tempfile.TemporaryFile("w+") as errors:
        options = [] if command.startswith("check ") else ["--threads", "1", "--out", str(out)]
        words = [str(program), *shlex.split(command), *options]
        process = subprocess.Popen(words, cwd=directory, stdout=subprocess.DEVNULL, stderr=errors)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        if process.returncode not in SUCCESS:
            errors.seek(0)
            sys.exit(f"{program} {command} exited with {process.returncode}:\n{errors.read()}")
    # macOS counts bytes, Linux KiB.
    units_per_mib = 1024**2 if sys.platform == "darwin" else 1024
    return Cost(usage.ru_utime + usage.ru_stime, usage.ru_maxrss / units_per_mib)


def table_row(command: str, pairs: list[tuple[Cost, Cost]]) -> str:
    ratios = [new.cpu_s / old.cpu_s for old, new in pairs]
    cells = [
        f"`{command}`",
        f"{statistics.median(old.cpu_s for old, _ in pairs):.1f}",
        f"{statistics.median(new.cpu_s for _, new in pairs):.1f}",
        f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})",
        f"{statistics.median(new.memory_mib for _, new in pairs):.0f}",
        f"{statistics.median(new.memory_mib / old.memory_mib for old, new in pairs):.2f}",
    ]
    return f"| {' | '.join(cells)} |"


def write_inputs(directory: Path, boutique: Path | None) -> None:
    inputs.production_cluster(directory / "p120", 120)
    inputs.production_cluster(directory / "p400", 400)
    inputs.pod_trace(directory / "pods.csv", 100_000)
    for autoscaler in AUTOSCALERS:
        for nodes in SPREAD_NODES:
            inputs.zone_spread(directory / f"spread-{autoscaler}-{nodes}.toml", autoscaler, nodes, 10)
        for nodes in FULL_NODES:
            inputs.full_cluster(directory / f"full-{autoscaler}-{nodes}.toml", autoscaler, nodes)
    if boutique:
        (directory / "online-boutique").symlink_to(boutique.resolve())
    for name in ("benches", "examples"):
        (directory / name).symlink_to(REPOSITORY / name)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=Path, help="the program to compare with")
    parser.add_argument("new", type=Path, help="the program to measure")
    parser.add_argument("--only", action="append", choices=COMMANDS, help="a command to run (default: all)")
    parser.add_argument("--pairs", type=int, default=3, help="runs of each build (default: 3)")
    parser.add_argument("--boutique", type=Path, help="the manifests of Online Boutique, for the command with traffic")
    arguments = parser.parse_args()
    if arguments.pairs < 1:
        parser.error(f"--pairs: expected at least 1, found {arguments.pairs}")
    for path in (arguments.old, arguments.new, arguments.boutique):
        if path and not path.exists():
            parser.error(f"{path} does not exist")
    if "traffic" in (arguments.only or []) and not arguments.boutique:
        parser.error("--only traffic needs --boutique")
    return arguments


def main() -> None:
    arguments = parse_arguments()
    old, new = arguments.old.resolve(), arguments.new.resolve()
    print("| Command | Old, CPU s | New, CPU s | Ratio (range) | Peak memory, MiB | Ratio |")
    print("| --- | ---: | ---: | ---: | ---: | ---: |")
    with tempfile.TemporaryDirectory() as scratch:
        directory = Path(scratch)
        write_inputs(directory, arguments.boutique)
        for name in arguments.only or [name for name in COMMANDS if name != "traffic" or arguments.boutique]:
            command = COMMANDS[name]
            pairs = [
                (measure(old, command, directory), measure(new, command, directory)) for _ in range(arguments.pairs)
            ]
            print(table_row(command, pairs), flush=True)


if __name__ == "__main__":
    main()
