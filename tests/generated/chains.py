"""Follows `Next` from every study, and checks that each chain ends within ten steps, without a repeat (rule 9).

Patches are applied on the way. An end is an edit that is spelled out, an acceptance that passes, or nothing to do.
`--quick` starts only from `audit`, `advise`, `headroom`, `size` and `diff`.
"""

import random
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

import cases
import objects as k8s
import patches
from answer_formats import one_line, read_screen

KINDS = ["no fix", "well built", *(kind for kind in patches.KINDS if kind != "well built")]
STEPS_MAX = 10
STUDIES = [
    "audit",
    "run zone-outage",
    "advise zone-outage",
    "headroom",
    "headroom --traffic-grows 8x",
    "size",
    "size zone-outage",
    "sweep zone-outage node_lifecycle.grace_period=40s,10m",
    "compare zone-outage --try network.nat=HighlyAvailable",
    "availability",
    "calibrate steady-state api.availability=100% --set duration=5m",
]
DIFF = "diff in worse --scenario zone-outage"
STARTS = [*(f"{study} -f in" for study in STUDIES), "benchmark in", DIFF]
QUICK_STARTS = ["audit -f in", "advise zone-outage -f in", "headroom -f in", "size -f in", DIFF]
# The steps are tested, and not the statistics, so few runs are enough.
FEW_RUNS = {"headroom": [], "benchmark": ["--replications", "1"], "availability": ["--replications", "1"]}
# The sentences that leave an edit to the user, and those that promise a further step without giving it.
EDIT = "Make (the edit|that change|the change above)"
UNFINISHED = "next step below|Try other|To decide"


@dataclass
class Screen:
    text: str
    code: int
    # `Why`, `Do`, and the sentence and the command under `Next`.
    why: str
    do: str
    note: str
    command: str


@dataclass
class Chains:
    program: Path
    directory: Path
    # Chains join, so each command runs once.
    screens: dict[str, Screen] = field(default_factory=dict)
    ends: dict[str, str | None] = field(default_factory=dict)

    def screen(self, command: str) -> Screen:
        if command not in self.screens:
            words = shlex.split(command)[1:]
            if words[0] not in ("check", "report"):
                words += ["--threads", "1", "--brief"]
                words += [] if "replications" in command else FEW_RUNS.get(words[0], ["--replications", "3"])
            done = subprocess.run(
                [self.program, *words], cwd=self.directory, capture_output=True, text=True, check=False
            )
            (self.directory / "limits.toml").unlink(missing_ok=True)
            shown = read_screen(done.stdout)
            lines = "\n".join(shown.sections.get("Next", [])).replace("\\\n", "").split("\n")
            following = lines.pop() if lines[-1].startswith(("ekssim ", "git ", "cat ")) else ""
            texts = shown.part("Why"), shown.part("Do"), one_line(" ".join(lines)), following
            self.screens[command] = Screen(done.stdout + done.stderr, done.returncode, *texts)
        return self.screens[command]

    def check_end(self, screen: Screen, steps: int) -> str | None:
        """Returns what is wrong with the last screen of a chain."""
        if screen.command.startswith("git apply "):
            apply, _, following = screen.command.partition(" && ")
            with tempfile.TemporaryDirectory() as name:
                copy = shutil.copytree(self.directory, Path(name, "patched"))
                if subprocess.call(shlex.split(apply), cwd=copy):
                    return "the diff does not apply"
                problem = Chains(self.program, copy).follow([following], steps)
            return problem and f"{problem}, after {screen.command}"
        if screen.command.startswith("cat "):
            readme = (self.directory / shlex.split(screen.command)[1]).read_text()
            return None if "## Apply" in readme or "## Manual steps" in readme else "the patch is empty"
        if screen.command:
            return f"the acceptance fails: {screen.command}" if self.screen(screen.command).code else None
        # Without a command, the last sentences of `Do` say how the work ends.
        if edit := re.search(EDIT, screen.do):
            return None if screen.do[: edit.start()].strip() else "no change is shown"
        if by_hand := re.search("Fix it by hand", screen.do):
            return None if screen.why or by_hand.start() else "no reason is shown"
        if screen.text.startswith("MISSED"):
            return "it ends without a way out"
        if screen.text.startswith("OPEN"):
            return None if "To get a verdict" in screen.do else "it ends without a way out"
        return None if screen.do and not re.search(UNFINISHED, screen.do) else "it ends without a way out"

    def follow(self, chain: list[str], steps: int = 0) -> str | None:
        """Extends `chain` to its end, and returns what is wrong with it. `steps` have come before it."""
        while True:
            screen = self.screen(chain[-1])
            if screen.code not in (0, 99):
                return screen.text.strip()
            if not screen.command.startswith("ekssim ") or "accept it" in screen.note:
                if chain[-1] not in self.ends:
                    self.ends[chain[-1]] = self.check_end(screen, steps + len(chain))
                return self.ends[chain[-1]]
            chain.append(screen.command)
            if screen.command in chain[:-1]:
                return "it repeats a command"
            if steps + len(chain) > STEPS_MAX + 1:
                return "it takes too many steps"
            is_rerun_of_pass = screen.text.startswith("MET") and screen.command.startswith("ekssim run ")
            if is_rerun_of_pass and self.screen(screen.command).text.startswith("MISSED"):
                return "a MET leads to a failure"


def check_directory(program: Path, cluster: Path, starts: list[str] = STARTS) -> list[str]:
    problems = []
    with tempfile.TemporaryDirectory() as name:
        chains = Chains(program, Path(name))
        # `benchmark` takes a directory without its subdirectories, so the copies are flat.
        for side in ("in", "worse"):
            Path(name, side).mkdir()
            for path in cluster.rglob("*"):
                parts = path.relative_to(cluster).parts
                if path.is_file() and parts[0] not in ("ekssim-out", "fix"):
                    shutil.copyfile(path, Path(name, side, "-".join(parts)))
        for path in Path(name, "worse").glob("*.yaml"):
            path.write_text(re.sub(r"\breplicas: [2-9]\b", "replicas: 1", path.read_text(), count=1))
        for start in starts:
            chain = [f"ekssim {start}"]
            if problem := chains.follow(chain):
                problems.append(f"{problem}: {' -> '.join(chain)}")
    return problems


def check(program: Path, seed: int, is_quick: bool = False) -> list[str]:
    kind = KINDS[seed % len(KINDS)]
    with tempfile.TemporaryDirectory() as name:
        patches.write_cluster(Path(name), "well built" if kind == "no fix" else kind, random.Random(seed))
        if kind == "no fix":
            store = k8s.workload("db", 1)
            k8s.container_of(store)["image"] = "postgres:16"
            Path(name, "db.yaml").write_text(patches.to_yaml([store, k8s.service("db")]))
            Path(name, "team.toml").write_text('[service_limits]\nother = "3m"\n')
        return check_directory(program, Path(name), QUICK_STARTS if is_quick else STARTS)


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, KINDS, check, check_directory, quick_check=partial(check, is_quick=True)))
