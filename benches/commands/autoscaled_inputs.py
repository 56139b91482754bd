"""Generates clusters whose nodes come from a node autoscaler. The same arguments always give the same files.

Each team has a NodePool or a node group. Some of those are tainted, and Deployments select theirs in several ways.
"""

import json
import random
from pathlib import Path

from inputs import REGISTRY, Json, application

AUTOSCALERS = ("karpenter", "auto-mode", "cluster-autoscaler")

CLUSTER: Json = {
    "apiVersion": "eksctl.io/v1alpha5",
    "kind": "ClusterConfig",
    "metadata": {"name": "prod", "region": "eu-west-1", "version": "1.35"},
    "vpc": {"nat": {"gateway": "HighlyAvailable"}, "clusterEndpoints": {"publicAccess": True, "privateAccess": True}},
}
SYSTEM_GROUP: Json = {
    "name": "system",
    "instanceType": "m6i.large",
    "privateNetworking": True,
    "minSize": 3,
    "desiredCapacity": 3,
    "maxSize": 3,
}


def autoscaled_cluster(directory: Path, autoscaler: str, deployments: int, teams: int, seed: int = 1) -> None:
    """Writes `cluster.yaml` and `workloads.json`. With more teams than Deployments, some teams have no pods."""
    # The Deployments have their own generator, so that they do not depend on the number of teams.
    team_rng, rng = random.Random(f"teams {seed}"), random.Random(seed)
    items = daemon_sets()
    if autoscaler == "cluster-autoscaler":
        groups = [node_group(team, team_rng) for team in range(teams)]
        cluster = {**CLUSTER, "managedNodeGroups": [SYSTEM_GROUP, *groups]}
        items.append(cluster_autoscaler())
    elif autoscaler == "auto-mode":
        cluster = {**CLUSTER, "autoModeConfig": {"enabled": True}}
        node_class = {"group": "eks.amazonaws.com", "kind": "NodeClass", "name": "default"}
        items += [node_pool(team, node_class, team_rng) for team in range(teams)]
    else:
        cluster = {**CLUSTER, "managedNodeGroups": [SYSTEM_GROUP]}
        node_class = {"group": "karpenter.k8s.aws", "kind": "EC2NodeClass", "name": "default"}
        items += [ec2_node_class(), *(node_pool(team, node_class, team_rng) for team in range(teams))]
    for index in range(deployments):
        objects = application(index, rng)
        objects[0]["spec"]["template"]["spec"] |= team_selection(index % teams, objects[0], rng)
        items += objects
        if index % 8 == 0:
            items.append(ingress(objects[0]["metadata"]))
    directory.mkdir()
    (directory / "cluster.yaml").write_text(json.dumps(cluster, indent=1))
    (directory / "workloads.json").write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))


def taints_of(team: int) -> list[Json]:
    return [{"key": "team", "value": f"team-{team}", "effect": "NoSchedule"}] if team % 3 == 1 else []


def requirement(key: str, operator: str, *values: str) -> Json:
    return {"key": key, "operator": operator, "values": list(values)}


def node_pool(team: int, node_class: Json, rng: random.Random) -> Json:
    """Returns a NodePool that allows hundreds of instance types, as most real ones do."""
    prefix = node_class["group"]
    requirements = [
        requirement("karpenter.sh/capacity-type", "In", *rng.choice([["on-demand"], ["spot", "on-demand"]])),
        requirement("kubernetes.io/arch", "In", *rng.choice([["amd64"], ["amd64", "arm64"]])),
        requirement(f"{prefix}/instance-category", "In", "c", "m", "r"),
        requirement(f"{prefix}/instance-generation", "Gt", rng.choice(["2", "2", "4"])),
    ]
    template = {
        "metadata": {"labels": {"team": f"team-{team}"}},
        "spec": {"nodeClassRef": node_class, "requirements": requirements, "taints": taints_of(team)},
    }
    disruption = {"consolidationPolicy": "WhenEmptyOrUnderutilized", "consolidateAfter": rng.choice(["0s", "5m"])}
    spec = {"template": template, "disruption": disruption} | ({"limits": {"cpu": 4000}} if team % 2 else {})
    return {"apiVersion": "karpenter.sh/v1", "kind": "NodePool", "metadata": {"name": f"team-{team}"}, "spec": spec}


def ec2_node_class() -> Json:
    discovery = [{"tags": {"karpenter.sh/discovery": "prod"}}]
    spec = {
        "role": "nodes",
        "amiSelectorTerms": [{"alias": "al2023@latest"}],
        "subnetSelectorTerms": discovery,
        "securityGroupSelectorTerms": discovery,
    }
    return {"apiVersion": "karpenter.k8s.aws/v1", "kind": "EC2NodeClass", "metadata": {"name": "default"}, "spec": spec}


def node_group(team: int, rng: random.Random) -> Json:
    return {
        "name": f"team-{team}",
        "instanceType": rng.choice(["m6i.2xlarge", "m6i.4xlarge", "r6i.2xlarge"]),
        "privateNetworking": True,
        "minSize": 0,
        "desiredCapacity": 2,
        "maxSize": 40,
        "labels": {"team": f"team-{team}"},
        "taints": taints_of(team),
        "iam": {"withAddonPolicies": {"autoScaler": True}},
    }


def team_selection(team: int, deployment: Json, rng: random.Random) -> Json:
    """Returns the fields of a pod spec that keep its pods on the nodes of a team."""
    fields: Json = {"tolerations": [{**taint, "operator": "Equal"} for taint in taints_of(team)]}
    own = requirement("team", "In", f"team-{team}")
    style = rng.choice(["selector", "selector", "architecture", "affinity", "preference"])
    if style == "selector":
        return fields | {"nodeSelector": {"team": f"team-{team}"}}
    if style == "architecture":
        return fields | {"nodeSelector": {"team": f"team-{team}", "kubernetes.io/arch": "amd64"}}
    terms = {"nodeSelectorTerms": [{"matchExpressions": [own]}]}
    node_affinity: Json = {"requiredDuringSchedulingIgnoredDuringExecution": terms}
    if style == "preference":
        spot = {"matchExpressions": [requirement("karpenter.sh/capacity-type", "In", "spot")]}
        node_affinity["preferredDuringSchedulingIgnoredDuringExecution"] = [{"weight": 50, "preference": spot}]
    affinity = deployment["spec"]["template"]["spec"].get("affinity", {})
    return fields | {"affinity": {**affinity, "nodeAffinity": node_affinity}}


def system_workload(kind: str, name: str, cpu: str, pod: Json) -> Json:
    requests = {"cpu": cpu, "memory": "128Mi"}
    containers = [{"name": name, "image": f"{REGISTRY}/{name}:1", "resources": {"requests": requests}}]
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": containers, **pod}}
    spec = {"selector": {"matchLabels": {"app": name}}, "template": template}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name, "namespace": "kube-system"}, "spec": spec}


def daemon_sets() -> list[Json]:
    """Returns one DaemonSet for all nodes, one for the nodes without taints, and one for a single team."""
    return [
        system_workload("DaemonSet", "log-agent", "100m", {"tolerations": [{"operator": "Exists"}]}),
        system_workload("DaemonSet", "profiler", "50m", {"nodeSelector": {"kubernetes.io/arch": "amd64"}}),
        system_workload("DaemonSet", "cache-warmer", "200m", {"nodeSelector": {"team": "team-0"}}),
    ]


def cluster_autoscaler() -> Json:
    pod = {"nodeSelector": {"eks.amazonaws.com/nodegroup": "system"}}
    return system_workload("Deployment", "cluster-autoscaler", "100m", pod)


def ingress(metadata: Json) -> Json:
    backend = {"service": {"name": metadata["name"], "port": {"number": 80}}}
    return {
        "apiVersion": "networking.k8s.io/v1",
        "kind": "Ingress",
        "metadata": {**metadata, "annotations": {"alb.ingress.kubernetes.io/target-type": "ip"}},
        "spec": {"ingressClassName": "alb", "defaultBackend": backend},
    }
