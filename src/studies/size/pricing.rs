//! Short simulations of a candidate cluster size. They determine its cost, and whether all pods can be scheduled before
//! the fault.

use super::run_analysis;
use super::running_nodes::has_chance_scale_ups;
use super::search::SizeCandidate;
use super::size_sequence::has_zone_failure;
use crate::runs::Runner;
use crate::runs::trial::{Task, Trial};
use crate::studies::is_burstable;
use sim_eks::Model;
use sim_eks::record::UnschedulablePods;
use sim_kernel::SimDuration;
use sim_study::{Findings, StudyError};
use std::sync::Arc;

/// The runs that show whether a scale-up before the fault is usual. The value is an assumption.
const RUNS_TO_CONFIRM_SCALE_UP: u32 = 5;

/// Runs a candidate to find its cost. That takes one run, unless an HPA may have added a node to it by chance.
pub(super) fn price_candidate(candidate: &SizeCandidate, runner: &Runner<'_>) -> Result<Trial, StudyError> {
    let (model, trial) = (&candidate.model, run_to_measure_cost(&candidate.model, runner)?);
    let has_several_records = has_zone_failure(model);
    if has_several_records
        && has_chance_scale_ups(model)
        && run_analysis::rejection_reason_for_early_scale_up(candidate, &trial).is_some()
    {
        return repeat_to_measure_cost(model, RUNS_TO_CONFIRM_SCALE_UP, runner);
    }
    Ok(trial)
}

/// Runs a model to find its cost, which is measured before the first fault or change.
pub(super) fn run_to_measure_cost(model: &Model, runner: &Runner<'_>) -> Result<Trial, StudyError> {
    repeat_to_measure_cost(model, 1, runner)
}

fn repeat_to_measure_cost(model: &Model, runs: u32, runner: &Runner<'_>) -> Result<Trial, StudyError> {
    // Run the model to its end in two cases. If it has burstable instances, their surplus CPU credits depend on the
    // load of the whole run. If it has no fault or change, the cost is measured over the whole run.
    let has_credits = model.cluster.offerings().any(|(_, offering)| is_burstable(&offering.instance_type));
    match has_credits || model.objects.first_step(model).is_none() {
        true => run_in_one_zone(model.clone(), runs, runner),
        false => run_until_first_fault_or_change(model, runs, runner),
    }
}

/// Runs a model until just after its first fault or change, but at least until the end of the warm-up.
pub(super) fn run_until_first_fault_or_change(
    model: &Model,
    runs: u32,
    runner: &Runner<'_>,
) -> Result<Trial, StudyError> {
    let first = model.objects.first_step(model).map_or(SimDuration::ZERO, |at| at.since_start());
    let mut short = model.clone();
    short.duration = model.duration.min(first.max(model.warm_up) + SimDuration::from_secs(1));
    run_in_one_zone(short, runs, runner)
}

pub(super) fn run_in_one_zone(mut model: Model, runs: u32, runner: &Runner<'_>) -> Result<Trial, StudyError> {
    model.objects.daily_load.judges_quiet_hour = false;
    runner.run_task(&Task::new(&Arc::new(model.in_this_zone()), runner.options).with_exact_runs(runs))
}

/// Returns the monthly cost in US dollars, including the charge for the surplus CPU credits of burstable instances.
pub(super) fn monthly_cost(findings: &Findings) -> Option<f64> {
    Some(reports::month(findings)? + surplus_credit_cost(findings))
}

/// Returns the monthly cost of surplus CPU credits.
pub(super) fn surplus_credit_cost(findings: &Findings) -> f64 {
    let surplus = findings.total.iter().find(|estimate| estimate.name == "cpu.surplus_cost");
    surplus.and_then(|estimate| estimate.mean).unwrap_or(0.0)
}

/// Returns the pods that are unschedulable before the first fault.
pub(super) fn unschedulable_pods(trial: &Trial) -> Vec<UnschedulablePods> {
    run_analysis::unschedulable_before_fault(trial).into_values().cloned().collect()
}
