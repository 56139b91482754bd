"""Checks that no verdict contradicts a diagnostic (rules 8 and 12), and that the format of a cluster does not matter.

- A kind that is broken: no command passes its input in `tests/data/diagnostics/`, and each passes its healthy twin.
- formats (rule 13): a cluster as eksctl, AWS output, Terraform and TOML has the same groups, also after `--set`.
- stale file (rule 3): an eksctl file that is out of date changes nothing that the dump shows, and is named.
- assumed load (rule 6): an overload is MISSED only at a stated rate.
"""

import json
import random
import re
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

import cases
import evidence
import objects as k8s
from objects import Object

DATA = Path(__file__).parent.parent / "data/diagnostics"
KINDS = ["formats", "stale file", "assumed load", *sorted(it.stem for it in DATA.glob("broken/*.yaml"))]
RUN = "run steady-state --sensitivity off --replications 2"
SETTINGS = [
    "volume_gib=100",
    "max_unavailable=2",
    "auto_repair=true",
    "ami_family=Bottlerocket",
    "rebalance=false",
    "version=1.34",
    "max=50",
    "spot=true",
    "zones=a,b",
    "taints=team=a:PreferNoSchedule",
    "instance_type=c6i.2xlarge",
]


@dataclass(frozen=True)
class Place:
    program: Path
    directory: Path

    def write(self, name: str, text: str) -> None:
        (self.directory / name).write_text(text)

    def call(self, command: str) -> subprocess.CompletedProcess[str]:
        words = [str(self.program), *command.split()]
        return subprocess.run(words, cwd=self.directory, capture_output=True, text=True, check=False)

    def stored(self, command: str, file: str = "result.json") -> Object:
        done = self.call(f"{command} --threads 1 --quiet --out out")
        if done.returncode not in (0, 99):
            return {"verdict": done.stderr}
        result: Object = json.loads((self.directory / "out" / file).read_text())
        return result

    def expect(self, command: str, verdict: str) -> list[str]:
        found = self.stored(command)["verdict"]
        return [] if found == verdict else [f"{command} is {found}, not {verdict}"]

    def groups(self, arguments: str, keys: str) -> list[Object]:
        record = self.stored(f"{RUN} {arguments} -f web.yaml", "record.json")
        if "plan" not in record:
            return [record]
        return [{key: it.get(key) for key in keys.split()} for it in record["plan"]["cluster"]["node_groups"]]


def broken_kind(place: Place, kind: str) -> list[str]:
    template = (DATA / f"broken/{kind}.yaml").read_text()
    broken, healthy = (re.sub(r"<<(.*?)\|(.*?)>>", choice, template) for choice in [r"\1", r"\2"])
    place.write("broken.yaml", broken)
    place.write("healthy.yaml", healthy)
    base, problems = "-f cluster.yaml -f web.yaml", list[str]()
    for command in [RUN, "audit --no-fixes --replications 4", "headroom --set replications=2"]:
        problems += place.expect(f"{command} {base} -f broken.yaml", "missed")
        problems += place.expect(f"{command} {base} -f healthy.yaml", "met")
    if "broken" not in place.call(f"check {base} -f broken.yaml").stdout.splitlines()[1]:
        problems.append("check does not say that something is broken")
    # A kind that is about the cluster has only one object.
    if "shop" in template:
        service = (DATA / "web.yaml").read_text() + "---\n" + broken
        place.write("older.yaml", "---\n".join(service.replace("shop", f"old-{it}") for it in range(10)))
        base += " -f older.yaml"
    problems += place.expect(f"diff healthy.yaml broken.yaml {base} --replications 2", "missed")
    return problems + place.expect(f"diff healthy.yaml healthy.yaml {base} --replications 2", "met")


def formats(place: Place, draw: random.Random) -> list[str]:
    low, desired, high = sorted(draw.randint(3, 12) for _ in range(3))
    place.write(
        "eksctl.yaml", k8s.to_yaml([k8s.cluster_config("abc", [k8s.node_group("general", low, desired, high)])])
    )
    cluster = {"name": "demo", "version": "1.35", "arn": "arn:aws:eks:us-east-1:111122223333:cluster/demo"}
    sizes = {"minSize": low, "desiredSize": desired, "maxSize": high}
    group: Object = {"nodegroupName": "general", "instanceTypes": ["m6i.xlarge"], "scalingConfig": sizes}
    place.write("aws.yaml", k8s.to_yaml([{"cluster": cluster}, {"nodegroup": group}]))
    sizes = {"min_size": low, "desired_size": desired, "max_size": high}
    group = {"cluster_name": "demo", "node_group_name": "general", "instance_types": ["m6i.xlarge"]}
    resources = [
        {"mode": "managed", "type": kind, "name": "it", "instances": [{"attributes": values}]}
        for kind, values in [("aws_eks_cluster", cluster), ("aws_eks_node_group", {**group, "scaling_config": [sizes]})]
    ]
    place.write("it.tfstate", json.dumps({"version": 4, "terraform_version": "1.9.0", "resources": resources}))
    table = f'name = "general", instance_type = "m6i.xlarge", min = {low}, desired = {desired}, max = {high}'
    place.write("it.toml", f'[cluster]\nregion = "us-east-1"\nnode_groups = [{{ {table}, private = true }}]\n')
    keys = "name min desired max offerings zones subnets taints ami volume_gib max_unavailable auto_repair stays_uneven"
    problems = []
    for chosen in [[], draw.sample(SETTINGS, 4), SETTINGS]:
        sets = " ".join(f"--set cluster.node_groups.general.{it}" for it in chosen)
        expected = place.groups(f"-f it.toml {sets}", keys)
        for files in ["eksctl.yaml", "aws.yaml", "it.tfstate", "eksctl.yaml -f aws.yaml"]:
            found = place.groups(f"-f {files} {sets}", keys)
            if found != expected or "name" not in found[0]:
                problems.append(f"{files} with {chosen} gives {found}, not {expected}")
    return problems


def stale_file(place: Place, draw: random.Random) -> list[str]:
    files = evidence.Cluster(draw.randrange(1_000)).files()
    for name, text in files.items():
        place.write(name, text)
    dump, keys = " ".join(f"-f {it}" for it in files), "name min desired max offerings zones taints"
    expected, problems = place.groups(dump, keys), list[str]()
    for name in ["general", "replaced"]:
        group = k8s.node_group(name, *sorted(draw.randint(1, 60) for _ in range(3)))
        group |= {"spot": draw.random() < 0.5, "taints": [{"key": "old", "effect": "NoSchedule"}]}
        place.write("stale.yaml", k8s.to_yaml([k8s.cluster_config(draw.choice(["ab", "abc", "bd"]), [group])]))
        if (found := place.groups(f"{dump} -f stale.yaml", keys)) != expected:
            problems.append(f"with the group {name}, the model has {found}, not {expected}")
        if f"cluster.node_groups.{name}" not in place.call(f"check {dump} -f stale.yaml").stdout:
            problems.append(f"the difference in {name} is not named")
        if name == "general":
            limit = "--set cluster.node_groups.general.maxPodsPerNode=20"
            if place.groups(f"{dump} -f stale.yaml {limit}", keys)[0]["offerings"][0]["max_pods"] != 20:
                problems.append("the pod limit does not apply to the running instance type")
    return problems


def assumed_load(place: Place, draw: random.Random) -> list[str]:
    name = draw.choice(["web", "cart"])
    place.write("cart.yaml", (DATA / "web.yaml").read_text().replace("web", name))
    cost = draw.randint(200, 400)
    costs = f"--set server.cpu_per_request={cost}ms --set server.service_time={cost}ms"
    command = f"run rollout -f cluster.yaml -f cart.yaml --sensitivity off --replications 3 {costs}"
    return place.expect(command, "open") + place.expect(f"{command} --traffic {name}=200/s", "missed")


def check(program: Path, seed: int) -> list[str]:
    with tempfile.TemporaryDirectory() as directory:
        place, kind = Place(program, Path(directory)), KINDS[seed % len(KINDS)]
        for name in ["cluster.yaml", "web.yaml"]:
            place.write(name, (DATA / name).read_text())
        rules = {"formats": formats, "stale file": stale_file, "assumed load": assumed_load}
        return rules[kind](place, random.Random(seed)) if kind in rules else broken_kind(place, kind)


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, KINDS, check))
