//! Finds the rehearsed changes that can never succeed, from the record of a finished run.

use crate::measures::count_metric;
use crate::model::Model;
use crate::record::{
    ClientReachability, DEADLOCKED_ROLLOUTS, DRIFT_BLOCKERS, DetailedRecord, EventKind, FAILED_NODE_GROUP_UPDATES,
    LOCKED_OUT_CLIENTS,
};
use crate::spec::{Spec, StepSpec};
use sim_kernel::SimTime;

/// Adds the metrics of blocked changes on which the model has an objective. `end` is the end of the run.
pub(super) fn add_metrics(model: &Model, record: &mut DetailedRecord, end: SimTime) {
    let counts = [
        (DEADLOCKED_ROLLOUTS, deadlocked_rollouts(model, record, end)),
        (FAILED_NODE_GROUP_UPDATES, record.timeline.iter().filter(|event| event.is(EventKind::UpdateFails)).count()),
        (DRIFT_BLOCKERS, record.details.drift_blockers.len()),
        (LOCKED_OUT_CLIENTS, record.places.iter().filter(|client| is_locked_out(model, client)).count()),
    ];
    for (name, count) in counts {
        if model.objectives.iter().any(|objective| objective.measure == name) {
            record.record.measures.push(count_metric(name, count as u64));
        }
    }
}

fn deadlocked_rollouts(model: &Model, record: &DetailedRecord, end: SimTime) -> usize {
    if !record.unfinished.iter().any(|metric| metric == "deployments.rollout") {
        return 0;
    }
    let updated: Vec<usize> = Spec::of(model).steps().filter_map(StepSpec::updated_workload).collect();
    let waits = record.details.pod_waits.iter().flatten();
    waits.filter(|waits| updated.contains(&waits.workload) && waits.is_stalled(end)).count()
}

/// Returns whether a declared client could reach the API at the start of the run, but not at the end.
fn is_locked_out(model: &Model, paths: &ClientReachability) -> bool {
    let client = model.clients.iter().find(|client| client.name == paths.name);
    paths.way_at_start.open
        && !paths.way_at_end.open
        && client.is_some_and(|client| !Spec::of(model).is_assumed_client(client))
}
