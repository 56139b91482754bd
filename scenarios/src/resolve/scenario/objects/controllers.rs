//! Resolves disruption budgets, rollouts, CronJobs and quotas.

mod disruption_budgets;
mod quotas;
mod rollouts;

use super::WorkloadTable;
use crate::resolve::scenario::steps;
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use sim_eks::Model;
use sim_eks::plan::Amount;
use sim_kernel::SortedSet;

/// Adds the rollouts, disruption budgets and quotas to the model. Also adds the faults that `Plan` cannot represent,
/// such as a database failover, to `model.objects`.
pub(super) fn resolve(file: &Fields, workloads: &[WorkloadTable<'_>], model: &mut Model, errors: &mut Errors) {
    for table in workloads {
        let rollout = rollouts::read(table, errors);
        table.update_workloads(model, |workload| workload.rollout = rollout.clone());
    }
    let unfinished = rollouts::unfinished_updates_warning(model);
    let ignored = rollouts::ignored_max_unavailable_warnings(workloads, model);
    model.diagnostics.extend(unfinished.into_iter().chain(ignored));
    disruption_budgets::resolve(file, workloads, model, errors);
    quotas::resolve(file, model, errors);
    if errors.is_empty() {
        steps::objects::resolve(file, model, errors);
    }
}

/// Parses a number of pods or a percentage.
fn parse_count_or_percentage(text: &str) -> Option<Amount> {
    match text.trim().strip_suffix('%') {
        Some(percent) => {
            let percent = percent.trim().parse::<f64>().ok().filter(|percent| (0.0..=100.0).contains(percent));
            percent.map(|percent| Amount::Share(percent / 100.0))
        }
        None => text.trim().parse().ok().map(Amount::Pods),
    }
}

/// Reads a number of pods or a percentage.
fn read_count_or_percentage(fields: &Fields, key: &str, errors: &mut Errors) -> Option<Amount> {
    let text = fields.text(key)?;
    let amount = parse_count_or_percentage(text);
    if amount.is_none() {
        let problem =
            format!("expected a number of pods such as \"2\" or a percentage such as \"50%\", found {}", quoted(text));
        errors.add(fields.line_of(key), fields.key_path(key), problem);
    }
    amount
}

/// Returns the tables under the key `list`, each with its namespace and name. A duplicate name within a namespace is
/// reported as an error.
fn namespaced_tables<'f>(file: &'f Fields, list: &str, errors: &mut Errors) -> Vec<(&'f Fields, &'f str, &'f str)> {
    let mut seen = SortedSet::new();
    let mut tables = Vec::new();
    for fields in file.tables(list).into_iter().flatten() {
        let (Some(namespace), Some(name)) = (fields.text("namespace"), fields.text("name")) else { continue };
        if !seen.insert((namespace, name)) {
            let problem = format!("duplicate name {} in the namespace {namespace}", quoted(name));
            errors.add(fields.line_of("name"), fields.key_path("name"), problem);
        }
        tables.push((fields, namespace.as_str(), name.as_str()));
    }
    tables
}

/// Joins the first three items with commas, and appends `and N more` for the rest.
fn join_truncated(mut items: Vec<String>) -> String {
    const ITEMS_SHOWN_MAX: usize = 3;
    if items.len() > ITEMS_SHOWN_MAX {
        let others = items.split_off(ITEMS_SHOWN_MAX).len();
        items.push(format!("and {others} more"));
    }
    items.join(", ")
}
