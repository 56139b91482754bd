"""Checks that a row is a run (rule 16): each row of each study has the verdict, figures and price that `run` gives for
its settings, in any order, and only a row that passes is recommended.

A seed takes one setting with a healthy and a faulty value. The faulty one has an assumption, a real mistake, or a
diagnostic of one kind that is broken or unjudged. It goes into a later row, and is then repaired in a later row.
"""

import json
import re
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

import cases
from objects import Object

TABLE = Path(__file__).parents[2] / "sim-core/eks/src/objects/diagnostic/kind.rs"
EFFECTS = dict(re.findall(r'\("([\w-]+)", (Broken|Unjudged)\)', TABLE.read_text()))
CLUSTER = """cluster.region = "eu-north-1"
cluster.node_groups = [{ name = "general", instance_type = "m6i.xlarge", desired = 3, private = true }]
network.nat = "HighlyAvailable"
network.access = "public-and-private"
"""
WEB = 'deployments = [{ name = "web", replicas = 3, cpu = "1", zone_skew = 1 }]\n'
SCENARIO = 'duration = "12m"\nwarm_up = "1m"\n'
AUTOSCALER = 'autoscaler.kind = "cluster-autoscaler"\n'


@dataclass(frozen=True)
class Case:
    path: str
    healthy: str
    faulty: str
    verdict: str
    """What `run` says with the faulty value."""
    cluster: str = CLUSTER
    workloads: str = WEB
    steps: str = ""
    objective: str = '"workload.availability" = ">= 90%"'
    scenario: str = "scenario.toml"
    is_of_input: bool = False
    """Whether the fault shows in any scenario."""


def of_diagnostic(kind: str) -> Case:
    subject = "unrendered HelmRelease shop/cart" if kind == "unrendered" else "cart"
    note = f'notes = [{{ kind = "warning", about = "{subject}", text = "it is planted", code = "assumption" }}]\n'
    verdict = "missed" if EFFECTS[kind] == "Broken" else "open"
    return Case("notes.0.code", "assumption", kind, verdict, CLUSTER + note, is_of_input=True)


CASES = {
    "no NAT gateway": Case(
        "network.nat",
        "HighlyAvailable",
        "Disable",
        "missed",
        CLUSTER + AUTOSCALER + 'network.vpc_endpoints = ["ec2", "ecr.api", "ecr.dkr", "s3", "sts"]\n',
        is_of_input=True,
    ),
    "instance type that the Region lacks": Case(
        "cluster.node_groups.general.instance_type", "m6i.xlarge", "m5a.xlarge", "open", is_of_input=True
    ),
    "assumed maximum": Case(
        "changes.0.replicas",
        "4",
        "30",
        "open",
        CLUSTER.replace("private = true", "private = true, max_assumed = true") + AUTOSCALER,
        steps='changes = [{ kind = "deployment.scale", deployment = "web", replicas = 4, at = "3m" }]\n',
    ),
    "assumed rate": Case(
        "deployments.web.service_time",
        "5ms",
        "9s",
        "open",
        workloads=WEB.replace(" }", ', pre_stop = "25s" }'),
        scenario="rollout",
    ),
    "assumed replicas": Case(
        "faults.0.duration",
        "1s",
        "8m",
        "open",
        workloads='deployments = [{ name = "web", replicas = 1, replicas_assumed = true }]\n',
        steps='faults = [{ kind = "zone.cut_off", zone = "every", at = "2m", duration = "1s" }]\n',
        objective='"workload.web.downtime" = "<= 1m"',
    ),
    "fault without effect": Case(
        "cluster.node_groups.general.spot",
        "true",
        "false",
        "open",
        steps='faults = [{ kind = "spot.reclaim", share = "34%", at = "11m" }]\n',
    ),
    "locked-out client": Case(
        "changes.0.access",
        "public",
        "private",
        "missed",
        steps='clients = [{ class = "ci" }]\nchanges = [{ kind = "endpoint.access", access = "public", at = "2m" }]\n',
    ),
} | {kind: of_diagnostic(kind) for kind in EFFECTS}
KINDS = list(CASES)


class Studies:
    def __init__(self, program: Path, directory: Path, case: Case, seed: int) -> None:
        self.program, self.directory, self.case, self.seed = program, directory, case, seed
        self.problems: list[str] = []
        scenario = f"{SCENARIO}{case.steps}objectives = {{ {case.objective} }}\n"
        files = {"cluster": case.cluster, "web": case.workloads, "scenario": scenario}
        files |= {"healthy": case.cluster, "faulty": case.cluster.replace(case.healthy, case.faulty)}
        for name, text in files.items():
            (directory / f"{name}.toml").write_text(text)
        self.input = f"{case.scenario} -f cluster.toml -f web.toml"
        self.runs = {it: self.run(f"{case.path}={it}") for it in (case.healthy, case.faulty)}

    def result(self, command: str, runs: int = 4) -> Object:
        words = f"{command} --replications {runs} --seed {self.seed + 1} --threads 1 --quiet --out out".split()
        done = subprocess.run([self.program, *words], cwd=self.directory, capture_output=True, text=True, check=False)
        if done.returncode not in (0, 99):
            sys.exit(f"{command}: {done.stderr}")
        result: Object = json.loads((self.directory / "out/result.json").read_text())
        self.expect(f"{command}: stored verdict", result["verdict"], result["short_answer"]["verdict"])
        fails = result["verdict"] not in ("met", None) and result["study"] in ("run", "size")
        self.expect(f"{command}: exit code", done.returncode, 99 if fails else 0)
        return result

    def run(self, *sets: str) -> Object:
        return self.result(f"run {self.input} --sensitivity off " + " ".join(f"--set {it}" for it in sets))

    def expect(self, what: str, found: object, expected: object) -> None:
        if found != expected:
            self.problems.append(f"{what} is {found}, not {expected}")

    def expect_row(self, study: str, row: Object, run: Object) -> None:
        name = f"{study}, {row['name']}"
        self.expect(f"{name}: verdict", row["verdict"], run["verdict"])
        values = {it.get("measure"): it.get("value") for it in row["cells"]}
        self.expect(f"{name}: price", round(values["cost.month.total"]), round(run["usd_a_month"]))
        for cell in (it["cells"][0] for it in run["rows"]):
            self.expect(f"{name}: {cell['measure']}", values[cell["measure"]], cell.get("value"))

    def check_order(self, first: str, later: str) -> None:
        case = self.case
        compared = self.result(f"compare {self.input} --set {case.path}={first} --try {case.path}={later}")
        swept = self.result(f"sweep {self.input} {case.path}={first},{later}")
        for result, verdict in [(compared, "met"), (swept, None)]:
            self.expect(f"{result['study']} from {first}", result["short_answer"]["verdict"], verdict)
            for row, value in zip(result["rows"], (first, later), strict=True):
                self.expect_row(result["study"], row, self.runs[value])
        healthy = compared["rows"][later == case.healthy]["name"]
        self.expect(f"the choice of compare from {first}", compared.get("recommended"), healthy)
        advised = self.result(f"advise {self.input} --set {case.path}={first}")
        self.expect_row("advise", advised["rows"][0], self.runs[first])
        self.expect(f"advise with {first}", advised["short_answer"]["verdict"], advised["rows"][-1]["verdict"])
        self.check_size(first, later)
        if case.is_of_input:
            self.check_benchmark(["healthy", "faulty"] if first == case.healthy else ["faulty", "healthy"])
            year = self.result(f"availability -f cluster.toml -f web.toml --set {case.path}={first}", runs=1)
            verdict = case.verdict if first == case.faulty else None
            self.expect(f"availability with {first}", year["short_answer"]["verdict"], verdict)

    def check_size(self, first: str, later: str) -> None:
        case = self.case
        axis = "--types " if case.path.endswith("instance_type") else f"{case.path}="
        sized = self.result(f"size {self.input} --set {case.path}={first} --nodes 3 {axis}{first},{later}")
        # A size rests on the replica counts even where a run does not.
        self.expect(f"size from {first}", sized["verdict"], "open" if "replicas_assumed" in case.workloads else "met")
        for row in sized["rows"]:
            value = case.faulty if row["settings"][-1][1] == case.faulty else case.healthy
            self.expect(f"size, {row['name']}: chosen", row.get("chosen", False), value == case.healthy)
            self.expect(f"size, {row['name']}: verdict", row["verdict"], self.runs[value]["verdict"])
        if sized["best"]:
            self.expect_row(
                "size", next(it for it in sized["rows"] if it.get("chosen")), self.run(*sized["best"]["set"])
            )

    def check_benchmark(self, names: list[str]) -> None:
        result = self.result(f"benchmark {names[0]}.toml {names[1]}.toml -f web.toml", runs=1)
        self.expect(f"the choice of benchmark {names}", result["choice"]["architecture"], "healthy")
        verdicts = {row["cells"][names.index("faulty")].get("verdict") for row in result["rows"]}
        self.expect("a scenario that is met with the fault", "met" in verdicts, False)


def check(program: Path, seed: int) -> list[str]:
    case = CASES[KINDS[seed % len(KINDS)]]
    with tempfile.TemporaryDirectory() as directory:
        studies = Studies(program, Path(directory), case, seed)
        studies.expect("run", [it["verdict"] for it in studies.runs.values()], ["met", case.verdict])
        studies.check_order(case.healthy, case.faulty)
        studies.check_order(case.faulty, case.healthy)
        return studies.problems


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, KINDS, check))
