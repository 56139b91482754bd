"""Checks that everything on a public path is accounted for, on random healthy clusters.

Each case builds one kind of path, checks that it is MET without a caveat, and then expects:

- removed, replaced: without one object behind the entry point, or with one of a random kind in its place, the answer is
  not MET, or names what is unresolved.
- no cluster: the workloads alone are OPEN, whatever nodes they ask for.
"""

import copy
import json
import random
import string
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

import cases
import objects as k8s
from objects import Object

GATEWAY_API, ISTIO = "gateway.networking.k8s.io/v1", "networking.istio.io/v1"
AUDIT, HEADROOM = ["audit", "--no-fixes", "--replications", "6"], ["headroom"]
# The entry point, and the objects behind it.
PublicPath = tuple[list[Object], list[Object]]


def robust(name: str, image: str = "") -> Object:
    owner = k8s.workload(name, 3, image=image)
    k8s.pod_of(owner)["topologySpreadConstraints"] = [k8s.spread(name)]
    k8s.container_of(owner)["lifecycle"] = {"preStop": {"sleep": {"seconds": 25}}}
    return owner


def http_route() -> Object:
    spec = {"parentRefs": [{"name": "edge"}], "rules": [{"backendRefs": [{"name": "web", "port": 80}]}]}
    return k8s.resource(GATEWAY_API, "HTTPRoute", "web", spec=spec)


def through_alb() -> PublicPath:
    return [k8s.ingress("web")], [k8s.service("web"), robust("web")]


def through_nlb() -> PublicPath:
    return [k8s.network_load_balancer("web")], [robust("web")]


def through_nginx() -> PublicPath:
    proxy = robust("edge", "registry.k8s.io/ingress-nginx/controller:v1.12.0")
    return [k8s.network_load_balancer("edge")], [proxy, k8s.ingress("web", "nginx"), k8s.service("web"), robust("web")]


def through_alb_gateway() -> PublicPath:
    classes = k8s.resource(GATEWAY_API, "GatewayClass", "alb", None, spec={"controllerName": "gateway.k8s.aws/alb"})
    gateway = k8s.resource(GATEWAY_API, "Gateway", "edge", spec={"gatewayClassName": "alb"})
    service = k8s.service("web")
    service["spec"]["type"] = "NodePort"
    return [classes, gateway], [http_route(), service, robust("web")]


def through_istio() -> PublicPath:
    gateway = k8s.resource(ISTIO, "Gateway", "edge", spec={"selector": {"app": "edge"}})
    spec = {"hosts": ["*"], "gateways": ["edge"], "http": [{"route": [{"destination": {"host": "web"}}]}]}
    route = k8s.resource(ISTIO, "VirtualService", "web", spec=spec)
    return [k8s.network_load_balancer("edge")], [robust("edge"), gateway, route, k8s.service("web"), robust("web")]


PATHS: list[Callable[[], PublicPath]] = [through_alb, through_nlb, through_nginx, through_alb_gateway, through_istio]


def result_of(program: Path, command: list[str], objects: list[Object]) -> Object:
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "in.yaml").write_text(k8s.to_yaml(objects))
        arguments = [str(program), *command, "-f", "in.yaml", "--threads", "1", "--out", "out", "--quiet"]
        done = subprocess.run(arguments, cwd=directory, capture_output=True, text=True, check=False)
        if done.returncode not in (0, 99):
            return {"verdict": f"exit code {done.returncode}: {done.stderr}"}
        result: Object = json.loads(Path(directory, "out", "result.json").read_text())
        return result


def is_unqualified_met(result: Object) -> bool:
    return bool(result["verdict"] == "met" and not result["scope"].get("defects"))


def of_unknown_kind(item: Object, draw: random.Random) -> Object:
    word = "".join(draw.choices(string.ascii_lowercase, k=8))
    return item | {"apiVersion": f"{word}.example.com/v1", "kind": word.capitalize()}


def ask_for_special_nodes(owner: Object, draw: random.Random) -> None:
    selectors = [{"kubernetes.io/arch": "arm64"}, {"karpenter.sh/nodepool": "apps"}, {"team": "shop"}]
    k8s.pod_of(owner)["nodeSelector"] = draw.choice(selectors)
    amounts = {"cpu": str(draw.choice([1, 3, 14])), "memory": f"{draw.choice([1, 12, 90])}Gi"}
    amounts |= draw.choice([{}, {"nvidia.com/gpu": "1"}])
    k8s.container_of(owner)["resources"] = {"requests": amounts, "limits": amounts}


def check(program: Path, seed: int) -> list[str]:
    draw = random.Random(seed)
    entry, behind = PATHS[seed % len(PATHS)]()
    cluster = k8s.cluster_config("abc", [k8s.node_group("general", 6, 6, 12)])
    budgets = [k8s.disruption_budget(name, maxUnavailable=1) for name in ["web", "edge", "worker"]]
    rest = [k8s.namespace_with_readiness_gates(), robust("worker"), *budgets, *entry]
    problems = []
    for command in (AUDIT, HEADROOM):
        if not is_unqualified_met(result := result_of(program, command, [cluster, *rest, *behind])):
            problems.append(f"the healthy twin: {command[0]} is {result['verdict']}")
    audited = draw.randrange(len(behind))
    for index, item in enumerate(behind):
        others = [cluster, *rest, *behind[:index], *behind[index + 1 :]]
        for change, objects in [("removed", others), ("replaced", [*others, of_unknown_kind(item, draw)])]:
            for command in [HEADROOM, AUDIT] if index == audited else [HEADROOM]:
                result = result_of(program, command, objects)
                if is_unqualified_met(result) or result["verdict"].startswith("exit"):
                    problems.append(f"{item['kind']} {change}: {command[0]} is {result['verdict']}")
    workloads = copy.deepcopy([*rest, *behind])
    ask_for_special_nodes(workloads[-1], draw)
    for command in (AUDIT, HEADROOM):
        if (verdict := result_of(program, command, workloads)["verdict"]) != "open":
            problems.append(f"no cluster: {command[0]} is {verdict}")
    return problems


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, [it.__name__ for it in PATHS], check))
