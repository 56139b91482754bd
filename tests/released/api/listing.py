"""Lists the public API of crates from rustdoc's JSON, as one line for each fact that a caller can rely on.

A compatible change only adds lines. Where an addition breaks callers, one line names the whole set: the fields of a
struct that can be built from outside, the variants of an exhaustive enum, the required items of a trait.

What a caller can reach only through a crate's hidden `internal` module is left out. So is a hidden method, field or
function whose signature has such a type, and a trait implementation that has one.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator

from signatures import Json, Printer, variant

# An item, by its crate and its id there.
Key = tuple[str, int]
TYPES = ("struct", "enum", "trait")
# Traits that stable Rust cannot name.
INTERNAL_TRAITS = {"Freeze", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin"}
INTERNAL_PATH = re.compile(r"\b\w+::internal\b")


def is_hidden(item: Json) -> bool:
    return "doc(hidden)" in str(item["attrs"])


def is_internal(text: str) -> bool:
    """Whether a path or a line has a name in an `internal` module. A type has one only if it has no other."""
    return INTERNAL_PATH.search(text) is not None


def offered(lines: Iterable[str], is_hidden_item: bool) -> list[str]:
    """The lines about one item, or none if it is hidden and has an internal type."""
    lines = list(lines)
    return [] if is_hidden_item and any(map(is_internal, lines)) else lines


def is_exhaustive(item: Json) -> bool:
    return "non_exhaustive" not in str(item["attrs"])


class Api:
    def __init__(self, crates: dict[str, Json], released: set[str]) -> None:
        """A type keeps the name that it has in the `released` lines, so that moving it behind a re-export changes nothing."""
        self.crates = crates
        self.definitions: dict[tuple[str, ...], Key] = {}
        for crate, data in crates.items():
            for number, summary in data["paths"].items():
                if summary["crate_id"] == 0 and number in data["index"]:
                    self.definitions[(summary["kind"], *summary["path"])] = (crate, int(number))
        self.aliases: dict[Key, Key] = {}
        self.paths: dict[Key, set[str]] = defaultdict(set)
        for crate, data in crates.items():
            self.export((crate, data["root"]), crate)
        released_names = {line.split(" ")[0] for line in released if line.split(" ")[1] == "is"}
        self.names = {
            key: min(paths, key=lambda path: (is_internal(path), path not in released_names, path.count("::"), path))
            for key, paths in self.paths.items()
        }

    def item(self, key: Key) -> Json:
        return self.crates[key[0]]["index"][str(key[1])]

    def resolve(self, crate: str, number: int | None) -> Key | None:
        """The item that an id of one crate stands for, unless it is outside the workspace or private."""
        data = self.crates[crate]
        if number is not None and str(number) in data["index"] and data["index"][str(number)]["crate_id"] == 0:
            return crate, number
        summary = data["paths"].get(str(number))
        return self.definitions.get((summary["kind"], *summary["path"])) if summary else None

    def export(self, key: Key, path: str) -> None:
        kind, content = variant(self.item(key)["inner"])
        if kind == "type_alias" and not content["generics"]["params"] and "resolved_path" in content["type"]:
            aliased = content["type"]["resolved_path"]
            target = self.resolve(key[0], aliased["id"])
            if target and not aliased["args"]:
                self.aliases[key] = target
                self.export(target, path)
                return
        self.paths[key].add(path)
        if kind == "module":
            for name, member in self.members(key):
                self.export(member, f"{path}::{name}")

    def members(self, key: Key) -> Iterator[tuple[str, Key]]:
        """What a glob import of a module or an enum brings into scope."""
        content = variant(self.item(key)["inner"])[1]
        for number in content.get("items", content.get("variants")):
            member = self.item((key[0], number))
            kind, use = variant(member["inner"])
            if kind != "use":
                yield member["name"], (key[0], number)
            elif target := self.resolve(key[0], use["id"]):
                yield from self.members(target) if use["is_glob"] else [(use["name"], target)]

    def printer(self, crate: str, self_type: str = "Self") -> Printer:
        def name_of(path: Json) -> str:
            key = self.resolve(crate, path["id"])
            while key in self.aliases:
                key = self.aliases[key]
            if key in self.names:
                return self.names[key]
            summary = self.crates[crate]["paths"].get(str(path["id"]))
            segments = summary["path"] if summary else path["path"].split("::")
            # Other crates, the standard library among them, move their items between private modules.
            return "::".join(segments if segments[0] in self.crates else segments[-1:])

        return Printer(name_of, self_type)

    def lines(self) -> set[str]:
        lines: set[str] = set()
        for key, all_paths in self.paths.items():
            paths = {path for path in all_paths if not is_internal(path)}
            if paths and variant(self.item(key)["inner"])[0] in TYPES:
                lines.update(f"{path} names {self.names[key]}" for path in paths - {self.names[key]})
                lines.update(self.type_lines(key, self.names[key]))
            else:
                for path in paths:
                    item = self.item(key)
                    lines.update(offered(self.value_lines(item, path, self.printer(key[0])), is_hidden(item)))
        return lines

    def value_lines(self, item: Json, path: str, printer: Printer) -> Iterator[str]:
        kind, content = variant(item["inner"])
        if kind == "function":
            yield f"{path} {printer.function(content)}"
            if content["header"]["is_const"]:
                yield f"{path} can be called in constants"
        elif content and isinstance(content, dict) and content.get("type"):
            generics = printer.generics(content["generics"]) if "generics" in content else ""
            yield f"{path} {kind}{generics}: {printer.type(content['type'])}"
        elif kind == "assoc_type":
            yield f"{path} {kind}{printer.bounds(content['bounds'], ': ')}"
        else:
            yield f"{path} {kind}"

    def type_lines(self, key: Key, name: str) -> Iterator[str]:
        crate, item = key[0], self.item(key)
        kind, content = variant(item["inner"])
        printer = self.printer(crate, "Self" if kind == "trait" else name)
        yield f"{name} is {kind}{printer.generics(content['generics'])}"
        if kind == "struct":
            yield from self.field_lines(crate, item, name, printer)
        elif kind == "enum":
            variants = [self.item((crate, number)) for number in content["variants"]]
            for each in variants:
                yield f"{name}::{each['name']} variant"
                yield from self.field_lines(crate, each, f"{name}::{each['name']}", printer)
            if is_exhaustive(item) and not content["has_stripped_variants"]:
                yield f"{name} has exactly the variants {' '.join(each['name'] for each in variants)}"
        else:
            yield from self.trait_lines(crate, content, name, printer)
        for number in content.get("impls", content.get("implementations")):
            yield from self.impl_lines(crate, self.item((crate, number)), name)

    def field_lines(self, crate: str, item: Json, name: str, printer: Printer) -> Iterator[str]:
        shape, content = variant(variant(item["inner"])[1]["kind"])
        if isinstance(content, dict):
            numbers, has_private, shape = content["fields"], content["has_stripped_fields"], "named"
        else:
            numbers, has_private, shape = (
                content or [],
                None in (content or []),
                "tuple" if shape == "tuple" else "unit",
            )
        fields = [self.item((crate, number)) for number in numbers if number is not None]
        for field in fields:
            line = f"{name}.{field['name']} field: {printer.type(field['inner']['struct_field'])}"
            if offered([line], is_hidden(field)):
                yield line
            else:
                has_private = True
        if is_exhaustive(item) and not has_private:
            yield " ".join([name, "has exactly the", shape, "fields", *sorted(field["name"] for field in fields)])

    def trait_lines(self, crate: str, trait: Json, name: str, printer: Printer) -> Iterator[str]:
        required = []
        for member in (self.item((crate, number)) for number in trait["items"]):
            yield from self.value_lines(member, f"{name}::{member['name']}", printer)
            kind, content = variant(member["inner"])
            if not content[{"function": "has_body", "assoc_const": "value", "assoc_type": "type"}[kind]]:
                required.append(member["name"])
        yield f"{name} requires exactly {' '.join(sorted(required))}{printer.bounds(trait['bounds'], ' and ')}".rstrip()
        if trait["is_dyn_compatible"]:
            yield f"{name} can be used with dyn"

    def impl_lines(self, crate: str, item: Json, name: str) -> Iterator[str]:
        impl = item["inner"]["impl"]
        if impl["blanket_impl"] or impl["is_negative"]:
            return
        printer = self.printer(crate, self.printer(crate).type(impl["for"]))
        generics = printer.generics(impl["generics"])
        members = [self.item((crate, number)) for number in impl["items"] if str(number) in self.crates[crate]["index"]]
        if impl["trait"] is None:
            for member in members:
                lines = self.value_lines(member, f"{name}::{member['name']}", printer)
                for line in offered(lines, is_hidden(item) or is_hidden(member)):
                    yield line + (f" in impl{generics}" if generics else "")
        elif (trait := printer.path(impl["trait"])) not in INTERNAL_TRAITS:
            header = f"{name} impl{generics} {trait}" + (
                "" if printer.self_type == name else f" for {printer.self_type}"
            )
            if is_internal(header):
                return
            yield header
            for member in members:
                if associated := member["inner"].get("assoc_type"):
                    yield f"{header} with {member['name']} = {printer.type(associated['type'])}"
