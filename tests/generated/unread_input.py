"""Checks that knowing less never reassures (rule 20).

A seed draws a repository with a weakness, and then hides a part of it from ekssim, as one of the ways to deploy does. For
`audit`, `run`, `size`, `headroom` and `compare`, no verdict may become MET, and no advised size may shrink. The
well-built twin is complete: it must stay MET, and its oversized cluster must still shrink. `--quick` gives `audit`
and `compare` one replication, and checks the twin only of a seed that has failed before.
"""

import json
import random
import shutil
import sys
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import cases
import objects as k8s
from failing_seeds import FailingSeeds
from repositories import application
from terraform_source import RECORDINGS, call

NODES = 12
COMMANDS = {
    "audit": "audit . --no-fixes",
    "run": "run zone-outage . --sensitivity off",
    "size": "size . --replications 2",
    "headroom": "headroom . --set replications=1",
    "compare": "compare zone-outage . --try resized --try nodes=3 --try fargate",
}
# `run` keeps its own number, because a few runs leave the twin OPEN.
QUICK_COMMANDS = COMMANDS | {
    "audit": COMMANDS["audit"] + " --replications 1",
    "compare": COMMANDS["compare"] + " --replications 1",
}
PROVIDER_WORKLOAD = 'resource "kubernetes_deployment_v1" "api" {\n  metadata {\n    name = "api"\n  }\n}\n'
UNKNOWN_MANIFEST = """data "http" "api" { url = "https://example.com/api.yaml" }
resource "kubectl_manifest" "api" { yaml_body = data.http.api.response_body }
"""
STATE = """data "terraform_remote_state" "network" {
  backend = "s3"
  config  = { bucket = "states", key = "network.tfstate" }
}
"""
NETWORK = """terraform {
  backend "s3" {
    bucket = "states"
    key    = "network.tfstate"
  }
}
provider "aws" { region = var.region }
output "subnets" { value = aws_subnet.private[*].id }
"""


def write(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


def replace(path: Path, old: str, new: str) -> None:
    assert old in path.read_text(), (path, old)
    path.write_text(path.read_text().replace(old, new))


def write_repository(root: Path, seed: int, weakness: str | None) -> None:
    """Writes a cluster, its network, a small service and the application. `weakness` says which of them has one."""
    draw = random.Random(seed)
    cluster = shutil.copytree(RECORDINGS / "configurations/managed", root / "cluster")
    replace(cluster / "main.tf", "aws_subnet.private[*].id", "data.terraform_remote_state.network.outputs.subnets")
    replace(cluster / "main.tf", ", aws_route.nat", "")
    write(cluster / "state.tf", STATE)
    sizes = f"min_size = {NODES}\ndesired_size = {NODES}\nmax_size = 30\n"
    write(cluster / "terraform.tfvars", sizes + "endpoint_private_access = false\n")
    write(root / "network/main.tf", NETWORK)
    shutil.move(cluster / "network.tf", root / "network")
    shutil.copy(cluster / "variables.tf", root / "network")
    write(root / "network/terraform.tfvars", f"single_nat_gateway = {json.dumps(weakness == 'network')}\n")
    write(root / "tools/echo.yaml", k8s.to_yaml(application("echo", has_namespace=True)))
    api = application("api", has_namespace=True)
    api[0]["spec"]["replicas"] = 1 if weakness == "application" else draw.choice([3, 6])
    k8s.container_of(api[0])["resources"]["requests"]["cpu"] = draw.choice(["2", "3"])
    worker = k8s.workload("worker", draw.choice([3, 4]))
    k8s.container_of(worker)["resources"]["requests"]["cpu"] = "3"
    write(root / "apps/api.yaml", k8s.to_yaml([*api, worker] if weakness else api))
    # Its replacement needs an image, which a shared NAT gateway can keep from it.
    write(root / "tools/cleaner.yaml", k8s.to_yaml([k8s.workload("cleaner", 1)]))


def deploy_otherwise(path: str, text: str) -> Callable[[Path], None]:
    def hide(root: Path) -> None:
        (root / "apps/api.yaml").unlink()
        write(root / path, text)

    return hide


def rename(old: str, new: str) -> Callable[[Path], None]:
    def hide(root: Path) -> None:
        write(root / new, (root / old).read_text())
        (root / old).unlink()

    return hide


def leave_only_a_sample(root: Path) -> None:
    (root / "apps/api.yaml").unlink()
    (root / "tools/cleaner.yaml").unlink()
    rename("tools/echo.yaml", "docs/examples/echo.yaml")(root)


def leave_values_out_of_the_environment(root: Path) -> None:
    rename("network/terraform.tfvars", "network/prod.tfvars")(root)
    stated = 'cluster = "cluster"\nterraform = [{ path = "network" }]\npaths = ["apps", "tools"]\n'
    write(root / "ekssim-environments.toml", f"[environments.prod]\n{stated}")


def take_the_region_from_a_pipeline(root: Path) -> None:
    replace(root / "network/network.tf", "${var.region}${letter}", "us-east-1${letter}")
    for name in ("cluster", "network"):
        replace(root / name / "variables.tf", '"us-east-1"', '"eu-west-1"')


def remote_application() -> str:
    source = {"repoURL": "https://git.example.com/api.git", "path": "deploy"}
    spec = {"source": source, "destination": {"server": "https://kubernetes.default.svc", "namespace": "app"}}
    return k8s.to_yaml([k8s.resource("argoproj.io/v1alpha1", "Application", "api", "argocd", spec=spec)])


# What has the weakness, and how it is hidden.
WAYS: dict[str, tuple[str, Callable[[Path], None]]] = {
    "values of a script": ("application", deploy_otherwise("deploy/api-values.yaml", "image: {tag: 1}\n")),
    "values by another name": ("application", deploy_otherwise("helm/api.yaml", "replicaCount: 1\n")),
    "Kubernetes provider": ("application", deploy_otherwise("cluster/api.tf", PROVIDER_WORKLOAD)),
    "unknown manifest": ("application", deploy_otherwise("cluster/api.tf", UNKNOWN_MANIFEST)),
    "another repository": ("application", deploy_otherwise("apps/argo.yaml", remote_application())),
    "template": ("application", rename("apps/api.yaml", "apps/api.yaml.j2")),
    "only a sample": ("application", leave_only_a_sample),
    "named tfvars": ("network", rename("network/terraform.tfvars", "network/vpc.tfvars")),
    "unlisted tfvars": ("network", leave_values_out_of_the_environment),
    "Region of a pipeline": ("network", take_the_region_from_a_pipeline),
}
KINDS = list(WAYS)


@dataclass(frozen=True)
class Answer:
    verdict: str
    # The nodes that the user has after following the advice.
    nodes: int


def advised_nodes(result: dict[str, Any]) -> int:
    if result.get("best"):
        return int(result["best"]["nodes"])
    chosen = [it for it in result.get("architectures", []) if it["name"] == result.get("recommended")]
    if chosen and chosen[0]["name"] == "fargate":
        return 0
    counts = [it.rpartition("=")[2] for row in chosen for it in row["set"] if "desired" in it or "nodes=" in it]
    return int(counts[-1]) if counts else NODES


def answers(program: Path, root: Path, seed: int, commands: dict[str, str]) -> dict[str, Answer]:
    found = {}
    for name, command in commands.items():
        call(program, root, f"{command} --seed {seed + 1} --threads 1 --quiet --out ../out")
        result = json.loads((root.parent / "out/result.json").read_text())
        found[name] = Answer(result["verdict"], advised_nodes(result))
    return found


def check(program: Path, seed: int, is_quick: bool = False) -> list[str]:
    weakness, hide = WAYS[KINDS[seed % len(KINDS)]]
    commands, problems = QUICK_COMMANDS if is_quick else COMMANDS, []
    with tempfile.TemporaryDirectory() as directory:
        weak, twin = Path(directory, "weak"), Path(directory, "twin")
        write_repository(weak, seed, weakness)
        whole = answers(program, weak, seed, commands)
        if whole["audit"].verdict != "missed":
            problems.append(f"with all input, audit is {whole['audit'].verdict}")
        hide(weak)
        for name, answer in answers(program, weak, seed, commands).items():
            if answer.verdict == "met":
                problems.append(f"{name} is met, and was {whole[name].verdict} with all input")
            if answer.nodes < min(whole[name].nodes, NODES):
                problems.append(f"{name} advises {answer.nodes} nodes, and {whole[name].nodes} with all input")
        # The twins of all seeds are much alike.
        if is_quick and seed not in FailingSeeds().is_known:
            return problems
        write_repository(twin, seed, None)
        for name, answer in answers(program, twin, seed, commands).items():
            if answer.verdict != "met":
                problems.append(f"for the well-built twin, {name} is {answer.verdict}")
            if name in ("size", "compare") and answer.nodes >= NODES:
                problems.append(f"{name} does not shrink the oversized twin")
    return problems


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, KINDS, check, quick_check=partial(check, is_quick=True)))
