//! The impairments of each workload in a run, such as its downtime. They are read from the run's detailed record,
//! because the simulator emits no per-workload metrics for large clusters.

use super::runs::Loss;
use sim_eks::Model;
use sim_eks::record::{DetailedRecord, LimitStatus};
use sim_eks::spec::{Spec, StepSpec};
use sim_kernel::SimDuration;
use sim_kernel::internal::{SortedMap, SortedSet};

/// A way in which a workload or service can be impaired.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Impairment {
    /// The time during which no replica is available.
    Downtime,
    /// The time during which a replica is missing.
    DegradedTime,
    /// The number of pods that are unschedulable before any fault.
    Unschedulable,
    /// Whether PodDisruptionBudgets deny every eviction of the workload's pods. No other metric reveals this problem. A
    /// blocked drain causes no failed requests, and in a large cluster the run may end before the workload's nodes are
    /// drained.
    BlocksDrains,
    /// Whether the service or dependency is down for longer than its limit, for any reason.
    OverLimit,
}

/// The impairments of each workload in one run. The key is the workload's `namespace/name`, and the array is indexed by
/// [`Impairment`]. Unimpaired workloads may have no entry.
#[derive(Default)]
pub(super) struct WorkloadLosses(SortedMap<String, [Loss; 5]>);

impl WorkloadLosses {
    /// Reads the impairments of each workload from a run's record. `blocked` must be the result of
    /// [`drain_blocking_workloads`] for the run's model.
    pub fn of(record: &DetailedRecord, blocked: &SortedSet<String>) -> WorkloadLosses {
        let mut losses = WorkloadLosses::default();
        let time = |time: SimDuration, is_unfinished| Loss { value: time.as_secs_f64(), is_unfinished };
        for impact in &record.details.services {
            losses.set(&impact.service, Impairment::Downtime, time(impact.down, impact.is_down_at_end));
            losses.set(&impact.service, Impairment::DegradedTime, time(impact.degraded, impact.is_degraded_at_end));
        }
        for downtime in record.details.service_downtimes.iter().filter(|it| it.status == LimitStatus::Over) {
            losses.set(&downtime.service, Impairment::OverLimit, Loss::of_flag(true));
        }
        for pods in record.details.baseline.iter().flat_map(|baseline| &baseline.unschedulable) {
            losses.set(
                &pods.workload,
                Impairment::Unschedulable,
                Loss { value: pods.pods.into(), is_unfinished: false },
            );
        }
        blocked.iter().for_each(|workload| losses.set(workload, Impairment::BlocksDrains, Loss::of_flag(true)));
        losses
    }

    /// Returns the impairment of the workload that has one of `names` in this run.
    pub fn get<'n>(&self, mut names: impl Iterator<Item = &'n String>, kind: Impairment) -> Loss {
        names.find_map(|name| self.0.get(name)).map(|losses| losses[kind as usize]).unwrap_or_default()
    }

    pub fn services_over_limit(&self) -> impl Iterator<Item = &String> {
        self.0.iter().filter(|(_, losses)| losses[Impairment::OverLimit as usize].value > 0.0).map(|(name, _)| name)
    }

    fn set(&mut self, name: &str, kind: Impairment, loss: Loss) {
        self.0.entry(name.to_owned()).or_default()[kind as usize] = loss;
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
