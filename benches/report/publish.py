"""Writes docs/benchmarks.md and its charts from page.md. It fails if a result no longer supports a claim of the text."""

import json
import re
import sys
from collections.abc import Iterable
from pathlib import Path

from results import CHANGES, HERE, LOWER_BOUNDS, PUBLISHED, REPOSITORY, STUDIES, Result, parse_arguments, run

DOCS = REPOSITORY / "docs"


def markdown_table(headings: list[str], rows: Iterable[list[str]]) -> str:
    return "\n".join(f"| {' | '.join(cells)} |" for cells in [headings, ["---"] * len(headings), *rows])


def column(word: str) -> str:
    return CHANGES.get(word, word)


class Page:
    """`{{ NAME ARGUMENT... }}` in the template calls a method. Lists of architectures and scenarios have commas."""

    def __init__(self, results: dict[str, Result]) -> None:
        self.results = results
        self.charts: dict[Path, bytes] = {}

    def expand(self, match: re.Match[str]) -> str:
        name, *arguments = match[1].split()
        return str(getattr(self, name)(*arguments))

    def study_with(self, *architectures: str) -> Result:
        studies = (self.results[name] for name in STUDIES)
        return next(it for it in studies if all(column(word) in it.columns for word in architectures))

    def price(self, architecture: str) -> int:
        result = self.study_with(architecture)
        return round(float(result.data["rows"][-1]["cells"][result.columns.index(column(architecture))]["value"]))

    def verdict(self, architecture: str) -> str:
        targets = self.study_with(architecture).data["choice"]["targets"]
        return next(str(it["verdict"]) for it in targets if it["architecture"] == column(architecture))

    def nodes(self, architecture: str) -> str:
        if architecture in ("design", "fargate"):
            return "12 × m6i.large" if architecture == "design" else "a micro-VM for each pod"
        alternatives = self.study_with(architecture).data["architectures"]
        changes = next(it["changes"] for it in alternatives if it["name"] == column(architecture))
        [nodes] = re.findall(r"^it has (.*) instead of", "\n".join(changes), re.MULTILINE)
        return str(nodes).replace(" nodes", " × m6i.large")

    def failed(self, scenario: str, architecture: str) -> str:
        result = self.study_with(architecture)
        [row] = [it for it in result.rows(scenario) if it["figure"] == "failed requests"]
        return str(result.sample(row, column(architecture))["mean"]["text"])

    def shown(self, scenario: str, figure: str, better: str, others: str) -> str:
        for worse in others.split(","):
            if not self.study_with(better, worse).advantage(scenario, column(better), column(worse), figure):
                sys.exit(f"page.md says that {better} beats {worse} in {scenario}, which the runs do not show")
        return ""

    def chosen(self, name: str, architecture: str) -> str:
        if self.results[name].data["choice"]["architecture"] != column(architecture):
            sys.exit(f"page.md says that {architecture} is the choice of {name}, which it is not")
        return ""

    def judged(self, verdict: str, architectures: str) -> str:
        for it in architectures.split(","):
            if self.verdict(it) != verdict:
                sys.exit(f"page.md says that the targets are {verdict} with {it}, but they are {self.verdict(it)}")
        return ""

    def between(self, low: str, high: str, architectures: str) -> str:
        for it in architectures.split(","):
            if not float(low) <= self.study_with(it).year(column(it))["time_lost"]["mean"]["value"] <= float(high):
                sys.exit(f"page.md says that {it} loses {low} to {high} s a year")
        return ""

    def example_year(self, architecture: str) -> str:
        seconds = self.results["suite-1"].year(architecture)["time_lost"]["mean"]["value"]
        if seconds < 120:
            sys.exit(f"page.md says that {architecture} loses minutes a year without a spread")
        return f"about {seconds / 60:.0f} minutes"

    def burst(self, architecture: str) -> str:
        result = self.results["suite-1"]
        return f"{result.sample(result.rows('spike')[-1], architecture)['mean']['value']:.0f} s"

    def dearer(self, one: str, other: str) -> str:
        if self.price(one) <= self.price(other):
            sys.exit(f"page.md says that {one} costs more than {other}")
        return f"{self.price(one) - self.price(other)} USD"

    def chart(self, name: str, number: str, stem: str) -> str:
        result, path = self.results[name], f"benchmarks/{stem}.svg"
        self.charts[DOCS / path] = (result.directory / f"plots/picture-{number}.svg").read_bytes()
        return f"![{result.data['pictures'][int(number) - 1]['title']}]({path})"

    def tiers(self) -> str:
        data = self.results["suite-4"].data
        pods, lists, writes, _nodes, prices = data["rows"]
        tiers = [it["heading"] for it in data["columns"]]
        lines = []
        for name, row in [*((it["name"], it) for it in (pods, lists, writes)), ("monthly cost", prices)]:
            texts = [cell["text"].rstrip("*†") for cell in row["cells"]]
            for at, tier in enumerate(tiers):
                if row is lists and ("suite-4/lists", tier.lower()) in LOWER_BOUNDS:
                    texts[at] = "not established"
            lines.append([name, *texts])
        return markdown_table([data["heading"], *tiers], lines)

    def table(self, architectures: str, scenarios: str) -> str:
        headings = ["architecture", "nodes at the peak", "monthly cost", "targets", "time lost a year"]
        for scenario in scenarios.split(","):
            headings.append(f"failed requests when {self.results['compute'].rows(scenario)[0]['when']}")
        lines = []
        for it in architectures.split(","):
            year = self.study_with(it).year(column(it))["time_lost"]["mean"]["text"]
            line = [f"`{it}`", self.nodes(it), f"{self.price(it):,} USD", self.verdict(it), year]
            lines.append(line + [self.failed(scenario, it) for scenario in scenarios.split(",")])
        return markdown_table(headings, lines)

    def bursts(self) -> str:
        small = self.results["suite-1"]
        texts = [small.sample(small.rows("spike")[-1], it)["mean"] for it in ("three-zones", "karpenter", "fargate")]
        lines = [["30 pods triple (`suite-1/spike`)", *(f"{it['value']:.0f} s" for it in texts)]]
        seconds = {}
        for name, title in [("burst", "10 pods become 3,500"), ("burst-one-type", "the same, only on m5.2xlarge")]:
            record = json.loads((self.results[name].directory / "record.json").read_text(encoding="utf-8"))
            findings = [record["findings"], *(it.get("findings", it) for it in record["variants"])]
            seconds[name] = [
                next(it["mean"] for it in of["total"] if it["name"] == "workload.growth") for of in findings
            ]
            lines.append([title, *(f"{it:.0f} s" for it in seconds[name])])
        [group, karpenter, _], [_, one_type, _] = seconds.values()
        if not (texts[1]["value"] < texts[0]["value"] and karpenter > 1.1 * group > one_type):
            sys.exit("page.md does not describe the bursts")
        return markdown_table(["mean time until all pods serve", "Cluster Autoscaler", "Karpenter", "Fargate"], lines)

    def release(self) -> str:
        return str(self.results["suite-1"].data["program"]).split("+")[0]

    def commands(self) -> str:
        return "\n".join(f"    ekssim {command}" for command in PUBLISHED.values())


def main() -> None:
    arguments = parse_arguments(__doc__)
    page = Page({name: run(arguments, name) for name in PUBLISHED})
    text = re.sub(r"\{\{(.*?)\}\}", page.expand, (HERE / "page.md").read_text(encoding="utf-8"))
    (DOCS / "benchmarks").mkdir(exist_ok=True)
    for path, content in page.charts.items():
        path.write_bytes(content)
    (DOCS / "benchmarks.md").write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()
