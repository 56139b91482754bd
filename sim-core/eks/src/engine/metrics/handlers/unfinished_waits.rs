//! Corrects the duration metrics for waits that are still in progress at the end of the run, such as a leader election,
//! a node launch, an image pull or a pod start.
//!
//! A metric that covered only the finished waits would be too low. Such a metric is marked as unfinished, and reports
//! show it as "never".

use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::{Instance, Node, StartupStage};
use crate::engine::cluster::pod::{Pod, PodObjectState};
use crate::engine::kubelet::state::Kubelets;
use crate::engine::metrics::Metrics;
use crate::engine::node_autoscaling::autoscaler::NodeAutoscaler;
use crate::engine::world::World;
use crate::ids::{Component, PodId};
use crate::model::Model;
use sim_kernel::{SimDuration, SimTime};
use sim_study::Metric;

impl World {
    /// Corrects the duration metrics in `metrics` for waits that are still in progress at `end`. If an unfinished wait
    /// is already at least as long as the metric's value, the metric is raised to the length of that wait. Returns the
    /// names of the corrected metrics.
    pub(crate) fn correct_metrics_for_unfinished_waits(&self, end: SimTime, metrics: &mut [Metric]) -> Vec<String> {
        let leaderless = if self.etcd.uses_journal_backend() { None } else { self.etcd.raft.vacant_since() };
        let vacant = self.api.leases[Component::ControllerManager.index()].vacant_since();
        let for_fargate = unscheduled_pod_creation_times(&self.cluster, |pod| pod.has_fargate_profile());
        let for_nodes = unscheduled_pod_creation_times(&self.cluster, |pod| {
            !pod.has_fargate_profile() && pod.is_unschedulable && self.model.autoscaler.is_some()
        });
        let wait_at_p99 =
            |waiting: &[SimTime], finished_count: u64| unfinished_wait_start_at_percentile(99, waiting, finished_count);
        let waits = [
            ("etcd.election", leaderless.map(|(since, _)| since)),
            ("etcd.alarm", self.etcd.database.alarm().map(|(since, _)| since)),
            ("controllers.failover", vacant.map(|(since, _)| since)),
            (
                "pods.ready.p99_without_room",
                wait_at_p99(&for_nodes, self.metrics.node_scaling.ready_after_unschedulable_count()),
            ),
            ("fargate.placed.max", for_fargate.first().copied()),
            ("fargate.ready.p99", wait_at_p99(&for_fargate, self.fargate.launcher().ready_pod_count())),
        ];
        let correct_metric = |(name, since): (&str, Option<SimTime>)| {
            let elapsed = Some(end.saturating_since(since?).as_secs_f64());
            metrics.iter_mut().find(|metric| metric.name == name && metric.value <= elapsed)?.value = elapsed;
            Some(name.to_owned())
        };
        waits
            .into_iter()
            .chain(self.metrics.unfinished_pod_wait_starts(&self.cluster, &self.kubelets))
            .chain(self.metrics.unfinished_node_wait_starts(&self.model, &self.cluster, &self.node_autoscaler, end))
            .filter_map(correct_metric)
            .collect()
    }
}

impl Metrics {
    /// Returns the name of each percentile metric of pod scheduling, image pull and startup latency. Each name comes
    /// with the start time of the unfinished wait at that percentile, or with `None` if the wait at that percentile has
    /// finished.
    fn unfinished_pod_wait_starts(
        &self,
        cluster: &ClusterState,
        kubelets: &Kubelets,
    ) -> Vec<(&'static str, Option<SimTime>)> {
        let (mut unbound, mut without_image, mut unstarted) = (Vec::new(), Vec::new(), Vec::new());
        for (id, pod) in (0..).map(PodId).zip(cluster.pods.iter()) {
            if !pod.is_pending() || !matches!(pod.object(), PodObjectState::Pending | PodObjectState::Bound) {
                continue;
            }
            let image_wait = kubelets.image_stores().progress_of(id).waits_since;
            without_image.extend(image_wait);
            if !pod.is_unschedulable && !pod.is_daemon() {
                if pod.object() == PodObjectState::Pending {
                    unbound.push(pod.created);
                }
                // Startup latency leaves out image pulls.
                if image_wait.is_none() {
                    unstarted.push(pod.created + pod.pulled);
                }
            }
        }
        let (bound, started) = self.pod_latency.scheduling_and_startup_sample_counts();
        let pulled = self.images.completed_wait_count();
        let metrics = [
            (["scheduler.latency.p50", "scheduler.latency.p90", "scheduler.latency.p99"], unbound, bound),
            (["pods.image.p50", "pods.image.p90", "pods.image.p99"], without_image, pulled),
            (["pods.start.p50", "pods.start.p90", "pods.start.p99"], unstarted, started),
        ];
        let mut waits = Vec::new();
        for (names, mut waiting, finished_count) in metrics {
            waiting.sort_unstable();
            waits.extend(
                names
                    .into_iter()
                    .zip([50, 90, 99].map(|rank| unfinished_wait_start_at_percentile(rank, &waiting, finished_count))),
            );
        }
        // The highest p99 of any time window is at least the p99 of the whole run. The last entry, `pods.start.p99`, is
        // therefore a lower bound for `pods.start.p99.worst`.
        waits.extend(waits.last().map(|&(_, since)| ("pods.start.p99.worst", since)));
        waits
    }

    /// Returns the name of each metric of node startup and autoscaler latency. Each name comes with the start time of
    /// the unfinished wait that determines the metric's value. The time is `None` if there is no such wait, or if the
    /// metric has no finished sample.
    fn unfinished_node_wait_starts(
        &self,
        model: &Model,
        cluster: &ClusterState,
        node_autoscaler: &NodeAutoscaler,
        end: SimTime,
    ) -> [(&'static str, Option<SimTime>); 6] {
        let is_counted = |since: &SimTime| *since >= SimTime::ZERO + model.warm_up;
        let start = |stage: StartupStage, rank| {
            let is_before_stage = |node: &&Node| match stage {
                StartupStage::Registered => node.ready().is_none(),
                StartupStage::Initialised => !node.has_network(),
                StartupStage::Ready => true,
            };
            let nodes = cluster.nodes.iter();
            let launching = nodes.filter(|node| !node.has_been_ready() && node.instance() != Instance::Terminated);
            let launched = launching.filter(is_before_stage).filter_map(|node| node.launched);
            let mut launched: Vec<SimTime> = launched.filter(is_counted).collect();
            launched.sort_unstable();
            let nodes_at_stage = self.node_scaling.node_count_reaching_stage(stage);
            if nodes_at_stage > 0 { unfinished_wait_start_at_percentile(rank, &launched, nodes_at_stage) } else { None }
        };
        let awaiting_scale_up = node_autoscaler.unschedulable.iter().filter(|(_, pod, is_requested)| {
            let pod = &cluster.pods[pod.index()];
            !is_requested && pod.is_unschedulable && pod.object() == PodObjectState::Pending
        });
        let awaiting_scale_up: Vec<SimTime> =
            awaiting_scale_up.map(|(since, _, _)| *since).filter(is_counted).collect();
        let waits: Vec<SimDuration> = awaiting_scale_up.iter().map(|since| end.saturating_since(*since)).collect();
        // The caller expects a start time, so express the mean as a wait of that length that ends at `end`.
        let mean = self.node_scaling.mean_scale_up_latency_with_unfinished(&waits);
        let mean_since = mean.map(|mean| SimTime::from_nanos(end.as_nanos().saturating_sub(mean.as_nanos())));
        let has_max = self.node_scaling.has_requested_scale_up() || model.objects.reports_zero_autoscaler_waits;
        [
            ("nodes.start.registered", start(StartupStage::Registered, 50)),
            ("nodes.start.initialised", start(StartupStage::Initialised, 50)),
            ("nodes.start.p50", start(StartupStage::Ready, 50)),
            ("nodes.start.p99", start(StartupStage::Ready, 99)),
            ("autoscaler.latency.mean", mean_since),
            ("autoscaler.latency.max", if has_max { awaiting_scale_up.into_iter().min() } else { None }),
        ]
    }
}

/// Returns the start time of the unfinished wait that is at `percentile` among all waits, or `None` if a finished wait
/// is at that percentile.
///
/// `waiting` holds the start times of the unfinished waits, oldest first. `finished_count` is the number of finished
/// waits. Every unfinished wait is ranked as longer than every finished one.
fn unfinished_wait_start_at_percentile(percentile: usize, waiting: &[SimTime], finished_count: u64) -> Option<SimTime> {
    waiting.get((waiting.len() + finished_count as usize) * (100 - percentile) / 100).copied()
}

/// Returns the creation times of the selected unscheduled pods, oldest first. DaemonSet pods are left out.
fn unscheduled_pod_creation_times(cluster: &ClusterState, is_selected: impl Fn(&Pod) -> bool) -> Vec<SimTime> {
    let unbound = cluster.pods.iter().filter(|pod| pod.object() == PodObjectState::Pending && !pod.is_daemon());
    let mut since: Vec<SimTime> = unbound.filter(|pod| is_selected(pod)).map(|pod| pod.created).collect();
    since.sort_unstable();
    since
}
