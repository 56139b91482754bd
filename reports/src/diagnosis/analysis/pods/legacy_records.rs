//! Supports run records that earlier ekssim versions wrote. Those records store only the last pod to become Ready in
//! each recovery. This module reconstructs that pod's phases, such as scheduling and the image pull.

use super::indexed_run::IndexedRun;
use sim_eks::record::{
    EventKind, LastPod, PodWait, SchedulingFailure, Shortage, TimelineEvent, WaitPhase, WaitStep, WorkloadWaits,
};
use std::collections::BTreeMap;

/// Returns one `PodWait` for each `LastPod` in the record (the last pod to become ready in a recovery), grouped and
/// ordered by workload.
pub(super) fn reconstruct_waits(run: &IndexedRun<'_>) -> Vec<WorkloadWaits> {
    let mut all: BTreeMap<usize, WorkloadWaits> = BTreeMap::new();
    for pod in run.record.last_pod.iter().chain(run.record.last_pods.values()) {
        let Some(workload) = run.find_workload_index(&pod.workload) else { continue };
        let (entry, wait) = (all.entry(workload).or_default(), reconstruct_wait(run, workload, pod));
        if entry.waits.iter().all(|known| known.until != wait.until) {
            entry.workload = workload;
            entry.missing_s += super::indexed_run::window_seconds((wait.from(), wait.until));
            entry.pending_at_end = entry.pending_at_end.max(pod.missing);
            let mut shortage = Shortage::default();
            (shortage.from, shortage.worst_at, shortage.until) = (wait.from(), wait.from(), wait.until);
            (shortage.serving, shortage.wanted) =
                (run.model.deployments[workload].replicas.saturating_sub(1), run.model.deployments[workload].replicas);
            entry.shortages.push(shortage);
            entry.waits.push(wait);
            entry.rejections = vec![placeholder_scheduling_failure(run)];
        }
    }
    all.into_values().collect()
}

/// Returns a placeholder scheduling failure. Records of earlier ekssim versions store neither the scheduler filter that
/// rejected the pod nor the node groups that the pod would fit.
fn placeholder_scheduling_failure(run: &IndexedRun<'_>) -> SchedulingFailure {
    let mut failure = SchedulingFailure::default();
    failure.groups = (0..run.model.cluster.node_groups.len()).collect();
    failure.is_autoscaled = run.model.autoscaler.is_some();
    failure
}

fn reconstruct_wait(run: &IndexedRun<'_>, workload: usize, pod: &LastPod) -> PodWait {
    let mut wait = PodWait::default();
    (wait.until, wait.is_unfinished, wait.origin) = (pod.serves.unwrap_or(run.end), pod.serves.is_none(), pod.story);
    let window = (pod.missed_since, wait.until);
    let is_relevant = |event: &&TimelineEvent| run.workload_of_event(event).is_none_or(|other| other == workload);
    let first =
        |kinds: &[EventKind]| kinds.iter().find_map(|kind| run.events_in_window(*kind, window).find(is_relevant));
    let has_volume = run.spec().workload(workload).has_zonal_volume();
    wait.volume_zone =
        first(&[EventKind::PodBoundToZone]).filter(|_| has_volume).and_then(|_| run.failed_zones(window).next());
    let not_ready = first(&[EventKind::NodeNotReady, EventKind::NodeNotReadyFalsely]);
    let created =
        pod.created.filter(|created| *created > pod.missed_since || pod.bound.is_none_or(|at| at > pod.missed_since));
    let is_new = created.is_some_and(|at| at > pod.missed_since || not_ready.is_none());
    let unbound = if first(&[EventKind::PodNoRoom, EventKind::PodBoundToZone]).is_some() {
        WaitPhase::Unschedulable
    } else {
        WaitPhase::Queued
    };
    let mut phases = match not_ready {
        Some(event) => vec![(Some(pod.missed_since), WaitPhase::Detection), (Some(event.first), WaitPhase::Toleration)],
        None => vec![(Some(pod.missed_since), WaitPhase::Creation)],
    };
    if is_new {
        let started = pod.starts.map(|at| at + pod.images).filter(|_| pod.runs.is_some() || pod.kept_by.is_none());
        phases.extend([(created, unbound), (pod.bound, WaitPhase::Attachment), (pod.starts, WaitPhase::ImagePull)]);
        phases.extend([(started, WaitPhase::Starting), (pod.runs, WaitPhase::Endpoint)]);
    }
    for (at, phase) in phases {
        let Some(at) = at.map(|at| at.clamp(pod.missed_since, wait.until.max(pod.missed_since))) else { break };
        wait.steps.retain(|step| step.at < at);
        let event = if phase.is_on_failed_node() { not_ready.map(|event| event.id) } else { pod.kept_by };
        let mut step = WaitStep::new(at, phase, event);
        step.rejection = (phase == WaitPhase::Unschedulable).then_some(0);
        wait.steps.push(step);
    }
    wait
}
