"""Checks that a file or an option that deploys nothing changes no verdict (rule 19), and neither does `ekssim init`.

Each repository has a layout of `repositories.py`, and its cluster as Terraform source with a tfvars file for each
environment. Production has a single node in odd cases, and is then MISSED. Its twin is MET.
"""

import shutil
import sys
import tempfile
from pathlib import Path

import cases
import objects as k8s
from repositories import LAYOUTS, Place, Repository, application, draw_repository

AUDIT = "audit repo --no-fixes --replications 1 --threads 1"
SOURCE = """
provider "aws" { region = "eu-west-1" }
variable "nodes" { default = 3 }
variable "owner" { default = "" }
locals { zones = { a = 0, b = 1, c = 2 } }
resource "aws_vpc" "main" {
  cidr_block           = "10.0.0.0/16"
  enable_dns_hostnames = true
}
resource "aws_internet_gateway" "main" { vpc_id = aws_vpc.main.id }
resource "aws_route_table" "main" {
  vpc_id = aws_vpc.main.id
  route {
    cidr_block = "0.0.0.0/0"
    gateway_id = aws_internet_gateway.main.id
  }
}
resource "aws_subnet" "main" {
  for_each                = local.zones
  vpc_id                  = aws_vpc.main.id
  availability_zone       = "eu-west-1${each.key}"
  cidr_block              = cidrsubnet("10.0.0.0/16", 4, each.value)
  map_public_ip_on_launch = true
  tags                    = { "kubernetes.io/role/elb" = "1" }
}
resource "aws_route_table_association" "main" {
  for_each       = local.zones
  subnet_id      = aws_subnet.main[each.key].id
  route_table_id = aws_route_table.main.id
}
resource "aws_eks_cluster" "main" {
  name    = "shop"
  version = "1.34"
  vpc_config {
    subnet_ids              = [for it in aws_subnet.main : it.id]
    endpoint_private_access = true
  }
}
resource "aws_eks_node_group" "main" {
  cluster_name    = aws_eks_cluster.main.name
  node_group_name = "general"
  subnet_ids      = [for it in aws_subnet.main : it.id]
  instance_types  = ["m6i.2xlarge"]
  scaling_config {
    min_size     = var.nodes
    desired_size = var.nodes
    max_size     = var.nodes
  }
}
"""


def with_terraform(seed: int) -> Repository:
    repository = draw_repository(seed // 2)
    del repository.files[next(iter(repository.files))]
    repository.files["infra/main.tf"] = SOURCE
    repository.files["infra/production.tfvars"] = f"nodes = {1 if seed % 2 else 3}\n"
    repository.files["infra/staging.tfvars"] = "nodes = 3\n"
    return repository


def additions(seed: int, repository: Repository) -> dict[str, tuple[dict[str, str], str]]:
    """Returns the files and options of each addition. If it counted, it would turn the verdict around."""
    nodes, draw = 3 if seed % 2 else 1, repository.draw
    cluster = k8s.to_yaml([k8s.cluster_config("abc", [k8s.node_group("general", nodes, nodes, nodes)])])
    name, sample = draw.choice(["tokens", "local", "owner"]), draw.choice(["examples", "docs", "tests/fixtures"])
    rule = k8s.to_yaml([k8s.resource("example.com/v1", "LabelRule", "team", None, spec={"required": ["team"]})])
    single = application("debug", has_namespace=True)
    single[0]["spec"]["replicas"] = 1
    owner = 'owner = "platform"\n'
    return {
        "a sample cluster": ({f"repo/{sample}/cluster.yaml": cluster}, ""),
        "a tfvars file in the repository": (
            {f"repo/infra/{name}.tfvars": owner},
            f"--var-file repo/infra/{name}.tfvars",
        ),
        "a tfvars file outside": ({f"{name}.tfvars": owner}, f"--var-file {name}.tfvars"),
        "an excluded tfvars file": ({"repo/infra/z.auto.tfvars": "nodes = [\n"}, "--exclude z.auto.tfvars"),
        "an excluded override": ({"repo/infra/override.tf": "locals { zones = { a = 0 } }\n"}, "--exclude override.tf"),
        "an excluded workload": ({"repo/debug/debug.yaml": k8s.to_yaml(single)}, "--exclude debug"),
        "a custom resource": ({"repo/rule.yaml": rule}, ""),
    }


def check(program: Path, seed: int) -> list[str]:
    repository, problems = with_terraform(seed), []
    if not all(shutil.which(tool) for tool in repository.tools):
        return []
    expected = "missed" if seed % 2 else "met"
    option = repository.draw.choice(["", "--env production"])
    unchanged: dict[str, tuple[dict[str, str], str]] = {"nothing": ({}, ""), "the file of ekssim init": ({}, "")}
    for name, (files, options) in (unchanged | additions(seed, repository)).items():
        with tempfile.TemporaryDirectory() as directory:
            place = Place(program, Path(directory))
            repository.write(place.directory / "repo")
            Repository(repository.draw, files).write(place.directory)
            if name.endswith("init") and "ekssim-environments.toml" not in place.call("init repo")[1]:
                problems.append("ekssim init states no environment")
            verdict = place.verdict(f"{AUDIT} {option} {options}")
        if verdict != expected:
            problems.append(f"with {name}, audit {option} {options} gives {verdict} instead of {expected}")
    return problems


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, [f"{it}, {twin}" for it in LAYOUTS for twin in ("healthy", "one node")], check))
