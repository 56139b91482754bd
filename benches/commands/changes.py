"""Measures `diff` on ten kinds of edit of one Deployment. Needs PyYAML.

The programs take turns on each edit. Prints a Markdown table of CPU seconds, and the ratio of their sums.
"""

import argparse
import copy
import json
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

import yaml
from compare import measure_into

Object = dict[str, Any]


def container(owner: Object) -> Object:
    first: Object = owner["spec"]["template"]["spec"]["containers"][0]
    return first


def companion(owner: Object, version: str, kind: str, spec: Object, suffix: str = "extra") -> Object:
    metadata = {"name": f"{owner['metadata']['name']}-{suffix}", "namespace": owner["metadata"].get("namespace")}
    return {"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec}


def small_pod(label: str, restart: str = "Always") -> Object:
    only = {"name": "main", "image": "example/task:1", "resources": {"requests": {"cpu": "100m", "memory": "128Mi"}}}
    return {"metadata": {"labels": {"task": label}}, "spec": {"restartPolicy": restart, "containers": [only]}}


def worker(owner: Object, label: str = "extra", replicas: int = 1) -> Object:
    spec = {"replicas": replicas, "selector": {"matchLabels": {"task": label}}, "template": small_pod(label)}
    return companion(owner, "apps/v1", "Deployment", spec, label)


def cron_job(owner: Object) -> Object:
    spec = {"schedule": "*/10 * * * *", "jobTemplate": {"spec": {"template": small_pod("extra", "Never")}}}
    return companion(owner, "batch/v1", "CronJob", spec)


def budget(owner: Object) -> Object:
    spec = {"selector": owner["spec"]["selector"], "maxUnavailable": 1}
    return companion(owner, "policy/v1", "PodDisruptionBudget", spec)


# Each edit changes the Deployment, or returns a new object.
EDITS: dict[str, Callable[[Object], Object | None]] = {
    "one more replica": lambda it: it["spec"].update(replicas=it["spec"]["replicas"] + 1),
    "a single replica": lambda it: it["spec"].update(replicas=1),
    "CPU request": lambda it: container(it)["resources"]["requests"].update(cpu="99m"),
    "memory limit": lambda it: container(it)["resources"].setdefault("limits", {}).update(memory="12Gi"),
    "readiness delay": lambda it: container(it)["readinessProbe"].update(initialDelaySeconds=17),
    "preStop sleep": lambda it: container(it).update(lifecycle={"preStop": {"sleep": {"seconds": 23}}}),
    "surge": lambda it: it["spec"].update(strategy={"rollingUpdate": {"maxSurge": 3, "maxUnavailable": 0}}),
    "new budget": budget,
    "new worker": worker,
    "new CronJob": cron_job,
}


def write_sides(stack: str, edit: str, padding: int, directory: Path) -> None:
    path, name = stack.rsplit(":", 1)
    texts = [file.read_text() for file in sorted(Path(path).glob("*.yaml"))]
    old = [each for text in texts for each in yaml.load_all(text, yaml.CSafeLoader) if each]
    at = next(at for at, it in enumerate(old) if (it["kind"], it["metadata"]["name"]) == ("Deployment", name))
    old += [worker(old[at], f"untouched-{number}", 2) for number in range(padding)]
    new = copy.deepcopy(old)
    new += filter(None, [EDITS[edit](new[at])])
    for side, objects in (("old", old), ("new", new)):
        (directory / f"{side}.yaml").write_text(yaml.dump_all(objects, Dumper=yaml.CSafeDumper))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=Path, help="the program to compare with")
    parser.add_argument("new", type=Path, help="the program to measure")
    parser.add_argument("stacks", nargs="+", metavar="DIR:DEPLOYMENT", help="a cluster's files, and what to edit")
    parser.add_argument("--untouched", type=int, nargs=2, default=[0, 0], help="workloads to add for each program")
    arguments = parser.parse_args()
    print("| Deployment | Edit | Old | New |\n| --- | --- | ---: | ---: |")
    for stack in arguments.stacks:
        sums = [0.0, 0.0]
        for edit in EDITS:
            cells = []
            for side, program in enumerate([arguments.old, arguments.new]):
                with tempfile.TemporaryDirectory() as scratch:
                    directory = Path(scratch)
                    write_sides(stack, edit, arguments.untouched[side], directory)
                    cost = measure_into(program.resolve(), "diff old.yaml new.yaml", directory, directory / "out")
                    result = json.loads((directory / "out/result.json").read_text())
                sums[side] += cost.cpu_s
                cells.append(f"{cost.cpu_s:.1f} ({result['runs']} runs, {result['verdict']})")
            print(f"| {stack.rsplit(':', 1)[1]} | {edit} | {' | '.join(cells)} |", flush=True)
        print(f"| | sum | {sums[0]:.1f} | {sums[1]:.1f} ({sums[1] / sums[0]:.2f} times) |", flush=True)


if __name__ == "__main__":
    main()
