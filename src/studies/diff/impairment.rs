//! The ways in which a single workload or service can be impaired. Their values come from the table of outcomes,
//! because the simulator emits no per-workload metrics for large clusters.

use super::runs::{Loss, ZoneRuns};
use crate::runs::trial::{ImpairedTime, ServiceOutcome};
use sim_eks::Model;
use sim_eks::spec::{Spec, StepSpec};
use sim_kernel::SortedSet;

/// A way in which a workload or service can be impaired.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Impairment {
    /// The time during which the service does not work, for any reason.
    Downtime,
    /// The time during which no replica is available. It shows a service's own weakness, which a longer outage of
    /// something that the service needs would hide.
    TimeWithoutPods,
    /// The time during which a replica is missing.
    DegradedTime,
    /// The synthetic requests that fail, in seconds of the service's traffic.
    DroppedRequests,
    /// The number of pods that are unschedulable before any fault.
    Unschedulable,
    /// Whether PodDisruptionBudgets deny every eviction of the workload's pods. No other metric reveals this problem. A
    /// blocked drain causes no failed requests, and in a large cluster the run may end before the workload's nodes are
    /// drained.
    BlocksDrains,
    /// Whether the service or dependency is down for longer than its limit, for any reason.
    OverLimit,
}

impl Impairment {
    /// Returns the impairment in each replication of `zone`, for the workload or service that has one of `names`.
    pub fn losses(self, names: &[&String], zone: &ZoneRuns) -> Vec<Option<Loss>> {
        let time = |lost: ImpairedTime| Loss { value: lost.total.as_secs_f64(), is_unfinished: lost.is_unfinished };
        let loss = |outcome: &ServiceOutcome| match self {
            Impairment::Downtime => time(outcome.down),
            Impairment::TimeWithoutPods => time(outcome.without_pods),
            Impairment::DegradedTime => time(outcome.degraded),
            Impairment::DroppedRequests => Loss { value: outcome.dropped.as_secs_f64(), is_unfinished: false },
            Impairment::Unschedulable => Loss { value: outcome.unschedulable_pods.into(), is_unfinished: false },
            Impairment::BlocksDrains => Loss::of_flag(names.iter().any(|name| zone.drain_blockers.contains(*name))),
            Impairment::OverLimit => Loss::of_flag(outcome.is_over_limit()),
        };
        let unimpaired = ServiceOutcome::default();
        let outcomes = zone.outcomes.runs().map(|run| names.iter().find_map(|name| run.get(name)));
        outcomes.map(|outcome| Some(loss(outcome.unwrap_or(&unimpaired)))).collect()
    }
}

/// Returns the workloads whose PodDisruptionBudgets never allow an eviction. The set is empty if the scenario does not
/// drain nodes for maintenance.
pub(super) fn drain_blocking_workloads(model: &Model) -> SortedSet<String> {
    if !Spec::of(model).steps().any(StepSpec::is_node_maintenance) {
        return SortedSet::new();
    }
    model.never_evictable_workloads().into_iter().map(|(index, _)| model.workload_full_name(index)).collect()
}
