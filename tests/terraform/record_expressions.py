"""Records what OpenTofu makes of generated HCL expressions and of those in edge_cases.txt.

Usage: python3 tests/terraform/record_expressions.py TOFU

TOFU is the path of the program. Recorded with OpenTofu 1.11.5 from conda-forge and Python 3.11.

Each line of expressions.jsonl is {"expression": ..., "value": ...} or {"expression": ..., "fails": true}. All are valid
syntax. OpenTofu computes with 512 bits, and fractions are rounded to the nearest double here. An expression whose value
has no JSON form, such as infinity, is left out.
"""

import argparse
import base64
import json
import random
import re
import subprocess
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
SEED = 1
COUNT = 1500
BATCH_SIZE = 100

# In both tables, @kind stands for an expression of that kind. LEAVES end the recursion.
LEAVES: dict[str, list[str]] = {
    "int": ["0", "1", "2", "3", "4", "6", "10", "20"],
    "small": ["1", "2", "3"],
    "number": ["@int", "@int", "0.5", "1.25", "-2", "-2.5"],
    "bool": ["true", "false"],
    "name": ['"web"', '"api"', '"system"', '"batch"'],
    "zone": ['"us-east-1a"', '"us-east-1b"', '"eu-west-1c"'],
    "string": ["@name", "@zone", '"m6i.xlarge"', '"ON_DEMAND"', '"1.33"', '""', '" Prod cluster "', '"env/prod/eks"'],
    "part": ['"-"', '"."', '"us-"', '"1a"', '"e"', '"web"', '"/"'],
    "pattern": ['"[a-z]+"', r'"\\d+"', '"^(.)(.*)$"', '"(?P<last>.)$"', '"east|west"'],
    "cidr": ['"10.0.0.0/16"', '"100.64.0.0/10"', '"172.20.0.0/16"', '"192.168.64.0/18"'],
    "strings": ["[@zone, @zone, @zone]", "[@name, @name]", "[@string, @name, @string]", "[@name]"],
    "numbers": ["[@int, @int, @int]", "[@number, @int]"],
    "set": ["toset(@strings)"],
    "map": ["{web = @int, api = @int}", '{system = @int, "batch" = @int, web = @int}'],
    "group": ["{name = @name, size = @int, zones = [@zone, @zone]}"],
    "groups": ["[@group, @group]"],
    "any": ["@string", "@number", "@bool", "@strings", "@map", "@set", "null", "[]", "{}"],
    "arithmetic": ["+", "-", "*"],
    "comparison": ["<", "<=", ">", ">=", "==", "!="],
    "logic": ["&&", "||"],
    "strip": ["", "~"],
    "heredoc": ["<<EOT", "<<-EOT", "<<-EOT"],
    "pad": ["  ", "  ", "    ", "      "],
}
FORMS: dict[str, list[str]] = {
    "int": [
        "@int + @int * @int",
        "@int % @small",
        "length(@strings)",
        "length(@string)",
        "length(@set)",
        "ceil(@int / @small)",
        "floor(@number)",
        "signum(@int - @int)",
        "pow(@small, @small)",
        "ceil(log(@small * 3, 2))",
        'parseint("@small@small", 16)',
        'index(["web", "api", "system"], @name)',
        "lookup(@map, @name, @int)",
        "try(@map[@name], @int)",
        "@groups.0.size",
    ],
    "number": [
        "@number @arithmetic @number @arithmetic @number",
        "(@number @arithmetic @number) * @int",
        "@int - @int / 4 * @number",
        "-@int @arithmetic @number",
        '"@small" @arithmetic @number',
        "abs(@number)",
        "min(@number, @int)",
        "max(@numbers...)",
        "sum(@numbers)",
        "tonumber(tostring(@number))",
        "(@bool ? @number : @int)",
    ],
    "bool": [
        "@bool @logic @bool @logic @bool",
        "!(@bool) @logic !true",
        "@number @comparison @number",
        "@string != @string",
        "@int @comparison @int @logic @bool",
        "[for v in [@strings] : v == tolist(v)][0]",
        "@set == @set",
        "alltrue([@bool, @bool])",
        "anytrue([for n in @numbers : n > @int])",
        "can(@map[@name])",
        "can(regex(@pattern, @string))",
        "contains(@strings, @name)",
        "startswith(@string, @part)",
        "endswith(@string, @part)",
        "strcontains(@string, @part)",
        "tobool(tostring(@bool))",
    ],
    "cidr": ["cidrsubnet(@cidr, @small + 1, @small)"],
    "string": [
        '"${@string}-${@int}"',
        '"a ${@strip @string @strip} b"',
        '"%{ if @bool @strip} on %{@strip else } off %{ endif }"',
        '"%{ for k, v in @map @strip} ${k}=${v}, %{@strip endfor }"',
        "(@bool ? @string : @int)",
        "base64encode(@string)",
        "base64decode(base64encode(@string))",
        "basename(@string)",
        "dirname(@string)",
        r'chomp("${@string}\n")',
        "cidrhost(@cidr, @int)",
        "cidrnetmask(@cidr)",
        "coalesce(null, @string, @name)",
        "element(@strings, @int)",
        'format("%s-%02d", @string, @int)',
        'format("%-8s|%.2f|%v", @string, @number, @bool)',
        "join(@part, @strings)",
        r'indent(@small, join("\n", @set))',
        "lower(@string)",
        "upper(@string)",
        "title(@string)",
        "strrev(@string)",
        "replace(@string, @part, @part)",
        'replace(@string, "/([a-z]+)-([a-z]+)/", "$2.$1")',
        "substr(@string, @int, @int)",
        "substr(@string, -@small, -1)",
        "trim(@string, @part)",
        "trimprefix(@string, @part)",
        "trimsuffix(@string, @part)",
        "trimspace(@string)",
        "try(@strings[@int], @string)",
    ],
    "strings": [
        "[for s in @strings : upper(s) if s != @name]",
        '[for i, s in @strings : "${s}-${i}"]',
        "[for k, v in @set : k]",
        "[for i in range(@small) : cidrsubnet(@cidr, 4, i + @small)]",
        "cidrsubnets(@cidr, 4, @small + 1, 6, @small + 1)",
        "coalescelist([], @strings)",
        "compact(@strings)",
        "concat(@strings, @strings)",
        "distinct(@strings)",
        "flatten(@groups[*].zones)",
        "(@groups.*.name)",
        'formatlist("%s/%s", @name, @strings)',
        "keys(@map)",
        "reverse(@strings)",
        "matchkeys([@zone, @zone], [@name, @name], [@name, @name])",
        "slice(@strings, 0, @small - 1)",
        "sort(@strings)",
        "split(@part, @string)",
        "tolist(@set)",
        "(@bool ? @strings : [])",
    ],
    "numbers": ["range(@int, @int)", "range(0, @int, @small)", "values(@map)", "[for n in @numbers : n * @number]"],
    "set": ["setunion(@set, @strings)", "setintersection(@set, @set)", "setsubtract(@strings, @set)"],
    "map": [
        "merge(@map, @map)",
        "merge([for s in @strings : {(s) = @int}]...)",
        "tomap(@map)",
        "{for s in @set : s => length(s)}",
        "{for k, v in @map : k => v + 1 if v > @int}",
        "zipmap([@name, @string], [@int, @int])",
    ],
    "groups": ["tolist(@groups)", "[for g in @groups : merge(g, {size = g.size + @int})]"],
    "outermost": [
        "@bool ? @any : @any",
        "@bool ? @int : @bool ? @string : null",
        "@number / @small",
        "chunklist(@strings, @small)",
        "jsonencode(@any)",
        "jsondecode(jsonencode(@any))",
        "yamlencode({groups = @groups})",
        "yamldecode(yamlencode(@any))",
        "one(@set)",
        "regex(@pattern, @string)",
        "regexall(@pattern, @string)",
        "setproduct(@strings, [@int, @int])",
        "setproduct(@set, @strings)",
        "transpose({web = @strings, api = @strings})",
        "{for g in @groups : g.name => g.size...}",
        "{for g in @groups : g.name => g.zones}",
        "@groups[*].zones[0]",
        "@groups.*.zones[0]",
        "(@any)[*]",
        '@heredoc\n@pad- ${@string}\n\n@pad- \\n "$${HOME}"\n  EOT\n',
        "@heredoc\n@pad${@name}: a\n@pad${@strip @int @strip}\n@pad- b\nEOT\n",
        "@heredoc\n@pad%{@strip for s in @strings @strip}\n@pad- ${s}\n@pad%{@strip endfor @strip}\n  EOT\n",
        "@heredoc\n@pad- a\n@pad%{ if @bool @strip}\n@pad- b\n@pad%{@strip else @strip}\n@pad- c\n@pad%{ endif }\nEOT\n",
        "trimspace(@heredoc\n@pad- ${@string}\n@pad- b\n  EOT\n)",
    ],
}


def expand(form: str, depth: int, rng: random.Random) -> str:
    """Fills the placeholders of a form with expressions that nest at most `depth` further forms."""

    def fill(match: re.Match[str]) -> str:
        kind = match[1]
        table = FORMS if depth > 0 and kind in FORMS and rng.random() < 0.6 else LEAVES
        return expand(rng.choice(table[kind]), depth - 1, rng)

    return re.sub(r"@([a-z]+)", fill, form)


def generate() -> list[str]:
    """Returns the edge cases, then random expressions in which each form takes its turn as the outermost."""
    lines = (HERE / "edge_cases.txt").read_text(encoding="utf-8").splitlines()
    expressions = [line for line in lines if line and not line.startswith("#")]
    rng = random.Random(SEED)
    while len(expressions) < COUNT:
        expressions += [expand(form, rng.randrange(4), rng) for forms in FORMS.values() for form in forms]
        expressions = list(dict.fromkeys(expressions))
    return expressions[:COUNT]


def evaluate(tofu: Path, expressions: list[str]) -> list[dict[str, object]]:
    """Evaluates a batch in one `tofu console`. A batch that fails as a whole is halved to name the cause."""
    items = "".join(f'can([{text}]) ? try(jsonencode([{text}]), "no JSON") : "fails",\n' for text in expressions)
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "main.tf").write_text(f"locals {{\nresults = [\n{items}]\n}}\n", encoding="utf-8")
        console = subprocess.run(
            [tofu, "console", "-no-color"],
            input="base64encode(jsonencode(local.results))\n",
            cwd=directory,
            env={"HOME": directory, "CHECKPOINT_DISABLE": "1"},
            capture_output=True,
            text=True,
            check=False,
        )
    if console.returncode != 0 or not console.stdout.startswith('"'):
        if len(expressions) == 1:
            raise SystemExit(f"cannot record {expressions[0]}\n{console.stdout}{console.stderr}")
        middle = len(expressions) // 2
        return evaluate(tofu, expressions[:middle]) + evaluate(tofu, expressions[middle:])
    records: list[dict[str, object]] = []
    for text, result in zip(expressions, json.loads(base64.b64decode(json.loads(console.stdout))), strict=True):
        if result == "fails":
            records.append({"expression": text, "fails": True})
        elif result != "no JSON":
            records.append({"expression": text, "value": json.loads(result)[0]})
    return records


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tofu", type=Path)
    tofu = parser.parse_args().tofu.resolve()
    expressions = generate()
    records = []
    for start in range(0, len(expressions), BATCH_SIZE):
        records += evaluate(tofu, expressions[start : start + BATCH_SIZE])
    (HERE / "expressions.jsonl").write_text("".join(json.dumps(record) + "\n" for record in records))
    print(f"{len(records)} expressions, of which {sum('fails' in record for record in records)} fail")


if __name__ == "__main__":
    main()
