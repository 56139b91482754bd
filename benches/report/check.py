"""Checks the benchmarks with three seeds: against theory, against each other, and against `availability` and `run`."""

import argparse
import itertools
import json
import shlex
import subprocess
import sys
from collections.abc import Iterator

from results import LOWER_BOUNDS, SHOP, STUDIES, Json, Result, orderings, parse_arguments, run

SEEDS = (1, 2, 3)
# The requests in flight from which a client of the API server opens another HTTP/2 connection.
STREAMS_PER_CONNECTION = 100

# What is claimed, whether it holds, and its case.
Claim = tuple[str, bool, str]


def predictions(suites: dict[str, Result]) -> Iterator[Claim]:
    for it in orderings():
        suite, scenario = it["scenario"].split("/")
        case = f"{it['scenario']}: {it['better']} and {it['worse']}"
        yield "no prediction is reversed", not suites[suite].advantage(scenario, it["worse"], it["better"]), case
        if not suites[suite].advantage(scenario, it["better"], it["worse"]):
            print(f"not shown with seed {suites[suite].data['seed']}: {case}")


def zone_losses(first: Result, second: Result) -> Iterator[Claim]:
    for scenario in ("zone-lost", "two-zones-lost"):
        for one, other in itertools.permutations(first.columns, 2):
            won, lost = first.advantage(scenario, one, other), second.advantage(scenario, other, one)
            if won and lost:
                print(f"trade-off in {scenario}: {one} wins suite 1 ({won}), and {other} suite 2 ({lost})")
            # Only the time down is a figure of both suites.
            if won:
                is_reversed = second.advantage(scenario, other, one, "time down")
                yield "suite 2's time down agrees with suite 1", not is_reversed, f"{scenario}: {one}, {other}"


def differences(stated: Result, repeated: Result) -> Iterator[Claim]:
    """A difference reverses if even the means of another seed are in the opposite order."""
    one, other = stated.data["choice"], repeated.data["choice"]
    if one["decided"] and other["decided"]:
        yield "no decided choice changes", one["architecture"] == other["architecture"], stated.data["title"]
    if "architectures" in stated.data:
        for first, second in zip(stated.data["architectures"], repeated.data["architectures"], strict=True):
            yield "no size changes", first.get("set") == second.get("set"), first["name"]
    for row, again in zip(stated.data["scorecard"]["rows"], repeated.data["scorecard"]["rows"], strict=True):
        for worse in stated.columns:
            for better in stated.sample(row, worse)["worse_than"]:
                low, high = (repeated.sample(again, it)["mean"]["value"] for it in (better, worse))
                yield "no difference reverses", low <= high, f"{row['scenario']}, {row['figure']}: {better}, {worse}"


def arithmetic(result: Result) -> Iterator[Claim]:
    for year in result.data["year"]["architectures"]:
        total = sum(it["events_a_year"] * it["each"]["mean"]["value"] for it in year["incidents"])
        yield "a year is the sum of its rows", abs(total - year["time_lost"]["mean"]["value"]) < 0.01, year["name"]


def availability(arguments: argparse.Namespace, result: Result, architecture: str) -> Iterator[Claim]:
    """Two yearly figures agree if they are within a second, or if the intervals of each incident overlap."""
    sets = [it["set"] for it in result.data["architectures"] if it["name"] == architecture]
    options = " ".join(shlex.quote(f"--set={it}") for own in sets for it in own)
    other = run(arguments, f"availability-{architecture}", command=f"availability -f {SHOP} {options}").data[
        "time_lost"
    ]
    by_name, year = {it["name"]: it for it in other["incidents"]}, result.year(architecture)
    totals = year["time_lost"]["mean"]["value"], 60 * other["minutes_a_year"]["value"]
    print(f"{architecture} loses {totals[0]:.1f} s a year in the benchmark, and {totals[1]:.1f} s in availability")
    for incident in year["incidents"]:
        rate, each = incident["events_a_year"], by_name[incident["name"]]["minutes_each"]
        (low, high), (other_low, other_high) = (
            incident["each"]["mean"]["interval"],
            (60 * it for it in each["interval"]),
        )
        is_close = rate * abs(incident["each"]["mean"]["value"] - 60 * each["value"]) < 1
        agrees = rate == by_name[incident["name"]]["events_a_year"] and (
            is_close or low <= other_high and other_low <= high
        )
        yield "an incident agrees with availability", agrees, f"{architecture}, {incident['name']}"


def uses_one_connection(dot: Json) -> bool:
    """Uses Little's law. A further connection may reach an idle API server, so that more load gives a lower latency."""
    return bool(10 ** dot["x"] * dot["y"] < STREAMS_PER_CONNECTION)


def curves(result: Result) -> Iterator[Claim]:
    for chart in result.data["pictures"]:
        for curve in chart["curves"]:
            pairs = list(itertools.combinations(curve["dots"], 2))
            if "lists" in chart["title"] and ("suite-4/lists", curve["label"].lower()) in LOWER_BOUNDS:
                pairs = [(earlier, later) for earlier, later in pairs if uses_one_connection(earlier)]
            rises = all(later["interval"][1] + 1e-9 >= earlier["interval"][0] for earlier, later in pairs)
            yield "no curve falls", rises, f"{chart['title']}, {curve['label']}, seed {result.data['seed']}"


def failures_of_run(arguments: argparse.Namespace, point: Json, factor: float, seed: int) -> dict[str, bool]:
    *settings, load = point["set"]
    out = arguments.out / "breaking-point"
    sets = [f"--set={it}" for it in (*settings, f"{load.split('=')[0]}={factor * point['load']:g}/s")]
    options = ["--replications", "1", f"--seed={seed}", "--sensitivity", "off", "--quiet", "--out", out]
    ended = subprocess.run(
        [arguments.program, "run", point["scenario"], *sets, *options], capture_output=True, check=False
    )
    if ended.returncode not in (0, 99):
        sys.exit(ended.stderr.decode())
    record = json.loads((out / "record.json").read_text(encoding="utf-8"))
    means = {it["name"]: it["mean"] for it in record["findings"]["total"]}
    return {"rejected": means["api.rejected"] > 0, "unserved": means["api.availability.workload"] < 0.97}


def breaking_point(arguments: argparse.Namespace, point: Json) -> Iterator[Claim]:
    case = f"{point['scenario']} {' '.join(point['set'])}"
    yield "run serves 0.8 times the limit", not any(failures_of_run(arguments, point, 0.8, 1).values()), case
    if (point["scenario"], point["tier"]) in LOWER_BOUNDS:
        return
    # A limit holds in 9 of 10 draws of the connections, so a lucky run serves more.
    above = (failures_of_run(arguments, point, 1.25, seed).get(point["failure"], False) for seed in range(1, 21))
    yield "a run fails at 1.25 times the limit", any(above), case


def main() -> None:
    arguments = parse_arguments(__doc__)
    ranked = ("suite-1", "suite-2", *STUDIES)
    seeds = [{name: run(arguments, name, seed) for name in (*ranked, "suite-4")} for seed in SEEDS]
    claims = [claim for name in ranked for claim in arithmetic(seeds[0][name])]
    for architecture in ("design", "auto-mode", "fargate"):
        claims += availability(arguments, seeds[0]["compute"], architecture)
    for suites in seeds:
        claims += [*predictions(suites), *zone_losses(suites["suite-1"], suites["suite-2"]), *curves(suites["suite-4"])]
    for one, other in itertools.permutations(seeds, 2):
        claims += [claim for name in ranked for claim in differences(one[name], other[name])]
    for point in seeds[0]["suite-4"].data["breaking_points"]:
        if point["simulated"]:
            claims += breaking_point(arguments, point)
    for kind, group in itertools.groupby(sorted(claims), key=lambda claim: claim[0]):
        cases = list(group)
        failed = [f"  FAILED {case}" for _, holds, case in cases if not holds]
        print(f"{kind}: {len(cases) - len(failed)} of {len(cases)}", *failed, sep="\n")
    sys.exit(0 if all(holds for _, holds, _ in claims) else 1)


if __name__ == "__main__":
    main()
