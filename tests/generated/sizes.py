"""Checks that the size which `size` recommends adds no deciding weakness (rule 9). The audits use another seed."""

import random
import sys
import tempfile
from pathlib import Path

import cases
from growth import call

KINDS = ["one group", "zonal groups", "autoscaled group"]


def cluster_toml(seed: int) -> str:
    """Returns random services and stores with zonal volumes, mostly on more nodes than they need."""
    draw, kind = random.Random(seed), KINDS[seed % len(KINDS)]
    instance_type, per_zone = draw.choice(["m5.large", "m5.xlarge"]), draw.randint(1, 3)
    text = '[cluster]\nregion = "eu-west-1"\nversion = "1.34"\n'
    for zones in [["a"], ["b"], ["c"]] if kind == "zonal groups" else [["a", "b", "c"]]:
        nodes = per_zone * len(zones)
        text += f'[[cluster.node_groups]]\nname = "{"".join(zones)}"\ninstance_type = "{instance_type}"\n'
        text += f"zones = {zones}\nmin = {nodes}\ndesired = {nodes}\nmax = {2 * nodes}\nprivate = true\n"
    text += '[network]\nnat = "HighlyAvailable"\n'
    if kind == "autoscaled group":
        text += '[autoscaler]\nkind = "cluster-autoscaler"\n'
    workloads = {f"app-{it}": f"replicas = {draw.randint(2, 4)}" for it in range(draw.randint(1, 3))}
    for store in range(draw.randint(1, 2)):
        members = draw.choice(["replicas = 1", 'replicas = 3\navailability = "quorum"', "replicas = 2"])
        workloads[f"store-{store}"] = f'kind = "StatefulSet"\nvolume = "10Gi"\n{members}'
    for name, keys in workloads.items():
        text += f'[[deployments]]\nname = "{name}"\ncpu = "{draw.choice([100, 250, 500])}m"\nmemory = "512Mi"\n{keys}\n'
    return text


def deciding_weaknesses(program: Path, directory: Path, sets: list[str]) -> set[str]:
    command = " ".join(["audit --no-fixes --seed 77", *(f"--set {it}" for it in sets)])
    return {it["name"] for it in call(program, directory, command)["audit"]["weaknesses"] if it["decides"]}


def check(program: Path, seed: int) -> list[str]:
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        (directory / "cluster.toml").write_text(cluster_toml(seed))
        best = call(program, directory, "size")["best"]
        if not best:
            return ["no size is recommended"]
        new = deciding_weaknesses(program, directory, best["set"]) if best["changes"] else set()
        if new:
            new -= deciding_weaknesses(program, directory, [])
        return [f"{best['set']} adds {it}" for it in sorted(new)]


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, KINDS, check))
