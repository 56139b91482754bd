"""Simulates the cases of measure_control_plane.py, and writes control-plane/predicted.json. Run it before measuring."""

import argparse
import json
import subprocess
import tempfile
from pathlib import Path

from measure_control_plane import CASES, RECORDINGS

REPLICATIONS = 20


def simulate(program: str, scenario: str) -> dict[str, float]:
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory) / "scenario.toml"
        path.write_text(scenario)
        options = [f"--replications={REPLICATIONS}", "--sensitivity=off", "--format=json", f"--out={directory}/out"]
        record = json.loads(subprocess.check_output([program, "run", path, *options]))
    means = {metric["name"]: metric.get("mean") for metric in record["findings"]["total"]}
    return {"not_served": 1 - means["client.probe.availability"], "time_down": means["client.probe.time_down"]}


def predict(program: str, case: str) -> dict[str, float]:
    scenarios = ["".join((RECORDINGS / f"{name}.toml").read_text() for name in ("common", case))]
    if case.endswith("api-server"):
        # The real fault hits the client's API server. In each replication, so does exactly one of these two.
        scenarios.append(scenarios[0].replace('\nzone = "a"', '\nzone = "b"'))
    results = [simulate(program, scenario) for scenario in scenarios]
    return {name: round(sum(result[name] for result in results), 4) for name in results[0]}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the path of ekssim")
    program = parser.parse_args().program
    predictions = {
        "program": subprocess.check_output([program, "--version"], text=True).strip(),
        "replications": REPLICATIONS,
        "cases": {case: predict(program, case) for case in CASES},
    }
    (RECORDINGS / "predicted.json").write_text(json.dumps(predictions, indent=2) + "\n")


if __name__ == "__main__":
    main()
