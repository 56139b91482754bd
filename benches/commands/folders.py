"""Measures what the files of other tools cost `check DIR`: CPU time for many of them, and memory for a large one.

The small and the large directory take turns. Prints a Markdown table of medians, and exits with 1 if a limit is exceeded.
"""

import argparse
import json
import statistics
import sys
import tempfile
from pathlib import Path

import inputs
from compare import measure

FILE_COUNTS = (2_000, 20_000)
FILES_PER_DIRECTORY = 20
CPU_RATIO_MAX = 12
LARGE_FILE_MB = 100
MEMORY_MB_MAX = 100
# The text of each kind of file, with N for its number.
UNRELATED_FILES = {
    "tf": 'resource "aws_s3_bucket" "bucket_N" {\n  bucket = "shop-N"\n}\n',
    "json": '{"name": "fixture-N", "items": [{"kind": "product", "metadata": {"id": N}}]}\n',
    "yaml": "apiVersion: 1\ndatasources:\n  - {name: source-N, type: prometheus}\n",
    "go": "package shop\n\nconst limitN = N\n",
    "ts": "export const limit = N;\n",
}


def write_repository(directory: Path, file_count: int) -> None:
    inputs.production_cluster(directory, 3)
    kinds = list(UNRELATED_FILES.items())
    for number in range(file_count):
        extension, text = kinds[number % len(kinds)]
        package = number // FILES_PER_DIRECTORY
        path = directory / f"src/team-{package % 10}/package-{package}/file-{number}.{extension}"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text.replace("N", str(number)))


def write_large_json(path: Path) -> None:
    """Writes in pieces, because the peak memory of a child process starts at that of its parent."""
    piece = (json.dumps({"id": 1, "kind": "product", "metadata": {"name": "socks", "price": 4.5}}) + ",") * 1_000
    with path.open("w") as file:
        file.write('{"items": [')
        file.writelines(piece for _ in range(LARGE_FILE_MB * 10**6 // len(piece) + 1))
        file.write("{}]}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the program to measure")
    parser.add_argument("--pairs", type=int, default=5, choices=range(1, 10), help="runs of each size (default: 5)")
    arguments = parser.parse_args()
    if not arguments.program.exists():
        parser.error(f"{arguments.program} does not exist")
    program = arguments.program.resolve()
    with tempfile.TemporaryDirectory() as scratch:
        directory = Path(scratch)
        for count in (0, *FILE_COUNTS):
            write_repository(directory / f"files-{count}", count)
        commands = [f"check files-{count}" for count in FILE_COUNTS]
        pairs = [[measure(program, each, directory).cpu_s for each in commands] for _ in range(arguments.pairs)]
        small, large = (statistics.median(times) for times in zip(*pairs, strict=True))
        print("| `check DIR` | Measured | Limit |\n| --- | ---: | ---: |")
        print(f"| CPU s with {FILE_COUNTS[0]:,} unrelated files | {small:.2f} | |")
        print(f"| CPU s with {FILE_COUNTS[1]:,} | {large:.2f} | |")
        print(f"| Ratio | {large / small:.1f} | {CPU_RATIO_MAX} |", flush=True)
        write_large_json(directory / "files-0/products.json")
        memory_mb = measure(program, "check files-0", directory).memory_mib * 2**20 / 10**6
        print(f"| Peak memory in MB with a JSON file of {LARGE_FILE_MB} MB | {memory_mb:.0f} | {MEMORY_MB_MAX} |")
    return int(large / small > CPU_RATIO_MAX or memory_mb >= MEMORY_MB_MAX)


if __name__ == "__main__":
    sys.exit(main())
