"""A swarm test: each seed turns on a random subset of all features, and runs the studies on that small cluster.

Nothing may panic, every count must be conserved, `import` must round-trip, and a MET must have no outage over a limit.
No answer may omit a harmful event. Most clusters are degenerate, and files that load separately must load together.
A failure keeps its seed, and prints a reduced input. For a long run, pass a build with debug assertions (`cargo build`).
"""

import argparse
import itertools
import json
import re
import resource
import subprocess
import sys
import tempfile
from collections import Counter
from dataclasses import replace
from pathlib import Path
from typing import Any

from degenerate_clusters import reshape
from failing_seeds import FailingSeeds, add_replay_options
from objects import Object, to_yaml
from random_clusters import Case, draw_case, inline_table

INVALID_INPUT = 2
RESULT_CODES = (0, 99)
TIMEOUT_S = 600
RUN = "run scenario.toml --replications 2 --sensitivity off"
HARMFUL_EVENTS = {"control-plane/refused", "daemonset/blocked", "dns/overloaded", "pod/work-lost", "update/fails"}
# Each seed runs an audit, and takes two of these in turn. Their number is coprime to that of the shapes, so every
# study meets every shape.
STUDIES = [
    "audit -f cluster.yaml --replications 1 --patch fix",
    "headroom -f cluster.yaml",
    "advise scenario.toml -f cluster.yaml --replications 2",
    "size scenario.toml -f cluster.yaml --replications 1 --group core --nodes 2..4",
    "size -f cluster.yaml --replications 1",
    "run zone-outage -f cluster.yaml --replications 1",
    "diff cluster.yaml changed.yaml --replications 1",
    "availability -f cluster.yaml --replications 1",
    "sweep scenario.toml network.nat=Single,HighlyAvailable -f cluster.yaml --replications 1",
    "compare scenario.toml --try network.nat=Single -f cluster.yaml --replications 1",
    "benchmark cluster.yaml --replications 1",
    "calibrate zone-outage 6m -f cluster.yaml --replications 1",
]
AUDIT = "audit -f cluster.yaml --no-fixes --replications 1"
# The other studies may refuse a cluster that lacks what they ask about.
ALWAYS_ANSWER = ("audit", "headroom", "run")


class Violation(Exception):
    """A broken invariant. The first argument stays the same while the input is reduced."""


class Program:
    def __init__(self, path: Path, directory: Path, seed: int) -> None:
        self.path, self.directory, self.seed = path, directory, seed
        self.answered_studies: list[str] = []

    def call(self, command: str) -> subprocess.CompletedProcess[str]:
        try:
            done = subprocess.run(
                [self.path, *command.split()],
                cwd=self.directory,
                capture_output=True,
                text=True,
                timeout=TIMEOUT_S,
                check=False,
            )
        except subprocess.TimeoutExpired as error:
            raise Violation("a command does not end", command) from error
        if done.returncode not in (INVALID_INPUT, *RESULT_CODES):
            raise Violation(f"exit code {done.returncode}", command, done.stderr[:2000])
        return done

    def simulate(self, command: str, out: str) -> subprocess.CompletedProcess[str]:
        return self.call(f"{command} -f measured.toml --seed {self.seed} --threads 1 --quiet --out {out}")

    def read(self, name: str) -> Any:
        return json.loads((self.directory / name).read_text())

    def write(self, case: Case) -> None:
        (self.directory / "cluster.yaml").write_text(to_yaml(case.objects + case.second_team))
        (self.directory / "changed.yaml").write_text(to_yaml(changed(case.objects + case.second_team)))
        (self.directory / "measured.toml").write_text("\n".join(case.measurements))
        (self.directory / "scenario.toml").write_text(case.scenario())


def changed(objects: list[Object]) -> list[Object]:
    """Returns the cluster with other instance types and NodePool labels, so that a diff has transitions."""
    text = json.dumps(objects).replace("m6i.xlarge", "m5.xlarge", 1).replace('{"role": "pool"}', '{"role": "new"}')
    result: list[Object] = json.loads(text)
    return result


def without_invalid_steps(program: Program, case: Case) -> Case:
    for _ in case.steps:
        program.write(case)
        errors = program.call("check scenario.toml -f cluster.yaml").stderr
        lines = case.scenario().splitlines()
        rejected = {lines[int(line) - 1] for line in re.findall(r"error: scenario\.toml:(\d+)", errors)}
        steps = [step for step in case.steps if inline_table(step[1]) + "," not in rejected]
        if steps == case.steps:
            break
        case = replace(case, steps=steps)
    return case


def check_run(record: Object, result: Object) -> None:
    for balance in (balance for run in record["records"] for balance in run["balances"]):
        if balance["arrived"] != sum(balance[key] for key in ("left", "refused", "lost", "inside")):
            raise Violation("a count is not conserved", balance)
    if result.get("verdict") == "met":
        harmful = [it for run in record["records"] for it in run["timeline"] if it["kind"] in HARMFUL_EVENTS]
        if harmful and not any(event["text"] in json.dumps(result["short_answer"]) for event in harmful):
            raise Violation("a run is MET and omits a harmful event", harmful[0])
        for details in record.get("details", {}).values():
            for outage in details.get("service_downtimes", []):
                if outage.get("limit") is not None and outage["down"] > outage["limit"]:
                    raise Violation("a run is MET with an outage over a limit", outage)


def check_audit(result: Object) -> None:
    audit = result["audit"]
    limits = {service["name"]: service.get("limit_s") for service in audit["services"]}
    outages = [found for found in audit["findings"] if found["harm"] == "outage" and not found["is_secondary"]]
    # Rare harm is listed without deciding.
    outages = [found for found in outages if not found["is_rare"]]
    for outage in outages if result["verdict"] == "met" else []:
        if outage["downtime_s"] > (limits.get(outage["service"]) or float("inf")):
            raise Violation("an audit is MET with an outage over a limit", outage["explanation"])


def check_round_trip(program: Program, record: Object) -> None:
    imported = program.call("import -f cluster.yaml")
    (program.directory / "imported.toml").write_text(imported.stdout)
    again = program.simulate(f"{RUN} -f imported.toml", "again")
    if INVALID_INPUT in (imported.returncode, again.returncode):
        raise Violation("the output of import is rejected", imported.stderr[:1000], again.stderr[:1000])
    digests = [[run["digest"] for run in each["records"]] for each in (record, program.read("again/record.json"))]
    if digests[0] != digests[1]:
        raise Violation("the output of import gives other runs")


def check_teams_load_together(program: Program, case: Case) -> None:
    results = []
    for objects in (case.objects, case.objects[:1] + case.second_team, case.objects + case.second_team):
        (program.directory / "teams.yaml").write_text(to_yaml(objects))
        results.append(program.call("check -f teams.yaml"))
    if [done.returncode == INVALID_INPUT for done in results] == [False, False, True]:
        raise Violation("files that load separately do not load together", results[-1].stderr[:1000])


def check_study(program: Program, command: str) -> None:
    name, done = command.split()[0], program.simulate(command, "study")
    if done.returncode == INVALID_INPUT:
        if name in ALWAYS_ANSWER:
            raise Violation("a study refuses a cluster that runs", command, done.stderr[:1000])
        return
    program.answered_studies.append(name)
    if name == "audit":
        check_audit(program.read("study/result.json"))


def check(program: Program, case: Case) -> str:
    """Runs all checks, and returns the verdict of the run, or `invalid` if the input is rejected."""
    program.write(case)
    if case.second_team:
        check_teams_load_together(program, case)
    if program.simulate(f"{RUN} -f cluster.yaml", "run").returncode == INVALID_INPUT:
        return "invalid"
    record, result = program.read("run/record.json"), program.read("run/result.json")
    check_run(record, result)
    check_round_trip(program, record)
    check_study(program, AUDIT)
    for index in (2 * program.seed, 2 * program.seed + 1):
        check_study(program, STUDIES[index % len(STUDIES)])
    return str(result.get("verdict"))


def reduce(program: Program, case: Case, violation: Violation) -> Case:
    """Removes each step and each object without which the same check still fails."""

    def still_fails(smaller: Case) -> bool:
        try:
            check(program, smaller)
        except Violation as found:
            return bool(found.args[0] == violation.args[0])
        return False

    for step in list(case.steps):
        smaller = replace(case, steps=[other for other in case.steps if other is not step])
        case = smaller if still_fails(smaller) else case
    for each in case.objects[:0:-1]:
        smaller = replace(case, objects=[other for other in case.objects if other is not each])
        case = smaller if still_fails(smaller) else case
    return case


def cpu_seconds() -> float:
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def read_schema(program: Path) -> Object:
    """Returns the program's scenario schema, with each reference replaced by its definition."""
    text = subprocess.run([program, "schema"], capture_output=True, check=True).stdout
    definitions = json.loads(text)["$defs"]

    def expand(part: Object) -> Object:
        if "$ref" not in part:
            return part
        expanded: Object = json.loads(json.dumps(definitions[part["$ref"].split("/")[-1]]), object_hook=expand)
        return expanded

    schema: Object = json.loads(text, object_hook=expand)
    return schema


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the ekssim to test")
    parser.add_argument("--first", type=int, default=0, help="the first seed (default: 0)")
    parser.add_argument("--seeds", type=int, default=sys.maxsize, help="the number of seeds (default: no limit)")
    parser.add_argument("--cpu-minutes", type=float, default=120, help="the CPU time to use (default: 120)")
    parser.add_argument("--no-reduce", action="store_true", help="print a failing input as it was drawn")
    add_replay_options(parser)
    arguments = parser.parse_args()
    path = arguments.program.resolve()
    schema = read_schema(path)
    counts: Counter[str] = Counter()
    answers: Counter[str] = Counter()
    kept, seeds = FailingSeeds(), range(arguments.first, arguments.first + arguments.seeds)
    for seed in itertools.chain(kept.to_replay(arguments, seeds), seeds):
        if cpu_seconds() >= 60 * arguments.cpu_minutes:
            break
        with tempfile.TemporaryDirectory() as directory:
            program, case = Program(path, Path(directory), seed), reshape(draw_case(seed, schema), seed)
            try:
                case = without_invalid_steps(program, case)
                counts[check(program, case)] += 1
                kept.record(seed, has_failed=False)
                answers.update(program.answered_studies)
            except Violation as violation:
                counts[kept.record(seed, has_failed=True)] += 1
                case = case if arguments.no_reduce else reduce(program, case, violation)
                print(f"== seed {seed}:", *violation.args, sep="\n")
                print("# measured.toml", *case.measurements, sep="\n")
                print(
                    f"# scenario.toml\n{case.scenario()}# cluster.yaml\n{to_yaml(case.objects + case.second_team)}",
                    flush=True,
                )
    print(f"{counts.total()} seeds in {cpu_seconds():.0f} CPU s: {dict(sorted(counts.items()))}")
    print(f"Answers: {dict(sorted(answers.items()))}")
    # A generator whose clusters are mostly rejected would test little, and so would a study that always refuses.
    silent = {command.split()[0] for command in STUDIES} - set(answers)
    if silent and counts.total() >= 2 * len(STUDIES):
        sys.exit(f"These studies never answered: {sorted(silent)}")
    return int(counts["failed"] > 0 or 2 * counts["invalid"] > counts.total())


if __name__ == "__main__":
    sys.exit(main())
