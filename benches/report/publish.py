"""Writes docs/benchmarks.md and its charts from page.md. It fails if a result no longer supports a claim of the text."""

import re
import statistics
import sys
from collections.abc import Iterable
from pathlib import Path

from results import COMMANDS, HERE, REPOSITORY, Json, Result, orderings, parse_arguments, run

DOCS = REPOSITORY / "docs"
SUITE_NAMES = {1: "recovery", 2: "requests"}
T_FOR_18_PAIRS = 2.11
# The text explains why these predictions are not shown.
EXPLAINED = ["suite-1/nat-lost", "suite-1/spike"]


def markdown_table(headings: list[str], rows: Iterable[list[str]]) -> str:
    return "\n".join(f"| {' | '.join(cells)} |" for cells in [headings, ["---"] * len(headings), *rows])


def stored_table(table: Json, rows: Iterable[Json]) -> str:
    texts = [[row["name"], *(cell["text"].replace("*", r"\*") for cell in row["cells"])] for row in rows]
    return markdown_table([table["heading"], *(column["heading"] for column in table["columns"])], texts)


def price(result: Result, architecture: str) -> int:
    return round(float(result.data["rows"][-1]["cells"][result.columns.index(architecture)]["value"]))


class Page:
    """`{{ NAME ARGUMENT... }}` in the template calls a method. A case is a key of COMMANDS, a slash and a scenario."""

    def __init__(self, results: dict[str, Result]) -> None:
        self.results = results
        self.charts: dict[Path, bytes] = {}

    def expand(self, match: re.Match[str]) -> str:
        name, *arguments = match[1].split()
        return str(getattr(self, name)(*arguments))

    def find(self, case: str) -> tuple[Result, str]:
        name, scenario = case.split("/")
        return self.results[name], scenario

    def shown(self, case: str, figure: str, better: str, others: str) -> str:
        result, scenario = self.find(case)
        for worse in others.split(","):
            if not result.advantage(scenario, better, worse, figure):
                sys.exit(f"page.md says that {better} beats {worse} in {case}, which the runs do not show")
        return ""

    def chosen(self, name: str, architecture: str) -> str:
        if self.results[name].data["choice"]["architecture"] != architecture:
            sys.exit(f"page.md says that {architecture} is the choice of {name}, which it is not")
        return ""

    def conclusion(self, name: str) -> str:
        return " ".join(f"{sentence}." for sentence in self.results[name].data["short_answer"]["conclusion"])

    def dearer(self, name: str, one: str, other: str) -> str:
        return f"{price(self.results[name], one) - price(self.results[name], other)} USD"

    def figure(self, case: str, architecture: str) -> str:
        result, scenario = self.find(case)
        return str(result.sample(result.rows(scenario)[-1], architecture)["mean"]["text"])

    def lead(self, case: str, better: str, worse: str) -> str:
        """Returns the paired difference of a time, with its plain 95 % interval."""
        result, scenario = self.find(case)
        low, high = (result.sample(result.rows(scenario)[-1], name)["values"] for name in (better, worse))
        gaps = [b - a for a, b in zip(low, high, strict=True)]
        return f"{statistics.mean(gaps):.0f} s ±{T_FOR_18_PAIRS * statistics.stdev(gaps) / len(gaps) ** 0.5:.0f}"

    def load(self, scenario: str, tier: str) -> str:
        loads = {(it["scenario"], it["tier"]): it["load"] for it in self.results["suite-4"].data["breaking_points"]}
        return f"{loads[f'suite-4/{scenario}', tier]:,g}"

    def chart(self, name: str, number: str, stem: str) -> str:
        result, path = self.results[name], f"benchmarks/{stem}.svg"
        self.charts[DOCS / path] = (result.directory / f"plots/picture-{number}.svg").read_bytes()
        return f"![{result.data['pictures'][int(number) - 1]['title']}]({path})"

    def detail(self, name: str, index: str) -> str:
        table = self.results[name].data["details"][int(index)]
        return stored_table(table, table["rows"])

    def tiers(self) -> str:
        data = self.results["suite-4"].data
        pods, lists, writes, _nodes, prices = data["rows"]
        return stored_table(data, [lists, writes, pods, prices | {"name": "monthly cost"}])

    def table(self, architectures: str, *cases: str) -> str:
        names, lines, prices = architectures.split(","), [], {}
        for result, scenario in map(self.find, cases):
            suite = SUITE_NAMES[result.data["suite"]]
            prices[suite] = [suite, "", "monthly cost", *(f"{price(result, name)} USD" for name in names)]
            for row in result.rows(scenario):
                cells = []
                for sample in (result.sample(row, name) for name in names):
                    text = sample["mean"]["text"]
                    cells.append(f"**{text}**" if set(sample["worse_than"]) & set(names) else text)
                lines.append([suite, row["when"], row["figure"], *cells])
        return markdown_table(["suite", "when …", "figure", *names], [*lines, *prices.values()])

    def predictions(self) -> str:
        lines = []
        for it in orderings():
            result, scenario = self.find(it["scenario"])
            found = result.advantage(scenario, it["better"], it["worse"])
            if (found is None) != (it["scenario"] in EXPLAINED) or result.advantage(
                scenario, it["worse"], it["better"]
            ):
                sys.exit(f"page.md does not describe what became of the prediction for {it['scenario']}")
            outcome = f"Holds ({found})"
            if not found:
                figures = " against ".join(self.figure(it["scenario"], it[side]) for side in ("better", "worse"))
                outcome = f"**Not shown** ({figures})"
            lines.append([f"`{it['scenario']}`", f"{it['better']} beats {it['worse']}", it["because"], outcome])
        return markdown_table(["Scenario", "Prediction", "Because", "Result"], lines)

    def release(self) -> str:
        return str(self.results["suite-1"].data["program"]).split("+")[0]

    def commands(self) -> str:
        return "\n".join(f"    ekssim {command}" for command in COMMANDS.values())


def main() -> None:
    arguments = parse_arguments(__doc__)
    page = Page({name: run(arguments, name) for name in COMMANDS})
    text = re.sub(r"\{\{(.*?)\}\}", page.expand, (HERE / "page.md").read_text(encoding="utf-8"))
    (DOCS / "benchmarks").mkdir(exist_ok=True)
    for path, content in page.charts.items():
        path.write_bytes(content)
    (DOCS / "benchmarks.md").write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()
