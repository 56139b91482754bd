"""Measures how the CPU time of whole commands grows with ten times the pods, services, NodePools or request rate.

The small and the large input take turns. Prints a Markdown table of medians.
"""

import argparse
import statistics
import tempfile
from pathlib import Path

import inputs
from autoscaled_inputs import autoscaled_cluster
from compare import measure

DUMP = "az-failure -f pods-{}.json --replications 1"
# Only the large cluster misses the scenario's own target. Both miss this one, so both need the same kind of search.
STRICT_TARGET = "--objective workload.recovery<=1m"
PODS, SERVICES, DEPLOYMENTS, NODE_POOLS = 500, 300, 30, 8
# With a fixed number of replications, so that no cluster needs more because it is close to its objectives.
KARPENTER_COMMANDS = ("run az-failure --replications 6 --sensitivity off", "audit --no-fixes --replications 6")

COMMANDS = [
    (f"run {DUMP}", PODS),
    (f"size {DUMP}", PODS),
    (f"size {DUMP} {STRICT_TARGET}", PODS),
    (f"advise {DUMP}", PODS),
    (f"advise {DUMP} {STRICT_TARGET}", PODS),
    ("check az-failure -f pods-{}.json", PODS),
    ("check az-failure -f services-{}.jsonl", SERVICES),
    ("run az-failure --traffic web={}/s --replications 1 --set faults.0.zone=a", 2000),
    *((f"{command} -f karpenter-{{}}-{NODE_POOLS}", DEPLOYMENTS) for command in KARPENTER_COMMANDS),
    *((f"{command} -f karpenter-80-{{}}", NODE_POOLS) for command in KARPENTER_COMMANDS),
]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the program to measure")
    parser.add_argument("--pairs", type=int, default=3, choices=range(1, 10), help="runs of each size (default: 3)")
    parser.add_argument("--only", default="", help="text that a command must contain, such as karpenter")
    arguments = parser.parse_args()
    if not arguments.program.exists():
        parser.error(f"{arguments.program} does not exist")
    program = arguments.program.resolve()
    print("| Command | CPU s | At ten times the size | Ratio |")
    print("| --- | ---: | ---: | ---: |")
    with tempfile.TemporaryDirectory() as scratch:
        directory = Path(scratch)
        for factor in (1, 10):
            inputs.cluster_dump(directory / f"pods-{factor * PODS}.json", factor * PODS)
            inputs.service_traces(directory / f"services-{factor * SERVICES}.jsonl", factor * SERVICES)
            for deployments, pools in ((factor * DEPLOYMENTS, NODE_POOLS), (80, factor * NODE_POOLS)):
                autoscaled_cluster(directory / f"karpenter-{deployments}-{pools}", "karpenter", deployments, pools)
        for template, size in COMMANDS:
            if arguments.only not in template:
                continue
            commands = (template.format(size), template.format(10 * size))
            pairs = [[measure(program, each, directory).cpu_s for each in commands] for _ in range(arguments.pairs)]
            small, large = (statistics.median(times) for times in zip(*pairs, strict=True))
            print(f"| `{commands[0]}` | {small:.2f} | {large:.1f} | {large / small:.1f} |", flush=True)


if __name__ == "__main__":
    main()
