//! Finds the last pod to become available in a recovery or scale-up, and the times of that pod's startup steps.

use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::Pod;
use crate::engine::metrics::Metrics;
use crate::engine::metrics::recovery::AvailabilityWait;
use crate::ids::PodId;
use crate::model::Model;
use crate::record::{LastPod, workload_metric_names, workloads_with_own_metrics};
use sim_kernel::SimTime;
use std::collections::BTreeMap;

/// Returns a map from the name of each recovery and scale-up metric to the pod that became available last. For a
/// recovery or scale-up that is unfinished, the map holds the oldest pod that is not serving yet.
pub(crate) fn last_available_pods_by_metric(
    model: &Model,
    cluster: &ClusterState,
    metrics: &Metrics,
    end: SimTime,
) -> BTreeMap<String, LastPod> {
    let overall = [
        ("workload.recovery".to_owned(), AvailabilityWait::Recovery),
        ("workload.growth".to_owned(), AvailabilityWait::ScaleUp),
    ];
    let per_workload = workloads_with_own_metrics(model).into_iter().map(|(index, name)| {
        let [_, recovery, ..] = workload_metric_names(&name);
        (recovery, AvailabilityWait::WorkloadRecovery(index))
    });
    let last_pod_of = |(metric_name, wait): (String, AvailabilityWait)| {
        let is_unfinished = metrics.cluster.unfinished_metrics().contains(&metric_name);
        let waiting = if is_unfinished { oldest_awaited_pod(model, cluster, metrics, wait, end) } else { None };
        Some((metric_name, waiting.or_else(|| metrics.last_pod_of_longest_wait.get(&wait).cloned())?))
    };
    overall.into_iter().chain(per_workload).filter_map(last_pod_of).collect()
}

/// Returns the oldest pod that an unfinished recovery or scale-up is still waiting for.
fn oldest_awaited_pod(
    model: &Model,
    cluster: &ClusterState,
    metrics: &Metrics,
    wait: AvailabilityWait,
    end: SimTime,
) -> Option<LastPod> {
    let since = metrics.cluster.start_of_longest_wait_ending_at(wait, end)?;
    let is_included = |index: usize| match wait {
        AvailabilityWait::Recovery => true,
        AvailabilityWait::ScaleUp => {
            metrics.cluster.workload_with_longest_scale_up().is_some_and(|workload| workload.index() == index)
        }
        AvailabilityWait::WorkloadRecovery(workload) => workload == index,
    };
    let is_missing = |pod: &&Pod| {
        is_included(pod.deployment.index())
            && pod.is_service_endpoint()
            && pod.is_active()
            && !pod.endpoint_status().serving
    };
    let missing = cluster.pods.iter().filter(is_missing).count() as u32;
    let first = cluster.pods.iter().filter(is_missing).min_by_key(|pod| (pod.created, pod.entity()));
    let without_pod = || {
        // No controller has created a replacement pod.
        let mut workloads = cluster.deployments.iter().enumerate();
        let (index, deployment) = workloads
            .find(|(index, deployment)| is_included(*index) && deployment.serving < deployment.desired_replicas())?;
        Some(LastPod {
            missing: deployment.desired_replicas() - deployment.serving,
            ..LastPod::without_timestamps(model.workload_full_name(index), since)
        })
    };
    first.map(|pod| LastPod { missing, ..pod_startup_progress(model, pod, since) }).or_else(without_pod)
}

/// Returns the times of a pod's startup steps. `since` is the start of the recovery or scale-up that waits for the pod.
fn pod_startup_progress(model: &Model, pod: &Pod, since: SimTime) -> LastPod {
    // A step that the pod has not reached has the time zero.
    let reached = |at: SimTime| (at > SimTime::ZERO).then_some(at);
    LastPod {
        created: Some(pod.created),
        bound: reached(pod.way.bound),
        starts: reached(pod.way.starts),
        runs: reached(pod.way.runs),
        images: pod.pulled,
        story: pod.story.map(|event| event.index()),
        kept_by: pod.way.kept_by.map(|event| event.index()),
        ..LastPod::without_timestamps(model.workload_full_name(pod.deployment.index()), since)
    }
}

impl Metrics {
    /// Saves the startup timestamps of a pod that has just started serving, if the pod completes the longest recovery
    /// or scale-up so far.
    pub(crate) fn save_startup_times_if_slowest(
        &mut self,
        model: &Model,
        cluster: &ClusterState,
        now: SimTime,
        pod: PodId,
    ) {
        let workload = cluster.pods[pod.index()].deployment.index();
        for wait in
            [AvailabilityWait::Recovery, AvailabilityWait::ScaleUp, AvailabilityWait::WorkloadRecovery(workload)]
        {
            if let Some(since) = self.cluster().start_of_longest_wait_ending_at(wait, now) {
                let startup = pod_startup_progress(model, &cluster.pods[pod.index()], since);
                self.set_last_pod_of_longest_wait(wait, LastPod { serves: Some(now), ..startup });
            }
        }
    }
}
