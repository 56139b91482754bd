"""Builds the Kubernetes objects and eksctl files of generated clusters."""

import json
from typing import Any

Object = dict[str, Any]

ZONE_LABEL = "topology.kubernetes.io/zone"
HOSTNAME_LABEL = "kubernetes.io/hostname"
CLUSTER_NAME = "shop"


def to_yaml(objects: list[Object]) -> str:
    """Returns one document for each object, with one line for each of its top-level fields."""
    documents = ("".join(f"{key}: {json.dumps(value)}\n" for key, value in each.items()) for each in objects)
    return "".join(f"---\n{document}" for document in documents)


def resource(api_version: str, kind: str, name: str, namespace: str | None = "app", **fields: Any) -> Object:
    metadata = {"name": name} if namespace is None else {"name": name, "namespace": namespace}
    return {"apiVersion": api_version, "kind": kind, "metadata": metadata, **fields}


def cluster_config(zones: str, groups: list[Object], nat: str = "HighlyAvailable") -> Object:
    return {
        "apiVersion": "eksctl.io/v1alpha5",
        "kind": "ClusterConfig",
        "metadata": {"name": CLUSTER_NAME, "region": "us-east-1", "version": "1.35"},
        "availabilityZones": [f"us-east-1{zone}" for zone in zones],
        "vpc": {"nat": {"gateway": nat}, "clusterEndpoints": {"publicAccess": True, "privateAccess": True}},
        "managedNodeGroups": groups,
    }


def node_group(name: str, minimum: int, desired: int, maximum: int) -> Object:
    sizes = {"minSize": minimum, "desiredCapacity": desired, "maxSize": maximum}
    return {"name": name, "instanceType": "m6i.xlarge", **sizes, "privateNetworking": True, "labels": {"role": name}}


def workload(name: str, replicas: int, kind: str = "Deployment", namespace: str = "app", image: str = "") -> Object:
    container = {
        "name": name,
        "image": image or f"111122223333.dkr.ecr.us-east-1.amazonaws.com/{name}:1",
        "ports": [{"containerPort": 8080}],
        "resources": {"requests": {"cpu": "200m", "memory": "256Mi"}},
    }
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [container]}}
    spec: Object = {"selector": {"matchLabels": {"app": name}}, "template": template}
    if kind != "DaemonSet":
        spec["replicas"] = replicas
    if kind == "StatefulSet":
        spec["serviceName"] = name
    return resource("apps/v1", kind, name, namespace, spec=spec)


def pod_of(owner: Object) -> Object:
    pod: Object = owner["spec"]["template"]["spec"]
    return pod


def container_of(owner: Object) -> Object:
    container: Object = pod_of(owner)["containers"][0]
    return container


def spread(name: str, key: str = ZONE_LABEL, when: str = "DoNotSchedule") -> Object:
    return {
        "maxSkew": 1,
        "topologyKey": key,
        "whenUnsatisfiable": when,
        "nodeTaintsPolicy": "Honor",
        "matchLabelKeys": ["pod-template-hash"],
        "labelSelector": {"matchLabels": {"app": name}},
    }


def anti_affinity(name: str, key: str = HOSTNAME_LABEL) -> Object:
    term = {"topologyKey": key, "labelSelector": {"matchLabels": {"app": name}}}
    return {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}


def volume_claim_templates() -> list[Object]:
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    return [{"metadata": {"name": "data"}, "spec": claim}]


def service(name: str, namespace: str = "app") -> Object:
    ports = [{"port": 80, "targetPort": 8080}]
    return resource("v1", "Service", name, namespace, spec={"selector": {"app": name}, "ports": ports})


def network_load_balancer(name: str, namespace: str = "app", target_type: str = "ip") -> Object:
    balanced = service(name, namespace)
    prefix = "service.beta.kubernetes.io/aws-load-balancer-"
    settings = {"type": "external", "nlb-target-type": target_type, "scheme": "internet-facing"}
    balanced["metadata"]["annotations"] = {prefix + key: value for key, value in settings.items()}
    balanced["spec"]["type"] = "LoadBalancer"
    return balanced


def ingress(name: str, class_name: str = "alb") -> Object:
    path = {"path": "/", "pathType": "Prefix", "backend": {"service": {"name": name, "port": {"number": 80}}}}
    spec = {"ingressClassName": class_name, "rules": [{"host": f"{name}.example.com", "http": {"paths": [path]}}]}
    route = resource("networking.k8s.io/v1", "Ingress", name, spec=spec)
    if class_name == "alb":
        prefix = "alb.ingress.kubernetes.io/"
        route["metadata"]["annotations"] = {f"{prefix}scheme": "internet-facing", f"{prefix}target-type": "ip"}
    return route


def disruption_budget(name: str, namespace: str = "app", **limit: int | str) -> Object:
    spec = {"selector": {"matchLabels": {"app": name}}, **limit}
    return resource("policy/v1", "PodDisruptionBudget", name, namespace, spec=spec)


def namespace_with_readiness_gates() -> Object:
    namespace = resource("v1", "Namespace", "app", None)
    namespace["metadata"]["labels"] = {"elbv2.k8s.aws/pod-readiness-gate-inject": "enabled"}
    return namespace


def cluster_autoscaler(replicas: int) -> Object:
    image = "registry.k8s.io/autoscaling/cluster-autoscaler:v1.35.0"
    autoscaler = workload("cluster-autoscaler", replicas, namespace="kube-system", image=image)
    tags = f"k8s.io/cluster-autoscaler/enabled,k8s.io/cluster-autoscaler/{CLUSTER_NAME}"
    container_of(autoscaler)["command"] = ["./cluster-autoscaler", f"--node-group-auto-discovery=asg:tag={tags}"]
    return autoscaler


def karpenter(replicas: int) -> Object:
    controller = workload("karpenter", replicas, namespace="kube-system", image="karpenter/controller:1.8.0")
    outside = {"matchExpressions": [{"key": "karpenter.sh/nodepool", "operator": "DoesNotExist"}]}
    required = {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [outside]}}
    pod_of(controller)["affinity"] = {"nodeAffinity": required, **anti_affinity("karpenter")}
    return controller


def node_pool(name: str, capacity_types: list[str]) -> Object:
    allowed = {"karpenter.sh/capacity-type": capacity_types, "karpenter.k8s.aws/instance-family": ["m6i", "c6i"]}
    spec = {
        "nodeClassRef": {"group": "karpenter.k8s.aws", "kind": "EC2NodeClass", "name": "default"},
        "requirements": [{"key": key, "operator": "In", "values": values} for key, values in allowed.items()],
    }
    template = {"metadata": {"labels": {"role": name}}, "spec": spec}
    return resource("karpenter.sh/v1", "NodePool", name, None, spec={"template": template})
