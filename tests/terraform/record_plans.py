"""Records OpenTofu's plan of each directory in configurations/, as plans/NAME.json.gz.

Usage: python3 tests/terraform/record_plans.py TOFU MIRROR [NAME ...]

TOFU is the path of the program. MIRROR is a filesystem mirror that holds registry.terraform.io/hashicorp/aws. After
`micromamba create -p PREFIX -c conda-forge opentofu=1.11.5 terraform-provider-aws=6.46.0`, they are PREFIX/bin/tofu and
PREFIX/plugins. Those are the recorded versions.

A plan takes about 40 CPU seconds.

No network or account is needed. Each plan is made in a temporary copy, with dummy credentials and an override file that
turns off the provider's calls to AWS. The plan is stored whole, but for its timestamp.
"""

import argparse
import gzip
import json
import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
OFFLINE_SETTINGS = """
  skip_credentials_validation = true
  skip_metadata_api_check     = true
  skip_requesting_account_id  = true
"""
OFFLINE_ENVIRONMENT = {
    "AWS_ACCESS_KEY_ID": "dummy",
    "AWS_SECRET_ACCESS_KEY": "dummy",
    "AWS_EC2_METADATA_DISABLED": "true",
    "CHECKPOINT_DISABLE": "1",
}


def write_offline_override(root: Path) -> None:
    """Adds the offline settings to the default provider and to each alias."""
    source = "\n".join(path.read_text() for path in sorted(root.glob("*.tf")))
    aliases = re.findall(r'^ *alias *= *"[^"]+"', source, re.MULTILINE)
    blocks = [f'provider "aws" {{\n{alias}{OFFLINE_SETTINGS}}}\n' for alias in ["", *aliases]]
    (root / "offline_override.tf").write_text("\n".join(blocks))


def record(tofu: Path, mirror: Path, name: str) -> None:
    with tempfile.TemporaryDirectory() as directory:
        root = Path(directory, name)
        shutil.copytree(HERE / "configurations" / name, root)
        write_offline_override(root)
        # A configuration says hashicorp/aws, which OpenTofu looks up under the name of its own registry.
        plugins = Path(directory, "plugins")
        provider = plugins / "registry.opentofu.org/hashicorp/aws"
        shutil.copytree(mirror / "registry.terraform.io/hashicorp/aws", provider, copy_function=os.symlink)

        def run(command: str, *arguments: str) -> bytes:
            environment = {"HOME": directory, **OFFLINE_ENVIRONMENT}
            return subprocess.check_output([tofu, command, "-no-color", *arguments], cwd=root, env=environment)

        run("init", "-input=false", f"-plugin-dir={plugins}")
        run("plan", "-input=false", "-out=plan")
        plan = json.loads(run("show", "-json", "plan"))
    del plan["timestamp"]
    # The order of this list has no meaning.
    plan.get("relevant_attributes", []).sort(key=json.dumps)
    (HERE / "plans").mkdir(exist_ok=True)
    with gzip.GzipFile(HERE / "plans" / f"{name}.json.gz", "wb", mtime=0) as file:
        file.write(json.dumps(plan, separators=(",", ":")).encode())
    print(f"{name}: {len(plan['resource_changes'])} resources")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tofu", type=Path)
    parser.add_argument("mirror", type=Path)
    parser.add_argument("names", nargs="*")
    arguments = parser.parse_args()
    for name in arguments.names or sorted(path.name for path in (HERE / "configurations").iterdir()):
        record(arguments.tofu.resolve(), arguments.mirror.resolve(), name)


if __name__ == "__main__":
    main()
