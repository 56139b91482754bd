//! Judges the transitions of a change, and searches for a way to apply it that keeps every service within its limit.

use super::Diff;
use super::classification::MetricFinding;
use super::impairment::Impairment;
use super::incident_comparison::IncidentResult;
use super::incidents::{Incident, transition_model};
use super::metric::ValueSource;
use super::runs::RunsByZone;
use super::table_lines::ComparedMetric;
use crate::runs::Runner;
use crate::studies::shared::Source;
use reports::results::short_answer::format_names;
use scenarios::{Transition, TransitionVariant};
use sim_eks::Model;
use sim_eks::spec::{ServiceGraph, Spec};
use sim_kernel::SortedSet;
use sim_study::StudyError;

const GRADUAL_DRAIN_ADVICE: &str =
    "add the new nodes first, and drain the old ones with kubectl before they are removed";

/// Applies the rule for a routine operation, such as a rolling update: it fails only if it takes a service over its
/// downtime limit. Any other harm is reported as a disruption.
pub(super) fn excuse_disruption_within_limits(compared: &mut [ComparedMetric]) {
    if compared.iter().any(|each| is_about_limit(each) && each.line.finding == MetricFinding::Worse) {
        return;
    }
    for ComparedMetric { line, .. } in compared.iter_mut().filter(|each| !is_about_limit(each)) {
        match line.finding {
            MetricFinding::Worse => line.finding = MetricFinding::DisruptedDuringUpdate,
            MetricFinding::Inconclusive => line.finding = MetricFinding::Same,
            _ => {}
        }
    }
}

/// Makes the terminal show the first limit that a routine operation exceeds, because that is why it fails.
pub(super) fn show_exceeded_limit(compared: &mut [ComparedMetric]) {
    if let Some(first) =
        compared.iter_mut().find(|each| is_about_limit(each) && each.line.finding == MetricFinding::Worse)
    {
        first.line.is_hidden_in_terminal = false;
    }
}

pub(super) fn is_about_limit(compared: &ComparedMetric) -> bool {
    matches!(compared.metric.value_source, ValueSource::PerWorkload(Impairment::OverLimit, _))
}

/// Returns the services that exceed their limits, or may do so, because of the transition.
fn services_over_limit(compared: &[ComparedMetric]) -> SortedSet<String> {
    let over = compared.iter().filter(|each| is_about_limit(each) && each.line.finding <= MetricFinding::Inconclusive);
    over.map(|each| each.metric.subject().to_owned()).collect()
}

/// Returns the workloads of `services` that a new PodDisruptionBudget can protect.
fn workloads_without_budget(model: &Model, services: &SortedSet<String>) -> SortedSet<String> {
    let graph = ServiceGraph::of(model);
    let members = services.iter().filter_map(|name| graph.find(name)).flat_map(|at| &graph.services()[at].members);
    let lacks_budget = |index: &&usize| {
        model.deployments.get(**index).is_some_and(|workload| workload.replicas > 1)
            && Spec::of(model).disruption_budgets_of(**index).next().is_none()
    };
    members.filter(lacks_budget).map(|index| model.workload_full_name(*index)).collect()
}

fn names(all: &SortedSet<String>) -> String {
    format_names(&Vec::from_iter(all))
}

impl Diff<'_> {
    /// Names the transition as the cause of each metric that differs, and adds advice if it does harm.
    pub(super) fn explain_transition(
        &self,
        transition: &Transition,
        incident: &Incident,
        result: &mut IncidentResult,
        runner: &Runner<'_>,
    ) -> Result<(), StudyError> {
        for line in result.lines.iter_mut().filter(|line| line.finding != MetricFinding::Same) {
            line.responsible_changes = vec![transition.cause.clone()];
        }
        result.safer_update_advice = match result.most_severe_finding() {
            MetricFinding::Worse if transition.evicts_pods() => {
                self.find_safe_procedure(transition, incident, result, runner)?
            }
            MetricFinding::DisruptedDuringUpdate if transition.has_safer() => {
                self.find_safe_procedure(transition, incident, result, runner)?
            }
            MetricFinding::Worse => transition.advice.clone(),
            _ => None,
        };
        Ok(())
    }

    /// Simulates ever more careful ways to apply the change, and describes the first that keeps every service within
    /// its limit. Each way is tried as it is, and then with PodDisruptionBudgets for the services that it takes down.
    fn find_safe_procedure(
        &self,
        transition: &Transition,
        incident: &Incident,
        result: &mut IncidentResult,
        runner: &Runner<'_>,
    ) -> Result<Option<String>, StudyError> {
        let Ok(unchanged) = &incident.models[0] else { return Ok(None) };
        let first = match &transition.advice {
            Some(advice) if transition.has_safer() => (TransitionVariant::Safer, Some(advice.as_str())),
            _ => (TransitionVariant::Planned, None),
        };
        let gradual = transition.has_gradual().then_some((TransitionVariant::Gradual, Some(GRADUAL_DRAIN_ADVICE)));
        let (mut harmed, mut protected) = (SortedSet::new(), SortedSet::<String>::new());
        for (variant, order) in [first].into_iter().chain(gradual) {
            loop {
                let sets: Vec<String> =
                    protected.iter().map(|name| format!("deployments.{name:?}.pdb_max_unavailable=1")).collect();
                let source = Source { sets: &self.sets_at_rest, ..self.source };
                let Ok(model) = transition_model(transition, variant, &sets, source) else { break };
                let runs = |model| RunsByZone::run(model, result.replications, runner);
                let sides = [runs(unchanged)?, runs(&model)?];
                let is_new = variant != TransitionVariant::Planned || !sets.is_empty();
                result.total_runs += if is_new { sides[1].run_count() } else { 0 };
                let compared = self.compare_metrics(incident, &sides, 1);
                harmed = services_over_limit(&compared);
                if harmed.is_empty() {
                    let mut lines = compared.iter().map(|each| &each.line);
                    let same = lines.find(|line| line.metric_name == result.lines[0].metric_name);
                    let outcome = same.map(|line| format!(" (simulated {}: {})", line.metric_name, line.cells[1].text));
                    return Ok(is_new.then(|| describe_procedure(order, &protected) + &outcome.unwrap_or_default()));
                }
                let unprotected = workloads_without_budget(&model, &harmed);
                if unprotected.iter().all(|name| protected.contains(name)) {
                    break;
                }
                protected.extend(unprotected);
            }
        }
        Ok((!harmed.is_empty()).then(|| {
            format!(
                "no tested order of the steps and no PodDisruptionBudget keeps {} within the downtime limit. Run ekssim \
                 audit to find the weakness, and remove it first",
                names(&harmed)
            )
        }))
    }
}

fn describe_procedure(order: Option<&str>, protected: &SortedSet<String>) -> String {
    let budgets = format!("first give {} a PodDisruptionBudget with maxUnavailable 1", names(protected));
    match order {
        Some(order) if protected.is_empty() => order.to_owned(),
        Some(order) => format!("{budgets}. Then {order}"),
        None => budgets,
    }
}
