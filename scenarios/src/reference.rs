//! The reference pages: every key of a scenario, every parameter and every measure, in Markdown, from the tables that the program
//! itself reads.

use crate::explain::in_words;
use crate::scenario::format::{Absent, Kind, SCENARIO, STEP, Shape};
use crate::scenario::settings::{group_of, groups};
use sim_eks::DECLARATIONS;
use sim_eks::measures::{self, Exists, Unit};
use std::fmt::Write;

/// A page of the reference.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Page {
    /// The keys of a scenario file.
    Scenario,
    /// The parameters of the model.
    Parameters,
    /// What a run measures.
    Measures,
}

/// A page of the reference in Markdown.
pub fn reference(page: Page) -> String {
    let text = match page {
        Page::Scenario => scenario(),
        Page::Parameters => parameters(),
        Page::Measures => measures(),
    };
    let end = text.trim_end().len();
    format!("{}\n", &text[..end])
}

fn scenario() -> String {
    let mut page = "# Scenario files

Every key of a scenario file, as `ekssim reference scenario` prints it. [Scenarios](../scenarios.md) shows how to write one;
`ekssim schema` prints the same as a JSON schema for editors.

"
    .to_owned();
    table(&mut page, "The file itself", &SCENARIO, "");
    page
}

/// The keys of a table, then the tables in it.
fn table(page: &mut String, title: &str, shape: &Shape, path: &str) {
    let mut put = |line: &str| writeln!(page, "{line}").expect("a String takes all");
    put(&format!("## {title}\n\n{}\n", shape.about));
    if !shape.keys.is_empty() {
        put("| key | takes | if absent | what it is |\n| --- | --- | --- | --- |");
    }
    for key in shape.keys {
        let absent = match key.absent {
            Absent::Refused => "**must be there**".to_owned(),
            Absent::Default(text) => format!("`{text}`"),
            Absent::Then(words) => words.to_owned(),
        };
        put(&format!("| `{}` | {} | {} | {} |", key.name, takes(&key.kind), cell(&absent), cell(key.about)));
    }
    put("");
    for key in shape.keys {
        let path = if path.is_empty() { key.name.to_owned() } else { format!("{path}.{}", key.name) };
        match key.kind {
            Kind::Table(shape) | Kind::PathOrTable(shape) => table(page, &format!("`[{path}]`"), shape, &path),
            Kind::Tables(shape) => table(page, &format!("`[[{path}]]`"), shape, &path),
            Kind::Variants(kinds) => steps(page, &path, kinds),
            _ => {}
        }
    }
}

/// A list whose tables have keys by their `kind`.
fn steps(page: &mut String, path: &str, kinds: &[(&str, &Shape)]) {
    let shared: Vec<String> = STEP.iter().map(|key| format!("- `{}`: {}", key.name, key.about)).collect();
    let text = format!(
        "## `[[{path}]]`\n\nEach has a `kind`, the keys of that kind, and if you like:\n\n{}\n",
        shared.join("\n")
    );
    writeln!(page, "{text}").expect("a String takes all");
    for (name, shape) in kinds {
        writeln!(page, "### `{name}`\n\n{}\n", shape.about).expect("a String takes all");
        for key in shape.keys {
            let absent = match key.absent {
                Absent::Refused => " Must be there.".to_owned(),
                Absent::Default(text) => format!(" Default: `{text}`."),
                Absent::Then(words) => format!(" If absent: {words}."),
            };
            writeln!(page, "- `{}` ({}): {}{absent}", key.name, takes(&key.kind), key.about)
                .expect("a String takes all");
        }
        if !shape.keys.is_empty() {
            page.push('\n');
        }
    }
}

/// What a key takes, in words.
fn takes(kind: &Kind) -> String {
    match kind {
        Kind::Text => "text".to_owned(),
        Kind::Count(low, high) => format!("whole number, {low} to {high}"),
        Kind::Flag => "`true` or `false`".to_owned(),
        Kind::Duration => "time, such as `30m`".to_owned(),
        Kind::Cpu => "CPU, such as `250m`".to_owned(),
        Kind::Memory => "memory, such as `256Mi`".to_owned(),
        Kind::Texts => "list of texts".to_owned(),
        Kind::TextMap => "table of texts".to_owned(),
        Kind::Counts => "table of whole numbers".to_owned(),
        Kind::OneOf(words) => words.iter().map(|word| format!("`{word}`")).collect::<Vec<_>>().join(", "),
        Kind::Table(_) => "table, see below".to_owned(),
        Kind::Tables(_) | Kind::Variants(_) => "list of tables, see below".to_owned(),
        Kind::PathOrTable(_) => "path of a file, or a table, see below".to_owned(),
        Kind::Parameters => "[parameters](parameters.md) by their names".to_owned(),
        Kind::Objectives => "thresholds of [measures](measures.md), such as `\"<= 10m\"`".to_owned(),
    }
}

fn parameters() -> String {
    let mut page = "# Parameters

Every parameter of the model, as `ekssim reference parameters` prints it. Set one with `--set NAME=VALUE` or under `[parameters]` in a
scenario; `ekssim explain NAME` tells more of one. *Documented* and *measured* values come from their source, *inferred* ones are
assumed or derived from it.

"
    .to_owned();
    for group in groups() {
        writeln!(
            page,
            "## {group}\n\n| name | default | range | what it sets | source |\n| --- | --- | --- | --- | --- |"
        )
        .expect("a String takes all");
        for declared in DECLARATIONS.iter().filter(|declared| group_of(declared.path) == group) {
            let source: String =
                declared.source_parts().iter().map(|part| link(&part.text, part.address.as_deref())).collect();
            let (name, default) = (declared.path, declared.default);
            let range = declared.range.replace("..", " to ");
            let confidence = in_words(declared.confidence);
            writeln!(
                page,
                "| `{name}` | `{}` | {range} | {} | {confidence}: {source} |",
                cell(default),
                cell(declared.governs)
            )
            .expect("a String takes all");
        }
        page.push('\n');
    }
    page + &plausible_ranges()
}

fn plausible_ranges() -> String {
    let mut section = "## Plausible ranges

The ranges above say what is allowed. These say what a real cluster may well have, for uncertain parameters and for inputs
that no file gives. A run [tests its verdict](../assumptions.md) at their ends.

| name | assumed | plausible | source of the range | how to look it up |
| --- | --- | --- | --- | --- |
"
    .to_owned();
    for assumption in crate::assumptions::all() {
        let default = sim_eks::parameters::declaration(assumption.key).map(|declared| declared.default);
        let assumed = assumption.assumed_input().or(default).unwrap_or_default();
        let cells = [assumed, &assumption.range(), assumption.source, assumption.look_up].map(cell);
        writeln!(section, "| `{}` | {} |", assumption.key, cells.join(" | ")).expect("a String takes all");
    }
    section
}

fn link(text: &str, address: Option<&str>) -> String {
    let (words, space) = (text.trim_end(), if text.ends_with(' ') { " " } else { "" });
    match address {
        Some(address) => format!("[{}]({address}){space}", cell(words)),
        None => cell(text),
    }
}

fn measures() -> String {
    let mut page = "# Measures

What a run measures, as `ekssim reference measures` prints it. Each can be bounded by an objective: `\"nodes.deleted\" = \"<= 3\"`. Means and
intervals over the replications of a run are in its report; `ekssim explain NAME` tells how to write an objective.
"
    .to_owned();
    let mut last = None;
    let title_of = |exists: Exists| if exists == Exists::Always { "In every run" } else { exists.words() };
    let of_dependencies = measures::dependency::rows().map(|row| ("where there are dependencies", row));
    for (title, row) in measures::all().map(|(exists, row)| (title_of(exists), row)).chain(of_dependencies) {
        if last != Some(title) {
            let (first, rest) = title.split_at(1);
            writeln!(page, "\n## {}{rest}\n\n| name | unit | what it is |\n| --- | --- | --- |", first.to_uppercase())
                .expect("a String takes all");
            last = Some(title);
        }
        let unit = match row.unit {
            Unit::Share => "share",
            Unit::Seconds => "time",
            Unit::Count => "number",
            Unit::PerSecond => "a second",
            Unit::Usd => "USD",
        };
        let name = row.name.replace('*', "NAME");
        writeln!(page, "| `{name}` | {unit} | {} |", cell(row.definition)).expect("a String takes all");
    }
    page
}

/// Text as a cell of a table has it.
fn cell(text: &str) -> String {
    text.replace('|', "\\|").replace('<', "&lt;")
}
