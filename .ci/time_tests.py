#!/usr/bin/env python3
"""Cargo's runner for tests in `.ci/run`. It gives each test a process, to learn its CPU time with that of its commands.

Usage: time_tests.py TIMES BINARY [ARGUMENT...]

It appends a line "SECONDS NAME" for each test to the file TIMES. The arguments are those of a test binary.
"""

import os
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

IGNORED = "--ignored"
INCLUDE_IGNORED = "--include-ignored"


def list_tests(binary: str, arguments: list[str]) -> list[str]:
    listing = subprocess.check_output([binary, "--list", "--format=terse", *arguments], text=True)
    return [line.removesuffix(": test") for line in listing.splitlines() if line.endswith(": test")]


def run_test(command: list[str]) -> tuple[float, str | None]:
    """Returns the CPU seconds of a test, and its output if it fails."""
    with tempfile.TemporaryFile("w+", errors="replace") as log:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        log.seek(0)
        output = log.read()
    has_passed = process.returncode == 0 and "test result: ok. 1 passed" in output
    return usage.ru_utime + usage.ru_stime, None if has_passed else output


def main(times: Path, binary: str, arguments: list[str]) -> int:
    # Documentation tests are built in a temporary directory, and need not be test binaries.
    if "rustdoctest" in binary:
        return subprocess.call([binary, *arguments])
    selection = [word for word in arguments if word in (IGNORED, INCLUDE_IGNORED)]
    skipped = set() if selection else set(list_tests(binary, [IGNORED]))
    names = [name for name in list_tests(binary, arguments) if name not in skipped]
    target = f"{Path.cwd().parent.name}/{Path.cwd().name} {Path(binary).name.rpartition('-')[0]}"
    failed = 0
    with ThreadPoolExecutor(os.cpu_count()) as pool, times.open("a", buffering=1) as file:
        results = pool.map(run_test, ([binary, "--exact", name, *selection] for name in names))
        for name, (seconds, output) in zip(names, results):
            file.write(f"{seconds:.2f} {name} ({target})\n")
            if output is not None:
                failed += 1
                indented = "".join(f"    {line}\n" for line in output.splitlines())
                print(f"test {name} ... FAILED\n{indented}", flush=True)
    print(f"test result: {'FAILED' if failed else 'ok'}. {len(names) - failed} passed; {failed} failed")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]), sys.argv[2], sys.argv[3:]))
