"""Reads an answer back from the terminal, from Markdown and from the page, and the figures in its text."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from html.parser import HTMLParser

PARTS = ("Why", "Do", "Judged")
VERDICT = "MET|MISSED|OPEN|UNKNOWN"
# The pull request comment of `diff` has a mark instead of the word.
VERDICT_OF_MARK = {"✓": "MET", "✗": "MISSED", "?": "OPEN"}
CHOSEN = "→ "

NUMBER = r"\d+(?:,\d{3})*(?:\.\d+)?"
TIME = rf"(?:\d+h(?:\d\dm)?|\d+m(?:\d\ds)?|{NUMBER} ?(?:s|ms|us))\b"
SECONDS_IN = {"h": 3600.0, "m": 60.0, "s": 1.0, "ms": 1e-3, "us": 1e-6}
# The kind of figure that each unit gives, and the value of one in the stored results.
UNITS = {"%": ("share", 0.01), "USD": ("usd", 1.0), "x": ("factor", 1.0), "": ("count", 1.0)}
FIGURE = re.compile(
    rf"(?<![\w.,=/:-])(?P<bound>[<>] )?~?(?:(?P<time>{TIME})"
    rf"|(?P<number>{NUMBER})(?: ?(?P<unit>%|USD\b|x\b)|(?![\w.]*\w)))"
)
GROWTH_MARGIN = 1.002

VOID_TAGS = {"br", "col", "hr", "img", "input", "link", "meta", "wbr"}
UNSEEN_TAGS = {"head", "script", "style", "template", "title"}
INLINE_TAGS = {"a", "b", "code", "em", "i", "mark", "small", "span", "strong", "td", "th", "tspan"}


@dataclass(frozen=True)
class Figure:
    """A number as a reader sees it. `step` is the value of its last digit."""

    text: str
    kind: str
    value: float
    step: float
    bound: str

    def agrees_with(self, stored: float | None) -> bool:
        """Returns whether `stored` rounds to this figure, or is within its bound."""
        if stored is None:
            return False
        if self.bound == "<":
            return stored < self.value
        # Before a time, the sign says that a run ended first, and the figure is still the measured one.
        if self.bound == ">" and self.kind != "time":
            return stored >= self.value
        # A harm is never rounded to nothing.
        if self.text == "1 s" and 0 < stored < 1:
            return True
        # A growth stays just below the stored one, at which a limit breaks.
        if self.kind == "factor":
            return self.value - 1e-6 <= stored < (self.value + self.step) * GROWTH_MARGIN
        # A time in hours drops its seconds.
        if "h" in self.text:
            return self.value <= round(stored) < self.value + self.step
        return abs(stored - self.value) <= self.step / 2 * (1 + 1e-6)


def figures_in(text: str) -> list[Figure]:
    return [figure_of(match) for match in FIGURE.finditer(text)]


def figure_of(match: re.Match[str]) -> Figure:
    def read(digits: str, scale: float) -> tuple[float, float]:
        return float(digits.replace(",", "")) * scale, 10.0 ** -len(digits.partition(".")[2]) * scale

    bound = (match["bound"] or "").strip()
    text = match[0].lstrip("<>~ ")
    if not match["time"]:
        kind, scale = UNITS[match["unit"] or ""]
        return Figure(text, kind, *read(match["number"], scale), bound)
    terms = [read(digits, SECONDS_IN[unit]) for digits, unit in re.findall(rf"({NUMBER}) ?(ms|us|[hms])", text)]
    # `30m` stands for 30m00s, and `2h` for 2h00m.
    step = 60.0 if "h" in text else min(terms[-1][1], 1.0)
    return Figure(text, "time", sum(value for value, _ in terms), step, bound)


def leading_figure(cell: str) -> Figure | None:
    """Returns the figure that a cell starts with, after any marks."""
    match = FIGURE.match(re.sub(r"^always\b", "100 %", cell.lstrip("✓✗?→ ")))
    return figure_of(match) if match else None


@dataclass
class Row:
    verdict: str
    cells: list[str]


@dataclass
class Answer:
    verdict: str = ""
    headline: str = ""
    headings: list[str] = field(default_factory=list)
    rows: list[Row] = field(default_factory=list)
    # The text below the table.
    note: str = ""
    parts: dict[str, str] = field(default_factory=dict)


def one_line(text: str) -> str:
    return " ".join(text.split())


@dataclass
class Screen:
    """The output of `--brief`. Its table stays as lines, because cells wrap."""

    text: str
    verdict: str
    headline: str
    table: list[str]
    # The lines under each heading in the margin, including `Next` and `Report`.
    sections: dict[str, list[str]]

    def part(self, heading: str) -> str:
        return one_line(" ".join(self.sections.get(heading, [])))


def read_screen(text: str) -> Screen:
    first, _, rest = text.partition("\n\n")
    word = re.match(rf"({VERDICT})  ", first)
    table: list[str] = []
    sections: dict[str, list[str]] = {}
    lines = table
    for line in filter(None, rest.splitlines()):
        if not line.startswith(" "):
            heading, _, line = line.partition(" ")
            lines = sections.setdefault(heading, [])
        lines.append(line if lines is table else line.strip())
    return Screen(text, word[1] if word else "", one_line(first[word.end() if word else 0 :]), table, sections)


def read_markdown(text: str) -> Answer:
    def plain(escaped: str) -> str:
        return one_line(re.sub(r"\\(.)", r"\1", escaped.replace("&#8203;", "")))

    top = re.split(r"^(?:### |<details>|Next:)", text, flags=re.MULTILINE)[0]
    blocks = [it for it in top.strip().split("\n\n") if not it.startswith(("## ", "<!--"))]
    word, mark, headline = re.findall(rf"^\*\*(?:({VERDICT}): |([✓✗?]) )?(.*)\*\*$", blocks[0])[0]
    answer, heading = Answer(word or VERDICT_OF_MARK.get(mark, ""), plain(headline)), ""
    for block in blocks[1:]:
        if block.startswith("|"):
            lines = [[plain(it) for it in re.split(r"(?<!\\)\|", line)[1:-1]] for line in block.splitlines()]
            has_verdicts = lines[0][1:2] == ["verdict"]
            header, _, *answer.rows = (Row(cells.pop(1) if has_verdicts else "", cells) for cells in lines)
            answer.headings = header.cells
        elif block.strip("*") in PARTS:
            heading = block.strip("*")
        elif heading:
            items = (
                re.sub(r"^- (?:\((\d+)\))?", lambda it: f"{it[1]}." if it[1] else "", line)
                for line in block.splitlines()
            )
            answer.parts[heading] = plain(" ".join(items))
        elif not block.startswith("- "):
            answer.note = plain(block)
    return answer


@dataclass
class Element:
    tag: str
    attributes: dict[str, str | None]
    children: list["Element | str"] = field(default_factory=list)

    def descendants(self, *tags: str) -> Iterator["Element"]:
        for child in self.children:
            if isinstance(child, Element):
                if not tags or child.tag in tags:
                    yield child
                yield from child.descendants(*tags)

    def with_id(self, name: str) -> "Element":
        return next((it for it in self.descendants() if it.attributes.get("id") == name), Element("", {}))

    def visible_text(self) -> str:
        """Returns what a reader sees without scripts and before a click, with a line for each block or table row."""
        if self.tag in UNSEEN_TAGS or "hidden" in self.attributes:
            return ""
        children = self.children
        if self.tag == "details" and "open" not in self.attributes:
            children = [it for it in children if isinstance(it, Element) and it.tag == "summary"]
        text = "".join(re.sub(r"\s+", " ", it) if isinstance(it, str) else it.visible_text() for it in children)
        if self.tag in ("td", "th"):
            return f" {one_line(text)} "
        return text if self.tag in INLINE_TAGS else f"\n{text}\n"

    def text(self) -> str:
        return one_line(self.visible_text())


class TreeBuilder(HTMLParser):
    def __init__(self) -> None:
        super().__init__()
        self.open = [Element("", {})]

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        element = Element(tag, dict(attrs))
        self.open[-1].children.append(element)
        if tag not in VOID_TAGS:
            self.open.append(element)

    def handle_endtag(self, tag: str) -> None:
        if any(it.tag == tag for it in self.open):
            while self.open.pop().tag != tag:
                pass

    def handle_data(self, data: str) -> None:
        self.open[-1].children.append(data)


def read_page(text: str) -> tuple[Answer, list[str]]:
    """Returns the answer at the top of `report.html`, and every line of the page that is not folded."""
    builder = TreeBuilder()
    builder.feed(text)
    page = builder.open[0]
    title = next(page.with_id("verdict").descendants("h2")).text()
    answer = Answer(*re.findall(rf"^(?:({VERDICT}) )?(.*)$", title)[0])
    opening = page.with_id("opening")
    for line in next(opening.descendants("table"), opening).descendants("tr"):
        cells = list(line.descendants("td", "th"))
        verdict = cells.pop(0).text() if cells[0].attributes.get("class") == "outcome" else ""
        texts = [it.text() for it in cells]
        if "scope" not in cells[0].attributes:
            answer.headings = texts
            continue
        if any(line.descendants("mark")):
            texts[0] = CHOSEN + texts[0].removesuffix(" chosen")
        answer.rows.append(Row(verdict, texts))
    if answer.rows:
        # The column of verdicts has an empty heading.
        answer.headings = answer.headings[-len(answer.rows[0].cells) :]
    answer.note = " ".join(it.text() for it in opening.descendants("p"))
    parts = page.with_id("parts")
    answer.parts = {
        term.text(): it.text() for term, it in zip(parts.descendants("dt"), parts.descendants("dd"), strict=True)
    }
    return answer, [one_line(it) for it in page.visible_text().splitlines() if it.strip()]
