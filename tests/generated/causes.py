"""Checks that the first named cause matters (rule 18): without it, fewer requests fail in paired runs.

A seed draws an incident, a second fault at about the same time, and a setting that looks bad and does no harm there.
The check uses other random numbers than the diagnosis did, and its own edits. The triggers that the answer names must
include one that was planted, and none whose removal changes nothing.
"""

import copy
import json
import random
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

import cases
from objects import Object

KINDS = [
    "zone loss at capacity",
    "slowdown with a liveness probe",
    "spike",
    "growth without a quorum",
    "growth without metrics",
    "lost node of a webhook",
    "killed pods without a registry",
    "errors",
    "packet loss",
    "killed pods with a full etcd",
]
# Words by which a cause names each kind of fault.
FAULT_WORDS = {
    "zone.power_loss": ["loses power"],
    "deployment.impair": ["slower", "fails "],
    "http.fault": ["HTTP 500", "abort", "delay"],
    "etcd.partition": ["quorum", "etcd members are partitioned"],
    "etcd.member_loss": ["etcd member in", "etcd leader"],
    "etcd.fill": ["etcd database", "a client creates"],
    "apiserver.crash": ["API server"],
    "pod.crash_loop": ["crash", "metrics-server"],
    "node.stop": ["stops"],
    "pod.kill": ["deleted", "killed"],
    "registry.outage": ["registr"],
    "capacity.shortage": ["Insufficient"],
    "network.loss": ["packet loss"],
    "network.latency": ["latency"],
    "sts.outage": ["STS"],
}
# The harm without the cause is at most this part of that with it.
REDUCTION = 0.9
# The seed of the runs that check a diagnosis. The diagnosis has the default seed.
OTHER_SEED = 1001


def toml(value: object) -> str:
    if isinstance(value, dict):
        return "{ " + ", ".join(f"{key} = {toml(it)}" for key, it in value.items()) + " }"
    return "[" + ", ".join(map(toml, value)) + "]" if isinstance(value, list) else json.dumps(value)


def incident(kind: str, draw: random.Random) -> Object:
    """Returns a scenario in which `web` is 65 to 80 % busy, and its incident starts after 2 minutes."""
    replicas = 3 * draw.randint(2, 3)
    web: Object = {"name": "web", "replicas": replicas, "cpu": "1", "workers": 2, "service_time": "400ms"}
    web |= {"answers_after": f"{draw.choice([10, 30])}s", "pre_stop": "15s", "spread_zones": True}
    traffic: Object = {"name": "web", "rate": f"{5 * replicas * draw.uniform(0.65, 0.8):.1f}/s"}
    group = {"name": "main", "instance_type": "m5.xlarge", "desired": 6, "min": 6, "max": 12, "private": True}
    scenario: Object = {
        "duration": "12m",
        "cluster": {"region": "eu-west-1", "zones": ["a", "b", "c"], "node_groups": [group]},
        "network": {"nat": "HighlyAvailable", "access": "public-and-private"},
        "deployments": [web, {"name": "reports", "replicas": 2}, {"name": "metrics-server", "replicas": 2}],
        "load_balancers": [{"name": "web", "readiness_gate": True}],
        "traffic": [traffic],
    }
    lasting = {"at": "2m", "duration": f"{draw.randint(5, 8)}m"}
    killed = {"kind": "pod.kill", "deployment": "web", "share": "70%", "at": "3m"}
    if kind.startswith("growth"):
        web |= {"cpu_per_request": "200ms", "hpa_min": replicas, "hpa_max": 3 * replicas, "hpa_target": "80%"}
        traffic |= {"shape": "ramp", "peak": "1.8x", "at": "3m", "over": "5m"}
        group["desired"] = group["min"] = 9
    if kind == "zone loss at capacity":
        scenario["faults"] = [{"kind": "zone.power_loss", "zone": "a", "at": "2m"}]
    elif kind == "slowdown with a liveness probe":
        web |= {"liveness_probe": {"period": "10s", "timeout": "1s", "failures": 3}, "answers_after": "60s"}
        scenario["faults"] = [{"kind": "deployment.impair", "deployment": "web", "slowdown": "1.6x", "at": "2m"}]
        scenario["faults"][0]["duration"] = draw.choice(["1m", "6m"])
    elif kind == "spike":
        traffic |= {"shape": "spike", "peak": "3x", "at": "2m", "duration": "1m"}
        scenario["faults"] = [{"kind": "deployment.impair", "deployment": "reports", "slowdown": "5x", **lasting}]
    elif kind == "growth without a quorum":
        scenario["faults"] = [{"kind": "etcd.partition", "target": "all", **lasting}]
    elif kind == "growth without metrics":
        scenario["faults"] = [{"kind": "pod.crash_loop", "deployment": "metrics-server", **lasting}]
    elif kind == "lost node of a webhook":
        scenario["deployments"].append({"name": "policy", "replicas": 1})
        webhook = {"name": "policy", "deployment": "policy", "reviews": "all", "timeout": "5s"}
        scenario["webhooks"] = [webhook | {"failure_policy": draw.choice(["Ignore", "Fail"])}]
        scenario["faults"] = [{"kind": "node.stop", "deployment": "policy", "at": "2m"}]
        scenario["changes"] = [{"kind": "deployment.scale", "deployment": "web", "replicas": 2 * replicas, "at": "3m"}]
        traffic |= {"shape": "ramp", "peak": "1.5x", "at": "5m", "over": "2m"}
    elif kind == "killed pods without a registry":
        web |= {"image": "docker.io/library/web:1", "image_pull_policy": "Always"}
        scenario["faults"] = [{"kind": "registry.outage", **lasting}, killed]
    elif kind == "errors":
        scenario["faults"] = [{"kind": "deployment.impair", "deployment": "web", "errors": "20%", **lasting}]
    elif kind == "packet loss":
        scenario["faults"] = [{"kind": "network.loss", "deployment": "web", "loss": "70%", **lasting}]
    else:
        scenario["parameters"] = {"etcd": {"quota_gb": 0.5}}
        scenario["faults"] = [{"kind": "etcd.fill", "per_second": 10, "object_bytes": 1000000, "at": "1m"}, killed]
    return scenario


def add_second_fault(scenario: Object, draw: random.Random) -> Object:
    timing = {"at": f"{draw.randint(90, 200)}s"}
    lasting = timing | {"duration": "8m"}
    faults: list[Object] = [
        {"kind": "apiserver.crash", **timing},
        {"kind": "etcd.member_loss", "failure": "killed", **timing},
        {"kind": "sts.outage", **lasting},
        {"kind": "capacity.shortage", "instance_type": "m5.xlarge", **lasting},
        {"kind": "network.latency", "deployment": "web", "latency": "2ms", **lasting},
        {"kind": "deployment.impair", "deployment": "web", "slowdown": "1.02x", **lasting},
        {"kind": "pod.kill", "deployment": "reports", **timing},
    ]
    taken = {it["kind"] for it in scenario["faults"]}
    # The order in the file must not decide either.
    position, second = draw.randint(0, 1), draw.choice([it for it in faults if it["kind"] not in taken])
    scenario["faults"].insert(position, second)
    return second


def add_harmless_setting(scenario: Object, draw: random.Random) -> tuple[str, Object]:
    """Adds a setting that looks bad. Returns its cause, and the scenario without it."""
    without, web = copy.deepcopy(scenario), scenario["deployments"][0]
    cause = draw.choice(["replicas-in-one-zone", "single-replica", "pre-stop", "readiness-gate"])
    if cause == "replicas-in-one-zone":
        del web["spread_zones"]
    elif cause == "single-replica":
        scenario["deployments"][1]["replicas"] = 1
    elif cause == "pre-stop":
        del web["pre_stop"]
    else:
        scenario["load_balancers"][0]["readiness_gate"] = False
    return cause, without


def without_cause(scenario: Object, cause: Object) -> list[Object]:
    """Returns each way to remove a cause from a scenario."""

    def edited(table: str, **keys: object) -> Object:
        other = copy.deepcopy(scenario)
        entry = other["cluster"]["node_groups"][0] if table == "node_groups" else other[table][0]
        entry.update(keys)
        for key in [key for key, value in keys.items() if value is None]:
            del entry[key]
        return other

    web, nodes = scenario["deployments"][0], edited("node_groups", desired=12, min=12)
    more_replicas = {"replicas": 2 * web["replicas"]} | ({"hpa_min": 2 * web["replicas"]} if "hpa_min" in web else {})
    enlarged = edited("deployments", **more_replicas) | {"cluster": nodes["cluster"]}
    redundant = [
        it | {"replicas": 2, "spread_zones": True} if it["name"] == "policy" else it for it in scenario["deployments"]
    ]
    by_setting = {
        "too-few-replicas": [enlarged],
        "hpa-delay": [enlarged],
        "replicas-in-one-zone": [edited("deployments", spread_zones=True)],
        "replicas-on-one-node": [edited("deployments", pod_anti_affinity=["web host"])],
        "health-check": [edited("load_balancers", check_interval="6s")],
        "busy-targets": [edited("load_balancers", unhealthy_threshold=10)],
        "topology-spread": [edited("deployments", spread_zones=None)],
        "liveness-probe": [edited("deployments", liveness_probe=None)],
        "startup-time": [edited("deployments", answers_after="1s")],
        "pre-stop": [edited("deployments", pre_stop="25s")],
        "readiness-gate": [edited("load_balancers", readiness_gate=True)],
        "toleration": [edited("deployments", toleration_seconds=30)],
        "no-spare-capacity": [nodes],
        "admission-webhook": [scenario | {"webhooks": []}, scenario | {"deployments": redundant}],
    }
    if cause["cause"] in by_setting:
        return by_setting[cause["cause"]]
    named = [
        (cause["text"].find(word), at)
        for at, fault in enumerate(scenario["faults"])
        for word in FAULT_WORDS[fault["kind"]]
        if word in cause["text"]
    ]
    return (
        [scenario | {"faults": [it for at, it in enumerate(scenario["faults"]) if at != min(named)[1]]}]
        if named
        else []
    )


def run(program: Path, scenario: Object, seed: int) -> tuple[float, Object]:
    """Returns the share of the requests that fail, and the result."""
    with tempfile.TemporaryDirectory() as name:
        (Path(name) / "incident.toml").write_text("".join(f"{key} = {toml(it)}\n" for key, it in scenario.items()))
        options = f"--seed {seed} --replications 4 --sensitivity off --threads 1 --quiet --out out".split()
        done = subprocess.run(
            [program, "run", "incident.toml", *options], cwd=name, capture_output=True, text=True, check=False
        )
        if done.returncode not in (0, 99):
            sys.exit(done.stderr)
        result = json.loads((Path(name) / "out/result.json").read_text())
    return 1 - result["rows"][0]["cells"][0]["value"], result


def check_triggers(
    scenario: Object, second: Object, trials: list[Object], left: Callable[[Object], float]
) -> list[str]:
    """Compares the triggers that the experiment finds with those that were planted.

    `left` returns the harm in a scenario, as a fraction of that in `scenario`.
    """
    words = ["1.02 times"] if second.get("slowdown") == "1.02x" else FAULT_WORDS[second["kind"]]
    words = ["reports pod"] if second.get("deployment") == "reports" else words

    def is_second(trial: Object) -> bool:
        return any(word in trial["text"] for word in words)

    needed = [it for it in trials if it["removed"] == "trigger" and it["effect"] == "helps"]
    enough = [it for it in trials if it["removed"] == "other-triggers" and not it["meets_target"]]
    without_second = scenario | {"faults": [it for it in scenario["faults"] if it is not second]}
    # The second fault can add to the planted incident, or turn out to be as bad.
    if any(map(is_second, needed)) and left(without_second) > (REDUCTION if is_second(needed[0]) else 0.99):
        return [f"the second fault is named, but does no harm: {needed}"]
    if any(map(is_second, enough)) and left(scenario | {"faults": [second]}) < 0.01:
        return [f"the second fault is said to be enough, but does no harm: {enough}"]
    if all(map(is_second, needed + enough)) and left(scenario | {"faults": [second]}) < 0.5:
        return [f"no planted trigger is named: {trials}"]
    return []


def check(program: Path, seed: int) -> list[str]:
    draw = random.Random(seed)
    scenario = incident(KINDS[seed % len(KINDS)], draw)
    second = add_second_fault(scenario, draw)
    harmless, without_setting = add_harmless_setting(scenario, draw)
    result = run(program, scenario, 1)[1]
    if result["verdict"] != "missed":
        return []
    lost, checked = run(program, scenario, OTHER_SEED)
    if checked["verdict"] != "missed":
        print(f"Seed {seed} misses too rarely to be checked with other random numbers.")
        return []

    def left(other: Object) -> float:
        return run(program, other, OTHER_SEED)[0] / lost

    def helps(other: Object) -> bool:
        return left(other) <= REDUCTION

    diagnosis = result["diagnosis"][0]
    trials = diagnosis["experiment"]["trials"]
    problems = check_triggers(scenario, second, trials, left)
    cause = diagnosis["causes"][0]
    named = f"{cause['cause']} ({cause['text']})"
    if all(it["effect"] != "helps" for it in trials if it["removed"] in ("trigger", "setting")):
        # The answer says that no single cause matters.
        others = [[it for it in scenario["faults"] if it is not fault] for fault in scenario["faults"]]
        if any(left(scenario | {"faults": it}) < 0.5 for it in others):
            problems.append(f"one fault does half of the harm, but no trial says so: {trials}")
    elif cause["cause"] == harmless and not helps(without_setting):
        problems.append(f"the harmless setting is named first: {named}")
    elif not any(map(helps, without_cause(scenario, cause))):
        problems.append(f"{lost:.3f} of the requests fail with {named}, and about as many without it")
    return problems


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, KINDS, check))
