"""A mutation test of `ekssim diff`. Each mutant changes one resource or attribute of a well-built cluster.

A mutant is harmful if `run zone-outage` or `audit` misses something that it does not miss without the change. Every
harmful mutant must fail `diff`. A mutant is harmless if it is not harmful and only adds capacity or changes a label,
a tag or an image tag. At most 1 of 100 harmless ones may fail. The others take something away whose loss neither
study need see, such as a route, so they are only counted.

Neither study applies a change to a running cluster. So the edits of the subject `running` carry their own labels, and
all of them are tested.
"""

import argparse
import copy
import json
import random
import subprocess
import sys
import tempfile
import zlib
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import objects as k8s
from failing_seeds import KNOWN, FailingSeeds, add_replay_options
from objects import Object
from terraform_states import State, states, to_json

FALSE_ALARMS = ("missed", "rejected")
INVALID_INPUT, MISSED = 2, 99
DELETE = object()
Location = tuple[str | int, ...]

# For each key, the values that can do harm, and those that should not.
VALUES: dict[str, tuple[list[Any], list[Any]]] = {
    "replicas": ([0, 1, 2], [4, 6]),
    "cpu": (["2", "8"], ["150m", "250m"]),
    "memory": (["10Gi", "64Gi"], ["200Mi", "512Mi"]),
    "image": ([], ["111122223333.dkr.ecr.us-east-1.amazonaws.com/{name}:2"]),
    "maxUnavailable": ([0, "100%"], []),
    "maxSkew": ([3], []),
    "topologyKey": ([k8s.HOSTNAME_LABEL, "rack"], []),
    "whenUnsatisfiable": (["ScheduleAnyway"], []),
    "topologySpreadConstraints": ([DELETE], []),
    "lifecycle": ([DELETE], []),
    "readinessProbe": ([DELETE], []),
    "initialDelaySeconds": ([240], [3]),
    "seconds": ([1], [25]),
    "targetPort": ([9090], []),
    "nodeSelector": ([{"role": "none"}], []),
    "strategy": ([{"type": "Recreate"}], []),
    "gateway": (["Single"], []),
    "privateAccess": ([False], []),
    # Even a larger type can do harm: a managed group must be deleted before another one can have its name.
    "instanceType": (["t3.micro", "m6g.xlarge", "m6i.2xlarge"], []),
    "instance_type": (["t3.micro"], ["m6i.2xlarge"]),
    "instance_types": ([["t3.micro"], ["m6i.2xlarge"]], []),
    "capacity_type": (["SPOT"], []),
    "release_version": ([], ["1.35.0-2"]),
    "desiredCapacity": ([], [4]),
    "maxSize": ([3], [9]),
    "max_size": ([], [9]),
    "scaling_config": ([[{"min_size": size, "desired_size": size, "max_size": 3}] for size in (0, 1, 2)], []),
    "desired_capacity": ([], [4]),
    "subnet_ids": ([["subnet-private-a"], ["subnet-private-a", "subnet-private-b"]], []),
    "vpc_zone_identifier": ([["subnet-private-a"]], []),
    "nat_gateway_id": (["nat-a", "nat-b"], []),
    "route_table_id": (["rtb-a"], []),
    "endpoint_public_access": ([False], []),
    "target_group_arns": ([[]], []),
    "values": ([["spot"]], []),
}


@dataclass
class Subject:
    """A Terraform state with the manifests that run on it, or manifests that include the cluster."""

    name: str
    changed: Any
    shared: list[Object]

    def write(self, path: Path, content: Any) -> None:
        path.write_text(json.dumps(to_json(content)) if self.shared else k8s.to_yaml(content))


@dataclass
class Mutant:
    subject: Subject
    location: Location
    value: Any
    is_benign: bool
    is_labelled: bool = False

    def content(self) -> Any:
        parent = content = copy.deepcopy(self.subject.changed)
        for key in self.location[:-1]:
            parent = parent[key]
        if self.value is DELETE:
            del parent[self.location[-1]]
        else:
            parent[self.location[-1]] = self.value
        return content

    def __str__(self) -> str:
        top = self.subject.changed[self.location[0]]
        name = self.location[0] if self.subject.shared else f"{top['kind']} {top['metadata']['name']}"
        value = "deleted" if self.value is DELETE else json.dumps(self.value)
        return f"{self.subject.name}: {name} {'.'.join(map(str, self.location[1:]))} {value}"


def well_built_service(name: str, role: str | None = None) -> list[Object]:
    owner = k8s.workload(name, 3)
    owner["spec"]["strategy"] = {"type": "RollingUpdate"}
    k8s.pod_of(owner)["topologySpreadConstraints"] = [k8s.spread(name)]
    k8s.pod_of(owner)["nodeSelector"] = {"role": role} if role else {"kubernetes.io/os": "linux"}
    probe = {"httpGet": {"path": "/", "port": 8080}, "initialDelaySeconds": 5}
    k8s.container_of(owner).update(readinessProbe=probe, lifecycle={"preStop": {"sleep": {"seconds": 20}}})
    return [owner, k8s.service(name), k8s.disruption_budget(name, maxUnavailable=1)]


def subjects() -> list[Subject]:
    def config() -> Object:
        return k8s.cluster_config("abc", [k8s.node_group("core", 3, 3, 6)])

    public = [k8s.namespace_with_readiness_gates(), k8s.ingress("web")]
    web = public + well_built_service("web")
    two_tiers = public + well_built_service("web") + well_built_service("api")
    k8s.container_of(two_tiers[len(public)])["env"] = [{"name": "API_URL", "value": "http://api.app.svc:80"}]
    pool = [k8s.karpenter(2), k8s.node_pool("pool", ["on-demand"]), *public, *well_built_service("web", "pool")]
    stacks = {"two-tiers": two_tiers, "cluster-autoscaler": [k8s.cluster_autoscaler(2), *web], "karpenter": pool}
    return [
        *(Subject(name, state, web) for name, state in states().items()),
        *(Subject(name, [config(), *stack], []) for name, stack in stacks.items()),
    ]


def labelled_mutants() -> list[Mutant]:
    zone_a, zone_b = ({k8s.ZONE_LABEL: f"us-east-1{zone}"} for zone in "ab")
    index, store = k8s.workload("index", 1), k8s.workload("store", 3, "StatefulSet")
    index["spec"]["strategy"] = {"type": "Recreate"}
    volume = {"name": "data", "persistentVolumeClaim": {"claimName": "index"}}
    k8s.pod_of(index).update(nodeSelector=zone_a, volumes=[volume])
    store["spec"]["volumeClaimTemplates"] = k8s.volume_claim_templates()
    k8s.pod_of(store)["nodeSelector"] = zone_a
    workers = [k8s.workload("mailer", 1), k8s.workload("paused", 0), k8s.service("mailer")]
    cluster = [k8s.cluster_config("abc", [k8s.node_group("core", 6, 6, 6)]), k8s.ingress("web")]
    subject = Subject("running", [index, store, *workers, *well_built_service("web"), *cluster], [])
    selector, replicas = ("spec", "template", "spec", "nodeSelector"), ("spec", "replicas")
    harmful: list[tuple[Location, Any]] = [
        ((0, *selector), zone_b),
        ((1, *selector), zone_b),
        ((4, "spec", "selector"), {"app": "miler"}),
        ((5, *selector), zone_a),
        ((5, *replicas), 0),
        ((5,), DELETE),
    ]
    harmless: list[tuple[Location, Any]] = [
        ((0, *selector), DELETE),
        ((2, *replicas), 0),
        ((2, *replicas), 2),
        ((2,), DELETE),
        ((3, *replicas), 3),
        ((4,), DELETE),
    ]
    return [Mutant(subject, *edit, edit in harmless, is_labelled=True) for edit in harmful + harmless]


def attributes(value: Any, location: Location) -> Iterator[tuple[Location, Any]]:
    children = value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else []
    for key, child in children:
        yield (*location, key), child
        yield from attributes(child, (*location, key))


def mutants_of(subject: Subject) -> Iterator[Mutant]:
    content: State | list[Object] = subject.changed
    for key, top in content.items() if isinstance(content, dict) else enumerate(content):
        yield Mutant(subject, (key,), DELETE, False)
        if subject.shared:
            yield Mutant(subject, (key, "tags"), top.get("tags", {}) | {"team": "platform"}, True)
        elif top["kind"] != "ClusterConfig":
            yield Mutant(subject, (key, "metadata", "labels"), top["metadata"].get("labels", {}) | {"team": "a"}, True)
        for location, old in attributes(top, (key,)):
            for is_benign, values in enumerate(VALUES.get(str(location[-1]), ([], []))):
                if location[-1] == "image" and not old.startswith("1111"):
                    continue
                for value in values:
                    new = value.format(name=top["metadata"]["name"]) if location[-1] == "image" else value
                    yield from [Mutant(subject, location, new, bool(is_benign))] if new != old else []


class Tester:
    def __init__(self, program: Path, directory: Path, replications: list[str]) -> None:
        self.program, self.directory, self.replications = program, directory, replications
        self.misses_by_subject: dict[str, set[str] | None] = {}

    def call(self, subject: Subject, command: str) -> tuple[int, Object]:
        shared = ["-f", "shared.yaml"] if subject.shared else []
        arguments = [*command.split(), *shared, *self.replications, "--threads", "1", "--quiet", "--out", "out"]
        done = subprocess.run([self.program, *arguments], cwd=self.directory, capture_output=True, check=False)
        if done.returncode not in (0, INVALID_INPUT, MISSED):
            sys.exit(f"{command}: {done.stderr.decode()}")
        has_result = done.returncode != INVALID_INPUT
        return done.returncode, json.loads((self.directory / "out/result.json").read_text()) if has_result else {}

    def misses(self, subject: Subject, file: str) -> set[str] | None:
        """Returns what the audit and the run miss, or `None` if the input is invalid."""
        code, audit = self.call(subject, f"audit --no-fixes -f {file}")
        if code == INVALID_INPUT:
            return None
        deciding = {weakness["name"] for weakness in audit["audit"]["weaknesses"] if weakness["decides"]}
        findings = [each for each in audit["audit"]["findings"] if each["weakness"] in deciding]
        found = {f"{each['service']} in {each['incidents'][0]}" for each in findings if not each["is_secondary"]}
        code, _ = self.call(subject, f"run zone-outage --sensitivity off --allow-open -f {file}")
        return found | ({"zone-outage"} if code == MISSED else set())

    def test(self, mutant: Mutant) -> tuple[str, str, set[str]]:
        """Returns the mutant's class, the verdict of the diff, and what is newly missed."""
        subject = mutant.subject
        old, new = (f"{side}.{'json' if subject.shared else 'yaml'}" for side in ("old", "new"))
        subject.write(self.directory / old, subject.changed)
        subject.write(self.directory / new, mutant.content())
        (self.directory / "shared.yaml").write_text(k8s.to_yaml(subject.shared))
        code, diff = self.call(subject, f"diff {old} {new}")
        verdict = "rejected" if code == INVALID_INPUT else str(diff.get("verdict"))
        if mutant.is_labelled:
            return "harmless" if mutant.is_benign else "harmful", verdict, set()
        if subject.name not in self.misses_by_subject:
            self.misses_by_subject[subject.name] = self.misses(subject, old)
        # Equal models give equal results, and the benign edits that keep the model are the most common ones.
        is_same = mutant.is_benign and verdict == "met" and diff["runs"] == 0
        misses = set() if is_same else self.misses(subject, new)
        added = (misses or set()) - (self.misses_by_subject[subject.name] or set())
        kind = "invalid" if misses is None else "harmful" if added else "harmless" if mutant.is_benign else "other"
        return kind, verdict, added


def number_of(mutant: Mutant) -> int:
    """Returns the number under which a failing mutant is kept. It does not depend on the other mutants."""
    return zlib.crc32(str(mutant).encode())


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the ekssim to test")
    parser.add_argument("--count", type=int, default=300, help="the number of mutants (default: 300)")
    parser.add_argument("--seed", type=int, default=1, help="the seed of the draw (default: 1)")
    parser.add_argument("--replications", help="the replications of every command (default: its own)")
    parser.add_argument("--only", default="", help="test only the drawn mutants whose description has this text")
    add_replay_options(parser)
    arguments = parser.parse_args()
    every = [mutant for subject in subjects() for mutant in mutants_of(subject)]
    drawn = labelled_mutants() + random.Random(arguments.seed).sample(every, arguments.count)
    kept = FailingSeeds()
    if further := kept.to_replay(arguments, [number_of(mutant) for mutant in drawn]):
        drawn += [mutant for mutant in every if number_of(mutant) in further]
    counts: Counter[tuple[str, str]] = Counter()
    with tempfile.TemporaryDirectory() as directory:
        replications = ["--replications", arguments.replications] if arguments.replications else []
        tester = Tester(arguments.program.resolve(), Path(directory), replications)
        for mutant in (mutant for mutant in drawn if arguments.only in str(mutant)):
            kind, verdict, added = tester.test(mutant)
            is_wrong = (kind == "harmful" and verdict != "missed") or (kind == "harmless" and verdict in FALSE_ALARMS)
            if not mutant.is_labelled and kept.record(number_of(mutant), is_wrong) == KNOWN:
                kind = KNOWN
            counts[kind, verdict] += 1
            print(f"{kind:8} {verdict:8} {mutant}", *sorted(added)[:3], sep="; ", flush=True)
    print(
        f"{counts.total()} of {len(every) + len(labelled_mutants())} mutants:",
        *(f"{n} {k} {v}" for (k, v), n in sorted(counts.items())),
        sep="\n",
    )
    passed_harm = sum(count for (kind, verdict), count in counts.items() if kind == "harmful" and verdict != "missed")
    harmless = sum(count for (kind, _), count in counts.items() if kind == "harmless")
    false_alarms = sum(counts["harmless", verdict] for verdict in FALSE_ALARMS)
    return int(passed_harm > 0 or 100 * false_alarms > harmless)


if __name__ == "__main__":
    sys.exit(main())
