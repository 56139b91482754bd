"""Turns a cluster of the swarm into one that is valid, but lacks a usual part or has unusual neighbors."""

import json
import random
from collections.abc import Callable

import objects as k8s
from objects import Object
from random_clusters import Case, inline_table

GROUP_LISTS = ("managedNodeGroups", "nodeGroups")
POD_OWNERS = ("Deployment", "StatefulSet", "DaemonSet")


def groups_of(case: Case) -> list[Object]:
    return [group for key in GROUP_LISTS for group in case.objects[0].get(key, [])]


def is_application(each: Object) -> bool:
    return each["metadata"].get("namespace") in ("app", "edge") or "webhooks" in each


def remove_nodes(case: Case) -> None:
    for key in (*GROUP_LISTS, "autoModeConfig"):
        case.objects[0].pop(key, None)


def no_application(case: Case, draw: random.Random) -> None:
    case.objects = draw.choice([case.objects[:1], [each for each in case.objects if not is_application(each)]])
    # Without node groups, Auto Mode does not even run CoreDNS.
    if "autoModeConfig" in case.objects[0]:
        for key in GROUP_LISTS:
            case.objects[0].pop(key, None)
    case.settings = [line for line in case.settings if not line.startswith("traffic")]
    case.measurements = [line for line in case.measurements if "app/web" not in line]


def no_usable_node(case: Case, draw: random.Random) -> None:
    unusable: list[Object] = [
        {"minSize": 0, "desiredCapacity": 0},
        {"taints": [{"key": "reserved", "value": "true", "effect": "NoSchedule"}]},
        {"instanceType": "t3.nano"},
        {"maxPodsPerNode": 2},
    ]
    reason, fields = draw.choice(["no groups", "no route", "groups", "groups"]), draw.choice(unusable)
    if reason == "no groups":
        remove_nodes(case)
    elif reason == "no route":
        case.objects[0]["vpc"]["nat"]["gateway"] = "Disable"
    else:
        for group in groups_of(case):
            group.update(fields)


def one_zone(case: Case, draw: random.Random) -> None:
    """EKS needs subnets in two zones, but the nodes can all be in one."""
    zone = draw.choice(case.objects[0]["availabilityZones"])
    sizes = draw.choice([{}, {"minSize": 1, "desiredCapacity": 1, "maxSize": 1}])
    for group in groups_of(case):
        group.update(sizes, availabilityZones=[zone])
    for pool in (each for each in case.objects if each["kind"] == "NodePool"):
        requirement = {"key": k8s.ZONE_LABEL, "operator": "In", "values": [zone]}
        pool["spec"]["template"]["spec"]["requirements"].append(requirement)


def fargate_only(case: Case, draw: random.Random) -> None:
    remove_nodes(case)
    selectors = [{"namespace": name} for name in ["app", "edge", "kube-system"][: draw.choice([1, 3, 3])]]
    case.objects[0]["fargateProfiles"] = [{"name": "all", "selectors": selectors}]


def unusual_control_plane(case: Case, draw: random.Random) -> None:
    measured = {"servers": draw.choice([1, 1, 3, 12]), "cores": draw.choice([1, 128]), "seats": draw.choice([60, 9000])}
    case.measurements = [line for line in case.measurements if not line.startswith("measured_api")]
    case.measurements.append(f"measured_api = {inline_table(measured)}")


def two_teams(case: Case, draw: random.Random) -> None:
    """Adds the applications again in other namespaces, with the same names and images but other ways to pull them."""
    text = json.dumps([each for each in case.objects if is_application(each)])
    text = text.replace('"namespace": "', '"namespace": "other-').replace('"name": "guard"', '"name": "other-guard"')
    case.second_team = json.loads(text)
    for team, logins in ((case.objects, []), (case.second_team, [{"name": "login"}])):
        for owner in (each for each in team if each["kind"] in POD_OWNERS):
            k8s.pod_of(owner)["initContainers"] = [{"name": "setup", "image": "busybox:1.36"}]
            k8s.pod_of(owner)["imagePullSecrets"] = logins
            k8s.container_of(owner)["imagePullPolicy"] = draw.choice(["Always", "IfNotPresent"])
    # Objects of different kinds may share a name in one namespace too.
    namesake = k8s.workload(
        draw.choice(["web", "job", "cron0", "bare", "coredns", "aws-node"]), 1, draw.choice(POD_OWNERS)
    )
    if all((each["kind"], each["metadata"]) != (namesake["kind"], namesake["metadata"]) for each in case.objects):
        case.second_team.append(namesake)
    case.settings = [line for line in case.settings if not line.startswith("traffic")]
    case.measurements = [line for line in case.measurements if "app/web" not in line]


Shape = Callable[[Case, random.Random], None]
# The seeds take these in turn.
SHAPES: list[list[Shape]] = [
    [],
    [no_application],
    [no_usable_node],
    [no_usable_node, no_application],
    [],
    [one_zone],
    [fargate_only],
    [fargate_only, no_application],
    [],
    [unusual_control_plane],
    [two_teams],
]


def reshape(case: Case, seed: int) -> Case:
    draw = random.Random(f"shape {seed}")
    for shape in SHAPES[seed % len(SHAPES)]:
        shape(case, draw)
    return case
