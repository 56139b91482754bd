"""Runs the shell steps of action.yml on the example shop, with the variables and files that a GitHub runner provides.

Usage: action.py EKSSIM [unittest arguments]. Needs PyYAML and jq. `FromSource` runs `cargo install` on this checkout,
which compiles nothing after a release build. The steps that use GitHub's cache are not run.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

ROOT = Path(__file__).resolve().parents[2]
ACTION = yaml.safe_load((ROOT / "action.yml").read_bytes())
EXPRESSION = re.compile(r"\$\{\{ (.*?) \}\}")
USAGE_ERROR = 2
MISSED = 99
# A shell would split this name, expand it, and match it against file names.
SHOP = "the shop's $HOME *"
CLUSTER, MANIFESTS = f"{SHOP}/cluster.yaml", f"{SHOP}/manifests"
QUICK_AUDIT = "--no-fixes\n--replications=1"
UNCHANGED = {"command": "diff", "before": MANIFESTS, "after": MANIFESTS, "files": CLUSTER}


def evaluate(expression: str, context: dict[str, str]) -> str:
    """Evaluates the part of GitHub's expression language that action.yml uses. False is the empty string."""
    if " || " in expression:
        left, right = expression.split(" || ", 1)
        return evaluate(left, context) or evaluate(right, context)
    if " && " in expression:
        left, right = expression.split(" && ", 1)
        return evaluate(left, context) and evaluate(right, context)
    if comparison := re.fullmatch(r"(\S+) (==|!=) '(.*)'", expression):
        name, operator, literal = comparison.groups()
        return "true" if (evaluate(name, context) == literal) == (operator == "==") else ""
    # A step that was skipped has no outputs.
    return context.get(expression, "") if re.fullmatch(r"steps\.\S+", expression) else context[expression]


def expand(text: str, context: dict[str, str]) -> str:
    return EXPRESSION.sub(lambda match: evaluate(match[1], context), text)


@dataclass
class Job:
    """What a workflow sees of the action. `steps` has the ids of the shell steps that ran."""

    code: int
    outputs: dict[str, str]
    summary: str
    log: str
    steps: list[str]


class ActionTest(unittest.TestCase):
    """Gives each test a repository that holds the shop."""

    program: Path

    def setUp(self) -> None:
        scratch = tempfile.TemporaryDirectory(prefix="ekssim action ")
        self.addCleanup(scratch.cleanup)
        self.temp = Path(scratch.name)
        self.workspace = self.temp / "repository"
        shutil.copytree(ROOT / "examples/shop", self.workspace / SHOP)

    def run_step(self, step: dict[str, Any], context: dict[str, str]) -> subprocess.CompletedProcess[str]:
        """Runs a shell step, and adds its outputs to `context`."""
        outputs = self.temp / "outputs"
        outputs.write_text("")
        runner = {
            "GITHUB_ACTION_PATH": str(ROOT),
            "GITHUB_OUTPUT": str(outputs),
            "GITHUB_STEP_SUMMARY": str(self.temp / "summary"),
            "RUNNER_TEMP": str(self.temp),
            "RUNNER_OS": "Linux",
            "RUNNER_ARCH": "X64",
        }
        env = os.environ | runner | {name: expand(text, context) for name, text in step.get("env", {}).items()}
        shell = ["bash", "--noprofile", "--norc", "-eo", "pipefail", "-c", step["run"]]
        done = subprocess.run(shell, cwd=self.workspace, env=env, capture_output=True, encoding="utf-8", check=False)
        for line in outputs.read_text().splitlines():
            name, value = line.split("=", 1)
            context[f"steps.{step['id']}.outputs.{name}"] = value
        return done

    def run_action(self, inputs: dict[str, str]) -> Job:
        given = {"program": str(self.program)} | inputs
        self.assertLessEqual(given.keys(), ACTION["inputs"].keys())
        context = {f"inputs.{name}": given.get(name, it.get("default", "")) for name, it in ACTION["inputs"].items()}
        (self.temp / "summary").write_text("")
        code, log, steps = 0, "", []
        for step in ACTION["runs"]["steps"]:
            if code == 0 and "run" in step and ("if" not in step or evaluate(step["if"], context)):
                done = self.run_step(step, context)
                code, log = done.returncode, log + done.stdout + done.stderr
                steps.append(step["id"])
        outputs = {name: expand(output["value"], context) for name, output in ACTION["outputs"].items()}
        return Job(code, outputs, (self.temp / "summary").read_text("utf-8"), log, steps)

    def assert_ends(self, job: Job, code: int, verdict: str) -> None:
        self.assertEqual((job.code, job.outputs), (code, {"verdict": verdict, "exit-code": str(code)}), job.log)


class GivenProgram(ActionTest):
    def test_weakness_fails_the_step_and_is_in_the_summary(self) -> None:
        job = self.run_action({"files": f"{CLUSTER}\r\n\n  {MANIFESTS}\n", "arguments": "--no-fixes", "out": "my out"})
        self.assert_ends(job, MISSED, "missed")
        self.assertEqual(job.steps, ["run"])
        self.assertIn("::error ", job.log)
        self.assertIn("payments", job.summary)
        self.assertEqual((self.workspace / "my out/summary.md").read_text("utf-8"), job.summary)
        self.assertTrue(json.loads((self.workspace / "my out/results.sarif").read_bytes())["runs"][0]["results"])

    def test_open_verdict_passes_with_a_warning_on_request(self) -> None:
        job = self.run_action({"files": CLUSTER, "arguments": QUICK_AUDIT, "fail-on-open": "false"})
        self.assert_ends(job, 0, "open")
        self.assertIn("::warning ", job.log)

    def test_open_verdict_fails_the_step(self) -> None:
        job = self.run_action({"files": CLUSTER, "arguments": QUICK_AUDIT})
        self.assert_ends(job, MISSED, "open")

    def test_harmless_change_passes_without_annotations(self) -> None:
        job = self.run_action(UNCHANGED | {"fail-on-open": "true"})
        self.assert_ends(job, 0, "met")
        self.assertNotIn("::", job.log)
        self.assertTrue(job.summary.startswith("<!-- ekssim-diff -->"), job.summary)

    def test_regression_fails_the_step(self) -> None:
        after = shutil.copytree(self.workspace / MANIFESTS, self.workspace / "after the change")
        storefront = after / "storefront.yaml"
        storefront.write_text(re.sub(r"(service:\s+name:) storefront", r"\1 typo", storefront.read_text()))
        job = self.run_action(UNCHANGED | {"after": after.name, "arguments": "--scenario=az-failure\n--replications=2"})
        self.assert_ends(job, MISSED, "missed")
        self.assertTrue(json.loads((self.workspace / "ekssim-report/result.json").read_bytes())["broken_references"])

    def test_plan_that_deletes_the_cluster_fails_the_step(self) -> None:
        cluster = {"address": "aws_eks_cluster.shop", "mode": "managed", "type": "aws_eks_cluster", "name": "shop"}
        values = {"name": "shop", "version": "1.34"}
        plan = {
            "format_version": "1.2",
            "terraform_version": "1.9.0",
            "prior_state": {"values": {"root_module": {"resources": [cluster | {"values": values}]}}},
            "planned_values": {"root_module": {}},
            "resource_changes": [cluster | {"change": {"actions": ["delete"], "before": values, "after": None}}],
        }
        (self.temp / "plan.json").write_text(json.dumps(plan))
        job = self.run_action({"command": "diff", "plan": str(self.temp / "plan.json"), "files": MANIFESTS})
        self.assert_ends(job, MISSED, "missed")

    def test_error_leaves_no_verdict_of_an_earlier_run(self) -> None:
        self.assert_ends(self.run_action(UNCHANGED), 0, "met")
        job = self.run_action(UNCHANGED | {"after": "missing.yaml"})
        self.assert_ends(job, USAGE_ERROR, "")
        self.assertIn("missing.yaml", job.log)
        self.assertIn("no verdict", job.summary)
        self.assertFalse((self.workspace / "ekssim-report/summary.md").exists())
        self.assert_ends(self.run_action(UNCHANGED), 0, "met")

    def test_summary_that_the_action_did_not_write_is_kept(self) -> None:
        (self.workspace / "docs").mkdir()
        self.assert_ends(self.run_action(UNCHANGED | {"out": "results"}), 0, "met")
        (self.workspace / "results/.ekssim-files").write_text("result.json\n")
        for out in ("docs", "results"):
            with self.subTest(out):
                (self.workspace / out / "summary.md").write_text("mine")
                self.assert_ends(self.run_action(UNCHANGED | {"out": out}), USAGE_ERROR, "")
                self.assertEqual((self.workspace / out / "summary.md").read_text(), "mine")

    def test_results_of_an_earlier_release_are_replaced(self) -> None:
        for inputs, verdict in [(UNCHANGED, "met"), ({"files": CLUSTER, "arguments": QUICK_AUDIT}, "open")]:
            with self.subTest(verdict):
                self.assert_ends(self.run_action(inputs | {"fail-on-open": "false"}), 0, verdict)
                (self.workspace / "ekssim-report/.ekssim-files").unlink()
                self.assert_ends(self.run_action(UNCHANGED), 0, "met")

    def test_invalid_input_is_named(self) -> None:
        for name, value in {"command": "run", "fail-on-open": "yes", "out": "", "program": "missing"}.items():
            with self.subTest(name):
                job = self.run_action(UNCHANGED | {name: value})
                self.assertEqual(job.code, USAGE_ERROR)
                self.assertIn(f"The input '{name}'", job.log)

    def test_no_script_contains_an_expression(self) -> None:
        self.assertEqual([step["id"] for step in ACTION["runs"]["steps"] if "${{" in step.get("run", "")], [])


class FromSource(ActionTest):
    def test_action_builds_its_own_program(self) -> None:
        job = self.run_action(UNCHANGED | {"program": ""})
        self.assert_ends(job, 0, "met")
        self.assertEqual(job.steps, ["locate", "build", "run"])


if __name__ == "__main__":
    ActionTest.program = Path(sys.argv.pop(1)).resolve()
    unittest.main()
