"""Checks the growth and the step that `headroom` states for a service with a known load (rule 8).

With another seed, `run` must keep the targets at 0.8 times each figure, and must not be shown to keep them at 1.25
times.
"""

import random
import sys
import tempfile
from pathlib import Path

import cases
from growth import call

KINDS = ["fixed group", "cluster autoscaler", "karpenter", "fargate"]
RUN = "--replications 3 --sensitivity off --seed 77 --set add_on_load=false"
HORIZON = 10


def compute(kind: str, nodes: int, most_nodes: int) -> str:
    def group(desired: int, maximum: int, more: str = "") -> str:
        sizes = f"min = {desired}, desired = {desired}, max = {maximum}, private = true{more}"
        return f'cluster.node_groups = [{{ name = "main", instance_type = "m6i.xlarge", {sizes} }}]\n'

    if kind == "fixed group":
        return group(most_nodes, most_nodes)
    if kind == "cluster autoscaler":
        return group(nodes, most_nodes) + 'autoscaler.kind = "cluster-autoscaler"\n'
    if kind == "karpenter":
        pool = f'node_pools = [{{ name = "general", cpu_limit = {4 * most_nodes} }}]\nautoscaler.kind = "karpenter"\n'
        return group(2, 2, ', taints = ["CriticalAddonsOnly=true:NoSchedule"]') + pool
    return 'cluster.fargate_profiles = [{ name = "all", selectors = [{ namespace = "*" }] }]\nparameters.fargate.vcpus = 4000\n'


def cluster(seed: int) -> str:
    """Returns a service whose CPU limit or workers bound it, with or without an HPA and a latency target."""
    draw = random.Random(seed)
    replicas, utilization = draw.randint(3, 6), draw.uniform(0.3, 0.6)
    if is_cpu_bound := draw.random() < 0.5:
        mean_ms = draw.choice([60, 100])
        keys = ['cpu_limit = "1"', f'cpu_per_request = "{mean_ms * 4 // 5}ms"']
        pod_rate = 1250 / mean_ms
    else:
        mean_ms, workers = draw.choice([200, 400]), draw.choice([4, 8])
        keys = [f"workers = {workers}", 'cpu_per_request = "2ms"']
        pod_rate = 1000 * workers / mean_ms
    keys.append(f'service_time = "lognormal(median {mean_ms * 0.9:.0f}ms, p95 {mean_ms * 1.9:.0f}ms)"')
    if draw.random() < 0.75:
        keys.append(f"hpa_min = {replicas}, hpa_max = {replicas * draw.randint(2, 3)}")
        metrics = [
            f'name = "hits", follows = "request-rate", type = "Pods", average_value = "{pod_rate * utilization * 1.02:.2f}"'
        ]
        if is_cpu_bound:
            metrics.append(f'name = "cpu", utilization = "{100 * utilization + 1:.0f}%"')
        else:
            metrics.append(
                f'name = "pool", follows = "busy-workers", type = "Pods", utilization = "{100 * utilization + 1:.0f}%"'
            )
        keys.append(f"hpa_metrics = [{{ {draw.choice(metrics)} }}]")
    if draw.random() < 0.3:
        keys.append('warm_up = "1m", warm_up_slowdown = "1.5x"')
    nodes = 3 if replicas < 6 else 4
    text = 'cluster.region = "eu-west-1"\n' + compute(KINDS[seed % len(KINDS)], nodes, draw.randint(nodes + 1, 8))
    web = f'name = "web", replicas = {replicas}, cpu = "1", memory = "1Gi", pre_stop = "15s", {", ".join(keys)}'
    text += f'deployments = [{{ {web} }}]\ntraffic = [{{ name = "web", rate = "{replicas * pod_rate * utilization:.1f}/s" }}]\n'
    return text + (f'normal_operation.p99 = "{mean_ms * draw.choice([6, 10])}ms"\n' if draw.random() < 0.75 else "")


def check(program: Path, seed: int) -> list[str]:
    problems = []
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        (directory / "cluster.toml").write_text(cluster(seed))
        result = call(program, directory, "headroom")
        if result["verdict"] != "met" or not result["headroom"]["step"]:
            return [f"a healthy service is {result['verdict']}: {result['answer'][0]}"]
        growth, step = result["headroom"]["growth"] or HORIZON, result["headroom"]["step"]["largest"]
        figures = [("growth", "growth", growth, growth < HORIZON), ("step", "load_step", step, step * 1.1 < growth)]
        for scenario, key, figure, is_own_limit in figures:
            for ratio in (0.8, 1.25) if is_own_limit else (0.8,):
                command = f"run incidents/{scenario} --set {key}={figure * ratio:.3f} {RUN}"
                verdict = call(program, directory, command)["verdict"]
                # A figure that varies may need more runs to be decided.
                for runs in (18, 144):
                    if verdict == "open":
                        longer = command.replace("--replications 3", f"--replications {runs}")
                        verdict = call(program, directory, longer)["verdict"]
                if (verdict == "met") != (ratio < 1):
                    problems.append(f"{verdict} at {ratio} times the {scenario} of {figure:.2f}: {command}")
    return problems


if __name__ == "__main__":
    sys.exit(cases.main(__doc__, KINDS, check))
