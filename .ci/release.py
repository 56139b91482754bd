#!/usr/bin/env python3
"""Builds the archive and the wheel of ekssim for this machine, each with a SHA-256 checksum.

Needs a Rust toolchain from rustup, `strip`, and on Linux `objdump`. The wheel is written here, and not by maturin, so
that it holds the same program as the archive and nothing is compiled twice.
"""

import argparse
import base64
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import zipfile
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
COMPLETIONS = {"bash": "ekssim.bash", "zsh": "_ekssim", "fish": "ekssim.fish"}
LICENSE_NAME = re.compile(r"^\.?(un)?licen[cs]e|^copying|^copyright|^notice", re.IGNORECASE)
# The crate has no license file. Its source refers to that of the C library, which the other crate holds.
LICENSE_IN_OTHER_CRATE = {"mimalloc": "libmimalloc-sys"}
# These crates have no license file. Their manifest gives the MIT license, and this author.
MIT_WITHOUT_FILE = {"pratt": "Klas Segeljakt"}
# The first version for Apple silicon.
OLDEST_MACOS = 11


@dataclass(frozen=True)
class Crate:
    """A package of Cargo.lock. `is_ours` holds for the members of the workspace."""

    name: str
    version: str
    license: str
    description: str
    directory: Path
    is_ours: bool


def output_of(*command: str | Path) -> str:
    return subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.PIPE, encoding="utf-8").stdout


def host_target() -> str:
    return output_of("rustc", "-vV").split("host: ")[1].split()[0]


def compile_program() -> Path:
    """Builds the program with link-time optimization, and returns its path."""
    os.environ["MACOSX_DEPLOYMENT_TARGET"] = f"{OLDEST_MACOS}.0"
    options = ["--locked", "--profile=dist", "--bin=ekssim", "--message-format=json-render-diagnostics"]
    messages = map(json.loads, output_of("cargo", "build", *options).splitlines())
    return next(Path(message["executable"]) for message in messages if message.get("executable"))


def linked_crates(target: str) -> list[Crate]:
    """Returns the crates whose code is in the program."""
    # `cargo metadata` alone would add the crates that only the features of the tests need.
    tree = output_of("cargo", "tree", "--locked", "--package=ekssim", "--edges=normal,no-proc-macro", "--prefix=none")
    linked = set(re.findall(r"^(\S+) v(\S+)", tree, re.MULTILINE))
    metadata = json.loads(output_of("cargo", "metadata", "--locked", "--format-version=1", "--filter-platform", target))
    packages = {(package["name"], package["version"]): package for package in metadata["packages"]}
    crates = []
    for name, version in sorted(linked):
        package = packages[name, version]
        crate = Crate(
            name=name,
            version=version,
            license=package["license"] or "see its files",
            description=package["description"] or "",
            directory=Path(package["manifest_path"]).parent,
            is_ours=package["source"] is None,
        )
        crates.append(crate)
    return crates


def license_files(crate: Crate) -> list[Path]:
    """Returns the licenses and notices of a crate, including those of the code that it vendors."""
    files = []
    for path in sorted(crate.directory.rglob("*")):
        if path.is_file() and any(LICENSE_NAME.match(part) for part in path.relative_to(crate.directory).parts):
            files.append(path)
    return files


def third_party_licenses(crates: list[Crate]) -> str:
    """Returns the license texts of the chart font and of `crates`. A text that several crates share appears once."""
    holders = {(ROOT / "reports/font/LICENSE").read_text("utf-8").strip(): ["DejaVu Sans, the font of the charts"]}
    by_name = {crate.name: crate for crate in crates}
    for crate in crates:
        files = license_files(crate) or license_files(by_name[LICENSE_IN_OTHER_CRATE.get(crate.name, crate.name)])
        if not files and crate.license == "MIT" and crate.name in MIT_WITHOUT_FILE:
            ours = (ROOT / "LICENSE-MIT").read_text("utf-8").strip()
            terms = ours[ours.index("Permission is hereby granted") :]
            holders.setdefault(terms, []).append(
                f"{crate.name} {crate.version} (MIT), by {MIT_WITHOUT_FILE[crate.name]}"
            )
        elif not files:
            sys.exit(f"error: {crate.name} {crate.version} has no license file; see LICENSE_IN_OTHER_CRATE")
        for file in files:
            text = file.read_text("utf-8", errors="replace").strip()
            holders.setdefault(text, []).append(f"{crate.name} {crate.version} ({crate.license}): {file.name}")
    sections = ["ekssim contains the following work of others. LICENSE-RUST.html covers Rust's standard library."]
    for text, names in holders.items():
        sections.append("\n".join(["=" * 80, *names, "-" * 80, text]))
    return "\n\n".join(sections) + "\n"


def write_licenses(folder: Path, crates: list[Crate]) -> None:
    for name in ["LICENSE-APACHE", "LICENSE-MIT"]:
        shutil.copyfile(ROOT / name, folder / name)
    third_party = [crate for crate in crates if not crate.is_ours]
    (folder / "LICENSE-THIRD-PARTY").write_text(third_party_licenses(third_party), "utf-8")
    sysroot = Path(output_of("rustc", "--print=sysroot").strip())
    shutil.copyfile(sysroot / "share/doc/rust/COPYRIGHT-library.html", folder / "LICENSE-RUST.html")


def write_contents(folder: Path, program: Path, crates: list[Crate]) -> None:
    """Fills `folder` with the files of the archive."""
    (folder / "completions").mkdir(parents=True)
    output_of("strip", "-o", folder / "ekssim", program)
    for shell, name in COMPLETIONS.items():
        (folder / "completions" / name).write_text(output_of(folder / "ekssim", "completions", shell), "utf-8")
    write_licenses(folder, crates)
    # The commands of the README and the guides read these examples.
    for name in ["README.md", "CHANGELOG.md"]:
        shutil.copyfile(ROOT / name, folder / name)
    for name in ["examples/shop", "examples/three-tier"]:
        shutil.copytree(ROOT / name, folder / name, ignore=shutil.ignore_patterns("ekssim-out"))


def without_local_owner(entry: tarfile.TarInfo) -> tarfile.TarInfo:
    entry.uid = entry.gid = 0
    entry.uname = entry.gname = ""
    entry.mode = 0o755 if entry.mode & 0o100 else 0o644
    return entry


def write_archive(out: Path, folder: Path) -> Path:
    path = out / f"{folder.name}.tar.gz"
    with tarfile.open(path, "w:gz", compresslevel=6) as archive:
        archive.add(folder, folder.name, filter=without_local_owner)
    return path


def wheel_platform(program: Path, target: str) -> str:
    """Returns the platform tag, which keeps pip from installing the wheel where the program cannot start."""
    architecture = target.split("-")[0]
    if target.endswith("-apple-darwin"):
        return f"macosx_{OLDEST_MACOS}_0_{architecture.replace('aarch64', 'arm64')}"
    glibc = max(int(minor) for minor in re.findall(r"GLIBC_2\.(\d+)", output_of("objdump", "-p", program)))
    return f"manylinux_2_{glibc}_{architecture}"


def wheel_metadata(ekssim: Crate, licenses: list[Path]) -> str:
    fields = [
        "Metadata-Version: 2.4",
        f"Name: {ekssim.name}",
        f"Version: {ekssim.version}",
        f"Summary: {ekssim.description}",
        f"License-Expression: {ekssim.license}",
        *(f"License-File: {path.name}" for path in licenses),
        "Description-Content-Type: text/markdown",
    ]
    return "\n".join(fields) + "\n\n" + (ROOT / "README.md").read_text("utf-8")


def wheel_record(files: dict[str, bytes], own_name: str) -> str:
    lines = []
    for name, data in files.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(data).digest()).decode().rstrip("=")
        lines.append(f"{name},sha256={digest},{len(data)}\n")
    return "".join(lines) + f"{own_name},,\n"


def write_wheel(out: Path, folder: Path, ekssim: Crate, target: str) -> Path:
    """Follows https://packaging.python.org/en/latest/specifications/binary-distribution-format/."""
    stem = f"ekssim-{ekssim.version}"
    tag = f"py3-none-{wheel_platform(folder / 'ekssim', target)}"
    script, info = f"{stem}.data/scripts/ekssim", f"{stem}.dist-info"
    licenses = sorted(folder.glob("LICENSE-*"))
    files = {
        script: (folder / "ekssim").read_bytes(),
        f"{info}/METADATA": wheel_metadata(ekssim, licenses).encode(),
        f"{info}/WHEEL": f"Wheel-Version: 1.0\nGenerator: ekssim\nRoot-Is-Purelib: false\nTag: {tag}\n".encode(),
        **{f"{info}/licenses/{path.name}": path.read_bytes() for path in licenses},
    }
    files[f"{info}/RECORD"] = wheel_record(files, f"{info}/RECORD").encode()
    path = out / f"{stem}-{tag}.whl"
    with zipfile.ZipFile(path, "w") as wheel:
        for name, data in files.items():
            entry = zipfile.ZipInfo(name)
            entry.external_attr = (0o100755 if name == script else 0o100644) << 16
            wheel.writestr(entry, data, zipfile.ZIP_DEFLATED)
    return path


def write_checksum(path: Path) -> None:
    digest = hashlib.sha256(path.read_bytes()).hexdigest()
    path.with_name(f"{path.name}.sha256").write_text(f"{digest}  {path.name}\n", "utf-8")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", type=Path, help="package this build of the checkout instead of compiling it")
    parser.add_argument("--out", type=Path, default=ROOT / "target/packages", help="default: target/packages")
    parser.add_argument("--tag", help="fail unless this Git tag is `v` and the version of Cargo.toml")
    arguments = parser.parse_args()

    target = host_target()
    if not target.endswith(("-linux-gnu", "-apple-darwin")):
        sys.exit(f"error: only Linux with glibc and macOS are supported, not {target}")
    crates = linked_crates(target)
    ekssim = next(crate for crate in crates if crate.name == "ekssim")
    if arguments.tag and arguments.tag != f"v{ekssim.version}":
        sys.exit(f"error: the tag is {arguments.tag}, but Cargo.toml has version {ekssim.version}")
    program = arguments.program.resolve() if arguments.program else compile_program()
    if output_of(program, "--version").partition("+")[0].split() != ["ekssim", ekssim.version]:
        sys.exit(f"error: {program} is not ekssim {ekssim.version}")

    arguments.out.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch) / f"ekssim-{ekssim.version}-{target}"
        write_contents(folder, program, crates)
        for path in [write_archive(arguments.out, folder), write_wheel(arguments.out, folder, ekssim, target)]:
            write_checksum(path)
            print(path)


if __name__ == "__main__":
    try:
        main()
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"error: {error}")
