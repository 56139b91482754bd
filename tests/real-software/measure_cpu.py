"""Runs cpu_cases.json with real processes on one core, and prints cpu_measured.json. It takes seven minutes.

A nice value sets the same weight in Linux's scheduler that a cgroup's cpu.weight does: 1024 at 0, 526 at 3 and 272 at 6.
Only ratios matter, so on a busy machine start it with `nice -n -20`. A process without a rate is a busy loop.
"""

import asyncio
import json
import os
import random
import socket
import subprocess
import sys
import time
from pathlib import Path
from typing import TypedDict

from load import Figures, send

HERE = Path(__file__).parent
SECONDS = 60


class Process(TypedDict):
    nice: int
    rate: int | None


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return int(listener.getsockname()[1])


def start(process: Process, port: int, core: int) -> subprocess.Popen[bytes]:
    program = [str(HERE / "cpu_server.py"), str(port)] if process["rate"] else ["-c", "while True: pass"]
    return subprocess.Popen(["taskset", "-c", str(core), "nice", "-n", str(process["nice"]), sys.executable, *program])


async def run(servers: list[tuple[int, int]]) -> list[Figures]:
    draws = random.Random(1)
    # Poisson arrivals, given their number.
    times = [sorted(draws.uniform(0, SECONDS) for _ in range(SECONDS * rate)) for _, rate in servers]
    return await asyncio.gather(*(send(port, own, SECONDS, 30) for (port, _), own in zip(servers, times, strict=True)))


def measure(processes: list[Process], core: int) -> list[Figures]:
    ports = [(process, free_port()) for process in processes]
    running = [start(process, port, core) for process, port in ports]
    try:
        time.sleep(2)
        return asyncio.run(run([(port, process["rate"]) for process, port in ports if process["rate"]]))
    finally:
        for child in running:
            child.kill()
            child.wait()


if __name__ == "__main__":
    shared_core, *other_cores = sorted(os.sched_getaffinity(0))
    os.sched_setaffinity(0, other_cores)
    cases = json.loads((HERE / "cpu_cases.json").read_text())
    print(json.dumps({case["name"]: measure(case["processes"], shared_core) for case in cases}, indent=2))
