"""Compares architectures of a cluster, and prints the verdict and the monthly cost of each.

Usage: compare.py PATH NAME...
"""

import json
import subprocess
import sys
from pathlib import Path


def main(path: str, names: list[str]) -> None:
    out = Path("ekssim-out/architectures")
    command = ["ekssim", "compare", "zone-outage", path, "--quiet", "--out", str(out)]
    done = subprocess.run(command + [f"--try={name}" for name in names], stdout=subprocess.DEVNULL, check=False)
    # Some studies exit with 99 unless the verdict is MET. They still write their result.
    if done.returncode not in (0, 99):
        sys.exit(done.returncode)
    result = json.loads((out / "result.json").read_text())
    for row in result["rows"]:
        values = {cell.get("measure"): cell.get("value") for cell in row["cells"]}
        print(f"{row['name']}: {row['verdict']}, {values['cost.month.total']:.0f} USD")
    print("recommended:", result["recommended"])


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2:])
