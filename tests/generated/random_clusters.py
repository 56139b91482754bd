"""Draws the cluster and the scenario of one seed of the swarm test."""

import json
import random
from dataclasses import dataclass, field

import objects as k8s
from objects import Object

NAMES = ["web", "api", "cart", "search"]
STORES = ["bitnami/zookeeper:3.9", "redis:7", "postgres:17", "quay.io/coreos/etcd:v3.6.0", "hashicorp/vault:1.19"]
# The keys that all faults and changes share.
TIMING_KEYS = {"kind", "name", "at", "after", "wait", "repeat", "every", "duration", "lasts"}
VALUES_BY_KEYS: dict[str, list[object]] = {
    "zone": ["a", "b", "first"],
    "node_pool": ["pool"],
    "instance_type": ["m6i.xlarge"],
    "daemon_set": ["aws-node", "kube-proxy"],
    "webhook": ["guard.example.com"],
    "dependency": ["orders"],
    "service": ["ec2", "ecr.dkr"],
    "target member": ["leader", "a"],
    "taint": ["chaos=true:NoExecute", "chaos:NoSchedule"],
    "share loss errors abort used": ["50%", "5%", "100%"],
    "latency delay by": ["500ms", "2s"],
    "recommended within grace drain_limit bootstrap_timeout": ["30s", "0s", "5m"],
    "fsync": ["200ms"],
    "slowdown": ["2x", "100x"],
    "cpu": ["500m", "90%"],
    "memory per_minute up_to": ["2Gi", "300Mi", "90%"],
    "priority": ["1000"],
    "times count nodes max_unavailable in_flight": [1, 2, 9],
    "replicas desired vcpus": [0, 1, 5, 12],
    "min": [0, 1],
    "max": [12],
}
VALUES = {key: values for keys, values in VALUES_BY_KEYS.items() for key in keys.split()}
# These come up more often than the other kinds, because they involve the most components.
COMMON_KINDS = {"node_group.scale", "node_pool.new_ami", "deployment.update", "zone.power_loss"}


class Swarm:
    """Each feature is off for a whole seed, or else has its own chance. Rare combinations then turn up together."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.chances: dict[str, float] = {}

    def has(self, feature: str) -> bool:
        chance = self.chances.setdefault(feature, self.random.choice([0.0, 0.0, 0.5, 1.0]))
        return self.random.random() < chance


@dataclass
class Case:
    objects: list[Object]
    # The faults and changes, each with the name of its list.
    steps: list[tuple[str, Object]]
    settings: list[str]
    # The lines of a TOML file that is read beside the objects.
    measurements: list[str]
    # Further objects, which must load beside `objects` if they load without them.
    second_team: list[Object] = field(default_factory=list)

    def scenario(self) -> str:
        """Returns a scenario file that has the settings, and then one line for each step."""
        lines = list(self.settings)
        for name in ("faults", "changes"):
            tables = [inline_table(step) + "," for table, step in self.steps if table == name]
            lines += [f"{name} = [", *tables, "]"] if tables else []
        return "\n".join(lines) + "\n"


def inline_table(fields: Object) -> str:
    return "{ " + ", ".join(f"{key} = {json.dumps(value)}" for key, value in fields.items()) + " }"


def draw_config(swarm: Swarm) -> Object:
    pick = swarm.random.choice
    zones = pick(["ab", "abc", "abcd", "abcdf", "abcdf"])
    groups = []
    for name in ["core", "batch"][: pick([1, 2, 2, 2])]:
        desired = swarm.random.randint(2, 5)
        group = k8s.node_group(name, pick([1, 1, desired]), desired, desired + pick([0, 1, 6]))
        if swarm.has("spot"):
            group["spot"] = True
        if swarm.has("zonal group"):
            group["availabilityZones"] = [f"us-east-1{pick(zones)}"]
        if swarm.has("node repair"):
            group["nodeRepairConfig"] = {"enabled": True}
        groups.append(group)
    config = k8s.cluster_config(zones, groups, pick(["Single", "HighlyAvailable"]))
    if len(groups) > 1 and swarm.has("self-managed"):
        config["nodeGroups"] = [
            {key: value for key, value in groups.pop().items() if key in k8s.node_group("", 0, 0, 0)}
        ]
    if swarm.has("fargate"):
        config["fargateProfiles"] = [{"name": "some", "selectors": [{"namespace": "app", "labels": {"app": "api"}}]}]
    if swarm.has("zonal shift"):
        config["zonalShiftConfig"] = {"enabled": True}
    return config


def draw_autoscalers(swarm: Swarm, config: Object) -> list[Object]:
    pick = swarm.random.choice
    found = [k8s.cluster_autoscaler(pick([1, 2]))] if pick([False, True]) else []
    if swarm.has("karpenter"):
        # With one replica on each node, a rollout has no room for another.
        nodes = sum(group["desiredCapacity"] for group in config["managedNodeGroups"] + config.get("nodeGroups", []))
        controller = k8s.karpenter(pick([1, 2, nodes, nodes]))
        controller["spec"]["strategy"] = {"rollingUpdate": {"maxUnavailable": pick([0, 1])}}
        pool = k8s.node_pool("pool", pick([["on-demand"], ["spot", "on-demand"]]))
        if swarm.has("pool limits"):
            pool["spec"]["limits"] = {"cpu": pick([2, 16])}
        if swarm.has("expiry"):
            pool["spec"]["template"]["spec"]["expireAfter"] = "20m"
        found += [controller, pool]
    elif not found and swarm.has("auto mode"):
        config["autoModeConfig"] = {"enabled": True}
    return found


def draw_pod_settings(swarm: Swarm, name: str, owner: Object, roles: list[str]) -> None:
    pick, pod, container = swarm.random.choice, k8s.pod_of(owner), k8s.container_of(owner)
    container["resources"]["requests"]["cpu"] = pick(["50m", "200m", "1", "3"]) if swarm.has("sizes") else "100m"
    probe = {"httpGet": {"path": "/", "port": 8080}, "initialDelaySeconds": pick([0, 45]), "periodSeconds": 5}
    for key in ("readinessProbe", "livenessProbe", "startupProbe"):
        if swarm.has(key):
            container[key] = probe
    if swarm.has("memory limit"):
        container["resources"]["limits"] = {"memory": "256Mi"}
    if swarm.has("sidecar"):
        pod["containers"].append({"name": "sidecar", "image": "sidecar:1"})
    for each in pod["containers"]:
        if swarm.has("preStop"):
            each["lifecycle"] = {"preStop": pick([{"sleep": {"seconds": 15}}, {"exec": {"command": ["/stop.sh"]}}])}
    keys = [k8s.ZONE_LABEL, k8s.HOSTNAME_LABEL]
    if swarm.has("spread"):
        pod["topologySpreadConstraints"] = [k8s.spread(name, pick(keys), pick(["DoNotSchedule", "ScheduleAnyway"]))]
    if swarm.has("anti-affinity"):
        pod["affinity"] = k8s.anti_affinity(name, pick(keys))
    if swarm.has("node selector"):
        pod["nodeSelector"] = {"role": pick(roles)}
    if swarm.has("priority"):
        pod["priorityClassName"] = "system-cluster-critical"
    if swarm.has("calls"):
        container["env"] = [{"name": "BACKEND_URL", "value": f"http://{pick(NAMES)}.app.svc:80"}]
    if swarm.has("do not disrupt"):
        owner["spec"]["template"]["metadata"]["annotations"] = {"karpenter.sh/do-not-disrupt": "true"}


def draw_service(swarm: Swarm, name: str, roles: list[str], ingress_class: str) -> list[Object]:
    pick = swarm.random.choice
    kind = (
        "StatefulSet" if swarm.has("StatefulSet") else "DaemonSet" if swarm.has("DaemonSet") and name != "web" else ""
    )
    image = pick(STORES) if kind == "StatefulSet" and swarm.has("store") else ""
    owner = k8s.workload(name, pick([1, 2, 3, 5]), kind or "Deployment", image=image)
    draw_pod_settings(swarm, name, owner, roles)
    if kind == "StatefulSet" and swarm.has("volumes"):
        owner["spec"]["volumeClaimTemplates"] = k8s.volume_claim_templates()
    if not kind and swarm.has("Recreate"):
        owner["spec"]["strategy"] = {"type": "Recreate"}
    found = [owner, k8s.service(name)]
    if swarm.has("NLB"):
        found[1] = k8s.network_load_balancer(name, target_type=pick(["ip", "instance"]))
    elif swarm.has("Ingress"):
        found.append(k8s.ingress(name, ingress_class))
    if swarm.has("budget"):
        limit: dict[str, int | str] = {pick(["minAvailable", "maxUnavailable"]): pick([0, 1, 2])}
        found.append(k8s.disruption_budget(name, "app", **limit))
    if kind != "DaemonSet" and swarm.has("HPA"):
        target = {"apiVersion": "apps/v1", "kind": owner["kind"], "name": name}
        spec = {"scaleTargetRef": target, "minReplicas": 1, "maxReplicas": 6, "targetCPUUtilizationPercentage": 60}
        found.append(k8s.resource("autoscaling/v1", "HorizontalPodAutoscaler", name, spec=spec))
    return found


def draw_other_objects(swarm: Swarm) -> list[Object]:
    pick, found = swarm.random.choice, []
    pod = {"restartPolicy": "Never", "containers": [{"name": "job", "image": "job:1"}]}
    for index in range(pick([1, 3, 5]) if swarm.has("CronJob") else 0):
        spec = {"schedule": "*/5 * * * *", "jobTemplate": {"spec": {"template": {"spec": pod}}}}
        found.append(k8s.resource("batch/v1", "CronJob", f"cron{index}", spec=spec))
    if swarm.has("Job"):
        found.append(k8s.resource("batch/v1", "Job", "job", spec={"parallelism": 2, "template": {"spec": pod}}))
    if swarm.has("bare pod"):
        found.append(k8s.resource("v1", "Pod", "bare", spec=pod))
    if swarm.has("quota"):
        found.append(k8s.resource("v1", "ResourceQuota", "pods", spec={"hard": {"pods": pick([8, 30])}}))
    if swarm.has("readiness gates"):
        found.append(k8s.namespace_with_readiness_gates())
    if swarm.has("webhook"):
        rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}
        backend = {"service": {"name": "web", "namespace": "app", "port": 80}}
        hook = {"name": "guard.example.com", "clientConfig": backend, "rules": [rule]}
        kind = "ValidatingWebhookConfiguration"
        found.append(k8s.resource("admissionregistration.k8s.io/v1", kind, "guard", None, webhooks=[hook]))
    return found


def draw_steps(
    swarm: Swarm, schema: Object, targets: dict[str, list[object]], minutes: int
) -> list[tuple[str, Object]]:
    """Draws faults and changes of the kinds in the scenario schema. Some may be invalid for the cluster."""
    lists = ("faults", "changes")
    kinds = [(table, kind) for table in lists for kind in schema["properties"][table]["items"]["anyOf"]]
    common = [each for each in kinds if each[1]["properties"]["kind"]["enum"][0] in COMMON_KINDS]
    steps = []
    for _ in range(swarm.random.randint(1, 6)):
        table, kind = swarm.random.choice(common if swarm.has("common steps") else kinds)
        properties = kind["properties"]
        step = {"kind": properties["kind"]["enum"][0], "at": f"{swarm.random.randint(60, minutes * 20)}s"}
        for key, described in properties.items():
            values = described.get("enum") or targets.get(key) or VALUES.get(key)
            values = [True, False] if described.get("type") == "boolean" else values
            if values and key not in TIMING_KEYS and (key in kind["required"] or swarm.random.random() < 0.4):
                step[key] = swarm.random.choice(values)
        if "lasts" in properties and swarm.random.random() < 0.7:
            step["duration"] = f"{swarm.random.randint(1, 400)}s"
        steps.append((table, step))
    return steps


def break_at_start(swarm: Swarm, found: list[Object]) -> None:
    """Takes the retries of Jobs away, and gives workloads pods that fit no node or are not Ready."""
    for each in found:
        if each["kind"] in ("Job", "CronJob") and swarm.has("no retries"):
            each["spec"].get("jobTemplate", each)["spec"]["backoffLimit"] = 0
        elif each["kind"] == "Deployment" and swarm.has("broken") and swarm.has("not Ready"):
            each["status"] = {"observedGeneration": 1, "replicas": 1, "readyReplicas": 0}
        elif each["kind"] == "Deployment" and swarm.has("broken") and swarm.has("too large"):
            k8s.container_of(each)["resources"] = {"requests": {"cpu": "500"}}


def draw_measurements(swarm: Swarm) -> list[str]:
    pick = swarm.random.choice
    etcd = {"etcd_bytes": pick([1, 79, 85]) * 10**8, "etcd_bytes_per_day": pick([0, 5 * 10**7]), "etcd_window": "30s"}
    usage = {"name": "app/web", "cpu": "300m", "memory": pick(["100Mi", "3Gi"]), "window": "48h", "fewest_pods": 2}
    lines = {
        "measured etcd": f"measured_api = {inline_table(etcd)}",
        "measured usage": f"measured = [{inline_table(usage)}]",
        "stated lookups": f"parameters.coredns.names_per_second = {pick([1, 5000])}",
    }
    return ["service_limits = true", *(line for feature, line in lines.items() if swarm.has(feature))]


def draw_case(seed: int, schema: Object) -> Case:
    swarm = Swarm(seed)
    config = draw_config(swarm)
    groups = [group["name"] for group in config["managedNodeGroups"] + config.get("nodeGroups", [])]
    found = [config, *draw_autoscalers(swarm, config)]
    roles = groups + ["pool" for each in found if each["kind"] == "NodePool"]
    has_proxy = swarm.has("ingress-nginx")
    if has_proxy:
        image = "registry.k8s.io/ingress-nginx/controller:v1.12.0"
        proxy = k8s.workload("nginx", 2, swarm.random.choice(["Deployment", "DaemonSet"]), "edge", image)
        found += [proxy, k8s.network_load_balancer("nginx", "edge")]
    names = NAMES[: swarm.random.randint(1, len(NAMES))]
    for name in names:
        found += draw_service(swarm, name, roles, "nginx" if has_proxy else "alb")
    found += draw_other_objects(swarm)

    has_traffic = swarm.has("traffic")
    minutes = 10 if has_traffic else swarm.random.choice([10, 30, 30, 90])
    settings = [f'duration = "{minutes}m"', 'warm_up = "1m"', "service_limits = true"]
    if has_traffic:
        settings.append('traffic = [{ name = "web", rate = "2/s" }]')
    if swarm.has("database"):
        settings.append('dependencies = [{ name = "orders", type = "rds-multi-az", zone = "a" }]')
    targets: dict[str, list[object]] = {"deployment": [*names, "coredns"], "node_group": [*roles]}
    steps = draw_steps(swarm, schema, targets, minutes)
    # An update takes long, and so overlaps with the other steps and with whatever the autoscalers do.
    for group in groups:
        if swarm.random.random() < 0.4:
            steps.append(("changes", {"kind": "node_group.update", "node_group": group, "at": "6m"}))
    break_at_start(swarm, found)
    return Case(found, steps, settings, draw_measurements(swarm))
