//! Generates the Markdown reference of all scenario keys, parameters and metrics. The pages are built from the same
//! declarations that the simulator uses.

mod scenario;

use crate::resolve::scenario::parameter_values::{group_of, parameter_groups};
use crate::write::explain::confidence_name;
use sim_eks::DECLARATIONS;
use sim_eks::measures::{self, MetricCondition, Unit};
use std::fmt::Write;

/// A page of the reference.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Page {
    /// The keys of a scenario file.
    Scenario,
    /// The parameters of the model.
    Parameters,
    /// The metrics that a run reports.
    Measures,
}

/// Renders a reference page as Markdown.
pub fn reference(page: Page) -> String {
    let text = match page {
        Page::Scenario => scenario::render_page(),
        Page::Parameters => parameters_page(),
        Page::Measures => metrics_page(),
    };
    let end = text.trim_end().len();
    format!("{}\n", &text[..end])
}

fn parameters_page() -> String {
    let mut page = "# Parameters

This page lists every model parameter. `ekssim reference parameters` prints it, and `ekssim explain NAME` shows the details of one
parameter. Set a parameter with `--set NAME=VALUE` or under `[parameters]` in a scenario. *Documented* and *measured* values are taken
from their source. *Inferred* values are assumed or derived from it.

"
    .to_owned();
    for group in parameter_groups() {
        writeln!(
            page,
            "## {group}\n\n| Name | Default | Range | Description | Source |\n| --- | --- | --- | --- | --- |"
        )
        .expect("writing to a String cannot fail");
        for declared in DECLARATIONS.iter().filter(|declared| group_of(declared.path) == group) {
            let source: String =
                declared.source_parts().iter().map(|part| markdown_link(&part.text, part.address.as_deref())).collect();
            let (name, default) = (declared.path, declared.default);
            let range = declared.range.replace("..", " to ");
            let confidence = confidence_name(declared.confidence);
            writeln!(
                page,
                "| `{name}` | `{}` | {range} | {} | {confidence}: {source} |",
                escape_cell(default),
                escape_cell(declared.governs)
            )
            .expect("writing to a String cannot fail");
        }
        page.push('\n');
    }
    page + &plausible_ranges_section()
}

fn plausible_ranges_section() -> String {
    let mut section = "## Plausible ranges

The ranges above are the allowed values. The ranges below are the values that a real cluster is likely to have, for uncertain parameters
and for inputs that no file sets. A run [tests its verdict](../guides/results.md#assumptions) at both ends of each range.

| Name | Assumed | Plausible | Source of the range | How to find your value |
| --- | --- | --- | --- | --- |
"
    .to_owned();
    for assumption in crate::load::assumptions::all() {
        let default = sim_eks::parameters::declaration(assumption.key).map(|declared| declared.default);
        let assumed = assumption.assumed_input().or(default).unwrap_or_default();
        let cells = [assumed, &assumption.range(), assumption.source, assumption.look_up].map(escape_cell);
        writeln!(section, "| `{}` | {} |", assumption.key, cells.join(" | ")).expect("writing to a String cannot fail");
    }
    section
}

fn markdown_link(text: &str, address: Option<&str>) -> String {
    let (words, space) = (text.trim_end(), if text.ends_with(' ') { " " } else { "" });
    match address {
        Some(address) => format!("[{}]({address}){space}", escape_cell(words)),
        None => escape_cell(text),
    }
}

fn metrics_page() -> String {
    let mut page = "# Metrics

This page lists every metric of a run. `ekssim reference metrics` prints it. An objective sets a target for a metric, such as
`\"nodes.deleted\" = \"<= 3\"`, and `ekssim explain NAME` shows how to write one. The report has each metric's mean and confidence interval
across replications.
"
    .to_owned();
    let mut last = None;
    let title_of = |condition: MetricCondition| {
        if condition == MetricCondition::Always { "In every run" } else { condition.words() }
    };
    let dependency_rows = measures::dependency::rows().map(|row| ("with dependencies", row));
    let others =
        dependency_rows.chain(measures::EXPECTED.iter().map(|row| ("with an objective on API availability", row)));
    let others = others.chain(measures::BLOCKED_CHANGES.iter().map(|row| ("with an objective on the metric", row)));
    let others = others.chain(measures::CAPACITY.iter().map(|row| ("for capacity planning", row)));
    let others = others
        .chain(measures::requests::rows().map(|row| ("for each class of API clients, each client and traffic", row)));
    for (title, row) in measures::all().map(|(condition, row)| (title_of(condition), row)).chain(others) {
        if last != Some(title) {
            let (first, rest) = title.split_at(1);
            writeln!(page, "\n## {}{rest}\n\n| Name | Unit | Description |\n| --- | --- | --- |", first.to_uppercase())
                .expect("writing to a String cannot fail");
            last = Some(title);
        }
        let unit = match row.unit {
            Unit::Share => "fraction",
            Unit::Seconds => "duration",
            Unit::Count => "count",
            Unit::PerSecond => "per second",
            Unit::Usd => "USD",
        };
        let name = row.name.replace('*', "NAME");
        writeln!(page, "| `{name}` | {unit} | {} |", escape_cell(row.definition))
            .expect("writing to a String cannot fail");
    }
    page
}

/// Escapes text for a Markdown table cell.
fn escape_cell(text: &str) -> String {
    text.replace('|', "\\|").replace('<', "&lt;")
}
