"""Checks that an answer states only what the record shows, and gives each fact one figure, in every format (rule 24).

The cases are each study on two small designs, and then every built-in scenario. A case expects:

- formats: the terminal, Markdown and the page have the same verdict, headline, table, `Why`, `Do` and `Judged`.
- figures: those of the table and the headline round the stored numbers, and an outage has no second figure.
- claims: what is said of users, services, etcd and the API servers is in the record, and names are in the input.
- form: a column has one kind of figure, the screen fits 80 columns, and a share of a run or of a year is explained.

The stored sentences are never read, only numbers and events. The text that the page's scripts draw is not checked.
"""

import contextlib
import fcntl
import json
import os
import pty
import re
import struct
import subprocess
import sys
import tempfile
import termios
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import accumulate
from pathlib import Path
from typing import Any

import cases
from answer_formats import (
    CHOSEN,
    NUMBER,
    PARTS,
    TIME,
    Answer,
    Figure,
    Screen,
    figures_in,
    leading_figure,
    one_line,
    read_markdown,
    read_page,
    read_screen,
)
from objects import Object

COLUMNS = 80
HEADER_LINES_MAX = 2
NANOSECONDS = 1e9
# A time within this share of an outage, and said of the same service, reads as a second figure for it.
SIMILAR_SHARE = 0.25

# No name is a default, so that a name from an example cannot pass for one of the input.
REGION, SERVICE, NODE_GROUP = "us-east-2", "store", "pool"
INIT = f"init design.toml --region {REGION} --name {SERVICE} --replicas 6 --nodes 6 --rate 20/s --downtime 1m"
FURTHER_TIERS = f"""
[[deployments]]
name = "orders"
replicas = 3
cpu = "250m"
memory = "512Mi"
topology_spread = [{{ topology_key = "topology.kubernetes.io/zone", when_unsatisfiable = "ScheduleAnyway" }}]

[[dependencies]]
name = "orders-db"
type = "rds-multi-az"
zone = "{REGION}a"

[[calls]]
from = "{SERVICE}"
to = "orders"

[[calls]]
from = "orders"
to = "orders-db"
"""
STUDIES = [
    "run zone-outage design.toml",
    "size design.toml",
    "compare zone-outage design.toml --try single-nat",
    "sweep zone-outage design.toml nodes=2,6 --objective traffic.availability>=99%",
    "headroom design.toml",
    "availability design.toml --target 99.9%",
    "audit design.toml",
    "benchmark design.toml worse.toml",
    "advise zone-outage worse.toml",
    "diff design.toml worse.toml",
    "run etcd-quorum-loss design.toml",
    "run private-endpoint-switch design.toml",
]
LIBRARY = Path(__file__).parents[2] / "scenarios" / "library"
# Each case is a number of tiers, or 0 without a design, and a command.
CASES = [(tiers, command) for tiers in (3, 1) for command in STUDIES]
CASES += [(0, f"run {path.stem}") for path in sorted(LIBRARY.glob("*.toml"))]

# Stored numbers by name. None is a metric without a value.
Numbers = dict[str, float | None]

# A column whose heading matches the first pattern must show a stored number whose name matches the second.
SOURCES_OF_COLUMNS = [
    ("served", "served|availability"),
    ("time lost|^lost", "time_lost"),
    ("time down|^down$", "time_down|downtime"),
    ("slow", "time_slow"),
    ("p99 before", "p99.*before"),
    ("during", "during"),
    ("replicas back|recovery", "recovery"),
    ("cost", "cost|usd"),
    ("^chance$", "chance"),
    ("^limit$", "limit"),
    ("^before$|^today$", "before"),
    ("^after$|with the change", "after"),
]
# The words that follow "node group" without being the name of one.
NOT_NAMES = {"and", "at", "for", "has", "in", "instead", "is", "of", "or", "that", "to", "update", "updates", "with"}
QUALIFIER = r"(?:about |up to |more than |> )?"
OUTAGE = rf"(?:is|are|be|go|goes) down for {QUALIFIER}({TIME})"


@dataclass
class Output:
    """What one command printed and wrote. A study has no record."""

    screen: Screen
    # The stored result again, on a terminal of `COLUMNS` columns.
    narrow_screen: Screen
    markdown: Answer
    page: Answer
    unfolded: list[str]
    result: Object
    record: Object
    names: set[str]

    def text(self) -> str:
        """Returns the screen's sentences, without the table and the commands below them."""
        headings = [it for it in self.screen.sections if it not in ("Next", "Report")]
        return " ".join([self.screen.headline, self.page.note, *(f"{it}: {self.screen.part(it)}" for it in headings)])

    def text_with_cells(self) -> str:
        return ". ".join([self.text(), *(cell for row in self.page.rows for cell in row.cells)])


def squeezed(text: str) -> str:
    """Removes all white space, because the terminal breaks a long word."""
    return "".join(text.split())


def first_figure(text: str) -> Figure:
    return figures_in(text)[0]


# Formats


def check_formats(output: Output) -> Iterator[str]:
    page, screen, narrow, markdown = output.page, output.screen, output.narrow_screen, output.markdown
    if screen.verdict.lower() != (output.result["verdict"] or ""):
        yield f"the screen says '{screen.verdict}', and result.json {output.result['verdict']}"
    texts = {
        "verdict": (page.verdict, screen.verdict, narrow.verdict, markdown.verdict),
        "headline": (page.headline, screen.headline, narrow.headline, markdown.headline),
        **{it: (page.parts.get(it, ""), screen.part(it), narrow.part(it), markdown.parts.get(it, "")) for it in PARTS},
    }
    for what, (on_page, *others) in texts.items():
        for name, other in zip(("the screen", "the narrow screen", "Markdown"), others, strict=True):
            if squeezed(other) != squeezed(on_page):
                yield f"{what} differs: the page has '{on_page}', and {name} '{other}'"
    if others := [it for it in screen.sections if it not in (*PARTS, "Next", "Report")]:
        yield f"the screen has parts that the page lacks: {others}"
    if "Do" not in page.parts:
        yield "the answer has no Do"
    yield from compare_markdown_table(page, markdown, is_comment=output.result["study"] == "diff")
    for it in (screen, narrow):
        yield from compare_screen_table(page, it)


def compare_markdown_table(page: Answer, markdown: Answer, is_comment: bool) -> Iterator[str]:
    """A pull request comment adds a last column for the cause, and a mark and a difference to a figure."""
    expected = [page.headings, *([row.verdict, *row.cells] for row in page.rows)]
    found = [markdown.headings, *([row.verdict, *row.cells] for row in markdown.rows)]
    if is_comment and markdown.headings[-1:] == ["cause"] != page.headings[-1:]:
        found = [line[:-1] for line in found]
    if is_comment:
        found = [[re.sub(r"^✓ (?=[\d>])| \([+−].*\)$", "", cell) for cell in line] for line in found]
    if found != expected:
        yield f"the table differs: the page has {expected}, and Markdown {found}"
    elif markdown.note != page.note:
        yield f"the table's note differs: the page has '{page.note}', and Markdown '{markdown.note}'"


def compare_screen_table(page: Answer, screen: Screen) -> Iterator[str]:
    lines = list(screen.table)
    note = ""
    while lines and len(note) < len(squeezed(page.note)):
        note = squeezed(lines.pop()) + note
    if note != squeezed(page.note):
        yield f"the screen's table does not end with the page's note, '{page.note}'"
        return
    # A table that does not fit becomes a list.
    items = []
    for row in page.rows:
        values = [f"{heading}: {cell}" for heading, cell in zip(page.headings[1:], row.cells[1:], strict=True) if cell]
        items += [f"{row.verdict}:" if row.verdict else "", row.cells[0], ";".join(values)]
    if squeezed("".join(lines)) == squeezed("".join(items)):
        return
    # Cells wrap, so the letters are compared first, and then each row's first line.
    cells = [*page.headings, *(cell for row in page.rows for cell in (row.verdict, *row.cells))]
    if Counter(squeezed("".join(lines))) != Counter(squeezed("".join(cells))):
        yield f"the table differs: the page has {[it for it in cells if it]}, and the screen {lines}"
        return
    starts: list[int] = []
    for row in page.rows:
        beginnings = [it if leading_figure(it) else it.split()[0] for it in row.cells[1:] if it]
        pattern = r"(?<!\S)" + r"\s(?:.*\s)?".join(map(re.escape, filter(None, [row.verdict, *beginnings])))
        after = starts[-1] + 1 if starts else 0
        start = next((at for at in range(after, len(lines)) if re.search(pattern, one_line(lines[at]))), None)
        if start is None:
            yield f"the screen lacks the row {row.cells}"
            return
        starts.append(start)
    # A long name can have a line of its own above its figures.
    name = page.rows[0].cells[0]
    header = [line for line in lines[: starts[0]] if line.strip() not in name or line.startswith("   ")]
    if len(header) > HEADER_LINES_MAX:
        yield f"the header takes {len(header)} lines: {header}"


# Figures


def means(findings: Object) -> Numbers:
    return {it["name"]: it.get("mean") for it in findings["total"]}


def values_by_run(record: Object, metric: str) -> list[float]:
    names = [it["name"] for it in record["findings"]["total"]]
    values = [run["values"][names.index(metric)] for run in record["findings"]["runs"] if metric in names]
    return [it for it in values if it is not None]


def numbers_of_service(service: Object, findings: Object) -> Numbers:
    numbers: Numbers = {key: service[key] for key in ("served", "time_lost_s", "time_down_s", "time_slow_s")}
    prefix = f"service.{service['metric_name']}.user_latency."
    numbers |= {name.removeprefix(prefix): it for name, it in means(findings).items() if name.startswith(prefix)}
    return numbers | {"chance": service["share_of_placements"]}


def numbers_of_client(record: Object, name: str) -> list[Numbers]:
    """Returns the figures of an API client over all runs, and over those in which it is harmed."""
    name, candidates = name.replace("kubelets", "kubelet"), []
    for pattern in (rf"api\.(.+)\.{re.escape(name)}(\.pooled.*)?", rf"client\.{re.escape(name)}\.(.+)()"):
        matches = ((re.fullmatch(pattern, it["name"]), it) for it in record["findings"]["total"])
        metrics = {match[1] + (match[2] or ""): it for match, it in matches if match}
        if "time_slow" not in metrics:
            continue
        numbers: Numbers = {key: it.get("mean") for key, it in metrics.items()}
        if metrics.get("outage", {}).get("range"):
            # The longest outage of any run, rounded up.
            numbers["outage"] = -(-metrics["outage"]["range"][1] // 1)
        candidates.append(numbers)
        slow = values_by_run(record, metrics["time_slow"]["name"])
        if chance := sum(it > 0 for it in slow) / max(len(slow), 1):
            harmed = {key: it / chance for key, it in numbers.items() if key.startswith("time_") and it is not None}
            served = 1 - (1 - (numbers["availability"] or 0)) / chance
            candidates.append(numbers | harmed | {"availability": max(served, 0), "chance": chance})
    return candidates


def services_of(record: Object, variant: int = 0) -> list[Object]:
    services: list[Object] = record["blast_radii"][variant].get("users", [])
    return services


def is_called(service: Object, label: str) -> bool:
    return label.removeprefix("dependency ").rstrip("*") in (service["name"], service["name"].rpartition("/")[2])


def stored_row_of_run(output: Output, index: int) -> list[Numbers]:
    record, label = output.record, output.page.rows[index].cells[0]
    if not output.page.rows[index].verdict:
        if services := [it for it in services_of(record) if is_called(it, label)]:
            return [numbers_of_service(it, record["findings"]) for it in services]
        return numbers_of_client(record, re.sub(r"^.*API(?:, (.*)| \((.*)\))$", r"\1\2", label))
    findings = [record, *record["variants"]][index]["findings"]
    numbers = means(findings)
    for service in services_of(record, index):
        numbers |= {f"{service['name']}.{key}": it for key, it in numbers_of_service(service, findings).items()}
    return [numbers]


def cells_of(table: Object, row: Object) -> Numbers:
    return {column["name"]: cell.get("value") for column, cell in zip(table["columns"], row["cells"], strict=True)}


def stored_row_of_study(output: Output, index: int) -> list[Numbers]:
    """Returns the numbers of each stored row that a row of the table can stand for."""
    result, shown = output.result, output.page.rows[index]
    label, rows = shown.cells[0].removeprefix(CHOSEN), result["rows"]
    match result["study"]:
        case "compare":
            table = result["comparison"]["table"]
            row = table["rows"][index]
            return [cells_of(table, row)] if row["verdict"] == shown.verdict else []
        case "sweep":
            [at] = [at for at, row in enumerate(rows) if row["settings"][0][1] == label]
            requests = [it for it in result["details"] if it["heading"] == result.get("requests_of")]
            numbers = [cells_of(table, table["rows"][at]) for table in (result, *requests)]
            return [numbers[0] | numbers[-1]] if rows[at]["verdict"] == shown.verdict else []
        case "availability":
            return [cells_of(result, row) for row in result["whole_year"]["causes"]]
        case "audit":
            titles = {it["name"]: it["title"] for it in result["audit"]["incidents"]}
            limits = {it["name"]: it["limit_s"] for it in result["audit"]["services"]}
            return [
                {"downtime_s": it["downtime_s"], "chance": it["chance"], "limit_s": limits.get(it["service"])}
                for it in result["audit"]["findings"]
                if it["service"] == label.split()[0] and any(titles[name] in shown.cells for name in it["incidents"])
            ]
        case "benchmark":
            year = result["year"]
            at = [it["name"] for it in year["architectures"]].index(label)
            stress = [test["samples"][at]["mean"]["value"] for test in year["stress_tests"] if test["samples"][at]]
            return [
                {
                    "usd": next(cell["value"] for row in rows if (cell := row["cells"][at]).get("unit") == "usd"),
                    "time_lost": year["architectures"][at]["time_lost"]["mean"]["value"],
                    "stress": max(stress, default=None),
                }
            ]
        case "advise":
            [after] = [row for row in rows if row.get("chosen")] or rows[-1:]
            pairs = zip(rows[0]["cells"], after["cells"], strict=True)
            return [{"before": old.get("value"), "after": new.get("value")} for old, new in pairs]
        case "headroom":
            # A limit without a value holds beyond the largest growth that was tested.
            beyond = {"breaks_at": result["headroom"]["horizon"]}
            named = [cells_of(result, row) for row in rows if row["name"] == label]
            return [it | beyond if it["breaks_at"] is None and ">" in shown.cells[2] else it for it in named]
        case _:
            named = [row for row in rows if row["name"] == label]
            return [cells_of(result, row) for row in named if shown.verdict in ("", row.get("verdict"))]


def possible_sources(heading: str, numbers: Numbers) -> dict[str, float]:
    pattern = next((source for title, source in SOURCES_OF_COLUMNS if re.search(title, heading)), "")
    return {name: value for name, value in numbers.items() if value is not None and re.search(pattern, name)}


def sources_of(figure: Figure, heading: str, numbers: Numbers) -> set[str]:
    """Returns the names of the numbers that a figure under `heading` can have come from."""
    return {name for name, value in possible_sources(heading, numbers).items() if figure.agrees_with(value)}


def check_table(output: Output) -> Iterator[str]:
    headings = output.page.headings
    # The names that fit every figure of a column so far.
    common: dict[int, set[str]] = {}
    for index, row in enumerate(output.page.rows):
        shown = {at: it for at, cell in enumerate(row.cells) if at and (it := leading_figure(cell))}
        if not shown:
            continue
        stored = (stored_row_of_run if output.record else stored_row_of_study)(output, index)
        fits = [{at: sources_of(it, headings[at], numbers) for at, it in shown.items()} for numbers in stored]
        if not fits:
            yield f"no stored row is {row.verdict} {row.cells}"
            continue
        best = max(fits, key=lambda fit: sum(map(bool, fit.values())))
        for at, names in best.items():
            if not names:
                sources = possible_sources(headings[at], stored[fits.index(best)]).items()
                nearest = min(sources, key=lambda it: abs(it[1] - shown[at].value), default=None)
                yield f"'{headings[at]}' of {row.cells[0]} is {row.cells[at]}, and the nearest stored is {nearest}"
            elif output.record and row.verdict:
                # The rows of variants have the same metrics.
                common[at] = common.get(at, names) & names
    for at in (at for at, names in common.items() if not names):
        yield f"no one metric has all the figures of '{headings[at]}'"


def check_rows_against_runs(output: Output) -> Iterator[str]:
    """The stored figures of a service are means of some runs, so they cannot be outside of those runs."""
    if not output.record or output.record["blast_radii"][0]["zones"] > 1:
        return
    for service in services_of(output.record):
        for key, metric in (("time_lost_s", "time_lost"), ("time_down_s", "downtime"), ("time_slow_s", "time_slow")):
            runs = values_by_run(output.record, f"service.{service['metric_name']}.{metric}")
            if runs and service[key] is not None and not min(runs) - 1 <= service[key] <= max(runs) + 1:
                yield f"{key} of {service['name']} is {service[key]}, but its runs have {runs}"


def cell_of(page: Answer, name: str, heading: str) -> Figure | None:
    """Returns the figure in the first row that is about `name`, or in the first of several variants."""
    is_about_name = name in page.note and bool(page.rows and page.rows[0].verdict)
    for row in page.rows[:1] if is_about_name else [it for it in page.rows if name in it.cells[0]]:
        for title, cell in zip(page.headings[1:], row.cells[1:], strict=True):
            if re.search(heading, title):
                return leading_figure(cell)
    return None


def service_before(output: Output, end: int) -> str | None:
    """Returns the first service that the headline's sentence names before the position `end`."""
    sentence = re.split(r"\. ", output.screen.headline[:end])[-1]
    return next((word for word in re.findall(r"[\w-]+/[\w-]+", sentence) if word in output.names), None)


def check_outages(output: Output) -> Iterator[str]:
    """Checks each outage in the headline against the stored one, its row and the rest of the page."""
    kinds = [(OUTAGE, "time_down_s", "down"), (rf"full outage of {QUALIFIER}({TIME})", "time_lost_s", "lost")]
    for pattern, key, heading in kinds:
        for match in re.finditer(pattern, output.screen.headline):
            name, figure = service_before(output, match.start()), first_figure(match[1])
            if name is None:
                continue
            stored = [it[key] for it in services_of(output.record) if is_called(it, name)] if output.record else []
            if stored and not any(map(figure.agrees_with, stored)):
                yield f"the headline says '{match[0]}' of {name}, and the record has {stored}"
            if (cell := cell_of(output.page, name, heading)) and cell.text != figure.text:
                yield f"the headline says '{match[0]}' of {name}, and its row {cell.text}"
            yield from find_second_figures(output, name, figure, heading)


def find_second_figures(output: Output, name: str, outage: Figure, word: str) -> Iterator[str]:
    in_table = {it.text for row in output.page.rows for cell in row.cells for it in figures_in(cell)}
    others = {}
    for sentence in (it for line in output.unfolded for it in line.split(". ")):
        # What a change or another assumption would give is another fact.
        if name not in sentence or word not in sentence or re.search(r"^(With|If you|In a trial)\b", sentence):
            continue
        for it in figures_in(re.sub(rf"limit\b[^,]*?{TIME}", "", sentence)):
            is_similar = it.kind == "time" and abs(it.value - outage.value) <= SIMILAR_SHARE * outage.value
            if is_similar and it.text not in (outage.text, *in_table):
                others[it.text] = sentence
    for text, sentence in others.items():
        yield f"the headline gives {name} {outage.text}, and the page also {text}: '{sentence}'"


def check_api_outage(output: Output) -> Iterator[str]:
    patterns = {
        rf"API {OUTAGE}": "time_down",
        rf"API from [^.]*? fail for {QUALIFIER}({TIME})": "time_down",
        rf"API is interrupted for {QUALIFIER}({TIME})": "outage",
    }
    for pattern, metric in patterns.items():
        match = re.search(pattern, output.screen.headline)
        if not match or not output.record or "slow" in match[0]:
            continue
        figure, plan = first_figure(match[1]), output.record["plan"]
        clients = ["kubelets", "controllers", *(it["name"] for it in plan["clients"] + plan["workloads"])]
        clients = [name for name in clients if "from" not in match[0] or name in match[0]]
        stored = {name: [it.get(metric) for it in numbers_of_client(output.record, name)] for name in clients}
        owners = [name for name, values in stored.items() if any(map(figure.agrees_with, values))]
        if not owners:
            yield f"the headline says '{match[0]}', and the record has {stored}"
        cells = [it.text for name in owners if (it := cell_of(output.page, name, "down|longest outage"))]
        if cells and figure.text not in cells:
            yield f"the headline says '{match[0]}', and the table {cells}"


def numbers_in(value: Any, name: str = "") -> Iterator[tuple[str, float]]:
    """Returns every number of a JSON value with its key, which for a cell or an estimate is its unit."""
    if isinstance(value, dict):
        for key, it in value.items():
            if key not in ("replay", "overlays", "pictures", "interval", "error", "half_width"):
                yield from numbers_in(it, value.get("unit") or name if key in ("value", "mean", "range") else key)
    elif isinstance(value, list):
        for it in value:
            yield from numbers_in(it, name)
    elif isinstance(value, int | float) and not isinstance(value, bool):
        yield (name, abs(60.0 * value if "minutes" in name else value))


def check_other_figures(output: Output) -> Iterator[str]:
    """Checks the headline's remaining figures, the cost, and that a target's result has one figure."""
    record, result, text = output.record, output.result, output.text()
    stored = list(numbers_in([result, record.get("follow_up"), record.get("findings", {}).get("total")]))
    keys = {"time": r"seconds|_s$|minutes", "usd": "usd", "factor": "growth|horizon|_at$"}
    # Another check has the API's outages, "about 18m" is rounded further, and a target is no result.
    headline = re.sub(r"[^.]*\bAPI\b.*?(\. |$)|about \d+m\b|\(target .*?\)", "", output.screen.headline)
    for figure in (it for it in figures_in(headline) if it.kind in keys):
        if not any(figure.agrees_with(it) for key, it in stored if re.search(keys[figure.kind], key)):
            yield f"the headline has {figure.text}, which is not stored"
    if not record:
        return
    if (cost := re.search(rf"cluster costs ({NUMBER} USD)", text)) and not first_figure(cost[1]).agrees_with(
        result["usd_a_month"]
    ):
        yield f"the answer says '{cost[0]}', and result.json has {result['usd_a_month']}"
    cells = [cell for row in result["rows"] for cell in row["cells"]]
    first_row = output.page.rows[0].cells if output.page.rows and output.page.rows[0].verdict else []
    # A figure for some of the runs is another fact than the mean.
    statements = [it for it in output.screen.headline.split(". ") if " runs" not in it.replace(" runs short", "")]
    statements += [*first_row, *re.findall(r"result is (.*?)(?:\. |$)", text)]
    for cell in (it for it in cells if it.get("value")):
        kind = cell["unit"].replace("seconds", "time")
        figures = [it for statement in statements for it in figures_in(statement) if it.kind == kind]
        texts = {it.text for it in figures if it.agrees_with(cell["value"]) and it.value}
        if len(texts) > 1:
            yield f"{cell['measure']} = {cell['value']} has the figures {sorted(texts)}"


# Claims


def harms(record: Object, pattern: str) -> dict[str, float]:
    """Returns the metrics that match `pattern` and are above zero in some run, with their highest value."""
    estimates = (it for it in record["findings"]["total"] if re.fullmatch(pattern, it["name"]))
    return {it["name"]: it["range"][1] for it in estimates if it.get("range") and it["range"][1] > 0}


def check_reassurances(output: Output) -> Iterator[str]:
    record = output.record
    if not record:
        return
    services = services_of(record)
    down = harms(record, r"service\..*downtime") | {
        it["name"]: it["time_down_s"] for it in services if it["time_down_s"]
    }
    with_users = [it for it in services if it["is_public"] or it["time_slow_s"] is not None]
    lost = harms(record, r"service\.public_(time_lost|downtime)|traffic\.(failed|time_lost)")
    lost |= {it["name"]: it["time_lost_s"] for it in with_users if it["time_lost_s"]}
    slow = harms(record, r"(service\..*|traffic)\.time_slow")
    contradictions = {
        "no service goes down": down,
        "no request to a service fails": lost,
        "users notice nothing": lost | slow if with_users else "no service with users",
        "no request to the Kubernetes API fails": harms(record, r"api\.time_lost.*"),
        "no client loses access": harms(record, r"client\..*\.outage"),
    }
    for claim, evidence in contradictions.items():
        if evidence and claim.lower() in output.screen.headline.lower():
            yield f"'{claim}', but the record has {evidence}"
    if match := re.search(rf"[Nn]o service is down for more than ({TIME})", output.screen.headline):
        bound = first_figure(match[1])
        if longer := {name: it for name, it in down.items() if it > bound.value + bound.step / 2}:
            yield f"'{match[0]}', but the record has {longer}"


def events(run: Object, *kinds: str) -> list[Object]:
    return [it for it in run["timeline"] if it["kind"] in kinds]


def loses_quorum(run: Object) -> bool:
    """Counts the members that are down, of three. The event of a lost quorum needs a leader that is still alive."""
    changes = {"etcd/leader-lost": 1, "etcd/follower-lost": 1, "etcd/member-back": -1, "etcd/promoted": -1}
    down = accumulate(changes[it["kind"]] * it["count"] for it in events(run, *changes))
    return max(down, default=0) >= 2 or bool(events(run, "etcd/no-quorum"))


def lost_api_servers(run: Object) -> int:
    failures = " ".join(it["text"] for it in events(run, "zone/dark"))
    return sum(zone in failures for zone in run["placement"]["api_servers"])


def check_control_plane(output: Output) -> Iterator[str]:
    record, text = output.record, output.text()
    if not record:
        return
    # The record keeps one run for each placement of the control plane.
    runs = list(zip(record["records"], (it["replications"] for it in record["findings"]["cases"]), strict=False))
    total = record["findings"]["replications"]
    no_quorum = sum(count for run, count in runs if loses_quorum(run))
    no_leader = sum(count for run, count in runs if events(run, "etcd/leader-lost", "etcd/steps-down"))
    no_server = sum(count for run, count in runs if lost_api_servers(run))
    no_servers = sum(count for run, count in runs if lost_api_servers(run) == len(run["placement"]["api_servers"]))
    denials = {
        "etcd keeps its quorum": no_quorum,
        "quorum and its leader": no_leader,
        "no API server is lost": no_server,
    }
    for claim, count in denials.items():
        if count and claim.lower() in text.lower():
            yield f"'{claim}', but the record shows otherwise in {count} of {total} runs"
    if (match := re.search(r"etcd (loses|has lost) (its )?quorum", text)) and not no_quorum:
        yield f"'{match[0]}', but a majority of its members is always up"
    counted = {
        "an API server is lost": no_server,
        "every API server is lost": no_servers,
        rf"quorum, but has no leader(?: for {TIME})?": no_leader,
    }
    for claim, count in counted.items():
        match = re.search(rf"{claim}(?: in (\d+) of (\d+) runs)?", text, re.IGNORECASE)
        if match and (int(match[1] or total), int(match[2] or total)) != (count, total):
            yield f"'{match[0]}', but the record shows that in {count} of {total} runs"
    leaderless = means(record["findings"]).get("etcd.election")
    for match in re.finditer(rf"etcd (?:loses its quorum|[a-z ,]*has no leader) for ({TIME})", text):
        if not first_figure(match[1]).agrees_with(leaderless):
            yield f"'{match[0]}', but the record has {leaderless} s"
    if any(events(run, "zone/dark") for run, _ in runs) and not ("server" in text and "etcd" in text):
        yield "a zone fails, but the answer does not say what the API servers and etcd go through"


def check_names(output: Output) -> Iterator[str]:
    text = output.text_with_cells()
    namespaces = "|".join({"default", *(it.partition("/")[0] for it in output.names if "/" in it)})
    named = set(re.findall(rf"(?<![\w/-])(?:{namespaces})/[\w-]+|\b[a-z]{{2}}-[a-z]+-\d[a-z]\b", text))
    for namespace, group in re.findall(r"([\w-]+)/\{(.*?)\}", text):
        named |= {f"{namespace}/{name}" for name in group.split(", ")}
    named |= set(re.findall(r"[Nn]ode group ([\w-]+)", text)) - NOT_NAMES
    if unknown := named - output.names:
        yield f"the input has no {sorted(unknown)}"


def names_in_plan(record: Object) -> set[str]:
    cluster = record["plan"]["cluster"]
    names = {it["name"] for it in cluster["zones"] + cluster["node_groups"] + record["objects"].get("dependencies", [])}
    names |= {f"{it['namespace']}/{it['name']}" for it in record["plan"]["deployments"]}
    return names | {f"kube-system/{it['name']}" for it in cluster["daemon_sets"]}


def names_in_design(design: str) -> set[str]:
    names = set(re.findall(r'^name = "(.*)"', design, re.MULTILINE))
    return names | {f"default/{it}" for it in names} | {REGION + zone for zone in "abc"} | {"kube-system/coredns"}


# Form


def check_layout(output: Output) -> Iterator[str]:
    for at, heading in enumerate(output.page.headings[1:], 1):
        figures = [it for row in output.page.rows if (it := leading_figure(row.cells[at]))]
        # In the table of a diff, each row names its own metric.
        if len({it.kind for it in figures}) > 1 and "metric" not in output.page.headings:
            yield f"the column '{heading}' mixes kinds of figures: {[row.cells[at] for row in output.page.rows]}"
    if len(widest := max(output.narrow_screen.text.splitlines(), key=len)) > COLUMNS:
        yield f"a line is {len(widest)} columns wide: '{widest}'"
    if match := re.search(r".{0,30}not shown(?! to).{0,40}", one_line(output.screen.text)):
        yield f"the screen counts what it omits: '{match[0]}'"


def check_shares_of_run(output: Output) -> Iterator[str]:
    """A longer run allows more, so such a target must also be given as a time."""
    cells = [cell for row in output.result["rows"] for cell in row["cells"] if "wanted" in cell]
    whole_run = [it for it in cells if re.search(r"availability(?!.*\.(before|during|after))", it.get("measure", ""))]
    targets = {figure.value for it in whole_run for figure in figures_in(it["wanted"])[:1] if figure.value < 1}
    text = output.text_with_cells()
    for match in re.finditer(rf"(?:at least|>=) ({NUMBER} ?%)((?:\(.*?\)|[^,.(])*)", text):
        share, clause = first_figure(match[1]).value, match[2]
        if share not in targets or re.search("before|during|after", clause):
            continue
        times = [it for it in figures_in(clause) if it.kind == "time"] if "allow" in clause else []
        if not times:
            yield f"'{match[0].strip()}' does not say how many seconds it allows"
            continue
        plan = output.record.get("plan")
        length_s = (plan["duration"] - plan["warm_up"]) / NANOSECONDS if plan else times[-1].value
        if not times[0].agrees_with((1 - share) * length_s) or not all(it.agrees_with(length_s) for it in times[1:2]):
            yield f"'{match[0]}', but {length_s} s are measured, which allows {(1 - share) * length_s:.3f} s"


def check_year(output: Output) -> Iterator[str]:
    texts = {"the screen": one_line(output.screen.text), "the page": " ".join(output.unfolded)}
    for name, text in texts.items():
        if output.result["study"] != "availability" and not any("a year" in it for it in output.page.headings):
            continue
        if match := re.search(r".{0,60}(?<![\d.])100(\.0+)? ?%", text):
            yield f"{name} promises a perfect year: '{match[0]}'"
        if not re.search(r"(leaves out|without|excludes)[^.]* releases", text):
            yield f"{name} does not say that its year leaves out bad releases"


CHECKS = {
    "formats": [check_formats],
    "figures": [check_table, check_rows_against_runs, check_outages, check_api_outage, check_other_figures],
    "claims": [check_reassurances, check_control_plane, check_names],
    "form": [check_layout, check_shares_of_run, check_year],
}


def call(program: Path, directory: Path, command: str, needs_page: bool = False) -> str:
    words = [str(program), *command.split()]
    variables = {name: it for name, it in os.environ.items() if not (needs_page and name == "EKSSIM_NO_PAGE")}
    done = subprocess.run(words, cwd=directory, env=variables, capture_output=True, text=True, check=False)
    if done.returncode not in (0, 99):
        raise RuntimeError(f"{command}: {done.stderr}")
    return done.stdout


def show_on_terminal(program: Path, directory: Path) -> str:
    """The program takes its width only from a real terminal, and not from the variable `COLUMNS`."""
    reader, terminal = pty.openpty()
    fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("HHHH", 50, COLUMNS, 0, 0))
    words = [str(program), "report", "out", "--brief", "--color=never", "--out=again"]
    screen = b""
    with subprocess.Popen(words, cwd=directory, stdout=terminal, stderr=subprocess.DEVNULL):
        os.close(terminal)
        # Reading fails once the program has closed the terminal.
        with contextlib.suppress(OSError):
            while chunk := os.read(reader, 65536):
                screen += chunk
    os.close(reader)
    return screen.decode().replace("\r\n", "\n")


def simulate(program: Path, directory: Path, tiers: int, command: str) -> str:
    """Writes the input and the folder `out` into `directory`, and returns the screen."""
    if tiers:
        call(program, directory, INIT)
        path = directory / "design.toml"
        design = path.read_text().replace('"general"', f'"{NODE_GROUP}"') + (FURTHER_TIERS if tiers > 1 else "")
        path.write_text(design)
        (directory / "worse.toml").write_text(design.replace("\nreplicas = 6\n", "\nreplicas = 1\n"))
    runs = "" if command.startswith("headroom") else "--replications 2"
    return call(program, directory, f"{command} {runs} --threads 1 --brief --out out", needs_page=True)


def read_output(program: Path, directory: Path, screen: str) -> Output:
    out, design = directory / "out", directory / "design.toml"
    record = json.loads((out / "record.json").read_text()) if (out / "record.json").exists() else {}
    return Output(
        read_screen(screen),
        read_screen(show_on_terminal(program, directory)),
        read_markdown(call(program, directory, "report out --format markdown --out again")),
        *read_page((out / "report.html").read_text()),
        json.loads((out / "result.json").read_text()),
        record,
        names_in_design(design.read_text()) if design.exists() else names_in_plan(record),
    )


def problems_of(output: Output) -> list[str]:
    return [f"{kind}: {problem}" for kind, checks in CHECKS.items() for it in checks for problem in it(output)]


def check(program: Path, seed: int) -> list[str]:
    with tempfile.TemporaryDirectory() as name:
        screen = simulate(program, Path(name), *CASES[seed % len(CASES)])
        return problems_of(read_output(program, Path(name), screen))


if __name__ == "__main__":
    kinds = [f"{command} (tiers: {tiers})" if tiers else command for tiers, command in CASES]
    sys.exit(cases.main(__doc__, kinds, check))
