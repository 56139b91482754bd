"""Checks that names and order do not matter: objects of different kinds may share a name, in any order of documents.

Each case draws a healthy cluster, plants at most one defect and audits it twice. In the second audit one object has
the name of another kind's object, and the documents are shuffled. The verdict, the weaknesses that decide it, their
fixes and the edits must stay the same, apart from that name.

Random draws are keyed by names. So each defect does harm in every placement, and figures are not compared.
"""

import json
import re
import subprocess
import sys
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import cases
import objects as k8s
from objects import Object
from random_clusters import Swarm

RESULT_CODES = (0, 99)
# The name of each object, by its role. `web` is public. `api` calls the database, and has no defect of its own.
NAMES = {
    "web": "web",
    "api": "api",
    "guard": "guard",
    "node group": "core",
    "NodePool": "pool",
    "load balancer": "entry",
    "budget": "limit",
    "webhook": "policy",
    "database": "orders",
}
WORKLOADS = ["web", "api", "guard"]
# Makes a name unique in the first audit. The name then sorts as it does in the second, and no output has it by chance.
UNIQUE_SUFFIX = "-zq"
# That suffix, and what ekssim adds to a database named like a workload, or to a node group named like a NodePool.
SUFFIXES = re.compile(rf"({UNIQUE_SUFFIX}|-db|-nodegroup)\b")


class Cluster:
    """A healthy cluster. The attributes are the parts that a defect changes."""

    def __init__(self, seed: int, names: dict[str, str], has_pool: bool) -> None:
        swarm = Swarm(seed)
        # The labels of nodes do not change with the names, or a selector would match other nodes.
        self.group = k8s.node_group("group", 3, 3, 3) | {"name": names["node group"]}
        self.pool: Object = k8s.node_pool("pool", ["on-demand"]) | {"metadata": {"name": names["NodePool"]}}
        self.workloads = {role: healthy_workload(swarm, names[role]) for role in WORKLOADS}
        self.budgets = {role: k8s.disruption_budget(names[role], maxUnavailable=1) for role in WORKLOADS}
        for role, budget in self.budgets.items():
            budget["metadata"]["name"] = names["budget"] if role == "web" else f"{role}-limit"
        self.webhook = webhook(names["webhook"], names["guard"])
        self.database = database(names["database"])
        url = f"postgres://{self.database['Endpoint']['Address']}/shop"
        k8s.container_of(self.workloads["api"])["env"] = [{"name": "DATABASE_URL", "value": url}]
        ingress = k8s.ingress(names["web"])
        ingress["metadata"]["name"] = names["load balancer"]
        self.objects = [
            k8s.cluster_config("abc", [self.group]),
            k8s.namespace_with_readiness_gates(),
            *self.workloads.values(),
            *(k8s.service(names[role]) for role in WORKLOADS),
            *self.budgets.values(),
            self.webhook,
            ingress,
        ]
        if has_pool:
            k8s.pod_of(self.workloads["web"])["nodeSelector"] = {"role": "pool"}
            self.objects += [k8s.karpenter(2), self.pool]

    def files(self) -> dict[str, str]:
        return {"cluster.yaml": k8s.to_yaml(self.objects), "rds.json": json.dumps({"DBInstances": [self.database]})}


def healthy_workload(swarm: Swarm, name: str) -> Object:
    owner = k8s.workload(name, 3)
    k8s.pod_of(owner)["topologySpreadConstraints"] = [k8s.spread(name)]
    container = k8s.container_of(owner)
    container["lifecycle"] = {"preStop": {"sleep": {"seconds": 20}}}
    container["resources"]["requests"]["cpu"] = swarm.random.choice(["100m", "200m"])
    if swarm.has("readiness probe"):
        container["readinessProbe"] = {"httpGet": {"path": "/", "port": 8080}}
    return owner


def database(name: str) -> Object:
    """Returns an RDS instance as `aws rds describe-db-instances` prints it."""
    return {
        "DBInstanceIdentifier": name,
        "Engine": "postgres",
        "Endpoint": {"Address": f"{name}.c9akciq32xyz.us-east-1.rds.amazonaws.com", "Port": 5432},
        "AvailabilityZone": "us-east-1a",
        "MultiAZ": True,
    }


def webhook(name: str, backend: str) -> Object:
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}
    hook = {
        "name": name,
        "clientConfig": {"service": {"name": backend, "namespace": "app", "port": 80}},
        "rules": [rule],
        "failurePolicy": "Ignore",
    }
    return k8s.resource(
        "admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", name, None, webhooks=[hook]
    )


def fill_nodes(cluster: Cluster) -> None:
    """One pod of `web` fits on each node, so the surge pod of a rollout is unschedulable."""
    web = cluster.workloads["web"]
    k8s.pod_of(web)["nodeSelector"] = cluster.group["labels"]
    k8s.container_of(web)["resources"]["requests"]["cpu"] = "2"
    k8s.pod_of(web)["topologySpreadConstraints"][0]["whenUnsatisfiable"] = "ScheduleAnyway"


def forbid_evictions(cluster: Cluster) -> None:
    cluster.budgets["web"]["spec"]["maxUnavailable"] = 0


def confine_pool(cluster: Cluster) -> None:
    cluster.pool["spec"]["template"]["spec"]["requirements"].append(
        {"key": k8s.ZONE_LABEL, "operator": "In", "values": ["us-east-1a"]}
    )


def close_webhook(cluster: Cluster) -> None:
    cluster.webhook["webhooks"][0]["failurePolicy"] = "Fail"
    cluster.workloads["guard"]["spec"]["replicas"] = 1


@dataclass
class Defect:
    name: str
    plant: Callable[[Cluster], object]
    # The role of the object that is most involved, apart from workloads.
    role: str


HEALTHY = Defect("no defect", lambda cluster: None, "node group")
DEFECTS = [
    Defect("full nodes", fill_nodes, "node group"),
    HEALTHY,
    Defect("a database without a standby", lambda cluster: cluster.database.update(MultiAZ=False), "database"),
    Defect("a budget that allows nothing", forbid_evictions, "budget"),
    Defect("a webhook that fails closed", close_webhook, "webhook"),
    Defect("a NodePool in one zone", confine_pool, "NodePool"),
    Defect("a single replica", lambda cluster: cluster.workloads["web"]["spec"].update(replicas=1), "load balancer"),
    Defect("nodes in one zone", lambda cluster: cluster.group.update(availabilityZones=["us-east-1a"]), "node group"),
]


@dataclass
class Case:
    seed: int
    defect: Defect
    # The role of the object that is renamed, and that of the object whose name it takes.
    renamed: str
    namesake: str

    def cluster(self, shares_name: bool) -> Cluster:
        names = NAMES | {self.renamed: NAMES[self.namesake] + ("" if shares_name else UNIQUE_SUFFIX)}
        cluster = Cluster(self.seed, names, "NodePool" in (self.renamed, self.namesake, self.defect.role))
        self.defect.plant(cluster)
        if shares_name:
            Swarm(self.seed).random.shuffle(cluster.objects)
        return cluster

    def __str__(self) -> str:
        return f"seed {self.seed}: {self.defect.name}, the {self.renamed} is named {NAMES[self.namesake]}"


def draw_case(seed: int) -> Case:
    """The first round of the defects names the object of each after a healthy workload. Later rounds draw any pair."""
    defect, pick = DEFECTS[seed % len(DEFECTS)], Swarm(seed).random.choice
    if seed < len(DEFECTS):
        return Case(seed, defect, defect.role, "api")
    renamed = pick([defect.role, pick([role for role in NAMES if role not in WORKLOADS])])
    return Case(seed, defect, renamed, pick([pick(WORKLOADS), pick([role for role in NAMES if role != renamed])]))


def audit(program: Path, cluster: Cluster) -> Object:
    """Returns what must not depend on names."""
    with tempfile.TemporaryDirectory() as directory:
        for name, text in cluster.files().items():
            Path(directory, name).write_text(text)
        arguments = "audit -f cluster.yaml -f rds.json --replications 2 --threads 1 --format json"
        done = subprocess.run([program, *arguments.split()], cwd=directory, capture_output=True, text=True, check=False)
    if done.returncode not in RESULT_CODES:
        return {"verdict": f"exit code {done.returncode}: {done.stderr}"}
    result = json.loads(done.stdout)
    return {
        "verdict": result["verdict"],
        "weaknesses": [
            f"{it['name']} is {it['with_changes']}" for it in result["audit"]["weaknesses"] if it["decides"]
        ],
        "edits": [each for remedy in result["remedies"] for each in remedy["set"]],
        "questions": [each for question in result["questions"] for each in question["set"]],
    }


def normalized(answer: Object) -> Object:
    plain: Object = json.loads(SUFFIXES.sub("", json.dumps(answer)))
    return {key: sorted(value) if isinstance(value, list) else value for key, value in plain.items()}


def compare_audits(program: Path, case: Case) -> list[str]:
    """Returns what is wrong."""
    before, after = (normalized(audit(program, case.cluster(shares_name))) for shares_name in (False, True))
    # Two audits that find nothing would agree too.
    expected = "met" if case.defect is HEALTHY else "missed"
    if before["verdict"] != expected:
        return [f"with unique names, the verdict is {before['verdict']} instead of {expected}"]
    return [f"{key}: {before[key]} became {after.get(key)}" for key in before if before[key] != after.get(key)]


def check(program: Path, seed: int) -> list[str]:
    """Returns the problems of a seed, followed by its input if there are any."""
    case = draw_case(seed)
    problems = compare_audits(program, case)
    files = [f"# {name}\n{text}" for name, text in case.cluster(True).files().items()]
    return [str(case), *problems, *files] if problems else []


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, [defect.role for defect in DEFECTS], check))
