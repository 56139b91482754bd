"""Checks that an unknown value changes no verdict that does not depend on it (rule 19).

A seed adds one unknown value to the Terraform source of a well-built cluster, and of its twin with all nodes in one
zone. `run`, `audit` and `diff` must still miss the twin. The well-built one is OPEN only if the value can hide harm.
"""

import json
import shutil
import sys
import tempfile
from pathlib import Path

import cases
from terraform_source import RECORDINGS, call

UNKNOWN = "data.aws_ssm_parameter.it.value"
WORKLOAD = Path(__file__).parents[1] / "data/diagnostics/web.yaml"
NODE_SUBNETS = "subnet_ids      = aws_subnet.private[*].id"


def resource(kind: str, *arguments: str) -> tuple[str, str]:
    """Returns the edit of `main.tf` that adds a resource."""
    return 'provider "aws"', "\n".join([f'resource "{kind}" "it" {{', *arguments, "}", 'provider "aws"'])


def config_map(key: str) -> tuple[str, str]:
    body = f"apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: it}}\ndata:\n  {key}: ${{{UNKNOWN}}}"
    return resource("kubectl_manifest", f"yaml_body = <<YAML\n{body}\nYAML")


ALLOW_RULE = resource(
    "aws_vpc_security_group_ingress_rule",
    "security_group_id = aws_eks_cluster.main.vpc_config[0].cluster_security_group_id",
    'ip_protocol = "-1"',
    f"cidr_ipv4 = {UNKNOWN}",
)
# The edit, and the verdicts on the well-built cluster and on its twin.
VALUES = {
    "text in a ConfigMap": (config_map("SENTRY_DSN"), "met", "missed"),
    "address in an allow rule": (ALLOW_RULE, "met", "missed"),
    "name of the cluster": (("var.name", UNKNOWN), "met", "missed"),
    "address in a ConfigMap": (config_map("CART_SERVICE"), "open", "missed"),
    "manifest": (resource("kubectl_manifest", f"yaml_body = yamlencode({{ key = {UNKNOWN} }})"), "open", "missed"),
    "Helm values": (resource("helm_release", 'chart = "coredns"', f"values = [{UNKNOWN}]"), "open", "missed"),
    "instance type": (("var.instance_type", UNKNOWN), "open", "missed"),
    "database": (resource("aws_db_instance", 'engine = "postgres"', f"multi_az = {UNKNOWN}"), "open", "missed"),
    "further node groups": (resource("aws_eks_node_group", f"count = {UNKNOWN}"), "open", "open"),
}
KINDS = list(VALUES)


def check(program: Path, seed: int) -> list[str]:
    (old, new), *verdicts = VALUES[KINDS[seed % len(KINDS)]]
    expected = {"diff healthy twin --scenario zone-outage": verdicts[1]}
    with tempfile.TemporaryDirectory() as name:
        directory, problems = Path(name), []
        sides = {"healthy": NODE_SUBNETS, "twin": f"subnet_ids = [aws_subnet.private[{seed % 3}].id]"}
        for (side, subnets), verdict in zip(sides.items(), verdicts, strict=True):
            root = shutil.copytree(RECORDINGS / "configurations/managed", directory / side)
            shutil.copy(WORKLOAD, root)
            text = (root / "main.tf").read_text().replace(old, new).replace(NODE_SUBNETS, subnets)
            (root / "main.tf").write_text(text + 'data "aws_ssm_parameter" "it" { name = "it" }\n')
            expected |= {f"run zone-outage {side} --sensitivity off": verdict, f"audit {side} --no-fixes": verdict}
        for command, verdict in expected.items():
            runs = "" if command.startswith("run") else "--replications 6"
            call(program, directory, f"{command} {runs} --seed {seed + 1} --threads 1 --quiet --out out")
            result = json.loads((directory / "out/result.json").read_text())
            if result["verdict"] != verdict:
                problems.append(f"{command} is {result['verdict']}, not {verdict}")
            if "twin" in command and "No single incident" in json.dumps(result["answer"]):
                problems.append(f"{command} says that no incident does harm")
    return problems


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, KINDS, check))
