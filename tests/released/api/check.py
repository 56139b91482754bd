#!/usr/bin/env python3
"""Fails if the public Rust API no longer offers all that a release offered, whatever the version number."""

import argparse
import gzip
import json
import os
import subprocess
import sys
from pathlib import Path

from listing import Api
from signatures import Json

HERE = Path(__file__).resolve().parent
RUSTDOC = HERE / "rustdoc"
# Old paths are hidden from the documentation, but programs still use them.
JSON_FLAGS = ["-Z", "unstable-options", "--output-format", "json", "--document-hidden-items"]


def document(source: Path) -> dict[str, Json]:
    """Runs rustdoc on the libraries of a workspace, and returns its JSON for each."""
    cargo = os.environ.get("CARGO", "cargo")
    metadata = json.loads(subprocess.check_output(["cargo", "metadata", "--no-deps", "--format-version=1"], cwd=source))
    targets = [target for package in metadata["packages"] for target in package["targets"] if "lib" in target["kind"]]
    files = [Path(metadata["target_directory"], "doc", target["name"] + ".json") for target in targets]
    for file in files:
        file.unlink(missing_ok=True)
    environment = {
        **os.environ,
        "RUSTDOC": str(RUSTDOC),
        "RUSTDOCFLAGS": " ".join(JSON_FLAGS),
    }
    subprocess.run([cargo, "doc", "--workspace", "--no-deps", "--lib"], cwd=source, env=environment, check=True)
    return {file.stem: json.loads(file.read_text(encoding="utf-8")) for file in files}


def subject(line: str) -> tuple[str, bool]:
    """The item that a line is about, and whether it is about one of its trait implementations."""
    item, fact = line.split(" ", 1)
    return item, fact.startswith("impl")


def breaks(released: set[str], crates: dict[str, Json]) -> list[str]:
    """Each released line that no longer holds, with the new lines about the same item."""
    current = Api(crates, released).lines()
    added = sorted(current - released)
    found = []
    for line in sorted(released - current):
        replacements = [new for new in added if subject(new) == subject(line)]
        found.append("\n".join([f"- {line}", *(f"+ {new}" for new in replacements)]))
    return found


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("listings", nargs="*", type=Path, help="released listings; by default all next to this script")
    parser.add_argument("--source", type=Path, default=HERE.parents[2], help="the workspace; by default this one")
    parser.add_argument("--write", type=Path, metavar="FILE.txt.gz", help="write the listing of a release instead")
    options = parser.parse_args()
    crates = document(options.source)
    if options.write:
        text = "".join(line + "\n" for line in sorted(Api(crates, set()).lines()))
        options.write.write_bytes(gzip.compress(text.encode(), mtime=0))
        return 0
    listings = options.listings or sorted(HERE.glob("*.txt.gz"))
    has_failed = not listings
    for listing in listings:
        released = set(gzip.decompress(listing.read_bytes()).decode().splitlines())
        found = breaks(released, crates)
        print(*found, f"{listing.name}: {len(found)} of {len(released)} facts of the API no longer hold", sep="\n")
        has_failed |= bool(found)
    return int(has_failed)


if __name__ == "__main__":
    sys.exit(main())
