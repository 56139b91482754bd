//! The time to restore replicas, excluding those that must wait for a failed zone to recover.
//!
//! A pod with a zonal volume cannot move to another zone. If its service works without that pod, the pod's wait counts
//! as reduced redundancy instead of recovery time, because nothing in the cluster has failed to recover. Once the zone
//! is restored, the remaining wait counts as recovery time.

use super::Workloads;
use crate::engine::metrics::recovery::{FaultTimes, RecoveryTimer, UnrelatedShortfall};
use crate::ids::{PodId, WorkloadId};
use crate::model::Model;
use crate::plan::ZoneId;
use crate::record::ReducedRedundancy;
use sim_kernel::{SimDuration, SimTime};
use std::collections::BTreeMap;

/// The replicas of a workload that wait for a volume in a failed zone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct WaitingReplicas {
    count: u32,
    desired: u32,
    zone: ZoneId,
}

/// The current, largest and total wait of one workload's replicas for volumes in failed zones.
#[derive(Clone, Copy, Debug)]
struct Waits {
    current: Option<(SimTime, WaitingReplicas)>,
    largest: WaitingReplicas,
    total: SimDuration,
}

/// The collector of the `service.recovery` metric.
#[derive(Clone, Debug, Default)]
pub(super) struct ReplicaRecovery {
    timer: RecoveryTimer,
    /// For each workload, the number of desired replicas that are neither serving nor waiting for a failed zone.
    missing: Vec<u32>,
    total_missing: u64,
    unrelated: UnrelatedShortfall,
    waits: BTreeMap<usize, Waits>,
    /// The time from which each workload has had missing replicas.
    missing_since: Vec<SimTime>,
    /// The longest time for which a workload has had missing replicas in the current recovery, and that workload.
    longest_missing: (SimDuration, usize),
    /// The workload that is responsible for the longest recovery.
    slowest: Option<usize>,
}

/// The value of the `service.recovery` metric, and the periods of reduced redundancy that the metric excludes.
pub(super) struct RecoveryResults {
    pub duration: Option<SimDuration>,
    pub is_unfinished: bool,
    pub slowest: Option<String>,
    pub reduced_redundancy: Vec<ReducedRedundancy>,
}

impl ReplicaRecovery {
    pub fn new(workloads: Workloads<'_>) -> ReplicaRecovery {
        let missing: Vec<u32> =
            workloads.deployments.iter().map(|it| it.desired_replicas().saturating_sub(it.serving)).collect();
        let total_missing = missing.iter().copied().map(u64::from).sum();
        let missing_since = vec![SimTime::ZERO; missing.len()];
        let mut recovery = ReplicaRecovery { missing, missing_since, total_missing, ..ReplicaRecovery::default() };
        if total_missing == 0 {
            recovery.timer.on_all_replicas_serving(SimTime::ZERO);
        }
        recovery
    }

    /// Updates a workload's missing replicas. `is_lost` means that it has just lost a replica involuntarily.
    pub fn update(
        &mut self,
        now: SimTime,
        workload: usize,
        workloads: Workloads<'_>,
        waiting: Option<WaitingReplicas>,
        is_lost: bool,
    ) {
        let Some(deployment) = workloads.deployments.get(workload) else { return };
        let waiting_before = self.replace_waiting(now, workload, waiting);
        let waiting_now = waiting.map_or(0, |it| it.count);
        let missing = deployment.desired_replicas().saturating_sub(deployment.serving + waiting_now);
        let before = std::mem::replace(&mut self.missing[workload], missing);
        self.total_missing = self.total_missing + u64::from(missing) - u64::from(before);
        match (before, missing) {
            (0, _) => self.missing_since[workload] = now,
            (_, 0) => self.longest_missing = self.longest_missing.max((now - self.missing_since[workload], workload)),
            _ => {}
        }
        // Replicas that no longer wait for their zone count as lost from now on.
        let starts_recovery = missing > before && (is_lost || waiting_now < waiting_before);
        self.unrelated.update(now, workloads.fault_times, workload, [before, missing].map(u64::from), starts_recovery);
        if starts_recovery {
            self.timer.begin(workloads.fault_times.last_start_or_end(now));
        }
        let longest = self.timer.longest_duration().unwrap_or(SimDuration::ZERO);
        let is_complete = self.total_missing == self.unrelated.total() && self.timer.on_all_replicas_serving(now);
        if is_complete && self.timer.longest_duration() > Some(longest) {
            // A replica that waited for a failed zone can be the last to serve, although little of its wait counts as
            // recovery time. In that case, report the workload that had missing replicas for the longest time.
            self.slowest = Some(if self.waits.contains_key(&workload) { self.longest_missing.1 } else { workload });
        }
        if self.total_missing == self.unrelated.total() {
            self.longest_missing = (SimDuration::ZERO, 0);
        }
    }

    /// Stores a workload's replicas that are waiting for a failed zone, and returns the previous number of such
    /// replicas.
    fn replace_waiting(&mut self, now: SimTime, workload: usize, waiting: Option<WaitingReplicas>) -> u32 {
        if let Some(largest) = waiting {
            self.waits.entry(workload).or_insert(Waits { current: None, largest, total: SimDuration::ZERO });
        }
        let Some(waits) = self.waits.get_mut(&workload) else { return 0 };
        waits.largest = waiting.filter(|it| it.count > waits.largest.count).unwrap_or(waits.largest);
        let Some((since, before)) = std::mem::replace(&mut waits.current, waiting.map(|it| (now, it))) else {
            return 0;
        };
        waits.total += now - since;
        before.count
    }

    /// Returns the results of a run that ends at `end`. `unschedulable` has the creation time of each workload's oldest
    /// unschedulable pod.
    pub fn results(
        &self,
        model: &Model,
        end: SimTime,
        faults: &FaultTimes,
        unschedulable: &[Option<SimTime>],
    ) -> RecoveryResults {
        let incomplete = || (0..self.missing.len()).filter(|workload| self.missing[*workload] > 0);
        let oldest = incomplete().filter_map(|workload| *unschedulable.get(workload)?).min();
        let mut timer = self.timer;
        let is_unfinished = timer.finish(end, faults, oldest);
        let is_longest_ongoing = is_unfinished && timer.longest_duration() > self.timer.longest_duration();
        let slowest = if is_longest_ongoing {
            incomplete().min_by_key(|workload| self.missing_since[*workload])
        } else {
            self.slowest
        };
        let to_record = |(workload, waits): (&usize, &Waits)| ReducedRedundancy {
            workload: model.workload_full_name(*workload),
            waiting: waits.largest.count,
            replicas: waits.largest.desired,
            zone: model.zone_name(waits.largest.zone),
            duration: waits.total + waits.current.map_or(SimDuration::ZERO, |(since, _)| end - since),
            is_unfinished: waits.current.is_some(),
        };
        RecoveryResults {
            duration: timer.longest_duration(),
            is_unfinished,
            slowest: slowest.map(|workload| model.workload_full_name(workload)),
            reduced_redundancy: self.waits.iter().map(to_record).filter(|it| it.duration > SimDuration::ZERO).collect(),
        }
    }
}

impl WaitingReplicas {
    /// Counts a workload's replicas that have their volume in a failed zone. For an `OrderedReady` StatefulSet, also
    /// counts the later replicas, which are created only after such a replica is Ready.
    pub fn of(workload: usize, workloads: Workloads<'_>) -> Option<WaitingReplicas> {
        if workloads.failed_zones.is_empty() {
            return None;
        }
        let deployment = workloads.deployments.get(workload)?;
        let desired = deployment.desired_replicas();
        let failed_zone = |ordinal: Option<u32>| {
            let zone = workloads.volumes.known_zone_for_new_pod(WorkloadId(workload as u32), ordinal);
            zone.filter(|zone| workloads.failed_zones.contains(*zone))
        };
        let Some(set) = workloads.stateful_set(workload) else {
            let count = Some(desired.saturating_sub(deployment.serving)).filter(|count| *count > 0)?;
            return Some(WaitingReplicas { count, desired, zone: failed_zone(None)? });
        };
        let needs_new_pod = |pod: PodId| {
            let pod = &workloads.pods[pod.index()];
            !pod.is_active() || pod.node.is_some_and(|node| !workloads.nodes[node.index()].is_running())
        };
        let (mut count, mut zone) = (0, None);
        for ordinal in (0..desired).filter(|ordinal| !set.pod_at(*ordinal).is_some_and(|pod| workloads.is_serving(pod)))
        {
            let is_behind = zone.is_some() && set.is_ordered_ready() && set.pod_at(ordinal).is_none_or(needs_new_pod);
            let own_zone = failed_zone(Some(ordinal));
            count += u32::from(own_zone.is_some() || is_behind);
            zone = zone.or(own_zone);
        }
        Some(WaitingReplicas { count, desired, zone: zone? })
    }
}
