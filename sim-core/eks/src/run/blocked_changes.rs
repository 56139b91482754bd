//! Finds the planned changes that can never succeed, from the record of a finished run.

use crate::measures::count_metric;
use crate::model::Model;
use crate::objects::pod_wait_thresholds::PROGRESS_DEADLINE;
use crate::objects::{Rollout, UpdateStrategy};
use crate::plan::WorkloadKind;
use crate::record::{
    ClientReachability, DEADLOCKED_ROLLOUTS, DRAIN_BLOCKERS, DetailedRecord, EventKind, FAILED_NODE_GROUP_UPDATES,
    LOCKED_OUT_CLIENTS, STRANDED_PODS, WaitPhase, WaitStep, WorkloadWaits,
};
use crate::spec::Spec;
use sim_kernel::{SimDuration, SimTime};

/// Adds the metrics that count blocked changes, such as deadlocked rollouts. A metric is added only if an objective
/// refers to it. `end` is the end of the run.
pub(super) fn add_metrics(model: &Model, record: &mut DetailedRecord, end: SimTime) {
    let counts = [
        (DEADLOCKED_ROLLOUTS, deadlocked_rollouts(model, record, end) + record.details.rejected_releases.len()),
        (STRANDED_PODS, record.details.stranded_pods.iter().map(|stranded| stranded.pods as usize).sum()),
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
    let fails_to_pull = |step: &WaitStep| {
        let failures = [EventKind::PodNoImage, EventKind::PodNoService, EventKind::AwsNoImage];
        record.timeline.iter().any(|event| Some(event.id) == step.event && event.is_any(&failures))
    };
    let is_deadlocked = |&&(workload, start): &&(usize, SimTime)| {
        let waits = all_waits.iter().find(|waits| waits.workload == workload);
        let rollout = Spec::of(model).workload(workload).rollout_settings();
        let deadline = progress_deadline(&rollout);
        waits
            .is_some_and(|it| it.is_stalled(end, deadline, &fails_to_pull) || cannot_start_in_time(model, it, deadline))
            || has_missed_progress_deadline(&rollout, waits, start, end)
    };
    record.details.unfinished_rollouts.iter().filter(is_deadlocked).count()
}

fn progress_deadline(rollout: &Rollout) -> SimDuration {
    rollout.progress_deadline.unwrap_or(PROGRESS_DEADLINE)
}

/// Returns whether a new pod is starting, and its settings alone keep it from becoming Ready within the progress
/// deadline of a Deployment. A run can end before that shows.
fn cannot_start_in_time(model: &Model, waits: &WorkloadWaits, deadline: SimDuration) -> bool {
    let mut last_steps = waits.waits.iter().filter(|wait| wait.is_unfinished).filter_map(|wait| wait.steps.last());
    let control = &model.deployments[waits.workload].control;
    let readiness = control.start.readiness.filter(|_| control.kind != WorkloadKind::StatefulSet);
    last_steps.any(|step| matches!(step.phase, WaitPhase::Starting | WaitPhase::Restarting))
        && (Spec::of(model).workload(waits.workload).probe_that_kills_every_start().is_some()
            || readiness.is_some_and(|probe| probe.passes_after() >= deadline))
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
        && end.saturating_since(last_progress) >= progress_deadline(rollout) + rollout.min_ready
}

/// Returns whether a declared client could reach the API at the start of the run, but not at the end.
fn is_locked_out(model: &Model, paths: &ClientReachability) -> bool {
    let client = model.clients.iter().find(|client| client.name == paths.name);
    paths.way_at_start.open
        && !paths.way_at_end.open
        && client.is_some_and(|client| !Spec::of(model).is_assumed_client(client))
}
