"""Checks that each patch of an audit keeps its promise, alone and with the others, and is the same for any seed (rule 9).

Each cluster is well built but for up to three planted weaknesses. Its patches are applied with `git apply`, and the
changed files are audited with another seed. `--quick` compares the edits of two seeds instead of five.
"""

import json
import random
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from functools import partial
from pathlib import Path
from typing import Any

import cases
import objects as k8s
from mutants import well_built_service
from objects import Object

OF_SERVICES = ["single replica", "no preStop", "no room to surge", "no spread", "no budget", "blocking budget"]
KINDS = [*OF_SERVICES, "public endpoint", "one zone", "karpenter", "well built"]
SEEDS, QUICK_SEEDS = 5, 2
ROUNDS_MAX = 4


def block_lines(value: Any) -> list[str]:
    if isinstance(value, list) and value:
        return [("  " if at else "- ") + line for item in value for at, line in enumerate(block_lines(item))]
    if not isinstance(value, dict) or not value:
        return [json.dumps(value)]
    lines = []
    for key, item in value.items():
        inner = block_lines(item)
        lines += [f"{key}:", *(f"  {it}" for it in inner)] if isinstance(item, dict | list) else [f"{key}: {inner[0]}"]
    return lines


def to_yaml(objects: list[Object]) -> str:
    """Uses block style, because a diff shows no line that also has a value which may be secret."""
    return "".join(f"{line}\n" for each in objects for line in ["---", *block_lines(each)])


def service(name: str, weakness: str, role: str | None) -> list[Object]:
    owner, selector, budget = well_built_service(name, role)
    pod = k8s.pod_of(owner)
    if role:
        pod["topologySpreadConstraints"] = [k8s.spread(name, when="ScheduleAnyway")]
    if weakness in ("single replica", "no spread", "no budget"):
        owner["spec"]["replicas"] = 1 if weakness == "single replica" else 2
    if weakness in ("single replica", "no spread", "no room to surge"):
        del pod["topologySpreadConstraints"]
    if weakness == "no preStop":
        del k8s.container_of(owner)["lifecycle"]
    elif weakness == "no room to surge":
        pod["affinity"] = k8s.anti_affinity(name, k8s.ZONE_LABEL)
    elif weakness == "no budget":
        k8s.container_of(owner)["readinessProbe"]["initialDelaySeconds"] = 200
    elif weakness == "blocking budget":
        budget["spec"]["maxUnavailable"] = 0
    return [owner, selector, k8s.ingress(name), *([] if weakness in ("single replica", "no budget") else [budget])]


def write_cluster(directory: Path, kind: str, draw: random.Random) -> None:
    nodes = draw.choice([3, 3, 6])
    config = k8s.cluster_config("abc", [k8s.node_group("core", nodes, nodes, nodes + 3)])
    objects, role = [k8s.namespace_with_readiness_gates()], "pool" if kind == "karpenter" else None
    if kind == "public endpoint":
        config["vpc"] = {"nat": {"gateway": "Single"}}
        objects += [k8s.workload("ledger", 1), k8s.service("ledger")]
    elif kind == "one zone":
        config["managedNodeGroups"][0]["availabilityZones"] = ["us-east-1a"]
    elif role:
        objects += [k8s.karpenter(2), k8s.node_pool(role, ["on-demand"])]
    others = [] if kind == "well built" else draw.sample(OF_SERVICES, draw.randint(0, 2))
    for number, weakness in enumerate(["no preStop" if role else kind, *others]):
        objects += service(f"{draw.choice(['shop', 'api', 'portal'])}-{number}", weakness, role)
    (directory / "cluster.yaml").write_text(to_yaml([config]))
    (directory / "apps.yaml").write_text(to_yaml(objects + service("sound", "", role)))


def audit(program: Path, directory: Path, *options: str) -> Any:
    words = ["audit", "-f", "cluster.yaml", "-f", "apps.yaml", "--threads", "1", "--quiet", "--out", "out", *options]
    done = subprocess.run([program, *words], cwd=directory, capture_output=True, text=True, check=False)
    if done.returncode not in (0, 99):
        sys.exit(f"{words}: {done.stderr}")
    return json.loads((directory / "out/result.json").read_text())


def apply(directory: Path, patch: Path) -> list[str]:
    """Runs the `git apply` of a patch's README, and returns the `--set` options with which it checks the result."""
    readme = (patch / "README.md").read_text()
    for command in re.findall(r"^    (git apply .*)$", readme, re.MULTILINE):
        subprocess.run(shlex.split(command), cwd=directory, check=True)
    words = shlex.split(re.findall(r"^    (ekssim audit .*)$", readme, re.MULTILINE)[0])
    return [f"--set={words[at + 1]}" for at, word in enumerate(words) if word == "--set"]


def broken_promises(patches: list[Object], before: Any, after: Any) -> list[str]:
    gone = {name for it in patches if "gone" in it["effect"] for name in it["weaknesses"]}
    announced = json.dumps(
        [before["answer"], before["remaining"], [it["name"] for it in before["audit"]["weaknesses"]]]
    )
    return [
        f"left without notice: {it['name']}. {it['effect']}"
        for it in after["audit"]["weaknesses"]
        if it["name"] in gone and not it["is_rare"] or it["decides"] and it["name"] not in announced
    ]


def check_each_alone(program: Path, directory: Path, result: Any) -> list[str]:
    problems = []
    for patch in result["patches"]:
        name = patch["weaknesses"][0]
        with tempfile.TemporaryDirectory() as scratch:
            copy = shutil.copytree(directory, Path(scratch, "copy"))
            sets = apply(copy, copy / "fix/patches" / re.sub(r"\W", "-", name))
            after = audit(program, copy, "--no-fixes", "--seed", "77", *sets)
        problems += [f"with {name} alone, {it}" for it in broken_promises([patch], result, after)]
    return problems


def check_seeds(program: Path, directory: Path, result: Any, seeds: int) -> list[str]:
    edits: dict[str, set[str]] = {}
    for each in [result, *(audit(program, directory, "--seed", str(seed)) for seed in range(2, seeds + 1))]:
        for patch in each["patches"]:
            for name in patch["weaknesses"]:
                edits.setdefault(name, set()).add(" ".join(patch["set"]))
    return [f"the edit of {name} depends on the seed: {sorted(it)}" for name, it in edits.items() if len(it) > 1]


def check_chain(program: Path, directory: Path, result: Any) -> list[str]:
    """Applies all patches that the runs do not speak against, until an audit has no more."""
    problems, options = list[str](), list[str]()
    for seed in range(77, 77 + ROUNDS_MAX):
        patches = [it for it in result["patches"] if not it["objection"]]
        if not patches:
            return problems + ([f"it ends in {result['answer']}"] if result["verdict"] == "missed" else [])
        audit(program, directory, *options, "--patch", "fix", *(f"--only={it['weaknesses'][0]}" for it in patches))
        options = [*apply(directory, directory / "fix"), "--seed", str(seed)]
        before, result = result, audit(program, directory, *options)
        problems += broken_promises(patches, before, result)
    return [*problems, "the chain of patches does not end"]


def check(program: Path, seed: int, is_quick: bool = False) -> list[str]:
    kind = KINDS[seed % len(KINDS)]
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        write_cluster(directory, kind, random.Random(seed))
        result = audit(program, directory, "--patch", "fix")
        titles = [it["title"] for it in result["patches"]]
        if kind == "well built":
            return [f"{result['verdict']} with {titles}"] if titles or result["verdict"] != "met" else []
        problems = [f"edits a well-built service: {it}" for it in titles if "sound" in it and kind != "karpenter"]
        problems += check_each_alone(program, directory, result)
        problems += check_seeds(program, directory, result, QUICK_SEEDS if is_quick else SEEDS)
        problems += check_chain(program, directory, result)
    return problems


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, KINDS, check, quick_check=partial(check, is_quick=True)))
