//! `ekssim explain NAME`: the description of a parameter.

pub(crate) mod keys;

use crate::load::assumptions::{self, Assumption};
use crate::resolve::scenario::parameter_values::{group_of, parameter_groups, unknown_parameter_error};
use crate::text::problem::InputError;
use sim_eks::parameters::declaration;
use sim_eks::{Confidence, DECLARATIONS, Declaration, Parameters, Plan};
use std::fmt::Write;
use std::path::Path;

/// Describes the parameter, assumed input or parameter group with the name `path`. If `path` is empty, all groups are
/// listed.
///
/// A parameter is shown with its value, kind, ranges, source, confidence and effect. Values come from `plan`, or are
/// the defaults if there is no plan.
///
/// # Errors
/// If `path` is unknown. The error suggests the nearest name.
pub fn explain(path: &str, plan: Option<&Plan>) -> Result<String, InputError> {
    let path = path.trim();
    if path.is_empty() {
        return Ok(format_parameter_groups());
    }
    if let Some(declared) = declaration(path) {
        return Ok(explain_parameter(declared, plan));
    }
    let members: Vec<&Declaration> = DECLARATIONS.iter().filter(|declared| group_of(declared.path) == path).collect();
    if members.is_empty() {
        let input = assumptions::find(path).map(explain_assumed_input);
        return input.ok_or_else(|| InputError::new(Path::new("explain"), 0, path, unknown_parameter_error(path)));
    }
    Ok(format_group_parameters(&members, plan))
}

/// Returns the display name of a confidence level.
pub(crate) fn confidence_name(confidence: Confidence) -> &'static str {
    match confidence {
        Confidence::Documented => "documented",
        Confidence::Measured => "measured",
        Confidence::Inferred => "inferred",
    }
}

/// Returns a parameter's value in a plan, or its default.
fn current_value(declared: &Declaration, plan: Option<&Plan>) -> String {
    let shown = match plan {
        Some(plan) => plan.parameters.get(declared.path),
        None => Parameters::default().get(declared.path),
    };
    shown.expect("the parameter is declared")
}

/// Returns where a parameter was set, such as `--set`. Returns `default` if the parameter was not set.
pub(crate) fn parameter_origin(declared: &Declaration, plan: Option<&Plan>) -> String {
    let set = plan.and_then(|plan| plan.settings.iter().find(|setting| setting.path == declared.path));
    set.map_or_else(|| "default".to_owned(), |setting| setting.origin.clone())
}

fn explain_parameter(declared: &Declaration, plan: Option<&Plan>) -> String {
    let value = current_value(declared, plan);
    let origin = parameter_origin(declared, plan);
    let provenance =
        if origin == "default" { origin } else { format!("set by {origin}; default {}", declared.default) };
    let range = match declared.range.split_once("..") {
        Some((low, high)) => format!("{low} to {high}"),
        None => "any value of this kind".to_owned(),
    };
    let (name, confidence) = (declared.path, confidence_name(declared.confidence));
    let quotes = if matches!(declared.kind, "count" | "number" | "flag") { "" } else { "\"" };
    let mut text = format!("{name}\n  {}\n\n", declared.governs);
    let mut pages: Vec<String> = declared.source_parts().into_iter().filter_map(|part| part.address).collect();
    pages.retain(|page| !declared.source.contains(page.as_str())); // skip URLs that the source text already contains
    let pages = pages.into_iter().map(|page| ("", page));
    let set = format!("--set '{name}={value}', or under [parameters]: {name} = {quotes}{value}{quotes}");
    let rows = [
        ("value", format!("{value} ({provenance})")),
        ("kind", declared.kind.to_owned()),
        ("range", range),
        ("confidence", confidence.to_owned()),
        ("source", declared.source.to_owned()),
    ];
    let plausible = assumptions::find(name).into_iter().flat_map(plausible_range_rows);
    text.extend(rows.into_iter().chain(pages).chain(plausible).chain([("to set", set)]).map(format_row));
    text
}

/// Describes an input that is assumed when no file specifies it.
fn explain_assumed_input(assumption: &Assumption) -> String {
    let Assumption { key, title, .. } = assumption;
    let assumed = ("assumed", assumption.assumed_input().unwrap_or_default().to_owned());
    let rows =
        [assumed].into_iter().chain(plausible_range_rows(assumption)).chain([("to set", format!("--set {key}=VALUE"))]);
    format!("{key}\n  A run assumes {title} if no input file sets it.\n\n{}", rows.map(format_row).collect::<String>())
}

fn plausible_range_rows(assumption: &Assumption) -> [(&'static str, String); 3] {
    [("plausible", assumption.range()), ("", assumption.source.to_owned()), ("to check", assumption.look_up.to_owned())]
}

fn format_row((label, value): (&str, String)) -> String {
    format!("  {label:<10}  {value}\n")
}

fn format_group_parameters(members: &[&Declaration], plan: Option<&Plan>) -> String {
    let width = members.iter().map(|declared| declared.path.len()).max().unwrap_or(0);
    let mut text = String::new();
    for declared in members {
        let (path, governs) = (declared.path, declared.governs);
        let origin = parameter_origin(declared, plan);
        let provenance = if origin == "default" { String::new() } else { format!(" ({origin})") };
        writeln!(text, "{path:<width$}  {}{provenance}\n{:width$}  {governs}", current_value(declared, plan), "")
            .expect("writing to a String cannot fail");
    }
    text
}

fn format_parameter_groups() -> String {
    let groups = parameter_groups();
    let width = groups.iter().map(|group| group.len()).max().unwrap_or(0);
    let mut text = String::new();
    for group in groups {
        let names: Vec<&str> =
            DECLARATIONS.iter().filter_map(|declared| declared.path.strip_prefix(group)?.strip_prefix('.')).collect();
        writeln!(text, "{group:<width$}  {}", names.join(", ")).expect("writing to a String cannot fail");
    }
    text
}
