"""Compares two builds of ekssim on a family of ten clusters, each with its own size and random seed.

A single cluster says little, because the number of runs depends on how close the cluster is to its objectives. The
builds take turns on a terminal. Prints each pair to stderr, and then a Markdown table. Needs Linux.
"""

import argparse
import contextlib
import fcntl
import os
import pty
import re
import struct
import subprocess
import sys
import tempfile
import termios
from dataclasses import dataclass
from pathlib import Path

import inputs
from compare import SUCCESS

DEPLOYMENTS = (60, 90, 120, 150, 180, 220, 260, 300, 350, 400)
COMMANDS = {
    "run": "run az-failure",
    "audit": "audit --no-fixes --replications 6",
    "size": "size az-failure",
    "advise": "advise az-failure",
}
TERMINAL_ROWS_AND_COLUMNS = (50, 120)
HEADLINE = re.compile(rb"(?:MET|MISSED|OPEN)  [^\r\n]*(?=[\r\n])")


@dataclass(frozen=True)
class Measurement:
    cpu_s: float
    cpu_s_until_verdict: float
    memory_mib: float
    headline: str


Pair = tuple[Measurement, Measurement]


def cpu_s_so_far(pid: int) -> float:
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def measure(program: Path, command: str, cluster: Path) -> Measurement:
    """Runs a command on one thread and on a terminal, and notes when its verdict first appears there."""
    reader, terminal = pty.openpty()
    fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("HHHH", *TERMINAL_ROWS_AND_COLUMNS, 0, 0))
    words = [str(program), *COMMANDS[command].split(), "-f", str(cluster), "--threads", "1", "--color", "never"]
    with tempfile.TemporaryDirectory() as directory:
        environment = {**os.environ, "TERM": "xterm"}
        process = subprocess.Popen(words, cwd=directory, stdout=terminal, stderr=terminal, env=environment)
        os.close(terminal)
        screen, until_verdict = b"", None
        # Reading fails once the program has closed the terminal.
        with contextlib.suppress(OSError):
            while chunk := os.read(reader, 65536):
                screen += chunk
                if until_verdict is None and HEADLINE.search(screen):
                    until_verdict = cpu_s_so_far(process.pid)
        os.close(reader)
        _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode not in SUCCESS:
        sys.exit(f"{' '.join(words)} exited with {process.returncode}:\n{screen[-2000:].decode(errors='replace')}")
    cpu_s = usage.ru_utime + usage.ru_stime
    headlines = HEADLINE.findall(screen)
    headline = headlines[-1].decode(errors="replace").strip() if headlines else ""
    return Measurement(cpu_s, cpu_s if until_verdict is None else until_verdict, usage.ru_maxrss / 1024, headline)


def table_row(name: str, times: list[tuple[float, float]], pairs: list[Pair]) -> str:
    old, new = (sum(side) for side in zip(*times, strict=True))
    worst = max(new_s / old_s for old_s, new_s in times)
    memory = max(after.memory_mib / before.memory_mib for before, after in pairs)
    return f"| {name} | {old:.0f} | {new:.0f} | {new / old:.2f} | {worst:.2f} | {memory:.2f} |"


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=Path, help="the program to compare with")
    parser.add_argument("new", type=Path, help="the program to measure")
    parser.add_argument("--only", action="append", choices=COMMANDS, help="a command to run (default: all)")
    parser.add_argument(
        "--deployments", action="append", type=int, choices=DEPLOYMENTS, help="a cluster to run (default: all)"
    )
    arguments = parser.parse_args()
    for path in (arguments.old, arguments.new):
        if not path.exists():
            parser.error(f"{path} does not exist")
    return arguments


def main() -> None:
    arguments = parse_arguments()
    programs = (arguments.old.resolve(), arguments.new.resolve())
    print("| Command | Old, CPU s | New, CPU s | Ratio of the sums | Worst cluster | Worst ratio of peak memory |")
    print("| --- | ---: | ---: | ---: | ---: | ---: |")
    with tempfile.TemporaryDirectory() as scratch:
        clusters = []
        for seed, deployments in enumerate(DEPLOYMENTS, start=1):
            if deployments in (arguments.deployments or DEPLOYMENTS):
                clusters.append(Path(scratch) / f"p{deployments}")
                inputs.production_cluster(clusters[-1], deployments, seed)
        for command in arguments.only or COMMANDS:
            pairs: list[Pair] = []
            for cluster in clusters:
                old, new = (measure(program, command, cluster) for program in programs)
                print(f"{command} {cluster.name}\n  old: {old}\n  new: {new}", file=sys.stderr, flush=True)
                pairs.append((old, new))
            print(table_row(f"`{COMMANDS[command]}`", [(old.cpu_s, new.cpu_s) for old, new in pairs], pairs))
            if command == "run":
                times = [(old.cpu_s_until_verdict, new.cpu_s_until_verdict) for old, new in pairs]
                print(table_row("the same, until the verdict", times, pairs))
            sys.stdout.flush()


if __name__ == "__main__":
    main()
