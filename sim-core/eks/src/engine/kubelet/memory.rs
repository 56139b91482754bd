//! Memory usage of pods that may exceed their requests, the choice of eviction and OOM kill victims, and the delays of
//! CrashLoopBackOff ([`Memory::next_restart_backoff`]).
//!
//! A node's pods can use its allocatable memory plus the eviction threshold.
//!
//! When usage exceeds the allocatable memory, the kubelet evicts pods one at a time. Pods that exceed their request go
//! first. Ties are broken by lowest priority, then by highest usage above the request. Critical pods are never evicted.
//! See upstream's `pkg/kubelet/eviction`, and the documentation on node-pressure eviction.
//!
//! When all memory is used, the kernel kills the container whose usage is furthest above its request. This order
//! follows from the OOM scores that the kubelet sets (`pkg/kubelet/qos`).
//!
//! Before that, the kernel reclaims the page cache, including the code of running programs. If usage grows fast, the
//! node can then thrash until it stops responding. See awslabs/amazon-eks-ami issue 1145.
//!
//! Left out: system daemons' memory, swap, reclaimable page cache, soft thresholds.
//!
//! # Outcomes of low memory
//!
//! The kubelet checks every 10 s that 100 MiB are free.
//!
//! - A container reaches its limit: it is OOM-killed and restarts with a backoff. The node is not affected. Cause:
//!   `memory-limit`.
//! - Pods use more than they request, and the node is low: MemoryPressure, and evictions in the documented order. A
//!   full node OOM-kills a container. Cause: `memory-request`.
//! - A pod grows slowly, without a limit that its node can honor: the same. Cause: `no-memory-limit`.
//! - Such pods grow by over 100 MiB between two checks, and fill the node first: the node hangs in half of the cases,
//!   and OOM-kills a container in the others. Cause: `no-memory-limit`.

use crate::cause::Cause;
use crate::ids::{NodeId, PodId, WorkloadId};
use crate::measures::count_metric;
use crate::plan::SYSTEM_CLUSTER_CRITICAL;
use sim_kernel::{SimDuration, SimTime};
use sim_study::Metric;
use std::cmp::Reverse;
use std::collections::BTreeMap;

const NANOS_PER_SECOND: u128 = 1_000_000_000;

/// A container's memory usage in bytes, which grows linearly up to a maximum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemoryUsage {
    growing_since: SimTime,
    initial_bytes: u64,
    growth_bytes_per_second: u64,
    max_bytes: u64,
}

impl MemoryUsage {
    /// Returns a constant usage of `bytes`.
    pub fn steady(bytes: u64) -> Self {
        MemoryUsage { growing_since: SimTime::ZERO, initial_bytes: bytes, growth_bytes_per_second: 0, max_bytes: bytes }
    }

    /// Returns a copy of this usage that grows by `per_second` bytes per second from `now` on, up to `max_bytes`.
    pub fn with_growth(self, now: SimTime, per_second: u64, max_bytes: u64) -> Self {
        MemoryUsage { growing_since: now, initial_bytes: self.at(now), growth_bytes_per_second: per_second, max_bytes }
    }

    /// Returns this usage increased by `bytes`.
    pub fn plus(self, bytes: u64) -> Self {
        MemoryUsage {
            initial_bytes: self.initial_bytes.saturating_add(bytes),
            max_bytes: self.max_bytes.saturating_add(bytes),
            ..self
        }
    }

    /// Returns the usage in bytes at `now`.
    pub fn at(&self, now: SimTime) -> u64 {
        let grown = u128::from(self.growth_bytes_per_second)
            * u128::from(now.saturating_since(self.growing_since).as_nanos())
            / NANOS_PER_SECOND;
        let grown = u64::try_from(grown).unwrap_or(u64::MAX);
        self.initial_bytes.saturating_add(grown).min(self.max_bytes.max(self.initial_bytes))
    }

    fn growth_rate(&self, now: SimTime) -> u64 {
        if self.at(now) < self.max_bytes { self.growth_bytes_per_second } else { 0 }
    }
}

/// A pod that uses memory on a node, with the values that rank it for eviction and OOM kills.
#[derive(Clone, Copy, Debug)]
pub struct MemoryConsumer {
    /// The pod's ID.
    pub pod: PodId,
    /// The pod's memory usage over time.
    pub uses: MemoryUsage,
    /// The memory request in bytes.
    pub requests: u64,
    /// The memory limit in bytes, if any.
    pub limit: Option<u64>,
    /// The pod's priority.
    pub priority: i32,
    /// Whether the pod is terminating, which exempts it from eviction and OOM kills.
    pub is_leaving: bool,
}

impl MemoryConsumer {
    /// Returns whether the pod is critical, and so is never evicted.
    pub fn is_critical(&self) -> bool {
        self.priority >= SYSTEM_CLUSTER_CRITICAL
    }

    fn bytes_above_request(&self, now: SimTime) -> i128 {
        i128::from(self.uses.at(now)) - i128::from(self.requests)
    }

    pub(super) fn exceeds_limit(&self, now: SimTime) -> bool {
        self.limit.is_some_and(|limit| self.uses.at(now) > limit)
    }
}

/// Returns the total usage of `consumers` in bytes.
pub fn used(consumers: &[MemoryConsumer], now: SimTime) -> u64 {
    consumers.iter().fold(0, |sum: u64, consumer| sum.saturating_add(consumer.uses.at(now)))
}

/// Predicts the time at which the total usage of `consumers` reaches `bytes`, assuming that the current growth rates
/// continue. The real usage may reach `bytes` later or never, because a pod stops growing at its maximum.
pub fn reach(consumers: &[MemoryConsumer], now: SimTime, bytes: u64) -> Option<SimTime> {
    let rate: u128 = consumers.iter().map(|consumer| u128::from(consumer.uses.growth_rate(now))).sum();
    let rounding_allowance = consumers.len() as u128; // Rounding loses at most one byte per pod.
    let remaining_bytes = u128::from(bytes.saturating_sub(used(consumers, now))) + rounding_allowance;
    let nanos = u64::try_from((remaining_bytes * NANOS_PER_SECOND).checked_div(rate)? + 1).ok()?;
    (nanos < u64::MAX / 2).then(|| now + SimDuration::from_nanos(nanos))
}

/// Returns the earliest time at which any pod can exceed its memory limit, at the current growth rates.
pub fn reach_limit(consumers: &[MemoryConsumer], now: SimTime) -> Option<SimTime> {
    let candidates = consumers.iter().filter(|consumer| !consumer.is_leaving);
    candidates
        .filter_map(|consumer| reach(std::slice::from_ref(consumer), now, consumer.limit?.saturating_add(1)))
        .min()
}

/// Returns the pod that the kubelet evicts next.
pub fn to_evict(consumers: &[MemoryConsumer], now: SimTime) -> Option<PodId> {
    let candidates = consumers.iter().filter(|consumer| !consumer.is_critical() && !consumer.is_leaving);
    let rank = |consumer: &&MemoryConsumer| {
        let above = consumer.bytes_above_request(now);
        (above > 0, Reverse(consumer.priority), above, Reverse(consumer.pod))
    };
    candidates.max_by_key(rank).map(|consumer| consumer.pod)
}

/// Returns the pod that the kernel OOM-kills next. A pod that exceeds its memory limit goes first. Otherwise, if the
/// node is out of memory (`is_full`), the victim is the pod whose usage is furthest above its request.
pub fn to_kill(consumers: &[MemoryConsumer], now: SimTime, is_full: bool) -> Option<PodId> {
    let candidates = || consumers.iter().filter(|consumer| !consumer.is_leaving);
    let over_limit = candidates().find(|consumer| consumer.exceeds_limit(now));
    let worst = || candidates().max_by_key(|consumer| (consumer.bytes_above_request(now), Reverse(consumer.pod)));
    let victim = over_limit.or_else(|| worst().filter(|worst| is_full && worst.bytes_above_request(now) > 0));
    victim.map(|consumer| consumer.pod)
}

/// Returns the pod whose growth outruns the eviction manager, if the node's pods grow by more than `threshold` bytes in
/// the `period` between two eviction checks. It is the growing pod that is furthest above its request.
pub(crate) fn outruns_eviction(
    consumers: &[MemoryConsumer],
    now: SimTime,
    period: SimDuration,
    threshold: u64,
) -> Option<PodId> {
    let growing = || consumers.iter().filter(|consumer| consumer.uses.growth_rate(now) > 0);
    let rate: f64 = growing().map(|consumer| consumer.uses.growth_rate(now) as f64).sum();
    let worst = growing().max_by_key(|consumer| (consumer.bytes_above_request(now), Reverse(consumer.pod)))?;
    (rate * period.as_secs_f64() > threshold as f64 && worst.bytes_above_request(now) > 0).then_some(worst.pod)
}

/// A memory leak in a workload's containers.
#[derive(Clone, Copy, Debug)]
pub struct Leak {
    /// The growth rate in bytes per second.
    pub per_second: u64,
    /// The maximum usage in bytes.
    pub most: u64,
    /// The last pod template revision that has the leak.
    pub revision: u32,
    /// The timeline event of the leak's start.
    pub story: Cause,
}

/// The kubelet's eviction state for a node's memory or disk.
#[derive(Clone, Copy, Debug, Default)]
pub struct PressureMonitor {
    /// The generation of the current timer. Timers of earlier generations are stale.
    timer_generation: u32,
    /// The generation of the node's EC2 instance. The monitor is reset when this number changes.
    instance_generation: u32,
    /// The time of the next eviction check. Checks that cannot evict a pod or change the pressure condition are
    /// skipped.
    pub look: Option<SimTime>,
    /// The time at which the cleanup of the last evicted pod ends. The kubelet runs its next eviction check then.
    pub cleaned_up: Option<SimTime>,
    /// The last time at which the eviction threshold was exceeded. `None` while the pressure condition is false.
    pub last_short: Option<SimTime>,
    /// The value of the pressure condition in the node status that is stored in the API.
    is_pressure_reported: bool,
    /// The timeline event of the last change of the pressure condition.
    pub story: Cause,
}

/// The CrashLoopBackOff state of a container.
#[derive(Clone, Copy, Debug)]
struct RestartBackoff {
    restarted_at: SimTime,
    next_backoff: SimDuration,
}

/// The memory state of all nodes. Pods that use exactly their request have no entry.
#[derive(Clone, Debug, Default)]
pub struct Memory {
    /// Whether memory usage is tracked, because some workload's usage may differ from its request.
    pub is_watched: bool,
    /// The number of OOM kills.
    pub killed: u64,
    /// The number of pods evicted because of memory pressure.
    pub evicted: u64,
    leaks: BTreeMap<WorkloadId, Leak>,
    /// Each pod's usage, with the generation of the containers that it belongs to.
    usage_by_pod: BTreeMap<PodId, (u32, MemoryUsage)>,
    restart_backoffs: BTreeMap<PodId, RestartBackoff>,
    pressure_monitors: BTreeMap<NodeId, PressureMonitor>,
}

impl Memory {
    /// Starts a leak in a workload.
    pub fn start_leak(&mut self, workload: WorkloadId, leak: Leak) {
        self.is_watched = true;
        self.leaks.insert(workload, leak);
    }

    /// Returns a workload's leak, if any.
    pub fn leak_of(&self, workload: WorkloadId) -> Option<&Leak> {
        self.leaks.get(&workload)
    }

    /// Returns a pod's usage, if it differs from its request.
    pub fn usage_of(&self, pod: PodId) -> Option<MemoryUsage> {
        self.usage_by_pod.get(&pod).map(|(_, usage)| *usage)
    }

    /// Sets the memory usage of a pod. `generation` is the generation number of the pod's containers, which changes at
    /// each restart.
    pub fn set_usage(&mut self, pod: PodId, generation: u32, usage: MemoryUsage) {
        self.usage_by_pod.insert(pod, (generation, usage));
    }

    /// Clears a pod's usage when its container is replaced.
    pub fn clear_usage(&mut self, pod: PodId) {
        self.usage_by_pod.remove(&pod);
    }

    /// Returns whether a memory usage is stored for this `generation` of the pod's containers. The generation changes
    /// at each restart.
    pub fn has_usage(&self, pod: PodId, generation: u32) -> bool {
        self.usage_by_pod.get(&pod).is_some_and(|(known, _)| *known == generation)
    }

    /// Removes all state of a deleted pod.
    pub fn forget_pod(&mut self, pod: PodId) {
        self.usage_by_pod.remove(&pod);
        self.restart_backoffs.remove(&pod);
    }

    /// Records a container crash and returns the restart backoff. The first restart has no backoff. The backoff then
    /// starts at `base` and doubles up to `max`. It is reset once the container has run for twice `max` without a
    /// crash.
    pub fn next_restart_backoff(
        &mut self,
        now: SimTime,
        pod: PodId,
        base: SimDuration,
        max: SimDuration,
    ) -> SimDuration {
        let last = self.restart_backoffs.get(&pod).filter(|last| now.saturating_since(last.restarted_at) <= max * 2);
        let backoff = last.map_or(SimDuration::ZERO, |last| last.next_backoff);
        let next_backoff = (backoff * 2).max(base).min(max);
        self.restart_backoffs.insert(pod, RestartBackoff { restarted_at: now + backoff, next_backoff });
        backoff
    }

    /// Returns a node's eviction state. If `instance_generation` differs from the previous call, the node's instance
    /// has stopped or restarted, and the state is reset first.
    pub fn node(&mut self, node: NodeId, instance_generation: u32) -> &mut PressureMonitor {
        let monitor = self.pressure_monitors.entry(node).or_default();
        if monitor.instance_generation != instance_generation {
            *monitor = PressureMonitor {
                instance_generation,
                timer_generation: monitor.timer_generation,
                is_pressure_reported: monitor.is_pressure_reported,
                ..PressureMonitor::default()
            };
        }
        monitor
    }
}

impl PressureMonitor {
    /// Sets the time of the next eviction check. Returns a new generation number for the check's timer, which
    /// invalidates earlier timers.
    pub fn set_next_check(&mut self, check_at: Option<SimTime>) -> u32 {
        self.look = check_at;
        self.timer_generation += 1;
        self.timer_generation
    }

    /// Returns whether a timer with this generation number is the latest one. An earlier timer must be ignored.
    pub fn is_timer_current(&self, generation: u32) -> bool {
        self.timer_generation == generation
    }

    /// Records that the node status has been stored in the API. Returns the new value of the pressure condition, or
    /// `None` if the API already had that value.
    pub fn apply_status_update(&mut self) -> Option<bool> {
        let has_pressure = self.last_short.is_some();
        (std::mem::replace(&mut self.is_pressure_reported, has_pressure) != has_pressure).then_some(has_pressure)
    }

    /// Records the result of an eviction check. Returns the new value of the pressure condition, or `None` if the
    /// condition is unchanged. The condition stays true for `transition` after the eviction threshold was last
    /// exceeded.
    pub fn update_condition(&mut self, now: SimTime, has_pressure: bool, transition: SimDuration) -> Option<bool> {
        self.cleaned_up = None;
        let previous = self.last_short;
        if has_pressure {
            self.last_short = Some(now);
        } else if previous.is_some_and(|last| now >= last + transition) {
            self.last_short = None;
        }
        (previous.is_some() != self.last_short.is_some()).then_some(has_pressure)
    }
}

impl Memory {
    /// Returns the metrics in the order of [`crate::record::MEMORY_MEASURES`]. The list is empty if memory usage is not
    /// tracked.
    pub(crate) fn metrics(&self) -> Vec<Metric> {
        if !self.is_watched {
            return Vec::new();
        }
        vec![count_metric("memory.evicted", self.evicted), count_metric("memory.killed", self.killed)]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: SimTime = SimTime::ZERO;

    fn at(seconds: u64) -> SimTime {
        NOW + SimDuration::from_secs(seconds)
    }

    fn consumer(pod: u32, uses: u64, requests: u64, priority: i32) -> MemoryConsumer {
        MemoryConsumer {
            pod: PodId(pod),
            uses: MemoryUsage::steady(uses),
            requests,
            limit: None,
            priority,
            is_leaving: false,
        }
    }

    /// Returns the pods in eviction order.
    fn eviction_order(mut consumers: Vec<MemoryConsumer>) -> Vec<u32> {
        let next = |consumers: &mut Vec<MemoryConsumer>| {
            let pod = to_evict(consumers, NOW)?;
            consumers.retain(|consumer| consumer.pod != pod);
            Some(pod.0)
        };
        std::iter::from_fn(|| next(&mut consumers)).collect()
    }

    /// The kubelet ranks pods by whether their usage exceeds their request, then by priority, then by usage above the
    /// request. Source: Kubernetes documentation, node-pressure eviction, "Pod selection for kubelet eviction".
    #[test]
    fn eviction_ranks_pods_by_exceeded_request_then_priority_then_excess_usage() {
        let consumers = vec![
            consumer(0, 900, 1_000, -5),
            consumer(1, 150, 100, 7),
            consumer(2, 400, 300, 0),
            consumer(3, 350, 100, 0),
            consumer(4, 50, 500, 0),
        ];
        assert_eq!(eviction_order(consumers), [3, 2, 1, 0, 4]);
    }

    #[test]
    fn critical_and_terminating_pods_are_not_evicted() {
        let critical = consumer(0, 900, 100, SYSTEM_CLUSTER_CRITICAL);
        let mut consumers = vec![critical, consumer(1, 800, 100, 0), consumer(2, 10, 100, 0)];
        consumers[1].is_leaving = true;
        assert_eq!(
            eviction_order(consumers),
            [2],
            "a pod within its request is evicted instead of a critical pod above its request"
        );
    }

    #[test]
    fn oom_killer_picks_a_pod_over_its_limit_or_else_the_pod_furthest_above_its_request() {
        let mut consumers = vec![consumer(0, 900, 850, 0), consumer(1, 300, 100, 9), consumer(2, 120, 100, 0)];
        assert_eq!(to_kill(&consumers, NOW, false), None);
        assert_eq!(to_kill(&consumers, NOW, true), Some(PodId(1)), "whatever its priority");
        consumers[2].limit = Some(119);
        assert_eq!(to_kill(&consumers, NOW, false), Some(PodId(2)));
    }

    #[test]
    fn growth_prediction_is_exact_and_stops_at_the_maximum() {
        let mut consumers = vec![consumer(0, 100, 100, 0), consumer(1, 50, 100, 0)];
        assert_eq!(reach(&consumers, NOW, 151), None);
        consumers[0].uses = consumers[0].uses.with_growth(NOW, 3, 1_000);
        consumers[1].uses = consumers[1].uses.with_growth(NOW, 7, 60);
        let when = reach(&consumers, NOW, 160).expect("the usage grows");
        assert!(used(&consumers, when) >= 160 && when < at(2), "{when:?}");
        let early = reach(&consumers, NOW, 460).expect("the usage grows");
        assert!(used(&consumers, early) < 460, "the second consumer has stopped growing");
        let later = reach(&consumers, early, 460).expect("the first consumer keeps growing");
        assert!(used(&consumers, later) >= 460 && used(&consumers, at(1_000_000)) == 1_060);
    }

    /// The backoff starts at 10 s, doubles up to 5 min, and resets after 10 min.
    #[test]
    fn restart_backoff_doubles_from_the_second_restart() {
        let (base, max) = (SimDuration::from_secs(10), SimDuration::from_secs(300));
        let mut memory = Memory::default();
        let mut now = NOW;
        let delays: Vec<u64> = (0..8)
            .map(|_| {
                let backoff = memory.next_restart_backoff(now, PodId(3), base, max);
                now = now + backoff + SimDuration::from_secs(5);
                backoff.as_nanos() / 1_000_000_000
            })
            .collect();
        assert_eq!(delays, [0, 10, 20, 40, 80, 160, 300, 300]);
        assert_eq!(
            memory.next_restart_backoff(now + SimDuration::from_secs(601), PodId(3), base, max),
            SimDuration::ZERO
        );
    }

    #[test]
    fn memory_pressure_lasts_for_the_transition_period() {
        let mut memory = Memory::default();
        let (node, transition) = (NodeId(1), SimDuration::from_secs(300));
        let checks = [(10, false), (20, true), (30, true), (320, false), (330, false), (340, false), (350, true)];
        let transitions = checks.map(|(seconds, has_pressure)| {
            memory.node(node, 0).update_condition(at(seconds), has_pressure, transition)
        });
        assert_eq!(transitions, [None, Some(true), None, None, Some(false), None, Some(true)]);
        assert_eq!([(); 2].map(|()| memory.node(node, 0).apply_status_update()), [Some(true), None]);
        assert_eq!(
            memory.node(node, 1).apply_status_update(),
            Some(false),
            "a restarted kubelet has not detected pressure yet"
        );
    }
}
