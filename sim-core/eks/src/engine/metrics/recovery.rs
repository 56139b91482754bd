//! Recovery time after a fault, for all workloads together and for each workload.

use crate::engine::metrics::gauge::Gauge;
use crate::measures::{build_metric, duration_metric};
use crate::objects::Objects;
use crate::plan::{Plan, WorkloadKind};
use crate::record::{has_workload_objective, workload_metric_names, workloads_with_own_metrics};
use sim_kernel::{SimDuration, SimTime, SortedMap};
use sim_study::Metric;

/// A kind of wait for pods to become available.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum AvailabilityWait {
    /// The recovery of all workloads after a fault.
    Recovery,
    /// The wait for the replicas that a scale-up added.
    ScaleUp,
    /// The recovery of the workload with this index after a fault.
    WorkloadRecovery(usize),
}

/// The start and optional end time of each fault in a plan.
#[derive(Clone, Debug)]
pub(crate) struct FaultTimes(Vec<(SimTime, Option<SimTime>)>);

impl FaultTimes {
    /// Collects the times of the faults that `plan` and `objects` schedule.
    pub(super) fn from_plan(plan: &Plan, objects: &Objects) -> Self {
        let faults = objects.schedule(plan).into_iter().filter(|step| step.is_fault);
        FaultTimes(faults.map(|step| (step.at, step.lasts.map(|duration| step.at + duration))).collect())
    }

    /// Returns the start of the first fault, if it is not after `now`.
    pub(super) fn first_start(&self, now: SimTime) -> Option<SimTime> {
        self.0.iter().map(|(start, _)| *start).filter(|start| *start <= now).min()
    }

    /// Returns the latest start or end of a fault up to `now`.
    pub(super) fn last_start_or_end(&self, now: SimTime) -> Option<SimTime> {
        let times = self.0.iter().flat_map(|(start, fault_end)| std::iter::once(*start).chain(*fault_end));
        times.filter(|fault_time| *fault_time <= now).max()
    }

    fn have_all_ended(&self, now: SimTime) -> bool {
        !self.0.is_empty() && self.0.iter().all(|(_, fault_end)| fault_end.is_some_and(|fault_end| fault_end <= now))
    }

    /// Returns the start of the first fault that was active at any time between `since` and `now`.
    fn start_of_first_overlapping_fault(&self, since: SimTime, now: SimTime) -> Option<SimTime> {
        let active = self.0.iter().filter(|(_, fault_end)| fault_end.is_none_or(|fault_end| fault_end >= since));
        active.map(|(start, _)| *start).filter(|start| *start <= now).min()
    }
}

/// The missing replicas that a recovery does not wait for. Their workload was whole after the last fault had ended, and
/// has had only voluntary disruptions since, such as the drains of zone rebalancing.
#[derive(Clone, Debug, Default)]
pub(super) struct UnrelatedShortfall {
    missing_by_workload: SortedMap<usize, u64>,
    total: u64,
}

impl UnrelatedShortfall {
    /// Records that a workload's missing replicas go from `before` to `missing`. `is_lost` marks an involuntary loss.
    pub fn update(
        &mut self,
        now: SimTime,
        faults: &FaultTimes,
        workload: usize,
        [before, missing]: [u64; 2],
        is_lost: bool,
    ) {
        let counted = self.missing_by_workload.remove(&workload);
        self.total -= counted.unwrap_or(0);
        if missing > 0 && !is_lost && (counted.is_some() || before == 0 && faults.have_all_ended(now)) {
            self.missing_by_workload.insert(workload, missing);
            self.total += missing;
        }
    }

    pub fn includes(&self, workload: usize) -> bool {
        self.missing_by_workload.contains_key(&workload)
    }

    pub fn total(&self) -> u64 {
        self.total
    }
}

/// Measures the time from a fault until all desired replicas are serving again.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RecoveryTimer {
    /// The start of the current recovery. When the first replica is lost, this is set to the most recent time at which
    /// a fault began or ended.
    started_at: Option<SimTime>,
    /// The longest recovery time.
    longest_duration: Option<SimDuration>,
    /// The start of the longest recovery.
    longest_started_at: Option<SimTime>,
    /// Whether all desired replicas have ever been serving at the same time.
    was_ever_fully_available: bool,
}

impl RecoveryTimer {
    /// Starts a recovery at `fault_time`, unless one is in progress.
    pub(super) fn begin(&mut self, fault_time: Option<SimTime>) {
        self.started_at = self.started_at.or(fault_time);
    }

    /// Records that all desired replicas are serving. Returns whether this completes a recovery.
    pub(super) fn on_all_replicas_serving(&mut self, now: SimTime) -> bool {
        self.was_ever_fully_available = true;
        let since = self.started_at.take();
        let duration = since.map(|since| now.saturating_since(since));
        if duration > self.longest_duration {
            self.longest_duration = duration;
            self.longest_started_at = since;
        }
        since.is_some()
    }

    /// Returns the start time of the longest recovery, if that recovery lasts until `now`. Returns `None` otherwise.
    pub(super) fn longest_started_at(&self, now: SimTime) -> Option<SimTime> {
        let ends_now = |since: &SimTime| self.longest_duration == Some(now.saturating_since(*since));
        self.started_at.or(self.longest_started_at).filter(ends_now)
    }

    /// Finalizes the recovery time at the end of the run. Returns whether a recovery is still in progress.
    /// `unschedulable_since` is the creation time of the oldest unschedulable pod.
    pub(super) fn finish(&mut self, end: SimTime, faults: &FaultTimes, unschedulable_since: Option<SimTime>) -> bool {
        let shortage_since = if self.was_ever_fully_available { unschedulable_since } else { Some(SimTime::ZERO) };
        let fault_start = shortage_since.and_then(|since| faults.start_of_first_overlapping_fault(since, end));
        self.started_at = self.started_at.or(fault_start);
        let is_unfinished = self.started_at.is_some();
        let elapsed = self.started_at.map(|since| end.saturating_since(since));
        // A fault without any effect has a recovery time of zero.
        self.longest_duration =
            self.longest_duration.max(elapsed).or(faults.first_start(end).map(|_| SimDuration::ZERO));
        is_unfinished
    }

    /// Returns the longest recovery time, or `None` if the run has no fault.
    pub(super) fn longest_duration(&self) -> Option<SimDuration> {
        self.longest_duration
    }
}

/// The availability and recovery of one workload.
#[derive(Clone, Debug)]
struct WorkloadRecovery {
    name: String,
    /// Whether the workload ever had desired replicas.
    had_desired_replicas: bool,
    /// Whether an objective in the scenario refers to one of the workload's metrics.
    has_objective: bool,
    availability: Gauge,
    /// A gauge that is 1 while more than half of the desired replicas are serving, and 0 otherwise. `None` if quorum is
    /// not measured for the workload.
    quorum: Option<Gauge>,
    recovery: RecoveryTimer,
}

/// The availability and recovery of each workload. The entry is `None` for a workload that has no metrics of its own.
#[derive(Clone, Debug)]
pub(crate) struct WorkloadRecoveryMetrics(Vec<Option<WorkloadRecovery>>);

impl WorkloadRecoveryMetrics {
    /// Creates empty collectors.
    pub(super) fn new(plan: &Plan) -> Self {
        let mut workloads = vec![None; plan.deployments.len()];
        for (index, name) in workloads_with_own_metrics(plan) {
            let run_duration = plan.duration.max(SimDuration::from_nanos(1));
            let available = Gauge::new(1.0, run_duration, SimTime::ZERO + plan.warm_up);
            let has_objective = has_workload_objective(plan, &name);
            let is_stateful = plan.deployments[index].control.kind == WorkloadKind::StatefulSet;
            let quorum = (has_objective || is_stateful).then(|| available.clone());
            workloads[index] = Some(WorkloadRecovery {
                name,
                had_desired_replicas: false,
                has_objective,
                availability: available,
                quorum,
                recovery: RecoveryTimer::default(),
            });
        }
        WorkloadRecoveryMetrics(workloads)
    }

    /// Updates a workload's serving and desired replicas. If a fault caused the loss of a replica, `fault_time` is the
    /// time at which that fault started or ended.
    pub(super) fn update(
        &mut self,
        now: SimTime,
        index: usize,
        (capped_serving, desired): (u64, u64),
        fault_time: Option<SimTime>,
    ) {
        let Some(workload) = self.0.get_mut(index).and_then(Option::as_mut) else { return };
        workload.had_desired_replicas |= desired > 0;
        workload.availability.set(now, if desired == 0 { 1.0 } else { capped_serving as f64 / desired as f64 });
        if let Some(quorum) = &mut workload.quorum {
            let has_quorum = desired == 0 || 2 * capped_serving > desired;
            quorum.set(now, if has_quorum { 1.0 } else { 0.0 });
        }
        if capped_serving == desired {
            workload.recovery.on_all_replicas_serving(now);
        } else {
            workload.recovery.begin(fault_time);
        }
    }

    /// Returns the start time of a workload's longest recovery. Returns `None` unless that recovery lasts until `now`
    /// and an objective refers to the workload.
    pub(super) fn longest_recovery_start(&self, index: usize, now: SimTime) -> Option<SimTime> {
        self.0.get(index)?.as_ref().filter(|workload| workload.has_objective)?.recovery.longest_started_at(now)
    }

    /// Returns the metrics of a run that ends at `end`, and the names of the recovery metrics that are unfinished.
    pub(super) fn finish_metrics(
        &mut self,
        end: SimTime,
        faults: &FaultTimes,
        unschedulable_since: &[Option<SimTime>],
    ) -> (Vec<Metric>, Vec<String>) {
        let (mut metrics, mut unfinished) = (Vec::new(), Vec::new());
        for (workload, unschedulable_since) in self.0.iter_mut().zip(unschedulable_since) {
            let Some(workload) = workload else { continue };
            let [availability, recovery, serving, quorum] = workload_metric_names(&workload.name);
            if workload.had_desired_replicas && workload.recovery.finish(end, faults, *unschedulable_since) {
                unfinished.push(recovery.clone());
            }
            let share = workload.had_desired_replicas.then(|| workload.availability.compute_average(end));
            metrics.push(build_metric(availability, share));
            metrics.push(duration_metric(recovery, workload.recovery.longest_duration()));
            if let Some(gauge) = &mut workload.quorum {
                metrics.push(build_metric(
                    serving,
                    workload.had_desired_replicas.then(|| workload.availability.compute_min(end)),
                ));
                metrics.push(build_metric(quorum, workload.had_desired_replicas.then(|| gauge.compute_average(end))));
            }
        }
        (metrics, unfinished)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(minute: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_mins(minute)
    }

    #[test]
    fn pods_unschedulable_during_a_fault_leave_recovery_unfinished() {
        let faults = FaultTimes(vec![(at(3), Some(at(480)))]);
        let mut unaffected = RecoveryTimer::default();
        unaffected.on_all_replicas_serving(at(0));
        let mut short_of_pods = unaffected;
        assert!(!unaffected.finish(at(480), &faults, None));
        assert_eq!(unaffected.longest_duration(), Some(SimDuration::ZERO), "no workload was affected");
        assert!(short_of_pods.finish(at(480), &faults, Some(at(5))), "the added pods are unschedulable");
        assert_eq!(short_of_pods.longest_duration(), Some(SimDuration::from_mins(477)));
    }

    #[test]
    fn drain_is_unrelated_only_after_the_faults_and_only_for_a_workload_that_was_whole() {
        let (faults, mut unrelated) = (FaultTimes(vec![(at(3), Some(at(10)))]), UnrelatedShortfall::default());
        unrelated.update(at(5), &faults, 0, [0, 1], false);
        unrelated.update(at(11), &faults, 0, [1, 2], false);
        assert_eq!(unrelated.total(), 0);
        unrelated.update(at(11), &faults, 1, [0, 1], false);
        unrelated.update(at(12), &faults, 1, [1, 2], false);
        assert_eq!(unrelated.total(), 2);
        unrelated.update(at(13), &faults, 1, [2, 3], true);
        assert_eq!(unrelated.total(), 0);
    }

    #[test]
    fn shortage_after_a_fault_has_ended_is_not_attributed_to_it() {
        let faults = FaultTimes(vec![(at(3), Some(at(10)))]);
        let mut recovery = RecoveryTimer::default();
        recovery.on_all_replicas_serving(at(0));
        recovery.begin(faults.last_start_or_end(at(4)));
        assert!(recovery.on_all_replicas_serving(at(9)));
        assert!(!recovery.finish(at(60), &faults, Some(at(50))));
        assert_eq!(recovery.longest_duration(), Some(SimDuration::from_mins(6)));
    }
}
