"""Validates the output of every study, and of `import`, against the schemas that the program publishes."""

import json
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import jsonschema  # type: ignore[import-untyped]
import tomli  # type: ignore[import-not-found]

STUDIES = [
    "run zone-outage.toml . --sensitivity off",
    "audit .",
    "advise zone-outage.toml .",
    "compare zone-outage.toml . --try network.nat=HighlyAvailable",
    "sweep zone-outage.toml . nodes=6,9",
    "size . --nodes 9..10",
    "headroom .",
    "availability .",
    "benchmark three-zones",
    "calibrate zone-outage.toml workload.recovery=8m -f cluster.yaml -f manifests",
    "diff manifests changed -f cluster.yaml --scenario zone-outage",
]
WITHOUT_REQUESTS = "apiVersion: v1\nkind: Pod\nmetadata: {name: x}\nspec: {containers: [{name: x, image: x}]}\n"


def main(program: Path, shop: Path) -> int:
    def output(command: str) -> str:
        done = subprocess.run([program, *command.split()], cwd=shop, capture_output=True, text=True, check=False)
        if done.returncode not in (0, 99):
            sys.exit(f"{command}: {done.stderr}")
        return done.stdout

    def errors(kind: str, command: str, value: object) -> list[str]:
        schema = json.loads(output(f"schema {kind}"))
        validator = jsonschema.validators.validator_for(schema)(schema)
        return [f"{command}: {it.json_path}: {it.message[:200]}" for it in validator.iter_errors(value)]

    shutil.copytree(Path(__file__).parents[2] / "examples/shop", shop)
    problems = []
    for command in STUDIES:
        if command.startswith("diff"):
            shutil.copytree(shop / "manifests", shop / "changed")
            (shop / "changed/pod.yaml").write_text(WITHOUT_REQUESTS)
        out = shop.parent / command.split()[0]
        runs = "--set replications=2" if out.name == "headroom" else "--replications 2"
        output(f"{command} {runs} --out ../{out.name}")
        problems += errors("result", command, json.loads((out / "result.json").read_text()))
    problems += errors("scenario", "import", tomli.loads(output("import -f cluster.yaml -f changed")))
    print(*problems, f"{len(STUDIES) + 1} outputs, {len(problems)} problems", sep="\n")
    return int(bool(problems))


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        sys.exit(main(Path(sys.argv[1]).resolve(), Path(scratch) / "shop"))
