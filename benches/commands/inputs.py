"""Generates the inputs of the command benchmarks. The same arguments always give the same files."""

import json
import random
from pathlib import Path
from typing import Any

Json = dict[str, Any]

REGISTRY = "111122223333.dkr.ecr.eu-west-1.amazonaws.com"
CLUSTER = """apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: {{name: prod, region: eu-west-1, version: "1.35"}}
vpc: {{nat: {{gateway: HighlyAvailable}}}}
managedNodeGroups:
- name: general
  instanceType: m6i.2xlarge
  privateNetworking: true
  minSize: {nodes}
  desiredCapacity: {nodes}
  maxSize: {most}
"""


def zone_spread(path: Path, autoscaler: str, nodes: int, pods_per_node: int) -> None:
    """Writes a scenario in which ten Deployments with a required zone spread grow from nothing to `nodes` nodes."""
    lines = [
        'duration = "60m"',
        "replications = 1",
        "service_limits = false",
        f'autoscaler = {{ kind = "{autoscaler}" }}',
    ]
    lines += ['network.family = "IPv6"', 'parameters.control_plane.tier = "8xl"']
    for index in range(10):
        lines += ["[[deployments]]", f'name = "web-{index}"', "replicas = 0", "zone_skew = 1"]
        lines += [f'cpu = "{15_000 // pods_per_node}m"', 'node_selector = { role = "apps" }']
        lines += ["[[changes]]", 'kind = "deployment.scale"', f'deployment = "web-{index}"', 'at = "2m"']
        lines += [f"replicas = {nodes * pods_per_node // 10}"]
    lines += ["[[cluster.node_groups]]", 'name = "system"', "desired = 3"]
    if autoscaler == "karpenter":
        lines += ["[[node_pools]]", 'name = "apps"', 'labels = { role = "apps" }']
        lines += ['requirements = ["karpenter.k8s.aws/instance-cpu in 4,8,16"]']
    else:
        for zone in "abc":
            lines += ["[[cluster.node_groups]]", f'name = "apps-{zone}"', f'zones = ["{zone}"]', "min = 0"]
            lines += ["desired = 0", f"max = {nodes}", 'instance_type = "m5.4xlarge"', 'labels = { role = "apps" }']
    path.write_text("\n".join(lines) + "\n")


def full_cluster(path: Path, autoscaler: str, nodes: int) -> None:
    """Writes a cluster in which 100 Deployments fill `nodes` nodes, and which may have 1.5 times as many."""
    lines = [f'autoscaler.kind = "{autoscaler}"', 'network.family = "IPv6"']
    for index in range(100):
        lines += ["[[deployments]]", f'name = "web-{index}"', f"replicas = {nodes // 4}", 'cpu = "300m"']
    lines += ["[[cluster.node_groups]]", 'name = "general"', 'instance_type = "m5.2xlarge"']
    if autoscaler == "karpenter":
        lines += ["desired = 3", "[[node_pools]]", 'name = "apps"', f"cpu_limit = {12 * nodes}"]
    else:
        lines += [f"desired = {nodes + 1}", f"max = {nodes * 3 // 2}"]
    path.write_text("\n".join(lines) + "\n")


def production_cluster(directory: Path, deployments: int, seed: int = 1) -> None:
    """Writes a cluster with one node for every two Deployments, many with spread rules, a budget or an HPA."""
    rng = random.Random(seed)
    items = [item for index in range(deployments) for item in application(index, rng)]
    directory.mkdir()
    (directory / "workloads.json").write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
    nodes = deployments // 2
    (directory / "cluster.yaml").write_text(CLUSTER.format(nodes=nodes, most=2 * nodes))


def application(index: int, rng: random.Random) -> list[Json]:
    name = f"app-{index}"
    labels = {"app": name}
    selector = {"matchLabels": labels}
    replicas = rng.choice([1, 2, 2, 3, 3, 3, 4, 6, 12, 30])
    template = {"metadata": {"labels": labels}, "spec": pod_spec(name, replicas, selector, rng)}
    specs: list[tuple[str, str, Json]] = [
        ("apps/v1", "Deployment", {"replicas": replicas, "selector": selector, "template": template}),
        ("v1", "Service", {"selector": labels, "ports": [{"port": 80}]}),
    ]
    if replicas > 1 and rng.random() < 0.6:
        specs.append(("policy/v1", "PodDisruptionBudget", {"maxUnavailable": 1, "selector": selector}))
    if replicas > 2 and rng.random() < 0.4:
        autoscaler = {
            "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": name},
            "minReplicas": replicas,
            "maxReplicas": 3 * replicas,
            "targetCPUUtilizationPercentage": 70,
        }
        specs.append(("autoscaling/v1", "HorizontalPodAutoscaler", autoscaler))
    metadata = {"name": name, "namespace": f"team-{index % 20}"}
    return [{"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec} for version, kind, spec in specs]


def pod_spec(name: str, replicas: int, selector: Json, rng: random.Random) -> Json:
    requests = {
        "cpu": rng.choice(["50m", "100m", "250m", "500m", "1"]),
        "memory": rng.choice(["128Mi", "512Mi", "1Gi", "2Gi"]),
    }
    image = f"{REGISTRY}/{name}:1"
    pod: Json = {"containers": [{"name": "app", "image": image, "resources": {"requests": requests}}]}
    if rng.random() < 0.5:
        spread = {"maxSkew": 1, "topologyKey": "topology.kubernetes.io/zone", "whenUnsatisfiable": "ScheduleAnyway"}
        pod["topologySpreadConstraints"] = [{**spread, "labelSelector": selector}]
    if replicas <= 6 and rng.random() < 0.3:
        term = {"topologyKey": "kubernetes.io/hostname", "labelSelector": selector}
        pod["affinity"] = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    return pod


def pod_trace(file: Path, pods: int) -> None:
    """Writes a trace of 20 pods a second, in six sizes, that run for 500 s on average."""
    rng = random.Random(1)
    arrival_s = 10.0
    lines = ["name,arrival_s,cpu_milli,memory_mib,duration_s"]
    for pod in range(pods):
        arrival_s += rng.expovariate(20)
        cpu_milli = rng.choice([250, 500, 1000, 2000, 4000, 8000])
        duration_s = rng.expovariate(1 / 500) + 1
        lines.append(f"pod-{pod},{arrival_s:.6f},{cpu_milli},{cpu_milli * 2048 // 1000},{duration_s:.3f}")
    file.write_text("\n".join(lines) + "\n")


def cluster_dump(file: Path, pods: int) -> None:
    """Writes what `kubectl get nodes,deployments,pods` prints for 5 pods per Deployment and 20 per node."""
    rng = random.Random(1)
    nodes = [node(index) for index in range(pods // 20)]
    free_slots = [item["metadata"]["name"] for item in nodes] * 20
    rng.shuffle(free_slots)
    items = list(nodes)
    for index in range(pods // 5):
        items += running_deployment(f"app-{index}", [free_slots.pop() for _ in range(5)])
    file.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))


def node(index: int) -> Json:
    labels = {
        "eks.amazonaws.com/nodegroup": "general",
        "node.kubernetes.io/instance-type": "m6i.2xlarge",
        "topology.kubernetes.io/region": "eu-west-1",
        "topology.kubernetes.io/zone": f"eu-west-1{'abc'[index % 3]}",
    }
    return {"apiVersion": "v1", "kind": "Node", "metadata": {"name": f"node-{index}", "labels": labels}}


def running_deployment(name: str, node_names: list[str]) -> list[Json]:
    """Returns a Deployment, and one of its pods on each of the nodes."""
    labels = {"app": name}
    resources = {"requests": {"cpu": "300m", "memory": "512Mi"}}
    pod = {"containers": [{"name": "app", "image": f"{REGISTRY}/{name}:1", "resources": resources}]}
    template = {"metadata": {"labels": labels}, "spec": pod}
    spec = {"replicas": len(node_names), "selector": {"matchLabels": labels}, "template": template}
    items: list[Json] = [{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": spec}]
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": f"{name}-5d8f7c9b6", "controller": True}
    metadata = {"labels": {**labels, "pod-template-hash": "5d8f7c9b6"}, "ownerReferences": [owner]}
    for index, node_name in enumerate(node_names):
        state = {"spec": {**pod, "nodeName": node_name}, "status": {"phase": "Running"}}
        items.append({"apiVersion": "v1", "kind": "Pod", "metadata": {**metadata, "name": f"{name}-{index}"}, **state})
    return items


def service_traces(file: Path, services: int) -> None:
    """Writes OTLP JSON Lines. The services form a tree with ten callees each, and a trace follows one branch."""
    rng = random.Random(1)
    with file.open("w") as lines:
        for trace in range(1, 10 * services + 1):
            branch = [trace % services]
            while branch[0] > 0:
                branch.insert(0, (branch[0] - 1) // 10)
            start_ns = 1_750_000_000 * 10**9 + rng.randrange(300 * 10**9)
            step_ns = rng.randrange(1_000_000, 3_000_000)
            spans = []
            for depth, service in enumerate(branch):
                times = (start_ns + depth * step_ns, start_ns + (2 * len(branch) - depth) * step_ns)
                spans.append(server_span(f"service-{service}", trace, depth, times))
            print(json.dumps({"resourceSpans": spans}), file=lines)


def server_span(service: str, trace: int, depth: int, times_ns: tuple[int, int]) -> Json:
    span = {
        "traceId": f"{trace:032x}",
        "spanId": f"{depth + 1:016x}",
        "parentSpanId": f"{depth:016x}" if depth else "",
        "name": "GET /",
        "kind": 2,
        "startTimeUnixNano": str(times_ns[0]),
        "endTimeUnixNano": str(times_ns[1]),
    }
    resource = {"attributes": [{"key": "service.name", "value": {"stringValue": service}}]}
    return {"resource": resource, "scopeSpans": [{"spans": [span]}]}


def large_service(path: Path, replicas: int) -> None:
    """Writes a well-built design of one service with many replicas and a light load, as `ekssim init` does."""
    group = f'name = "general", instance_type = "m6i.large", desired = {replicas // 2 + 3}, private = true'
    spread = '{ topology_key = "topology.kubernetes.io/zone", when_unsatisfiable = "ScheduleAnyway" }'
    lines = [f'cluster = {{ region = "eu-west-1", zones = 3, node_groups = [{{ {group} }}] }}']
    lines += ['network = { access = "public-and-private", nat = "HighlyAvailable" }']
    lines += ['load_balancers = [{ name = "web", type = "alb", readiness_gate = true }]']
    lines += ['traffic = [{ name = "web", rate = "50/s" }]']
    lines += ["service_limits = true", 'normal_operation = { p99 = "250ms", availability = "99.9%" }']
    lines += ["[[deployments]]", 'name = "web"', f"replicas = {replicas}", 'cpu = "500m"', 'memory = "1Gi"']
    lines += [f"topology_spread = [{spread}]", 'pre_stop = "40s"', 'termination_grace = "60s"']
    lines += ['service_time = "lognormal(median 10ms, p99 50ms)"', 'cpu_per_request = "2ms"']
    lines += ['pdb_max_unavailable = "25%"']
    path.write_text("\n".join(lines) + "\n")


def design(path: Path, tiers: int, rate: int, has_hpa: bool = False) -> None:
    """Writes a design whose services call each other in a row. Each uses half of the CPU that it requests, or less.

    An HPA keeps the replicas, and adds some while a zone is lost.
    """
    replicas = max(6, rate * 12 // 1000)
    group = f'name = "general", instance_type = "m6i.xlarge", desired = {replicas * tiers // 2}'
    lines = [f'cluster = {{ region = "us-east-1", zones = ["a", "b", "c"], node_groups = [{{ {group} }}] }}']
    lines += [f'traffic = [{{ name = "tier-1", rate = "{rate}/s" }}]']
    lines += [f'objectives = {{ "traffic.latency.p99" = "<= {180 * tiers}ms", "traffic.availability" = ">= 99.9%" }}']
    for tier in range(1, tiers + 1):
        lines += ["[[deployments]]", f'name = "tier-{tier}"', f"replicas = {replicas}", 'cpu = "1"', 'memory = "2Gi"']
        lines += ['service_time = "lognormal(median 40ms, p95 100ms)"', 'cpu_per_request = "6ms"']
        if has_hpa:
            lines += [f"hpa_min = {replicas}", f"hpa_max = {2 * replicas}", 'hpa_target = "60%"']
    for tier in range(1, tiers):
        lines += ["[[calls]]", f'from = "tier-{tier}"', f'to = "tier-{tier + 1}"']
    path.write_text("\n".join(lines) + "\n")
