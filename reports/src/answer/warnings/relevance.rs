//! Decides whether a warning about the input can affect the result of a scenario.
//!
//! The input field of a warning says which mechanism it concerns. The warning is relevant if a step of the scenario can
//! set off that mechanism, or if the runs show that the mechanism acted. A warning about any other field is relevant.

use crate::diagnosis::Report;
use crate::results::summary;
use sim_eks::record::EventKind;
use sim_eks::spec::{NoteTopic, Spec, StepSpec};

/// The metrics that are above zero if pods are lost, restarted or left without a node.
const POD_DISRUPTION_METRICS: [&str; 8] = [
    "nodes.not_ready",
    "nodes.drained",
    "nodes.removed",
    "evictions.refused",
    "pods.evicted",
    "pods.preempted",
    "pods.restarts.max",
    "workload.downtime",
];
const POD_DISRUPTION_EVENTS: &[EventKind] =
    &[EventKind::NodeDrained, EventKind::NodeEmptied, EventKind::KarpenterRefuses, EventKind::PodRefused];
/// The metrics that are above zero if nodes are launched or needed.
const NODE_LAUNCH_METRICS: [&str; 3] = ["nodes.launched", "nodes.start.p50", "pods.pending.end"];
const NODE_LAUNCH_EVENTS: &[EventKind] =
    &[EventKind::KarpenterLaunched, EventKind::KarpenterStartupTaint, EventKind::PodNoRoom];
/// The name prefixes of the metrics that measure the size of the cluster, which almost any setting can change.
const CLUSTER_SIZE_METRIC_PREFIXES: [&str; 5] = ["cost.", "consolidation.", "nodes.end", "nodes.peak", "nodes.removed"];

/// The mechanism through which the subject of a warning can change a result.
#[derive(Clone, Copy)]
enum WarningTopic {
    /// Pods are lost or evicted.
    PodDisruption,
    /// A workload is scaled by its load.
    PodAutoscaling,
    /// A workload is updated.
    Rollout,
    /// A new node joins the cluster.
    NodeLaunch,
}

/// Returns the topic of a warning, or `None` if the warning can matter in any scenario.
fn topic_of(note: NoteTopic<'_>) -> Option<WarningTopic> {
    use NoteTopic::{EphemeralData, Eviction, Replication, SingleReplicas};
    match note {
        SingleReplicas | Eviction | Replication | EphemeralData => Some(WarningTopic::PodDisruption),
        NoteTopic::PodAutoscaler => Some(WarningTopic::PodAutoscaling),
        NoteTopic::Rollout => Some(WarningTopic::Rollout),
        NoteTopic::StartupTaints => Some(WarningTopic::NodeLaunch),
        _ => None,
    }
}

/// Returns whether a warning belongs in the short summary. A scenario without faults or changes evaluates the cluster
/// as a whole, so every warning is relevant to it.
pub(super) fn is_relevant(note: NoteTopic<'_>, report: &Report) -> bool {
    let Some(topic) = topic_of(note) else { return true };
    let specs = std::iter::once(report.spec()).chain(report.variant_specs());
    let steps: Vec<StepSpec<'_>> = specs.flat_map(Spec::steps).collect();
    if steps.is_empty() || judges_cluster_size(report) {
        return true;
    }
    // If a step on the control plane affects pods indirectly, the metrics show it.
    let mut workload_steps = steps.iter().copied().filter(|step| !step.acts_on_control_plane());
    let are_pods_disrupted = || has_occurred(report, &POD_DISRUPTION_METRICS, POD_DISRUPTION_EVENTS);
    match topic {
        WarningTopic::PodDisruption => {
            workload_steps.any(|step| !scales_or_updates_workload(step)) || are_pods_disrupted()
        }
        WarningTopic::PodAutoscaling => {
            workload_steps.next().is_some() || report.plan.has_traffic() || are_pods_disrupted()
        }
        WarningTopic::Rollout => workload_steps.any(|step| step.updated_workload().is_some()),
        // A zonal fault always counts, because the stored runs cover only one of the zones that the fault targets.
        WarningTopic::NodeLaunch => {
            workload_steps.any(|step| step.affected_zone().is_some())
                || has_occurred(report, &NODE_LAUNCH_METRICS, NODE_LAUNCH_EVENTS)
        }
    }
}

fn judges_cluster_size(report: &Report) -> bool {
    let mut metrics = report.plan.objectives.iter().map(|objective| &objective.measure);
    metrics.any(|metric| CLUSTER_SIZE_METRIC_PREFIXES.iter().any(|prefix| metric.starts_with(prefix)))
}

/// Returns whether one of `metrics` is above zero in any run, or a stored run has one of `events`.
fn has_occurred(report: &Report, metrics: &[&str], events: &[EventKind]) -> bool {
    let findings = std::iter::once(&report.findings).chain(report.variants.iter().map(|variant| &variant.findings));
    let mut estimates =
        findings.flat_map(|it| metrics.iter().filter_map(|name| summary::find_estimate(&it.total, name)));
    estimates.any(|estimate| estimate.mean.is_some_and(|mean| mean > 0.0))
        || report.records.iter().flat_map(|record| &record.timeline).any(|event| event.is_any(events))
}

/// Returns whether a step scales or updates a workload. Such a step neither fails a node nor checks a
/// PodDisruptionBudget.
fn scales_or_updates_workload(step: StepSpec<'_>) -> bool {
    step.updated_workload().is_some() || step.scaled_workload_and_replicas().is_some()
}
