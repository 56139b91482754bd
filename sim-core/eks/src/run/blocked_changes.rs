//! Counts the harms other than outages, such as changes that can never succeed, from the record of a finished run.

use crate::measures::count_metric;
use crate::model::Model;
use crate::objects::pod_wait_thresholds::PROGRESS_DEADLINE;
use crate::objects::{Rollout, UpdateStrategy};
use crate::plan::WorkloadKind;
use crate::plan::workload_names::workloads_with_full_name;
use crate::record::harm::HarmKind;
use crate::record::{ClientReachability, DetailedRecord, EventKind, TimelineEvent, WaitPhase, WaitStep, WorkloadWaits};
use crate::spec::Spec;
use sim_kernel::{SimDuration, SimTime};

/// Adds the metric of each harm that an objective refers to. `end` is the end of the run.
pub(super) fn add_metrics(model: &Model, record: &mut DetailedRecord, end: SimTime) {
    for harm in HarmKind::ALL.into_iter().filter(|harm| harm.is_judged(model)) {
        let Some(count) = harm.count(model, record, end) else { continue };
        record.record.measures.push(count_metric(harm.metric(), count as u64));
    }
}

impl HarmKind {
    /// Counts the harm in a run that ends at `end`. Returns `None` for outages.
    pub fn count(self, model: &Model, record: &DetailedRecord, end: SimTime) -> Option<usize> {
        let details = &record.details;
        Some(match self {
            // The service graph's collector counts those.
            HarmKind::Outage => return None,
            HarmKind::DeadlockedRollout => deadlocked_rollouts(model, record, end) + details.rejected_releases.len(),
            HarmKind::StrandedPods => details.stranded_pods.iter().map(|stranded| stranded.pods as usize).sum(),
            HarmKind::BlockedDrain => details.drain_blockers.len(),
            HarmKind::LockedOutClient => record
                .places
                .iter()
                .filter(|it| details.clients_without_access.contains(&it.name) && is_locked_out(model, it))
                .count(),
            HarmKind::FailedNodeGroupUpdate
            | HarmKind::FailedLookups
            | HarmKind::FailedJob
            | HarmKind::LostBarePod
            | HarmKind::BlockedDaemonPods
            | HarmKind::RefusedOperation => self.events(model, record).map(|event| event.count as usize).sum(),
        })
    }

    /// Returns whether an objective of the model judges the harm.
    pub fn is_judged(self, model: &Model) -> bool {
        model.objectives.iter().any(|objective| objective.measure == self.metric())
    }

    /// Returns the events of a run that are this harm.
    pub fn events<'r>(self, model: &Model, record: &'r DetailedRecord) -> impl Iterator<Item = &'r TimelineEvent> {
        let all = record.timeline.iter().filter(move |event| HarmKind::of_event(event) == Some(self));
        all.filter(move |event| !is_repeated_by_cron_job(model, record, event))
    }
}

/// Returns whether an event is the failure of a Job whose CronJob completes a later one, so that no work is lost.
fn is_repeated_by_cron_job(model: &Model, record: &DetailedRecord, event: &TimelineEvent) -> bool {
    let owner = |event: &TimelineEvent| {
        let job = workloads_with_full_name(model, record.details.of(event)?.workload.as_ref()?).next()?;
        Some(Spec::of(model).workload(job).declared_name())
    };
    let Some(failed) = event.is(EventKind::JobFailed).then(|| owner(event)) else { return false };
    // A pod on a failed node counts as failed only once it is evicted, and the next Job may be complete by then.
    let created = record.timeline.iter().find(|it| it.is(EventKind::JobCreated) && is_same_job(record, it, event));
    let is_later = |it: &&TimelineEvent| it.is(EventKind::JobComplete) && it.cause > Some(created.unwrap_or(event).id);
    record.timeline.iter().filter(is_later).any(|completion| owner(completion) == failed)
}

fn is_same_job(record: &DetailedRecord, one: &TimelineEvent, other: &TimelineEvent) -> bool {
    record.details.of(one).map(|it| &it.workload) == record.details.of(other).map(|it| &it.workload)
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
    // A stored record can have any index.
    record.details.unfinished_rollouts.iter().filter(|it| it.0 < model.workload_count()).filter(is_deadlocked).count()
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
