//! The scheduling queue, as in `pkg/scheduler/backend/queue/scheduling_queue.go`: active pods by priority and time,
//! unschedulable pods that wait for a relevant cluster event, pods in backoff, and gated pods.
//!
//! One pod is scheduled at a time, and [`Placement`](crate::engine::scheduler::framework::Placement) chooses its node.
//! Since Kubernetes 1.33 an idle scheduler pops pods from the backoff queue, unless their binding failed
//! (`SchedulerPopFromBackoffQ`).

use crate::ids::PodId;
use crate::record::Balance;
use sim_kernel::{SimDuration, SimTime};
use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap, VecDeque};

/// A bound that keeps the factor of the exponential backoff from overflowing.
const MAX_BACKOFF_DOUBLINGS: u32 = 20;

/// A set of reasons why a pod is unschedulable, or of the cluster events that can resolve them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct UnschedulableReasons(pub u8);

impl UnschedulableReasons {
    /// The nodes have insufficient resources. The removal of a pod from a node can resolve this.
    pub(crate) const ROOM: UnschedulableReasons = UnschedulableReasons(1);
    /// No node is eligible. A node that becomes schedulable can resolve this.
    pub(crate) const NODE: UnschedulableReasons = UnschedulableReasons(2);
    /// Pod affinity or topology spread is not satisfied. Adding or removing other pods can resolve this.
    pub(crate) const PODS: UnschedulableReasons = UnschedulableReasons(4);
    /// The number of possible combinations of the three reasons.
    const COMBINATIONS: usize = 8;

    /// Returns the union of two sets of reasons.
    pub(crate) const fn and(self, other: UnschedulableReasons) -> UnschedulableReasons {
        UnschedulableReasons(self.0 | other.0)
    }

    /// Returns whether two sets have a reason in common.
    pub(crate) const fn intersects(self, other: UnschedulableReasons) -> bool {
        self.0 & other.0 != 0
    }
}

/// A pod in one of the scheduler's queues.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct QueuedPod {
    /// The pod's priority, reversed so that pods of higher priority sort first.
    pub priority: Reverse<i32>,
    /// The time at which the pod entered its current queue.
    pub since: SimTime,
    /// The ID of the queued pod.
    pub pod: PodId,
    /// The number of failed scheduling attempts.
    pub tries: u32,
}

/// The backoff and flush periods of the scheduling queue.
#[derive(Clone, Copy, Debug)]
pub struct QueueTiming {
    /// The initial backoff of an unschedulable pod, which doubles with each attempt.
    pub backoff_base: SimDuration,
    /// The maximum backoff.
    pub backoff_max: SimDuration,
    /// The period at which pods whose backoff has ended become active.
    pub backoff_flush: SimDuration,
    /// The time after which an unschedulable pod is retried without a cluster event.
    pub unschedulable_max: SimDuration,
    /// The period at which the queue looks for pods that have been unschedulable for `unschedulable_max`.
    pub unschedulable_flush: SimDuration,
}

/// The scheduler's queues.
#[derive(Clone, Debug)]
pub struct SchedulerQueue {
    timing: QueueTiming,
    /// The time from which the flush periods are counted.
    flush_origin: SimTime,
    active: BinaryHeap<Reverse<QueuedPod>>,
    in_flight: Option<QueuedPod>,
    /// The cluster events that occurred during the current scheduling cycle.
    in_flight_events: UnschedulableReasons,
    backoff: BinaryHeap<Reverse<(SimTime, QueuedPod)>>,
    /// The pods in backoff after a failed binding. An idle scheduler pops pods early from `backoff`, but never from
    /// this queue.
    binding_backoff: BinaryHeap<Reverse<(SimTime, QueuedPod)>>,
    /// Whether an idle scheduler pops pods from the backoff queue.
    pops_from_backoff: bool,
    /// The unschedulable pods, with one queue for each set of reasons. Each pod is stored with the end time of its
    /// backoff.
    unschedulable: Vec<VecDeque<(SimTime, QueuedPod)>>,
    gated: BTreeSet<PodId>,
    flush_timer: Option<SimTime>,
    counters: QueueCounters,
}

/// Counts of the pods that entered each queue, left it, or were dropped when the leader changed. The counts are used to
/// check that no pod is lost.
#[derive(Clone, Copy, Debug, Default)]
struct QueueCounters {
    activated: u64,
    popped: u64,
    active_dropped: u64,
    became_unschedulable: u64,
    retried: u64,
    unschedulable_dropped: u64,
    busy_time: SimDuration,
}

impl SchedulerQueue {
    /// Creates empty queues. Periodic flushes happen at whole multiples of their period after `flush_origin`.
    pub fn new(timing: QueueTiming, flush_origin: SimTime) -> Self {
        SchedulerQueue {
            timing,
            flush_origin,
            active: BinaryHeap::new(),
            in_flight: None,
            in_flight_events: UnschedulableReasons::default(),
            backoff: BinaryHeap::new(),
            binding_backoff: BinaryHeap::new(),
            pops_from_backoff: false,
            unschedulable: vec![VecDeque::new(); UnschedulableReasons::COMBINATIONS],
            gated: BTreeSet::new(),
            flush_timer: None,
            counters: QueueCounters::default(),
        }
    }

    /// Empties the queues for a new leader. The caller adds all unscheduled pods again. `pops_backoff` sets whether an
    /// idle scheduler pops pods from the backoff queue.
    pub fn reset_for_new_leader(&mut self, flush_origin: SimTime, pops_backoff: bool) {
        let mut counters = self.counters;
        counters.active_dropped += self.active_count() as u64;
        counters.unschedulable_dropped += self.unschedulable_or_backoff_count() as u64;
        *self = SchedulerQueue {
            counters,
            pops_from_backoff: pops_backoff,
            ..SchedulerQueue::new(self.timing, flush_origin)
        };
    }

    /// Adds an unscheduled pod to the active queue.
    pub fn push(&mut self, now: SimTime, pod: PodId, priority: i32) {
        self.activate(QueuedPod { priority: Reverse(priority), since: now, pod, tries: 0 });
    }

    /// Adds the duration of the current cycle to the busy time.
    pub fn add_busy_time(&mut self, time: SimDuration) {
        self.counters.busy_time += time;
    }

    /// Returns the total duration of all cycles, including the current one.
    pub fn busy_time(&self) -> SimDuration {
        self.counters.busy_time
    }

    /// Pops the next pod for a scheduling cycle, unless one is in progress.
    pub fn pop(&mut self, now: SimTime) -> Option<QueuedPod> {
        if self.in_flight.is_some() {
            return None;
        }
        if self.pops_from_backoff
            && self.active.is_empty()
            && let Some(Reverse((_, queued_pod))) = self.backoff.pop()
        {
            self.retry(now, queued_pod);
        }
        let Reverse(next) = self.active.pop()?;
        self.in_flight = Some(next);
        self.in_flight_events = UnschedulableReasons::default();
        Some(next)
    }

    /// Ends the current cycle and returns its pod.
    pub fn finish_cycle(&mut self) -> Option<QueuedPod> {
        let pod = self.in_flight.take()?;
        self.counters.popped += 1;
        Some(pod)
    }

    /// Requeues a pod that is unschedulable for `reasons`. Returns the time at which the caller must schedule a flush,
    /// if a new timer is needed.
    pub fn add_unschedulable(
        &mut self,
        now: SimTime,
        pod: QueuedPod,
        reasons: UnschedulableReasons,
    ) -> Option<SimTime> {
        self.counters.became_unschedulable += 1;
        let unschedulable_pod = QueuedPod { since: now, tries: pod.tries + 1, ..pod };
        let until = now + self.backoff_duration(pod.tries);
        if self.in_flight_events.intersects(reasons) {
            self.backoff.push(Reverse((until, unschedulable_pod)));
        } else {
            self.unschedulable[usize::from(reasons.0)].push_back((until, unschedulable_pod));
        }
        self.set_flush_timer()
    }

    /// Puts a pod whose binding failed into backoff. Returns the time at which the caller must schedule a flush, if a
    /// new timer is needed.
    pub fn back_off(&mut self, now: SimTime, pod: PodId, priority: i32) -> Option<SimTime> {
        self.counters.became_unschedulable += 1;
        let queued_pod = QueuedPod { priority: Reverse(priority), since: now, pod, tries: 1 };
        self.binding_backoff.push(Reverse((now + self.backoff_duration(0), queued_pod)));
        self.set_flush_timer()
    }

    /// Requeues the unschedulable pods that a cluster event may help (`MoveAllToActiveOrBackoffQueue`). Returns the
    /// time at which the caller must schedule a flush, if a new timer is needed.
    pub fn move_all_to_active_or_backoff(&mut self, now: SimTime, event: UnschedulableReasons) -> Option<SimTime> {
        self.in_flight_events = self.in_flight_events.and(event);
        for set in 0..UnschedulableReasons::COMBINATIONS {
            if UnschedulableReasons(set as u8).intersects(event) {
                while let Some((until, queued_pod)) = self.unschedulable[set].pop_front() {
                    self.requeue(now, until, queued_pod);
                }
            }
        }
        self.set_flush_timer()
    }

    /// Flushes the queues if the flush timer is set for `now`. A flush requeues the pods whose backoff has ended and
    /// the pods that have been unschedulable for too long. Returns the time at which the caller must schedule the next
    /// flush, if a new timer is needed.
    pub fn flush_if_due(&mut self, now: SimTime) -> Option<SimTime> {
        if self.flush_timer != Some(now) {
            return None;
        }
        self.flush_timer = None;
        let is_due = |queue: &BinaryHeap<Reverse<(SimTime, QueuedPod)>>| {
            queue.peek().is_some_and(|Reverse((until, _))| *until <= now)
        };
        while is_due(&self.backoff) || is_due(&self.binding_backoff) {
            let queue = if is_due(&self.backoff) { &mut self.backoff } else { &mut self.binding_backoff };
            let Some(Reverse((_, queued_pod))) = queue.pop() else { break };
            self.retry(now, queued_pod);
        }
        for set in 0..UnschedulableReasons::COMBINATIONS {
            let max_wait = self.timing.unschedulable_max;
            while self.unschedulable[set].front().is_some_and(|(_, queued_pod)| now >= queued_pod.since + max_wait) {
                let Some((until, queued_pod)) = self.unschedulable[set].pop_front() else { break };
                self.requeue(now, until, queued_pod);
            }
        }
        self.set_flush_timer()
    }

    /// Adds a pod to the gated pods, or removes it if `is_gated` is false.
    pub fn gate(&mut self, pod: PodId, is_gated: bool) {
        match is_gated {
            true => self.gated.insert(pod),
            false => self.gated.remove(&pod),
        };
    }

    /// Returns the number of pods that are unschedulable or in backoff.
    pub fn unschedulable_or_backoff_count(&self) -> usize {
        self.backoff.len() + self.binding_backoff.len() + self.unschedulable.iter().map(VecDeque::len).sum::<usize>()
    }

    /// Returns two sets of counts, which are used to check that no pod is lost. The first counts the pods that entered,
    /// left and remain in the active queue. The second does the same for the unschedulable and backoff queues together.
    pub fn balances(&self) -> [Balance; 2] {
        let balance = |station: &str, arrived, left, lost, inside: usize| {
            let (station, refused, inside) = (station.to_owned(), 0, inside as u64);
            Balance { station, arrived, left, refused, lost, inside }
        };
        let QueueCounters { activated, popped, active_dropped, .. } = self.counters;
        let QueueCounters { became_unschedulable, retried, unschedulable_dropped, .. } = self.counters;
        let waiting = self.unschedulable_or_backoff_count();
        [
            balance("scheduler's queue", activated, popped, active_dropped, self.active_count()),
            balance("unschedulable pods", became_unschedulable, retried, unschedulable_dropped, waiting),
        ]
    }

    fn active_count(&self) -> usize {
        self.active.len() + usize::from(self.in_flight.is_some())
    }

    fn activate(&mut self, queued_pod: QueuedPod) {
        self.counters.activated += 1;
        self.active.push(Reverse(queued_pod));
    }

    fn retry(&mut self, now: SimTime, queued_pod: QueuedPod) {
        self.counters.retried += 1;
        self.activate(QueuedPod { since: now, ..queued_pod });
    }

    /// Moves an unschedulable pod to the backoff queue, or to the active queue if its backoff has ended.
    fn requeue(&mut self, now: SimTime, until: SimTime, queued_pod: QueuedPod) {
        match until <= now {
            true => self.retry(now, queued_pod),
            false => self.backoff.push(Reverse((until, queued_pod))),
        }
    }

    /// Returns the backoff of a pod after `attempts` earlier failures (`calculateBackoffDuration`).
    fn backoff_duration(&self, attempts: u32) -> SimDuration {
        (self.timing.backoff_base * (1 << attempts.min(MAX_BACKOFF_DOUBLINGS))).min(self.timing.backoff_max)
    }

    /// Returns the time of the first periodic flush at or after `at`.
    fn next_flush(&self, at: SimTime, period: SimDuration) -> SimTime {
        let periods = at.saturating_since(self.flush_origin).as_nanos().div_ceil(period.as_nanos().max(1));
        self.flush_origin + period * periods
    }

    /// Sets the timer to the first flush that will requeue a pod. Returns its time, unless the timer fires by then
    /// anyway.
    fn set_flush_timer(&mut self) -> Option<SimTime> {
        let timing = self.timing;
        let backoff_ends = [&self.backoff, &self.binding_backoff]
            .into_iter()
            .filter_map(BinaryHeap::peek)
            .map(|Reverse((until, _))| *until);
        let backoff_flush = backoff_ends.min().map(|until| self.next_flush(until, timing.backoff_flush));
        let oldest =
            self.unschedulable.iter().filter_map(VecDeque::front).map(|(_, queued_pod)| queued_pod.since).min();
        let unschedulable_flush =
            oldest.map(|since| self.next_flush(since + timing.unschedulable_max, timing.unschedulable_flush));
        let next = backoff_flush.into_iter().chain(unschedulable_flush).min()?;
        if self.flush_timer.is_some_and(|set| set <= next) {
            return None;
        }
        self.flush_timer = Some(next);
        self.flush_timer
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(millis: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_millis(millis)
    }

    fn default_queue() -> SchedulerQueue {
        let seconds = SimDuration::from_secs;
        let timing = QueueTiming {
            backoff_base: seconds(1),
            backoff_max: seconds(10),
            backoff_flush: seconds(1),
            unschedulable_max: seconds(300),
            unschedulable_flush: seconds(30),
        };
        SchedulerQueue::new(timing, SimTime::ZERO)
    }

    fn pop_and_finish(queue: &mut SchedulerQueue) -> Option<QueuedPod> {
        queue.pop(at(0))?;
        queue.finish_cycle()
    }

    #[test]
    fn idle_scheduler_pops_from_backoff_unless_the_binding_failed() {
        let mut queue = default_queue();
        queue.reset_for_new_leader(at(0), true);
        queue.push(at(0), PodId(0), 0);
        let pod = pop_and_finish(&mut queue).expect("the pod is popped");
        queue.add_unschedulable(at(1), pod, UnschedulableReasons::ROOM);
        assert!(queue.pop(at(2)).is_none(), "nothing has changed");
        queue.back_off(at(2), PodId(1), 0);
        queue.push(at(3), PodId(2), 0);
        queue.move_all_to_active_or_backoff(at(3), UnschedulableReasons::ROOM);
        let order: Vec<_> =
            std::iter::from_fn(|| pop_and_finish(&mut queue)).map(|queued_pod| queued_pod.pod.0).collect();
        assert_eq!(order, [2, 0], "active pods come first");
        assert!(queue.balances().iter().all(Balance::holds));
    }

    #[test]
    fn pods_are_popped_by_priority_and_then_by_age() {
        let mut queue = default_queue();
        for (pod, priority, queued_at) in [(0, 0, 10), (1, 0, 5), (2, 1_000, 20)] {
            queue.push(at(queued_at), PodId(pod), priority);
        }
        let order: Vec<_> =
            std::iter::from_fn(|| pop_and_finish(&mut queue)).map(|queued_pod| queued_pod.pod.0).collect();
        assert_eq!(order, [2, 1, 0]);
    }

    #[test]
    fn backoff_doubles_up_to_its_limit() {
        let mut queue = default_queue();
        queue.push(at(0), PodId(0), 0);
        let mut now = at(0);
        for seconds in [1, 2, 4, 8, 10, 10] {
            let pod = pop_and_finish(&mut queue).expect("the pod is popped");
            queue.add_unschedulable(now, pod, UnschedulableReasons::ROOM);
            let due = now + SimDuration::from_secs(seconds);
            assert_eq!(
                queue.move_all_to_active_or_backoff(now, UnschedulableReasons::NODE),
                None,
                "a node event does not resolve insufficient resources"
            );
            assert_eq!(queue.move_all_to_active_or_backoff(now, UnschedulableReasons::ROOM), Some(due));
            assert!(queue.pop(at(0)).is_none());
            queue.flush_if_due(due);
            now = due;
        }
    }

    #[test]
    fn event_during_a_cycle_requeues_the_pod() {
        let mut queue = default_queue();
        queue.push(at(0), PodId(0), 0);
        let pod = queue.pop(at(0)).expect("the pod is popped");
        queue.move_all_to_active_or_backoff(at(1), UnschedulableReasons::ROOM);
        queue.finish_cycle();
        assert_eq!(
            queue.add_unschedulable(at(2), pod, UnschedulableReasons::ROOM),
            Some(at(2_000)),
            "the first flush after its backoff"
        );
    }

    #[test]
    fn unschedulable_pod_is_retried_after_five_minutes_without_events() {
        let mut queue = default_queue();
        queue.push(at(0), PodId(0), 0);
        let pod = pop_and_finish(&mut queue).expect("the pod is popped");
        let due = queue.add_unschedulable(at(7_000), pod, UnschedulableReasons::NODE);
        assert_eq!(due, Some(at(330_000)), "the first 30 s flush after 307 s");
        queue.flush_if_due(at(330_000));
        assert!(pop_and_finish(&mut queue).is_some());
        assert!(queue.balances().iter().all(Balance::holds));
    }
}
