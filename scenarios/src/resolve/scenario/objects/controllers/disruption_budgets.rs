//! Reads `disruption_budgets`.

use super::{join_truncated, namespaced_tables, read_count_or_percentage};
use crate::resolve::scenario::cluster::string_map_of;
use crate::resolve::scenario::objects::{WorkloadTable, read_pod_selector};
use crate::tables::fields::{Errors, Fields};
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind, DrainSignal, PodDisruptionBudget, PodSelector};
use sim_eks::plan::DisruptionBudget;
use sim_eks::spec::Spec;

const BUDGETS_KEY: &str = "disruption_budgets";

pub(super) fn resolve(file: &Fields, workloads: &[WorkloadTable<'_>], model: &mut Model, errors: &mut Errors) {
    for (fields, namespace, name) in namespaced_tables(file, BUDGETS_KEY, errors) {
        let mut budget = PodDisruptionBudget::default();
        budget.source = errors.format_position(fields.line);
        budget.name = name.to_owned();
        budget.selector = read_pod_selector(fields, namespace, errors);
        budget.limit = read_disruption_limit(fields, errors);
        budget.always_evicts_unhealthy =
            fields.text("unhealthy_pod_eviction_policy").is_some_and(|policy| policy == "AlwaysAllow");
        budget.operator = fields.text("operator").cloned();
        budget.protects_primary_until = fields
            .text("protects_primary_until")
            .map(|signal| if signal == "cordon" { DrainSignal::Cordon } else { DrainSignal::CordonOrTaint });
        model.objects.disruption_budgets.push(budget);
    }
    workloads.iter().for_each(|table| convert_always_allow_budget(table, model));
    if !model.objects.disruption_budgets.is_empty() {
        let warnings: Vec<Diagnostic> = [unmatched_budgets_warning(workloads, model), blocked_drains_warning(model)]
            .into_iter()
            .flatten()
            .collect();
        model.diagnostics.extend(warnings);
    }
}

/// Converts a workload's `pdb_*` keys to a PodDisruptionBudget object if the unhealthy pod eviction policy is
/// `AlwaysAllow`. The conversion is needed because a budget stored in `Plan` always has the default policy.
fn convert_always_allow_budget(table: &WorkloadTable<'_>, model: &mut Model) {
    const POLICY_KEY: &str = "pdb_unhealthy_pod_eviction_policy";
    if table.list_key != "deployments" || table.fields.text(POLICY_KEY).is_none_or(|policy| policy != "AlwaysAllow") {
        return;
    }
    let Some(index) = table.deployment_index else { return };
    let Some(limit) = model.deployments[index].control.budget.take() else { return };
    let mut budget = PodDisruptionBudget::default();
    (budget.source, budget.name) = (table.source_position.clone(), model.deployments[index].name.clone());
    budget.selector = PodSelector::Workload(model.workload_full_name(index));
    (budget.limit, budget.always_evicts_unhealthy) = (Some(limit), true);
    model.objects.disruption_budgets.push(budget);
}

fn read_disruption_limit(fields: &Fields, errors: &mut Errors) -> Option<DisruptionBudget> {
    let (min, max) = (
        read_count_or_percentage(fields, "min_available", errors),
        read_count_or_percentage(fields, "max_unavailable", errors),
    );
    if min.is_some() && max.is_some() {
        let problem = "cannot be set together with min_available";
        errors.add(fields.line_of("max_unavailable"), fields.key_path("max_unavailable"), problem);
    }
    min.map(DisruptionBudget::MinAvailable).or(max.map(DisruptionBudget::MaxUnavailable))
}

/// Returns a warning about the PodDisruptionBudgets that select no pod.
fn unmatched_budgets_warning(workloads: &[WorkloadTable<'_>], model: &Model) -> Option<Diagnostic> {
    let index = model.label_index();
    let is_unmatched = |budget: &&PodDisruptionBudget| {
        index.select(&budget.selector).is_empty() && !selects_inactive_job(&budget.selector, workloads)
    };
    let unmatched: Vec<&PodDisruptionBudget> = model.objects.disruption_budgets.iter().filter(is_unmatched).collect();
    let place = unmatched.first()?.source.clone();
    Diagnostic::of_each(
        &unmatched,
        |budget| budget.name.clone(),
        |unmatched| {
            let names = join_truncated(unmatched.iter().map(|budget| budget.name.clone()).collect());
            let text = format!("these PodDisruptionBudgets select no pods and have no effect: {names}");
            Diagnostic::new(DiagnosticKind::SuspectReference, &place, BUDGETS_KEY, text)
        },
    )
}

/// Whether a selector matches a Job that is suspended, or a CronJob that is not due during the run. A
/// PodDisruptionBudget with such a selector matches no simulated pod, but it is valid and needs no warning.
fn selects_inactive_job(selector: &PodSelector, workloads: &[WorkloadTable<'_>]) -> bool {
    let PodSelector::Labels { namespaces, requirements } = selector else { return false };
    workloads.iter().filter(|table| table.full_names.is_empty()).any(|table| {
        let labels = string_map_of(table.fields, "labels");
        namespaces.iter().flatten().any(|namespace| namespace.as_str() == table.namespace)
            && requirements.iter().all(|each| each.is_met(labels.get(&each.key).map(String::as_str)))
    })
}

/// Returns a warning about the workloads whose pods can never be evicted because of an entry in `disruption_budgets`.
/// Budgets that come from a workload's `pdb_*` keys are checked separately, by the lint pass.
fn blocked_drains_warning(model: &Model) -> Option<Diagnostic> {
    let mut blocked = model.never_evictable_workloads();
    blocked.retain(|(index, budgets)| budgets.len() > 1 || Spec::of(model).workload(*index).shorthand_pdb().is_none());
    let (_, first_budgets) = blocked.first()?;
    let first_budget = model.objects.disruption_budgets.iter().find(|budget| first_budgets.contains(&budget.name))?;
    let describe = |(index, budgets): &(usize, Vec<String>)| {
        let workload = model.workload_full_name(*index);
        match &budgets[..] {
            [only] => format!("{workload} ({only} allows 0 disruptions)"),
            several => format!("{workload} ({} overlap)", several.join(" and ")),
        }
    };
    Diagnostic::of_each(
        &blocked,
        |it| model.workload_full_name(it.0),
        |blocked| {
            let workloads = join_truncated(blocked.iter().map(describe).collect());
            let text = format!(
                "PodDisruptionBudgets deny every eviction of these workloads and block node drains: {workloads}"
            );
            Diagnostic::new(DiagnosticKind::BlockedDrain, &first_budget.source, BUDGETS_KEY, text)
        },
    )
}
