//! CPU usage totals of nodes and pods after the warm-up.

use super::consumer::{CpuBreakdown, CpuConsumer};
use super::profile::CpuProfile;
use crate::ids::{NodeId, WorkloadId};
use sim_kernel::SimTime;
use std::collections::BTreeMap;

/// The utilization at or above which a node counts as saturated.
pub(super) const SATURATION_THRESHOLD: f64 = 0.95;
/// The length of an averaging window, in seconds. Peak usage is the highest average of any window.
pub const PEAK_WINDOW_SECONDS: f64 = 10.0;
/// The length above which a window is complete. The margin allows for rounding in the sum of its intervals.
const FULL_WINDOW_SECONDS: f64 = PEAK_WINDOW_SECONDS - 1e-6;

/// A node's usage between two periodic CPU accounting updates.
#[derive(Clone, Copy, Debug)]
pub struct UsageInterval {
    pub(super) end: SimTime,
    pub(super) seconds: f64,
    used_milli_cpu: f64,
    capacity_milli_cpu: f64,
    /// The usage of stress processes outside the pods.
    stress_milli_cpu: f64,
    network_bytes: f64,
}

impl UsageInterval {
    pub(super) fn new(end: SimTime, seconds: f64, used: f64, capacity: f64, stress: f64) -> UsageInterval {
        UsageInterval {
            end,
            seconds,
            used_milli_cpu: used,
            capacity_milli_cpu: capacity,
            stress_milli_cpu: stress,
            network_bytes: 0.0,
        }
    }

    pub(super) fn is_saturated(&self) -> bool {
        self.used_milli_cpu >= SATURATION_THRESHOLD * self.capacity_milli_cpu
    }
}

/// A node's CPU and network usage, summed over a period.
#[derive(Clone, Copy, Debug, Default)]
pub struct UsageTotals {
    pub seconds: f64,
    pub used_milli_cpu_seconds: f64,
    /// The capacity over the period, in millicore-seconds.
    capacity_milli_cpu_seconds: f64,
    pub network_bytes: f64,
}

impl UsageTotals {
    fn add(&mut self, interval: &UsageInterval) {
        self.seconds += interval.seconds;
        self.used_milli_cpu_seconds += interval.used_milli_cpu * interval.seconds;
        self.capacity_milli_cpu_seconds += interval.capacity_milli_cpu * interval.seconds;
        self.network_bytes += interval.network_bytes;
    }

    pub fn utilization(&self) -> f64 {
        if self.capacity_milli_cpu_seconds > 0.0 {
            (self.used_milli_cpu_seconds / self.capacity_milli_cpu_seconds).min(1.0)
        } else {
            0.0
        }
    }

    fn mbps(&self) -> f64 {
        if self.seconds > 0.0 { self.network_bytes * 8e-6 / self.seconds } else { 0.0 }
    }
}

#[derive(Clone, Debug, Default)]
pub struct NodeUsage {
    pub total: UsageTotals,
    current_window: UsageTotals,
    /// The highest CPU utilization and the highest network Mbit/s of any complete averaging window.
    peak_utilization_and_mbps: Option<(f64, f64)>,
    /// The seconds for which the node's CPU was saturated.
    pub saturated_seconds: f64,
    /// The seconds for which the node's CPU was saturated while its CPU credits were exhausted.
    pub out_of_credits_seconds: f64,
    /// The seconds for which the node's CPU has been saturated without interruption, including any time in the warm-up.
    pub(in crate::engine::kubelet) current_saturation_seconds: f64,
    /// The length in seconds of the longest period of CPU saturation that lasted beyond the warm-up.
    pub longest_saturation_seconds: f64,
    pub first_saturated_at: Option<SimTime>,
    /// The millicore-seconds that each workload used, as `[total, while the node was saturated]`. The key `None` stands
    /// for stress processes outside the pods.
    pub milli_cpu_seconds_by_workload: BTreeMap<Option<WorkloadId>, [f64; 2]>,
}

impl NodeUsage {
    pub(super) fn add(&mut self, interval: &UsageInterval, total_milli_cpu: f64, is_measured: bool) {
        self.current_saturation_seconds =
            if interval.is_saturated() { self.current_saturation_seconds + interval.seconds } else { 0.0 };
        if !is_measured {
            return;
        }
        self.longest_saturation_seconds = self.longest_saturation_seconds.max(self.current_saturation_seconds);
        self.total.add(interval);
        self.current_window.add(interval);
        if self.current_window.seconds > FULL_WINDOW_SECONDS {
            let window = std::mem::take(&mut self.current_window);
            let (utilization, mbps) = self.peak_utilization_and_mbps.unwrap_or_default();
            self.peak_utilization_and_mbps = Some((utilization.max(window.utilization()), mbps.max(window.mbps())));
        }
        if interval.is_saturated() {
            self.saturated_seconds += interval.seconds;
            if interval.capacity_milli_cpu < total_milli_cpu {
                self.out_of_credits_seconds += interval.seconds;
            }
            self.first_saturated_at.get_or_insert(interval.end);
        }
        self.add_workload_usage(interval, None, interval.stress_milli_cpu);
    }

    /// Returns the seconds until the current averaging window for peak usage ends.
    pub(super) fn remaining_window_seconds(&self) -> f64 {
        (FULL_WINDOW_SECONDS - self.current_window.seconds).max(0.0)
    }

    fn add_workload_usage(&mut self, interval: &UsageInterval, workload: Option<WorkloadId>, used: f64) {
        if used > 0.0 {
            let [all, while_saturated] = self.milli_cpu_seconds_by_workload.entry(workload).or_default();
            *all += used * interval.seconds;
            if interval.is_saturated() {
                *while_saturated += used * interval.seconds;
            }
        }
    }

    /// Adds a pod's CPU usage in `interval` to the totals of the node and of the pod. `allocation` is the CPU that the
    /// pod used.
    pub(super) fn add_pod_usage(
        &mut self,
        interval: &mut UsageInterval,
        consumer: &mut CpuConsumer,
        profile: &CpuProfile,
        allocation: CpuBreakdown,
    ) {
        let (seconds, used) = (interval.seconds, allocation.request_handling + allocation.background_total());
        self.add_workload_usage(interval, Some(consumer.workload), used);
        let demand = consumer.application_demand(profile) + consumer.stress_milli_cpu;
        let is_underserved = allocation.application + allocation.stress < 0.99 * demand;
        let is_at_limit = used - allocation.sidecars >= SATURATION_THRESHOLD * profile.limit_or_infinity();
        let (mut is_throttled, mut is_starved) = (is_underserved && is_at_limit, is_underserved && !is_at_limit);
        let usage = &mut consumer.usage;
        if let (Some(requests), Some(server)) = (&consumer.request_handling, profile.server) {
            let (limit_wait, node_wait) = (requests.limit_wait_seconds(), requests.node_wait_seconds());
            let count = requests.counters.requests - requests.previous_counters.requests;
            usage.request_count += count;
            interval.network_bytes += count as f64 * server.bytes_per_request;
            usage.limit_wait_seconds += limit_wait;
            usage.node_wait_seconds += node_wait;
            is_throttled |= limit_wait > 0.0;
            is_starved |= node_wait > 0.0 && interval.is_saturated();
        }
        if consumer.startup.is_some_and(|startup| startup.demand() > 0.0) && is_underserved {
            usage.startup_delay_seconds += seconds * (1.0 - (allocation.application + allocation.stress) / demand);
        }
        usage.measured_seconds += seconds;
        usage.used_milli_cpu_seconds += used * seconds;
        if is_throttled {
            usage.throttled_seconds += seconds;
        }
        if is_starved && interval.is_saturated() {
            usage.starved_seconds += seconds;
        }
    }

    /// Returns the highest CPU utilization and the highest network Mbit/s of any averaging window. Returns the overall
    /// means if no window is complete yet.
    pub fn peak_utilization_and_mbps(&self) -> (f64, f64) {
        self.peak_utilization_and_mbps.unwrap_or((self.total.utilization(), self.total.mbps()))
    }
}

#[derive(Clone, Copy, Debug)]
pub struct PodUsage {
    pub workload: WorkloadId,
    /// The pod's sequence number within its workload.
    pub pod_number: u32,
    pub node: NodeId,
    pub measured_seconds: f64,
    pub used_milli_cpu_seconds: f64,
    pub request_count: u64,
    /// The seconds for which the pod was throttled by its CPU limit.
    pub throttled_seconds: f64,
    /// The seconds for which the pod got less CPU than it demanded on a saturated node.
    pub starved_seconds: f64,
    /// The seconds that application requests waited because of the CPU limit.
    pub limit_wait_seconds: f64,
    /// The seconds that application requests waited for one of the node's cores.
    pub node_wait_seconds: f64,
    /// The seconds by which CPU shortage delayed the pod's startup.
    pub startup_delay_seconds: f64,
}

impl PodUsage {
    pub fn new(workload: WorkloadId, number: u32, node: NodeId) -> PodUsage {
        PodUsage {
            workload,
            pod_number: number,
            node,
            measured_seconds: 0.0,
            used_milli_cpu_seconds: 0.0,
            request_count: 0,
            throttled_seconds: 0.0,
            starved_seconds: 0.0,
            limit_wait_seconds: 0.0,
            node_wait_seconds: 0.0,
            startup_delay_seconds: 0.0,
        }
    }

    pub fn add(&mut self, other: &PodUsage) {
        self.measured_seconds += other.measured_seconds;
        self.used_milli_cpu_seconds += other.used_milli_cpu_seconds;
        self.request_count += other.request_count;
        self.throttled_seconds += other.throttled_seconds;
        self.starved_seconds += other.starved_seconds;
        self.limit_wait_seconds += other.limit_wait_seconds;
        self.node_wait_seconds += other.node_wait_seconds;
        self.startup_delay_seconds += other.startup_delay_seconds;
    }
}
