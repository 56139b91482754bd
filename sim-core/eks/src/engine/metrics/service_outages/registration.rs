//! The time that a load balancer takes to use a workload again, after the workload has had no serving pod.
//!
//! Callers in the cluster reach a pod as soon as it is an endpoint. External requests fail until it is a healthy target.

use super::PodLoss;
use crate::engine::cluster::pod::Pod;
use crate::record::ReplicaLoss;
use sim_kernel::SimTime;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// Records the periods in which a workload has serving pods, but no healthy target.
#[derive(Clone, Debug, Default)]
pub(super) struct TargetRegistrations {
    /// The pods that are unreachable but still registered, by `Pod::entity`. A load balancer without a healthy target
    /// fails open, so it uses such a pod as soon as the pod responds.
    unreachable_targets: BTreeSet<u64>,
    periods_by_workload: BTreeMap<usize, Vec<Range<SimTime>>>,
}

impl TargetRegistrations {
    pub fn on_pod_lost(&mut self, pod: &Pod, loss: PodLoss) {
        if matches!(loss.reason, ReplicaLoss::ZoneCutOff | ReplicaLoss::SubnetDisrupted) {
            self.unreachable_targets.insert(pod.entity());
        }
    }

    /// Records that a pod has started serving. If it is a new target, it is not healthy during `registration`.
    pub fn on_pod_serving(&mut self, pod: &Pod, workload: usize, mut registration: Range<SimTime>, ends_outage: bool) {
        if self.unreachable_targets.remove(&pod.entity()) {
            registration.end = registration.start;
        }
        let periods = self.periods_by_workload.entry(workload).or_default();
        if let Some(latest) = periods.last_mut() {
            latest.end = latest.end.min(if ends_outage { registration.start } else { registration.end });
        }
        periods.extend(ends_outage.then_some(registration));
    }

    /// If a workload has no healthy target at `time`, returns the time at which it gets one.
    pub fn pending_until(&self, workload: usize, time: SimTime) -> Option<SimTime> {
        let mut periods = self.periods_by_workload.get(&workload)?.iter();
        periods.find(|period| period.contains(&time)).map(|period| period.end)
    }
}
