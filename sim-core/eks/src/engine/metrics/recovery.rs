//! How long services took to be whole again after a fault, all of them and each by itself.

use crate::engine::metrics::gauge::Gauge;
use crate::measures::{measure, time};
use crate::objects::Objects;
use crate::plan::{Plan, WorkloadKind};
use crate::record::{has_objective, told_workloads, workload_measures_of};
use sim_kernel::{SimDuration, SimTime};
use sim_study::Measure;

/// A wait for pods to serve.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Wait {
    /// For the pods of all workloads, after a fault.
    Recovery,
    /// For added replicas.
    Growth,
    /// For the pods of one workload, by its index, after a fault.
    RecoveryOf(usize),
}

/// When the faults of a plan begin, and when they end if they do.
#[derive(Clone, Debug)]
pub(crate) struct Faults(Vec<(SimTime, Option<SimTime>)>);

impl Faults {
    /// Those of a plan and its objects.
    pub fn of(plan: &Plan, objects: &Objects) -> Self {
        let faults = objects.schedule(plan).into_iter().filter(|step| step.is_fault);
        Faults(faults.map(|step| (step.at, step.lasts.map(|lasts| step.at + lasts))).collect())
    }

    /// When the first one began, if one has by `now`.
    pub fn first(&self, now: SimTime) -> Option<SimTime> {
        self.0.iter().map(|(begins, _)| *begins).filter(|begins| *begins <= now).min()
    }

    /// The latest beginning or end of one up to now.
    pub fn last_turn(&self, now: SimTime) -> Option<SimTime> {
        let turns = self.0.iter().flat_map(|(begins, ends)| std::iter::once(*begins).chain(*ends));
        turns.filter(|turn| *turn <= now).max()
    }

    /// The beginning of the first one that has begun by `now` and was not over at `since`.
    fn first_after(&self, since: SimTime, now: SimTime) -> Option<SimTime> {
        let lasted = self.0.iter().filter(|(_, ends)| ends.is_none_or(|ends| ends >= since));
        lasted.map(|(begins, _)| *begins).filter(|begins| *begins <= now).min()
    }
}

/// The time from a disturbance until all wanted pods served again.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Recovery {
    /// The turn that cost the first of the serving pods that are missed.
    disturbed_by: Option<SimTime>,
    /// The longest such time.
    took: Option<SimDuration>,
    /// When it began.
    longest_since: Option<SimTime>,
    /// Whether all wanted pods have served at some moment.
    was_whole: bool,
}

impl Recovery {
    /// A serving pod is missed, which the latest turn cost.
    pub fn is_disturbed(&mut self, turn: Option<SimTime>) {
        self.disturbed_by = self.disturbed_by.or(turn);
    }

    /// All wanted pods serve. Whether they do again, after a disturbance.
    pub fn is_whole(&mut self, now: SimTime) -> bool {
        self.was_whole = true;
        let since = self.disturbed_by.take();
        let took = since.map(|since| now.saturating_since(since));
        if took > self.took {
            (self.took, self.longest_since) = (took, since);
        }
        since.is_some()
    }

    /// When the longest time began, if it ends now or is not over.
    pub fn longest_since(&self, now: SimTime) -> Option<SimTime> {
        let ends_now = |since: &SimTime| self.took == Some(now.saturating_since(*since));
        self.disturbed_by.or(self.longest_since).filter(ends_now)
    }

    /// The run is over. A pod has waited for room since `no_room_since`, if one still does. Whether a fault that the run had
    /// is not recovered from.
    pub fn ends(&mut self, end: SimTime, faults: &Faults, no_room_since: Option<SimTime>) -> bool {
        let lacks_since = if self.was_whole { no_room_since } else { Some(SimTime::ZERO) };
        let blamed = lacks_since.and_then(|since| faults.first_after(since, end));
        self.disturbed_by = self.disturbed_by.or(blamed);
        let is_unfinished = self.disturbed_by.is_some();
        let lasted = self.disturbed_by.map(|since| end.saturating_since(since));
        // A fault that nobody noticed took no time to recover from.
        self.took = self.took.max(lasted).or(faults.first(end).map(|_| SimDuration::ZERO));
        is_unfinished
    }

    /// The longest time; `None` without a fault.
    pub fn took(&self) -> Option<SimDuration> {
        self.took
    }
}

/// What happened to one workload.
#[derive(Clone, Debug)]
struct Own {
    name: String,
    /// Whether it ever wanted a pod.
    is_wanted: bool,
    /// Whether an objective names it.
    has_objective: bool,
    available: Gauge,
    /// 1 while more than half of its wanted pods serve; `None` where that is not measured.
    quorum: Option<Gauge>,
    recovery: Recovery,
}

/// What happened to each Deployment and StatefulSet by itself, as far as that is told.
#[derive(Clone, Debug)]
pub(crate) struct OwnProbes(Vec<Option<Own>>);

impl OwnProbes {
    /// Probes that have seen nothing.
    pub fn new(plan: &Plan) -> Self {
        let mut probes = vec![None; plan.deployments.len()];
        for (index, name) in told_workloads(plan) {
            let whole = plan.duration.max(SimDuration::from_nanos(1));
            let available = Gauge::new(1.0, whole, SimTime::ZERO + plan.warm_up);
            let has_objective = has_objective(plan, &name);
            let is_stateful = plan.deployments[index].control.kind == WorkloadKind::StatefulSet;
            let (quorum, recovery) = ((has_objective || is_stateful).then(|| available.clone()), Recovery::default());
            probes[index] = Some(Own { name, is_wanted: false, has_objective, available, quorum, recovery });
        }
        OwnProbes(probes)
    }

    /// So many of the wanted pods of a workload serve. `lost_by` is the turn that cost one of them, if one did.
    pub fn serve(&mut self, now: SimTime, index: usize, (met, wanted): (u64, u64), lost_by: Option<SimTime>) {
        let Some(own) = self.0.get_mut(index).and_then(Option::as_mut) else { return };
        own.is_wanted |= wanted > 0;
        own.available.set(now, if wanted == 0 { 1.0 } else { met as f64 / wanted as f64 });
        if let Some(quorum) = &mut own.quorum {
            quorum.set(now, f64::from(u8::from(wanted == 0 || 2 * met > wanted)));
        }
        if met == wanted {
            own.recovery.is_whole(now);
        } else {
            own.recovery.is_disturbed(lost_by);
        }
    }

    /// As [`Recovery::longest_since`], of a workload that an objective names.
    pub fn longest_since(&self, index: usize, now: SimTime) -> Option<SimTime> {
        self.0.get(index)?.as_ref().filter(|own| own.has_objective)?.recovery.longest_since(now)
    }

    /// The results of a run that ends at `end`, and the names of those whose wait was not over.
    pub fn measures(
        &mut self,
        end: SimTime,
        faults: &Faults,
        no_room_since: &[Option<SimTime>],
    ) -> (Vec<Measure>, Vec<String>) {
        let (mut measures, mut unfinished) = (Vec::new(), Vec::new());
        for (own, no_room_since) in self.0.iter_mut().zip(no_room_since) {
            let Some(own) = own else { continue };
            let [availability, recovery, serving, quorum] = workload_measures_of(&own.name);
            if own.is_wanted && own.recovery.ends(end, faults, *no_room_since) {
                unfinished.push(recovery.clone());
            }
            let share = own.is_wanted.then(|| own.available.average(end));
            measures.push(measure(availability, share));
            measures.push(time(recovery, own.recovery.took()));
            if let Some(gauge) = &mut own.quorum {
                measures.push(measure(serving, own.is_wanted.then(|| own.available.least(end))));
                measures.push(measure(quorum, own.is_wanted.then(|| gauge.average(end))));
            }
        }
        (measures, unfinished)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(minute: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_mins(minute)
    }

    #[test]
    fn pods_that_never_find_room_while_a_fault_lasts_have_not_recovered() {
        let faults = Faults(vec![(at(3), Some(at(480)))]);
        let mut whole = Recovery::default();
        whole.is_whole(at(0));
        let mut lacking = whole;
        assert!(!whole.ends(at(480), &faults, None));
        assert_eq!(whole.took(), Some(SimDuration::ZERO), "nobody noticed");
        assert!(lacking.ends(at(480), &faults, Some(at(5))), "pods were added, and found no room");
        assert_eq!(lacking.took(), Some(SimDuration::from_mins(477)));
    }

    #[test]
    fn what_is_missed_after_a_fault_was_over_is_not_its_doing() {
        let faults = Faults(vec![(at(3), Some(at(10)))]);
        let mut recovery = Recovery::default();
        recovery.is_whole(at(0));
        recovery.is_disturbed(faults.last_turn(at(4)));
        assert!(recovery.is_whole(at(9)));
        assert!(!recovery.ends(at(60), &faults, Some(at(50))));
        assert_eq!(recovery.took(), Some(SimDuration::from_mins(6)));
    }
}
