//! What short runs show of a candidate: its price, and whether its nodes hold the pods before the fault.

use super::causes;
use crate::studies::{Runner, is_burstable};
use crate::trial::{Task, Trial};
use sim_eks::Model;
use sim_eks::record::UnschedulablePods;
use sim_kernel::SimDuration;
use sim_study::{Findings, StudyError};
use std::sync::Arc;

/// The run that prices a model: the price is that of the time before the first fault or change.
pub(super) fn run_for_price(model: &Model, runner: &Runner<'_>) -> Result<Trial, StudyError> {
    // Surplus credits pay for the load of the whole run, and without a step all of it counts.
    let has_credits = model.cluster.offerings().any(|(_, offering)| is_burstable(&offering.instance_type));
    match has_credits || model.objects.first_step(model).is_none() {
        true => run_in_one_zone(model.clone(), 1, runner),
        false => run_to_first_step(model, 1, runner),
    }
}

/// Runs that end just after the first fault or change, or else after the warm-up.
pub(super) fn run_to_first_step(model: &Model, runs: u32, runner: &Runner<'_>) -> Result<Trial, StudyError> {
    let first = model.objects.first_step(model).map_or(SimDuration::ZERO, |at| at.since_start());
    let mut short = model.clone();
    short.duration = model.duration.min(first.max(model.warm_up) + SimDuration::from_secs(1));
    run_in_one_zone(short, runs, runner)
}

pub(super) fn run_in_one_zone(model: Model, runs: u32, runner: &Runner<'_>) -> Result<Trial, StudyError> {
    runner.one(&Task::new(&Arc::new(model.in_this_zone()), runner.study).exactly(runs))
}

/// The cost of a month, with the surplus credits without which a burstable candidate would not meet its objectives.
pub(super) fn price(findings: &Findings) -> Option<f64> {
    Some(reports::month(findings)? + surplus_credits(findings))
}

/// What surplus CPU credits cost in a month.
pub(super) fn surplus_credits(findings: &Findings) -> f64 {
    let surplus = findings.total.iter().find(|estimate| estimate.name == "cpu.surplus_cost");
    surplus.and_then(|estimate| estimate.mean).unwrap_or(0.0)
}

/// The pods that find no node before the first fault.
pub(super) fn unschedulable(trial: &Trial) -> Vec<UnschedulablePods> {
    causes::pending_before_fault(trial).into_values().cloned().collect()
}
