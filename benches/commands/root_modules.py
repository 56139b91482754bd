"""Measures how the time of `check DIR --env prod` grows with the number of Terraform root modules.

Each tenant has a network, a cluster, and ten services that add a security group to that network. Prints a Markdown
table of medians, and exits with 1 if four times the root modules take over five times as long.
"""

import argparse
import statistics
import sys
import tempfile
from pathlib import Path

from compare import measure

RUNS = 9
TENANTS = [5, 20]
SERVICES = 10
RATIO_MAX = 5
SOURCE = Path(__file__).resolve().parents[2] / "tests/terraform/configurations/managed"
BACKEND = """terraform {
  backend "s3" {
    key = "TENANT/network.tfstate"
  }
}
output "subnets" { value = aws_subnet.private[*].id }
output "vpc" { value = aws_vpc.main.id }
"""
STATE = """data "terraform_remote_state" "network" {
  backend = "s3"
  config  = { key = "TENANT/network.tfstate" }
}
"""
SERVICE = 'resource "aws_security_group" "it" { vpc_id = data.terraform_remote_state.network.outputs.vpc }\n'


def write_repository(root: Path, tenants: int) -> int:
    """Returns the number of root modules."""
    main, network, variables, roles = (
        (SOURCE / f"{it}.tf").read_text() for it in ("main", "network", "variables", "iam")
    )
    cluster = main.replace("aws_subnet.private[*].id", "data.terraform_remote_state.network.outputs.subnets")
    modules = {
        "network": network + variables + BACKEND,
        "cluster": cluster.replace(", aws_route.nat", "") + variables + roles + STATE,
    }
    modules |= {f"service{number}": STATE + SERVICE for number in range(SERVICES)}
    for tenant in ["prod", *(f"tenant{number}" for number in range(1, tenants))]:
        for name, text in modules.items():
            (root / "live" / tenant / name).mkdir(parents=True)
            (root / "live" / tenant / name / "main.tf").write_text(text.replace("TENANT", tenant))
    return tenants * len(modules)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the program to measure")
    program = parser.parse_args().program.resolve()
    print("| Root modules | CPU s |\n| ---: | ---: |")
    medians = []
    for tenants in TENANTS:
        with tempfile.TemporaryDirectory() as scratch:
            count = write_repository(Path(scratch, "repository"), tenants)
            runs = [measure(program, "check repository --env prod", Path(scratch)) for _ in range(RUNS)]
        medians.append(statistics.median(run.cpu_s for run in runs))
        print(f"| {count} | {medians[-1]:.3f} |")
    ratio = medians[1] / medians[0]
    print(f"\nThe ratio is {ratio:.1f} (limit {RATIO_MAX}).")
    return int(ratio > RATIO_MAX)


if __name__ == "__main__":
    sys.exit(main())
