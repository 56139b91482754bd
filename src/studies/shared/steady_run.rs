//! Short runs at the peak without a fault, which judge pods by the targets for normal operation.

use super::request_targets::{is_request_target, missed_target, of_whole_run, remove_incidents};
use super::survivors::{remove_pods_of_a_zone, zone_count};
use crate::runs::Runner;
use crate::runs::trial::Task;
use reports::{Cell, Column};
use scenarios::growth::{RequestLoad, hpa_bounds};
use scenarios::start_at_peak;
use sim_eks::Model;
use sim_eks::spec::Spec;
use sim_kernel::SimDuration;
use sim_study::{Bound, Objective, StudyError};
use std::sync::Arc;

const WARM_UP: SimDuration = SimDuration::from_mins(1);
const DURATION: SimDuration = SimDuration::from_mins(6);

/// Returns a clause on the first target that the pods of `model` miss once a zone is lost. No HPA adds any, because
/// the silent pods of that zone hold it back for minutes.
pub(crate) fn miss_of_survivors(model: &Model, runner: &Runner<'_>) -> Result<Option<String>, StudyError> {
    let has_known_load = model.has_traffic() && RequestLoad::of_workloads(model).iter().any(|load| load.is_known);
    // Without a target for normal operation, the objectives and limits of the incident judge the survivors.
    let is_for_normal_operation =
        |metric: &str| metric.ends_with(".before") || Spec::of(model).steps().next().is_none();
    let has_target =
        model.objectives.iter().any(|it| is_request_target(&it.measure) && is_for_normal_operation(&it.measure));
    if !has_known_load || !has_target || zone_count(model) < 2 {
        return Ok(None);
    }
    let mut left = steady_at_peak(model);
    for index in 0..left.deployments.len() {
        let settled = left.deployments[index].replicas.max(1);
        hpa_bounds(&mut left, index).for_each(|(min, max)| (*min, *max) = (settled, settled));
    }
    remove_pods_of_a_zone(&mut left);
    Ok(first_miss(left, runner)?.map(|(objective, value)| {
        format!("the {} is {value} (target {})", Column::of_measure(&objective.measure).heading, objective.text)
    }))
}

/// Returns a short run at the peak without a fault. Its objectives are the targets for requests, with that of `headroom` on
/// their success first.
pub(crate) fn steady_at_peak(scenario: &Model) -> Model {
    let mut model = scenario.clone();
    remove_incidents(&mut model);
    scenarios::scenario::api_load::reduce_api_load(&mut model);
    (model.plan.warm_up, model.plan.duration) = (WARM_UP, DURATION);
    start_at_peak(&mut model);
    // The run needs no price.
    model.objects.daily_load = Default::default();
    let (measure, text) = ("traffic.availability".to_owned(), ">= 99.9%".to_owned());
    let success =
        Objective { measure, bound: Bound::AtLeast, threshold: 0.999, text, share_of_runs: None, variant: None };
    model.plan.objectives.push(success);
    for target in scenario.objectives.iter().filter(|it| is_request_target(&it.measure)) {
        model.plan.objectives.push(Objective { measure: of_whole_run(&target.measure).to_owned(), ..target.clone() });
    }
    model
}

/// Returns the first target that one run misses, with the value of its metric.
pub(crate) fn first_miss(model: Model, runner: &Runner<'_>) -> Result<Option<(Objective, String)>, StudyError> {
    let trial = runner.run_task(&Task::new(&Arc::new(model), runner.options).with_exact_runs(1))?;
    Ok(missed_target(&trial).map(|it| (it.clone(), Cell::measured(&trial.findings, &it.measure).brief().to_owned())))
}
