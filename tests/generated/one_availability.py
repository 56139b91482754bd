"""Checks that a service has one availability (rule 21), under every kind of fault of the scenario format.

Each case has the public service `web` with stated requests, and draws a proxy, a second tier, a store and a database.
The service's row, its `service.*` metrics and the `traffic.*` metrics of its requests must give the same figures, and the
same target must have the same outcome on either metric. The healthy twin, without the fault, must be MET.

A seed's kind of fault is its remainder by the number of kinds. To keep the file of each case, set KEEP to a directory.
"""

import json
import os
import random
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import cases

# The values of the keys that some kind requires, and of those that make it harmful.
VALUES = {
    "zone": '"a"',
    "dependency": '"db"',
    "webhook": '"policy"',
    "client": '"admin"',
    "service": '"ec2"',
    "taint": '"chaos:NoExecute"',
    "by": '"3s"',
    "latency": '"400ms"',
    "duration": '"3m"',
    "share": '"60%"',
    "loss": '"15%"',
    "per_second": "10",
    "per_minute": '"2Gi"',
    "in_flight": "1",
}
CHOICES = {
    "zone.impair": 'loss = "20%"',
    "deployment.impair": 'errors = "80%"',
    "etcd.slow_disk": "times = 100",
    "pod.stress": 'cpu = "4"',
    "node.stress": 'cpu = "100%"',
    "http.fault": 'abort = "80%"',
}
MEASURED_S = 7 * 60
TARGET_S = 20
# The row counts from the exact start of an outage, and the traffic in windows.
TOLERANCE_S = 2.0


def fault_kinds(program: Path) -> dict[str, str]:
    """Returns the description of the keys of each kind."""
    reference = subprocess.run([program, "reference", "scenario"], capture_output=True, text=True, check=True).stdout
    sections = reference.split("## `[[faults]]`")[1].split("## `[[changes]]`")[0].split("### `")[1:]
    return {section.split("`")[0]: section for section in sections}


def draw_fault(kind: str, keys: str, workloads: list[str], draw: random.Random) -> str:
    values = {**VALUES, "deployment": f'"{draw.choice(workloads)}"'}
    names = set(re.findall(r"^- `(\w+)`.*Required\.$", keys, re.MULTILINE))
    if "`at`, `duration`" in keys:
        names.add("duration")
    for optional in ("zone", "deployment"):
        if f"- `{optional}` (string): The " in keys and "deployment" not in names and draw.random() < 0.6:
            names.add(optional)
            break
    fields = [f'kind = "{kind}"', 'at = "2m"', *(f"{name} = {values[name]}" for name in sorted(names))]
    return "{ " + ", ".join([*fields, *([CHOICES[kind]] if kind in CHOICES else [])]) + " }"


def draw_call(caller: str, callee: str, draw: random.Random) -> str:
    share, connections = draw.choice([5, 50, 100, 100]), draw.choice(["pooled", "pooled", "per-request"])
    return f'{{ from = "{caller}", to = "{callee}", share = "{share}%", connections = "{connections}" }}'


def draw_cluster(needs_volume: bool, draw: random.Random) -> tuple[str, list[str]]:
    """Returns a scenario without faults, and the names of its workloads."""
    workloads = {"web": "replicas = 6, spread_zones = true"}
    calls, lines, last = [], [], "web"
    if draw.random() < 0.6:
        workloads["api"] = f"replicas = {draw.choice([1, 3])}"
        calls.append(draw_call(last, "api", draw))
        last = "api"
    if needs_volume or draw.random() < 0.6:
        availability = draw.choice(["quorum", "failover", "fixed-primary"])
        workloads["store"] = f'replicas = 3, kind = "StatefulSet", volume = "10Gi", availability = "{availability}"'
        calls.append(draw_call(last, "store", draw))
    calls.append(draw_call(last, "db", draw))
    if draw.random() < 0.4:
        workloads["edge"] = "replicas = 3"
        lines += [
            'proxies = [{ name = "edge", preset = "ingress-nginx" }]',
            'routes = [{ name = "web" }]',
            'load_balancers = [{ name = "edge", type = "nlb" }]',
        ]
    else:
        lines.append('load_balancers = [{ name = "web" }]')
    deployments = ", ".join(f'{{ name = "{name}", {settings} }}' for name, settings in workloads.items())
    lines += [
        f'duration = "{MEASURED_S + 60}s"',
        'warm_up = "1m"',
        'traffic = [{ name = "web", rate = "20/s" }]',
        'cluster.node_groups = [{ name = "main", instance_type = "m5.xlarge", desired = 6, private = true }]',
        'network = { nat = "HighlyAvailable", vpc_endpoints = ["ec2"] }',
        'clients = [{ class = "admin", name = "admin" }]',
        'webhooks = [{ name = "policy" }]',
        f'dependencies = [{{ name = "db", type = "{draw.choice(["rds", "rds-multi-az"])}", zone = "a" }}]',
        f"deployments = [{deployments}]",
        f"calls = [{', '.join(calls)}]",
        f'objectives = {{ "service.web.time_lost" = "<= {TARGET_S}s", "traffic.web.time_lost" = "<= {TARGET_S}s" }}',
    ]
    return "\n".join(lines) + "\n", [*workloads, "kube-system/coredns"]


def run(program: Path, file: Path) -> tuple[dict[str, Any], dict[str, float]]:
    """Returns the result, and the mean of each metric."""
    with tempfile.TemporaryDirectory() as out:
        options = ["--replications", "2", "--sensitivity", "off", "--threads", "1", "--quiet", "--format", "json"]
        done = subprocess.run(
            [program, "run", file, *options, "--out", out], capture_output=True, text=True, check=False
        )
        if done.returncode not in (0, 99):
            raise RuntimeError(done.stderr)
        result = json.loads(Path(out, "result.json").read_text())
    return result, {it["name"]: it["mean"] for it in json.loads(done.stdout)["findings"]["total"]}


def disagreements(result: dict[str, Any], means: dict[str, float]) -> list[str]:
    row = next(it for it in result["blast_radius"]["users"] if it["name"] == "default/web")
    lost_s, failed_s = means["traffic.web.time_lost"], (1 - means["traffic.web.availability"]) * MEASURED_S
    figures = {
        "service.web.time_lost": (means["service.web.time_lost"], lost_s),
        "the time that service.web.served leaves": ((1 - means["service.web.served"]) * MEASURED_S, failed_s),
    }
    # A row describes only the harmed runs if they are few.
    if row["share_of_placements"] == 1:
        figures["the row's time lost"] = (row["time_lost_s"], lost_s)
        figures["the time that the row's share leaves"] = ((1 - row["served"]) * MEASURED_S, failed_s)
    problems = []
    for name, (figure, of_requests) in figures.items():
        if abs(figure - of_requests) > TOLERANCE_S + 0.03 * of_requests:
            problems.append(f"{name} is {figure:.1f} s, but the requests give {of_requests:.1f} s")
    # While a service is down, three quarters of its requests fail.
    if 0.75 * means["service.web.downtime"] > lost_s + TOLERANCE_S:
        problems.append(f"web is down for {means['service.web.downtime']:.1f} s, but loses only {lost_s:.1f} s")
    return problems


def check(program: Path, seed: int) -> list[str]:
    draw, kinds = random.Random(seed), fault_kinds(program)
    kind = list(kinds)[seed % len(kinds)]
    needs_volume = kind.startswith("volume.")
    cluster, workloads = draw_cluster(needs_volume, draw)
    if needs_volume:
        workloads = ["store"]
    with tempfile.TemporaryDirectory() as temporary:
        file = Path(os.environ.get("KEEP", temporary), f"{seed}-{kind}.toml")
        file.write_text(cluster)
        if (verdict := run(program, file)[0]["verdict"]) != "met":
            return [f"without the fault, the verdict is {verdict}"]
        file.write_text(f"{cluster}faults = [{draw_fault(kind, kinds[kind], workloads, draw)}]\n")
        return [f"{kind}: {it}" for it in disagreements(*run(program, file))]


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, ["fault"], check))
