//! Control plane bottlenecks: the demand on each resource as a fraction of its capacity, measured in fixed time
//! windows.
//!
//! A component reports its cumulative demand and its capacity per second. For memory, it reports the peak usage
//! instead. The fraction is above one if demand exceeds capacity, and the excess work is then queued or rejected.

use crate::engine::metrics::timeline::Timeline;
use crate::measures::build_metric;
use crate::record::{EventKind, Weight};
use sim_kernel::{SimDuration, SimTime};
use sim_study::Metric;

/// A control plane resource that can be the bottleneck.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Resource {
    /// CPU of an API server.
    ApiServerCpu,
    /// The seats (concurrency limit) of one priority level of an API server.
    ApiServerSeats,
    /// The memory that an API server uses in addition to its base usage.
    ApiServerMemory,
    /// CPU of an etcd member.
    EtcdCpu,
    /// The scheduling cycles of the scheduler.
    Scheduler,
    /// The rate limit of the scheduler's client.
    SchedulerClient,
    /// The rate limit of the controllers' clients.
    ControllerClients,
}

impl Resource {
    /// All resources, in the order in which reports list them.
    pub const ALL: [Resource; 7] = [
        Resource::ApiServerCpu,
        Resource::ApiServerSeats,
        Resource::ApiServerMemory,
        Resource::EtcdCpu,
        Resource::Scheduler,
        Resource::SchedulerClient,
        Resource::ControllerClients,
    ];

    /// Returns the resource's name in metrics.
    pub fn name(self) -> &'static str {
        match self {
            Resource::ApiServerCpu => "api_server.cpu",
            Resource::ApiServerSeats => "api_server.seats",
            Resource::ApiServerMemory => "api_server.memory",
            Resource::EtcdCpu => "etcd.cpu",
            Resource::Scheduler => "scheduler.cycles",
            Resource::SchedulerClient => "scheduler.qps",
            Resource::ControllerClients => "controllers.qps",
        }
    }

    /// Returns a human-readable description of the resource.
    pub fn description(self) -> &'static str {
        match self {
            Resource::ApiServerCpu => "API server CPU",
            Resource::ApiServerSeats => "priority level concurrency (seats)",
            Resource::ApiServerMemory => "API server memory for the watch cache and lists",
            Resource::EtcdCpu => "etcd member CPU",
            Resource::Scheduler => "scheduler throughput",
            Resource::SchedulerClient => "scheduler client rate limit",
            Resource::ControllerClients => "controller client rate limit",
        }
    }
}

/// The demand on one instance of a resource, such as the CPU of one API server.
#[derive(Clone, Copy, Debug)]
pub struct ResourceDemand {
    /// The kind of control plane resource.
    pub resource: Resource,
    /// The cumulative demand, in seconds of work or in requests.
    pub total: f64,
    /// The capacity per second, in the unit of `total`.
    pub per_second: f64,
}

/// Samples the demand on each resource once per window.
#[derive(Clone, Debug)]
pub struct BottleneckMetrics {
    is_disabled: bool,
    window: SimDuration,
    counted_from: SimTime,
    sampled_at: SimTime,
    /// The cumulative demand on each instance at the last sample, by resource.
    previous_demands: [Vec<f64>; Resource::ALL.len()],
    peak_utilization: [f64; Resource::ALL.len()],
}

impl BottleneckMetrics {
    /// The utilization at or above which a resource counts as a bottleneck.
    const BOTTLENECK_THRESHOLD: f64 = 0.95;

    /// Creates a collector that samples once per `window` and counts peaks from `counted_from`. It records nothing if
    /// `off` is set.
    pub fn new(window: SimDuration, counted_from: SimTime, off: bool) -> Self {
        BottleneckMetrics {
            is_disabled: off,
            window,
            counted_from,
            sampled_at: SimTime::ZERO,
            previous_demands: Default::default(),
            peak_utilization: [0.0; Resource::ALL.len()],
        }
    }

    /// Returns whether a window has passed since the last sample.
    #[inline]
    pub fn is_due(&self, now: SimTime) -> bool {
        now >= self.sampled_at + self.window && !self.is_disabled
    }

    /// Samples the utilization of all resources.
    ///
    /// `demands` must list the instances of a resource in the same order on each call. New instances may be appended.
    /// `peak_usage` covers resources that have no cumulative demand, such as memory, and gives their peak utilization
    /// since the last sample.
    pub fn sample(
        &mut self,
        now: SimTime,
        demands: &[ResourceDemand],
        peak_usage: &[(Resource, f64)],
        timeline: &mut Timeline,
    ) {
        // Windows end at multiples of the window length. This method runs at the first event after a window has ended,
        // so round `now` down to that end.
        let window_end = SimTime::ZERO + self.window * (now.as_nanos() / self.window.as_nanos());
        let elapsed = window_end.saturating_since(self.sampled_at).as_secs_f64();
        let is_measured = self.sampled_at >= self.counted_from;
        self.sampled_at = window_end;
        let mut instance_counts = [0; Resource::ALL.len()];
        for &ResourceDemand { resource, total, per_second } in demands {
            let index = resource as usize;
            let before = &mut self.previous_demands[index];
            if before.len() == instance_counts[index] {
                before.push(0.0);
            }
            let previous_total = std::mem::replace(&mut before[instance_counts[index]], total);
            // Round to nanoseconds. The cumulative total carries floating-point error from earlier windows, which must
            // not affect this window.
            let added = ((total - previous_total) * 1e9).round() / 1e9;
            let utilization = added / (per_second.max(f64::MIN_POSITIVE) * elapsed);
            instance_counts[index] += 1;
            self.record_utilization(window_end, resource, utilization, is_measured, timeline);
        }
        for &(resource, utilization) in peak_usage {
            // `measures` reports only the resources that have an entry.
            [utilization][..].clone_into(&mut self.previous_demands[resource as usize]);
            self.record_utilization(window_end, resource, utilization, is_measured, timeline);
        }
    }

    fn record_utilization(
        &mut self,
        at: SimTime,
        resource: Resource,
        utilization: f64,
        is_measured: bool,
        timeline: &mut Timeline,
    ) {
        let index = resource as usize;
        if is_measured {
            self.peak_utilization[index] = self.peak_utilization[index].max(utilization);
        }
        if utilization >= Self::BOTTLENECK_THRESHOLD {
            let text = || format!("demand reaches 100 % of the {}", resource.description());
            timeline.record(at, Weight::Step, None, EventKind::LimitReached, index as u64, text);
        }
    }

    /// Returns the peak utilization of each resource in any window after the warm-up.
    pub fn measures(&self) -> Vec<Metric> {
        let peak = |resource: Resource| {
            let is_known = !self.previous_demands[resource as usize].is_empty();
            build_metric(
                format!("limit.{}", resource.name()),
                is_known.then_some(self.peak_utilization[resource as usize]),
            )
        };
        Resource::ALL.map(peak).to_vec()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn peak_is_the_busiest_window_of_the_busiest_instance() {
        let ten = SimDuration::from_secs(10);
        let at = |seconds| SimTime::ZERO + SimDuration::from_secs(seconds);
        let mut timeline = Timeline::new(false);
        let mut metrics = BottleneckMetrics::new(ten, at(10), false);
        let cpu = |total| ResourceDemand { resource: Resource::ApiServerCpu, total, per_second: 1.0 };
        assert!(!metrics.is_due(at(9)) && metrics.is_due(at(10)));
        let memory = |utilization| [(Resource::ApiServerMemory, utilization)];
        metrics.sample(at(10), &[cpu(30.0), cpu(1.0)], &memory(0.9), &mut timeline); // the warm-up
        metrics.sample(at(20), &[cpu(32.0), cpu(5.0)], &memory(0.3), &mut timeline);
        metrics.sample(at(40), &[cpu(34.0), cpu(9.0)], &memory(0.2), &mut timeline);
        let value = |name: &str| {
            metrics.measures().into_iter().find(|metric| metric.name == name).expect("the metric exists").value
        };
        assert_eq!(value("limit.api_server.cpu"), Some(0.4), "4 s of 10 s");
        assert_eq!(value("limit.api_server.memory"), Some(0.3));
        assert_eq!(value("limit.etcd.cpu"), None, "there is no etcd");
    }
}
