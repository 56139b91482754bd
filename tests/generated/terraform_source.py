"""Checks that Terraform source gives the cluster of its recorded plan (rule 13), and that an unknown variable never turns
MISSED into MET, or MET into MISSED.

A seed takes one of the configurations in `tests/terraform`, draws a workload, and makes each variable unknown in turn.
"""

import json
import random
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import cases

RECORDINGS = Path(__file__).resolve().parents[1] / "terraform"
KINDS = ["managed", "modules", "self-managed", "fargate", "auto-mode", "layered"]
AUDIT = "audit --no-fixes --replications 2 --threads 1 --quiet --format json"


def call(program: Path, directory: Path, command: str) -> str:
    done = subprocess.run([program, *command.split()], cwd=directory, capture_output=True, text=True, check=False)
    if done.returncode not in (0, 99):
        sys.exit(f"{command}: {done.stderr}")
    return done.stdout


def workload(draw: random.Random) -> str:
    labels = {"app": "web"}
    container = {"name": "web", "image": "111122223333.dkr.ecr.us-east-1.amazonaws.com/web:1"}
    resources = {"resources": {"requests": {"cpu": draw.choice(["100m", "1", "3"])}}}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [container | resources]}}
    specs = {
        ("apps/v1", "Deployment"): {
            "replicas": draw.choice([1, 3, 4]),
            "selector": {"matchLabels": labels},
            "template": template,
        },
        ("v1", "Service"): {"selector": labels, "ports": [{"port": 80}]},
    }
    objects = [
        {"apiVersion": version, "kind": kind, "metadata": {"name": "web"}, "spec": spec}
        for (version, kind), spec in specs.items()
    ]
    return json.dumps({"apiVersion": "v1", "kind": "List", "items": objects})


def cluster_of(program: Path, directory: Path, path: str) -> Any:
    call(program, directory, f"run steady-state {path} --replications 1 --sensitivity off --set duration=1m --out out")
    return json.loads((directory / "out/record.json").read_text())["plan"]["cluster"]


def differences(planned: Any, ours: Any, path: str) -> list[str]:
    if isinstance(planned, dict) and isinstance(ours, dict):
        return [it for key in planned | ours for it in differences(planned.get(key), ours.get(key), f"{path}.{key}")]
    if isinstance(planned, list) and isinstance(ours, list) and len(planned) == len(ours):
        return [it for one, other in zip(planned, ours, strict=True) for it in differences(one, other, path)]
    return [] if planned == ours else [f"{path} is {ours} from source, and {planned} from the plan"]


def check(program: Path, seed: int) -> list[str]:
    kind, draw = KINDS[seed % len(KINDS)], random.Random(seed)
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        root = shutil.copytree(RECORDINGS / "configurations" / kind, directory / "infra")
        shutil.copy(RECORDINGS / f"plans/{kind}.json.gz", directory / "plan.json.gz")
        (directory / "web.json").write_text(workload(draw))
        planned, ours = (cluster_of(program, directory, f"{it} web.json") for it in ("plan.json.gz", "infra"))
        problems = differences(planned, ours, "cluster")
        # A plan does not show the references in a dynamic block, so it lacks rules that the source has.
        if "assumed to reach each other" in call(program, directory, "check plan.json.gz"):
            problems = [it for it in problems if not it.split()[0].endswith("security_groups")]
        verdict = json.loads(call(program, directory, f"{AUDIT} infra web.json"))["verdict"]
        texts = {file: file.read_text() for file in sorted(root.glob("*.tf"))}
        (root / "unset.tf").write_text('variable "unset" {}\n')
        for variable in sorted(set(re.findall(r'^variable "(\w+)"', "".join(texts.values()), re.MULTILINE))):
            for file, text in texts.items():
                file.write_text(re.sub(rf"\bvar\.{variable}\b", "var.unset", text))
            answer = call(program, directory, f"{AUDIT} infra web.json")
            changed = json.loads(answer)["verdict"]
            if changed != verdict and (changed != "open" or "var.unset" not in answer):
                problems.append(f"without {variable}, {verdict} becomes {changed}")
    return problems


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, KINDS, check))
