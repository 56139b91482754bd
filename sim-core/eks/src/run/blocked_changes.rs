//! Finds the planned changes that can never succeed, from the record of a finished run.

use crate::measures::count_metric;
use crate::model::Model;
use crate::objects::pod_wait_thresholds::PROGRESS_DEADLINE;
use crate::objects::{Rollout, UpdateStrategy};
use crate::record::{
    ClientReachability, DEADLOCKED_ROLLOUTS, DRAIN_BLOCKERS, DetailedRecord, EventKind, FAILED_NODE_GROUP_UPDATES,
    LOCKED_OUT_CLIENTS, WorkloadWaits,
};
use crate::spec::Spec;
use sim_kernel::SimTime;

/// Adds the metrics that count blocked changes, such as deadlocked rollouts. A metric is added only if an objective
/// refers to it. `end` is the end of the run.
pub(super) fn add_metrics(model: &Model, record: &mut DetailedRecord, end: SimTime) {
    let counts = [
        (DEADLOCKED_ROLLOUTS, deadlocked_rollouts(model, record, end)),
        (FAILED_NODE_GROUP_UPDATES, record.timeline.iter().filter(|event| event.is(EventKind::UpdateFails)).count()),
        (DRAIN_BLOCKERS, record.details.drain_blockers.len()),
        (LOCKED_OUT_CLIENTS, record.places.iter().filter(|client| is_locked_out(model, client)).count()),
    ];
    for (name, count) in counts {
        if model.objectives.iter().any(|objective| objective.measure == name) {
            record.record.measures.push(count_metric(name, count as u64));
        }
    }
}

fn deadlocked_rollouts(model: &Model, record: &DetailedRecord, end: SimTime) -> usize {
    let Some(all_waits) = &record.details.pod_waits else { return 0 };
    let is_deadlocked = |&&(workload, start): &&(usize, SimTime)| {
        let waits = all_waits.iter().find(|waits| waits.workload == workload);
        waits.is_some_and(|waits| waits.is_stalled(end))
            || has_missed_progress_deadline(&Spec::of(model).workload(workload).rollout_settings(), waits, start, end)
    };
    record.details.unfinished_rollouts.iter().filter(is_deadlocked).count()
}

/// Returns whether a rollout that should be replacing pods has started no pod within the progress deadline. This
/// happens if a quota or webhook rejects its surge pod while all old pods still serve.
fn has_missed_progress_deadline(
    rollout: &Rollout,
    waits: Option<&WorkloadWaits>,
    start: SimTime,
    end: SimTime,
) -> bool {
    let is_automatic = matches!(rollout.strategy, UpdateStrategy::RollingUpdate | UpdateStrategy::Recreate);
    let last_progress = waits.iter().flat_map(|waits| &waits.waits).map(|wait| wait.until).fold(start, SimTime::max);
    is_automatic
        && !rollout.paused
        && waits.is_none_or(|waits| waits.unlisted == 0)
        && end.saturating_since(last_progress) >= PROGRESS_DEADLINE + rollout.min_ready
}

/// Returns whether a declared client could reach the API at the start of the run, but not at the end.
fn is_locked_out(model: &Model, paths: &ClientReachability) -> bool {
    let client = model.clients.iter().find(|client| client.name == paths.name);
    paths.way_at_start.open
        && !paths.way_at_end.open
        && client.is_some_and(|client| !Spec::of(model).is_assumed_client(client))
}
