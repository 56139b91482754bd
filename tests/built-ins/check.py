"""Runs every built-in scenario, and compares its event digests, figures and verdicts with `results.txt`.

Each answer must also fit the terminal and use the standard terms, and each record must be the same from any number of
threads. After a change that is meant to change results, run this with --write, and read the diff.
"""

import argparse
import difflib
import hashlib
import json
import re
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

PROJECT = Path(__file__).resolve().parents[2]
RESULTS = Path(__file__).with_name("results.txt")
HEADER = """\
# Two replications of each built-in scenario with seed 1, as check.py writes them. A scenario has its verdict, the
# event digests of its records, and a hash of the mean of every metric. Its objectives and its price follow.
"""
# The files in the folders of scenarios that hold what those have in common.
SHARED_FILES = {"cluster", "shop", "load", "growth-cluster"}
FORMER_NAME = "az-failure"
TERMINAL_COLUMNS = 100
OBJECTIVE_MISSED = 99


@dataclass
class Run:
    answer: str
    files: dict[str, str]


def run(program: Path, scenario: str, *options: str) -> Run:
    with tempfile.TemporaryDirectory() as out:
        words = [str(program), "run", scenario, "--replications", "2", "--brief", "--out", out, *options]
        done = subprocess.run(words, capture_output=True, text=True, check=False)
        if done.returncode not in (0, OBJECTIVE_MISSED):
            sys.exit(f"{scenario}: exit code {done.returncode}: {done.stderr}")
        files = {path.name: path.read_text() for path in Path(out).iterdir() if path.is_file()}
        return Run(done.stdout.replace(out, "out"), files)


def listed_scenarios(program: Path) -> list[str]:
    listing = subprocess.check_output([program, "scenarios"], text=True)
    return sorted([*re.findall(r"^[a-z]\S*", listing, re.MULTILINE), FORMER_NAME])


def scenarios_of_studies() -> list[str]:
    folders = {f"suite-{folder.name}": folder for folder in (PROJECT / "scenarios/suite").iterdir()}
    folders["incidents"] = PROJECT / "scenarios/incidents"
    names = []
    for prefix, folder in folders.items():
        names += [f"{prefix}/{file.stem}" for file in folder.glob("*.toml") if file.stem not in SHARED_FILES]
    return sorted(names)


def describe(scenario: str, found: Run) -> str:
    record, result = json.loads(found.files["record.json"]), json.loads(found.files["result.json"])
    means = {estimate["name"]: estimate.get("mean") for estimate in record["findings"]["total"]}
    figures = hashlib.sha256(json.dumps(means, sort_keys=True).encode()).hexdigest()[:16]
    digests = " ".join(each["digest"] for each in record["records"])
    text = f"{scenario}: {result.get('verdict')}, digests {digests}, {len(means)} figures {figures}\n"
    for row in result["rows"]:
        text += f"    {row['name']}: {row.get('verdict')}, {row['cells'][0].get('value')}\n"
    return text + f"    cost.month.total: {means.get('cost.month.total')}\n"


def problems_of_answer(found: Run) -> list[str]:
    problems = []
    if not re.search(r"^Judged ", found.answer, re.MULTILINE):
        problems.append("the answer does not say what was judged")
    if max(map(len, found.answer.splitlines())) > TERMINAL_COLUMNS:
        problems.append(f"the short summary is wider than {TERMINAL_COLUMNS} columns")
    terms = (PROJECT / "tests/data/nonstandard-terms.txt").read_text().splitlines()
    text = "\n".join([found.answer, found.files["summary.txt"], found.files["report.html"]]).lower()
    for term in filter(None, map(str.lower, terms)):
        if term in text and re.search(rf"(?<!\w){re.escape(term)}(?!\w)", text):
            problems.append(f"'{term}' has a standard term")
    return problems


def check_listed(program: Path, scenario: str, is_repeated: bool) -> tuple[str, list[str]]:
    found = run(program, scenario, "--threads", "1")
    problems = problems_of_answer(found)
    if is_repeated:
        again = run(program, scenario, "--threads", "8", "--no-page")
        if again.files["record.json"] != found.files["record.json"]:
            problems.append("a different record from 8 threads")
    return describe(scenario, found), [f"{scenario}: {problem}" for problem in problems]


def check_of_study(program: Path, scenario: str) -> tuple[str, list[str]]:
    return describe(scenario, run(program, scenario, "--threads", "1", "--sensitivity", "off", "--no-page")), []


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the ekssim to test")
    parser.add_argument("--write", action="store_true", help=f"replace {RESULTS.name}")
    parser.add_argument("--full", action="store_true", help="repeat every scenario on 8 threads, not every eighth")
    arguments = parser.parse_args()
    program = arguments.program.resolve()
    with ThreadPoolExecutor(2) as pool:
        # Threads share the replications of every scenario in the same way.
        jobs = [
            pool.submit(check_listed, program, scenario, arguments.full or index % 8 == 0)
            for index, scenario in enumerate(listed_scenarios(program))
        ]
        jobs += [pool.submit(check_of_study, program, scenario) for scenario in scenarios_of_studies()]
    results = HEADER + "".join(job.result()[0] for job in jobs)
    problems = [problem for job in jobs for problem in job.result()[1]]
    if arguments.write:
        RESULTS.write_text(results)
    expected = RESULTS.read_text()
    problems += difflib.unified_diff(expected.splitlines(), results.splitlines(), RESULTS.name, "now", lineterm="", n=1)
    print(*problems, f"{len(jobs)} scenarios", sep="\n")
    return int(bool(problems))


if __name__ == "__main__":
    sys.exit(main())
