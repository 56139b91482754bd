"""Installs the archive and the wheel as docs/guides/install.md says, and runs the first commands with each.

Usage: packages.py DIR, where DIR holds the output of .ci/release.py.
"""

import json
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

SHOP = Path(__file__).resolve().parents[2] / "examples/shop"
INVALID_INPUT = 2
MISSED = 99
LICENSES = ["LICENSE-APACHE", "LICENSE-MIT", "LICENSE-RUST.html", "LICENSE-THIRD-PARTY"]
# A service and its downtime in seconds.
Finding = tuple[str, float]


def verify_checksum(package: Path) -> None:
    tool = ["sha256sum"] if shutil.which("sha256sum") else ["shasum", "-a", "256"]
    subprocess.run([*tool, "-c", f"{package.name}.sha256"], cwd=package.parent, check=True)


def check_licenses(folder: Path) -> None:
    assert sorted(path.name for path in folder.glob("LICENSE-*")) == LICENSES
    lines = (folder / "LICENSE-THIRD-PARTY").read_text("utf-8").splitlines()
    first_words = {line.split(" ")[0] for line in lines}
    # A direct and an indirect dependency, one without a license file of its own, and the font.
    assert {"clap", "untrusted", "mimalloc", "DejaVu"} <= first_words
    assert not {"criterion", "sim-eks"} & first_words, "a test library or our own crate is listed"


def run_in_empty_folder(program: Path) -> None:
    with tempfile.TemporaryDirectory() as empty:
        comparison = "compare zone-outage design.toml --try two-zones --replications 2 --out compared --quiet"
        for command in ["init --replicas 12", "run zone-outage --quiet", comparison]:
            subprocess.run([program, *command.split()], cwd=empty, env={}, stdout=subprocess.DEVNULL, check=True)
        for out in ["ekssim-out/zone-outage-1", "compared"]:
            assert json.loads(Path(empty, out, "result.json").read_bytes())["verdict"] == "met", out


def audit_in_empty_folder(program: Path, shop: Path) -> list[Finding]:
    with tempfile.TemporaryDirectory() as empty:
        bare = subprocess.run([program, "audit", "."], cwd=empty, env={}, capture_output=True, text=True, check=False)
        assert bare.returncode == INVALID_INPUT and "no manifests" in bare.stderr, bare.stderr
        command = [str(program), "audit", str(shop), "--no-fixes", "--quiet"]
        code = subprocess.run(command, cwd=empty, env={}, stdout=subprocess.DEVNULL, check=False).returncode
        assert code == MISSED, f"{program} exited with {code}"
        [out] = Path(empty, "ekssim-out").iterdir()
        assert (out / "report.html").stat().st_size > 0
        findings = json.loads((out / "result.json").read_bytes())["audit"]["findings"]
    return [(finding["service"], finding["downtime_s"]) for finding in findings]


def check_archive(archive: Path, scratch: Path) -> list[Finding]:
    verify_checksum(archive)
    subprocess.run(["tar", "xzf", archive], cwd=scratch, check=True)
    folder = scratch / archive.name.removesuffix(".tar.gz")
    check_licenses(folder)
    for name in ["ekssim.bash", "_ekssim", "ekssim.fish"]:
        assert "audit" in (folder / "completions" / name).read_text("utf-8"), name
    run_in_empty_folder(folder / "ekssim")
    return audit_in_empty_folder(folder / "ekssim", folder / "examples/shop")


def check_wheel(wheel: Path, scratch: Path) -> list[Finding]:
    verify_checksum(wheel)
    venv = scratch / "venv"
    subprocess.run([sys.executable, "-m", "venv", venv], check=True)
    subprocess.run([venv / "bin/pip", "install", "--quiet", "--no-index", wheel], check=True)
    [licenses] = venv.glob("lib/*/site-packages/ekssim-*.dist-info/licenses")
    check_licenses(licenses)
    run_in_empty_folder(venv / "bin/ekssim")
    return audit_in_empty_folder(venv / "bin/ekssim", SHOP)


def main() -> None:
    packages = Path(sys.argv[1]).resolve()
    [archive], [wheel] = packages.glob("*.tar.gz"), packages.glob("*.whl")
    with tempfile.TemporaryDirectory() as scratch:
        findings = check_archive(archive, Path(scratch))
        assert "shop/payments" in dict(findings), findings
        assert check_wheel(wheel, Path(scratch)) == findings
    print("The archive and the wheel give the same findings.")


if __name__ == "__main__":
    main()
