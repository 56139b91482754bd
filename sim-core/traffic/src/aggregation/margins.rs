//! Checks that sampled traffic is far from timeouts and overload. Only then is it safe to assume that the requests that
//! are not simulated would also succeed.
//!
//! The worst-case service time is a high quantile of the configured distribution. The worst-case waiting time is the
//! longer of two values: the wait that the `stalls` module predicts, and a multiple of the longest sampled latency.

use std::collections::BTreeMap;

use sim_kernel::{SimDuration, SimTime};

use super::sample::{SampledPod, TrafficSample};
use super::stalls::QueueModel;
use crate::change::Process;
use crate::components::server::Server;
use crate::ids::NodeId;
use crate::layout::Connections;
use crate::outcomes::Counts;
use crate::traffic::Traffic;

/// The fraction of service times that are ignored because they are too rare. The remaining service times must be short
/// enough not to cause a timeout or fill a queue.
pub(super) const IGNORED_TAIL_PROBABILITY: f64 = 1e-8;
/// The maximum utilization of workers, CPU limits and nodes at which traffic is extrapolated. At higher utilization,
/// latency fluctuates too slowly for a sampling period to capture.
pub(super) const MAX_UTILIZATION: f64 = 0.75;
/// The utilization in a second from which a node counts as saturated, and shares its CPU differently.
const SATURATED_NODE_UTILIZATION: f64 = 0.95;
/// The standard deviations of a second's usage by which a node above `MAX_UTILIZATION` must stay below saturation.
const MIN_DISTANCE_FROM_SATURATION: f64 = 4.0;
/// For traffic to be extrapolated, each timeout must be at least the worst-case service time plus this factor times the
/// longest sampled latency.
const LATENCY_SAFETY_FACTOR: f64 = 3.0;
/// The factor for a client that retries. A rare timeout then costs it one more attempt, and fails no request.
const LATENCY_SAFETY_FACTOR_WITH_RETRIES: f64 = 1.0;
/// For traffic to be extrapolated, a pod must be able to hold several times as many requests as at its sampled peak.
/// Its workers plus its queue capacity must be at least this factor times the peak, plus `SPARE_REQUEST_CAPACITY`.
const PEAK_CONCURRENCY_SAFETY_FACTOR: f64 = 4.0;
const SPARE_REQUEST_CAPACITY: f64 = 32.0;
/// The assumed maximum factor by which a pod's load can grow when clients reconnect to different pods.
const MAX_LOAD_IMBALANCE: f64 = 2.5;
/// A pod counts as backlogged if a probe would wait in its queue for longer than this. The value is well below 1 s,
/// which is the minimum timeout of probes and health checks.
pub(super) const BACKLOG_WAIT_THRESHOLD: SimDuration = SimDuration::from_millis(250);

/// The worst-case durations of a request in seconds, indexed by Service. The worst case is the duration that is
/// exceeded with probability `IGNORED_TAIL_PROBABILITY`.
pub struct WorstCaseDurations {
    /// For each Service, the worst-case service time of that Service or of any Service that it calls.
    service_time: Vec<f64>,
    /// For each Service, the worst-case CPU time of a request, excluding calls to other Services.
    cpu_time: Vec<f64>,
}

/// Returns whether a node has enough spare CPU for its latency to be steady. One with many short requests may be busier than
/// `MAX_UTILIZATION`, because its usage varies little. `request_cpu` is the CPU time of its longest kind of request, in seconds.
pub(super) fn has_spare_cores(utilization: f64, cores: f64, request_cpu: f64) -> bool {
    // This is the deviation for Poisson arrivals with exponential CPU times.
    let deviation = (2.0 * request_cpu * utilization / cores).sqrt();
    utilization <= MAX_UTILIZATION
        || utilization + MIN_DISTANCE_FROM_SATURATION * deviation <= SATURATED_NODE_UTILIZATION
}

impl Traffic {
    pub(super) fn has_backlogged_pod(&self, now: SimTime) -> bool {
        self.running_servers()
            .any(|(_, server)| server.probe_wait(now).is_some_and(|wait| wait > BACKLOG_WAIT_THRESHOLD))
    }

    pub(super) fn worst_case_durations(&self) -> WorstCaseDurations {
        let work: Vec<(f64, f64)> = self
            .handler_settings
            .iter()
            .map(|handler| handler.service_and_cpu_time_quantiles(1.0 - IGNORED_TAIL_PROBABILITY))
            .collect();
        let mut worst_case =
            WorstCaseDurations { service_time: vec![0.0; work.len()], cpu_time: vec![0.0; work.len()] };
        for (_, server) in self.running_servers() {
            let service = server.service.index();
            let slowdown = server.impairment.slowdown * self.services[service].impairment.slowdown;
            let (time, cpu) = (work[service].0 * slowdown, work[service].1 * slowdown);
            let delay = (server.response_delay + server.interface_path.round_trip).as_secs_f64();
            worst_case.service_time[service] =
                worst_case.service_time[service].max(time.max(cpu / self.usable_cores(server)) + delay);
            worst_case.cpu_time[service] = worst_case.cpu_time[service].max(cpu);
        }
        // Propagates each Service's worst case to its callers, until no value grows any more.
        let mut has_grown = true;
        while std::mem::take(&mut has_grown) {
            for (service, state) in self.services.iter().enumerate() {
                let called =
                    self.layout.services[service].calls.iter().map(|call| worst_case.service_time[call.to.index()]);
                let longest = called.fold(worst_case.service_time[service], f64::max);
                for selecting_service in &state.selecting_services {
                    has_grown |= longest > worst_case.service_time[selecting_service.index()];
                    worst_case.service_time[selecting_service.index()] =
                        worst_case.service_time[selecting_service.index()].max(longest);
                }
            }
        }
        worst_case
    }

    /// Returns the maximum number of cores that a pod's requests can use.
    pub(super) fn usable_cores(&self, server: &Server) -> f64 {
        let limits = [
            server.cpu_quota.map(|quota| quota.limit_in_cores()),
            server.cpu_share.as_ref().and_then(|share| share.limit_in_cores()),
            self.node_core_count(server.node),
        ];
        limits.into_iter().flatten().fold(f64::INFINITY, f64::min)
    }

    pub(super) fn node_core_count(&self, node: NodeId) -> Option<f64> {
        Some(self.cores_by_node.get(node.index())?.as_ref()?.fractional_count())
    }

    pub(super) fn is_far_from_timeouts(
        &self,
        counts: &[Counts],
        worst_case: &WorstCaseDurations,
        queues: &QueueModel,
    ) -> bool {
        let waits = queues.waits(IGNORED_TAIL_PROBABILITY);
        self.senders.iter().zip(counts).all(|(sender, counts)| {
            let longest = counts.latencies.quantile(1.0).unwrap_or_default().as_secs_f64();
            let tail = worst_case.service_time[sender.service.index()] + self.dns_latency.as_secs_f64();
            let members = self.services_with_endpoints_in(sender.service);
            let wait = members.map(|member| waits[member].0 + waits[member].1).fold(0.0, f64::max);
            let always_retries = sender.client.retries > 0 && sender.client.budget.is_none();
            let safety_factor = if always_retries { LATENCY_SAFETY_FACTOR_WITH_RETRIES } else { LATENCY_SAFETY_FACTOR };
            tail + wait.max(safety_factor * longest) <= sender.timeout_and_symptom.0.as_secs_f64()
        })
    }

    pub(super) fn is_far_from_overload(
        &self,
        sample: &TrafficSample,
        imbalances: &[f64],
        worst_case: &WorstCaseDurations,
    ) -> bool {
        let seconds = sample.seconds.len() as f64;
        let mut by_node: BTreeMap<NodeId, (f64, f64)> = BTreeMap::new();
        for pod in &sample.pods {
            let (server, usage) = (&self.servers[pod.server_index], pod.latest_usage.since(pod.initial_usage));
            if server.process == Process::Frozen && usage.accepted_requests == 0 {
                continue;
            }
            let imbalance = imbalances[server.service.index()];
            let cores = imbalance * usage.cpu_ns as f64 / 1e9 / seconds;
            let (used, request_cpu) = by_node.entry(server.node).or_default();
            *used += cores;
            *request_cpu = request_cpu.max(usage.cpu_ns as f64 / 1e9 / usage.accepted_requests.max(1) as f64);
            if server.process == Process::Frozen
                || cores > MAX_UTILIZATION * self.usable_cores(server)
                || !self.has_spare_capacity(pod, seconds, imbalance, worst_case)
            {
                return false;
            }
        }
        by_node.into_iter().all(|(node, (used, request_cpu))| {
            self.node_core_count(node).is_none_or(|size| has_spare_cores(used / size, size, request_cpu))
        })
    }

    /// Returns whether a pod's workers and queue have enough spare capacity for extrapolation. They must hold several
    /// times the pod's sampled peak of concurrent requests. They must also hold the requests that arrive while one
    /// extremely slow request blocks the pod.
    fn has_spare_capacity(
        &self,
        pod: &SampledPod,
        seconds: f64,
        imbalance: f64,
        worst_case: &WorstCaseDurations,
    ) -> bool {
        let server = &self.servers[pod.server_index];
        let (service, workers) = (server.service.index(), f64::from(server.workers.count));
        let busy = imbalance * pod.busy_workers_sum as f64 / seconds;
        let rate = imbalance * pod.latest_usage.since(pod.initial_usage).accepted_requests as f64 / seconds;
        let stall = (worst_case.service_time[service] / (workers - busy).max(1.0))
            .max(worst_case.cpu_time[service] / self.usable_cores(server));
        let needed = PEAK_CONCURRENCY_SAFETY_FACTOR * pod.peak_requests as f64 + SPARE_REQUEST_CAPACITY + rate * stall;
        busy <= MAX_UTILIZATION * workers
            && needed <= workers + f64::from(self.handler_settings[service].queue_capacity)
    }

    /// Returns, for each Service, the factor by which a pod's load can grow when clients reconnect to different pods.
    /// Connections go to random pods, so the factor assumes a pod whose connection count is five standard deviations
    /// above the average. The fewer connections were opened in the sampling period, the larger that deviation is
    /// relative to the average, and the larger the factor.
    pub(super) fn load_imbalance_factors(&self, sample: &TrafficSample, counts: &[Counts]) -> Vec<f64> {
        let mut pods = vec![0.0_f64; self.services.len()];
        sample.pods.iter().for_each(|pod| pods[self.servers[pod.server_index].service.index()] += 1.0);
        let mut factors = vec![1.0_f64; self.services.len()];
        for (sender, counts) in self.senders.iter().zip(counts) {
            let is_permanent = matches!(sender.client.connections, Connections::Multiplexed { .. })
                && !sender.is_behind_layer_7_balancer()
                && self.max_connection_age(sender).is_none();
            if is_permanent || !self.is_load_pinned_by_connections(sender) {
                continue;
            }
            let count: f64 = self.services_with_endpoints_in(sender.service).map(|member| pods[member]).sum();
            let spread = 5.0 * ((count - 1.0).max(0.0) / counts.connections.max(1) as f64).sqrt();
            for member in self.services_with_endpoints_in(sender.service) {
                factors[member] = factors[member].max((1.0 + spread).min(MAX_LOAD_IMBALANCE));
            }
        }
        factors
    }
}
