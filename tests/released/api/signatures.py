"""Writes the types and signatures of rustdoc's JSON as Rust-like text. Parameter names and elided lifetimes are left out."""

from collections.abc import Callable
from typing import Any

Json = Any


def variant(value: Json) -> tuple[str, Json]:
    """The name and the content of an enum value of rustdoc's JSON."""
    return (value, None) if isinstance(value, str) else next(iter(value.items()))


def angled(parts: list[str]) -> str:
    parts = [part for part in parts if part != "'_"]
    return f"<{', '.join(parts)}>" if parts else ""


class Printer:
    def __init__(self, name_of: Callable[[Json], str], self_type: str = "Self") -> None:
        self.name_of, self.self_type = name_of, self_type

    def path(self, path: Json) -> str:
        return self.name_of(path) + self.arguments(path["args"])

    def arguments(self, arguments: Json) -> str:
        kind, content = variant(arguments or "none")
        if kind == "parenthesized":
            return self.call(content["inputs"], content["output"])
        if kind != "angle_bracketed":
            return ""
        parts = [self.term(argument) for argument in content["args"]]
        for constraint in content["constraints"]:
            kind, binding = variant(constraint["binding"])
            parts.append(
                constraint["name"] + (f" = {self.term(binding)}" if kind == "equality" else self.bounds(binding, ": "))
            )
        return angled(parts)

    def term(self, term: Json) -> str:
        kind, content = variant(term)
        if kind == "type":
            return self.type(content)
        return str(content["expr"] if kind in ("const", "constant") else content)

    def call(self, inputs: list[Json], output: Json) -> str:
        return f"({', '.join(map(self.type, inputs))})" + (f" -> {self.type(output)}" if output else "")

    def bounds(self, bounds: list[Json], prefix: str = "") -> str:
        parts = []
        for kind, content in map(variant, bounds):
            if kind == "trait_bound":
                parts.append(("?" if content["modifier"] == "maybe" else "") + self.path(content["trait"]))
            elif kind == "outlives":
                parts.append(content)
            else:
                parts.append(f"use<{', '.join(variant(each)[1] for each in content)}>")
        return prefix + " + ".join(sorted(parts)) if parts else ""

    def type(self, value: Json) -> str:
        kind, content = variant(value)
        match kind:
            case "resolved_path":
                return self.path(content)
            case "primitive" if content == "never":
                # The two are one type since Rust 1.100, and the listings of earlier releases have this name.
                return "Infallible"
            case "generic" | "primitive":
                return self.self_type if content == "Self" else str(content)
            case "borrowed_ref":
                lifetime = "" if content["lifetime"] in (None, "'_") else content["lifetime"] + " "
                return f"&{lifetime}{'mut ' if content['is_mutable'] else ''}{self.type(content['type'])}"
            case "tuple":
                return "(" + "".join(f"{self.type(each)}," for each in content) + ")"
            case "slice":
                return f"[{self.type(content)}]"
            case "array":
                return f"[{self.type(content['type'])}; {content['len']}]"
            case "impl_trait":
                return self.bounds(content, "impl ")
            case "dyn_trait":
                traits = sorted(self.path(each["trait"]) for each in content["traits"])
                return "dyn " + " + ".join(traits + ([content["lifetime"]] if content["lifetime"] else []))
            case "function_pointer":
                return "fn" + self.call([each for _, each in content["sig"]["inputs"]], content["sig"]["output"])
            case "qualified_path":
                return f"{self.type(content['self_type'])}::{content['name']}"
        raise ValueError(f"unsupported kind of type: {kind}")

    def generics(self, generics: Json) -> str:
        parts = []
        for parameter in generics["params"]:
            kind, content = variant(parameter["kind"])
            if kind != "type":
                parts.append(parameter["name"])
            elif not content["is_synthetic"]:
                default = f" = {self.type(content['default'])}" if content["default"] else ""
                parts.append(parameter["name"] + self.bounds(content["bounds"], ": ") + default)
        for kind, content in map(variant, generics["where_predicates"]):
            # A bound on a type without parameters, such as serde's derive writes, always holds.
            if kind == "bound_predicate" and content["type"].get("resolved_path", {}).get("args", True):
                parts.append(f"where {self.type(content['type'])}{self.bounds(content['bounds'], ': ')}")
        return angled(parts)

    def function(self, function: Json) -> str:
        qualifiers = "".join(f"{word} " for word in ("async", "unsafe") if function["header"][f"is_{word}"])
        inputs = function["sig"]["inputs"]
        kind = "method" if inputs and inputs[0][0] == "self" else "fn"
        call = self.call([each for _, each in inputs], function["sig"]["output"])
        return f"{qualifiers}{kind}{self.generics(function['generics'])}{call}"
