//! Recognizes *steady overload*: every pod that receives requests is offered far more than its workers can serve.
//!
//! The queues then stay full, so throughput, rejections and latency are stationary, and a request waits only for one
//! full queue to drain. Steady overload is predicted from the request rates and the configured distributions before a
//! sampling period starts. For that period, the checks in this module replace those in `margins` and `stalls`.

use std::collections::BTreeMap;

use sim_kernel::{SimDuration, SimTime};

use super::margins::{IGNORED_TAIL_PROBABILITY, MAX_UTILIZATION};
use super::tail::Tail;
use crate::components::server::Server;
use crate::components::target_group::TargetBackend;
use crate::ids::ZoneId;
use crate::traffic::Traffic;

/// The minimum ratio of a pod's request rate to its capacity. Closer to capacity, queues do not stay full.
const MIN_OVERLOAD_FACTOR: f64 = 1.5;
/// The fraction of a timeout that a predicted duration may take. The rest covers the errors of the prediction.
const MAX_TIMEOUT_FRACTION: f64 = 0.5;
/// The limit on a pod's worst-case service time. Slower requests make the throughput fluctuate too slowly to be
/// measured in one sampling period.
const MAX_SERVICE_TIME: SimDuration = SimDuration::from_secs(3);
/// The maximum relative standard error of a pod's sampled throughput.
const MAX_THROUGHPUT_ERROR: f64 = 0.01;
/// Selects the quantile of the CPU wait that is added to the time for which each request holds its worker. The actual
/// wait exceeds that quantile with this probability.
const CPU_WAIT_PROBABILITY: f64 = 0.01;

impl Traffic {
    pub(super) fn is_steadily_overloaded(&self, now: SimTime) -> bool {
        // The requests in a full queue have similar waits. A sampling period therefore has too few independent
        // latencies to evaluate a latency objective.
        if self.aggregator.settings.watches_latency || !self.can_extrapolate_failures(now) {
            return false;
        }
        let Some(rates) = self.offered_rates().filter(|rates| !rates.is_empty()) else { return false };
        let are_all_overloaded = rates.iter().all(|(&index, &rate)| {
            let server = &self.servers[index];
            let pods_on_node = rates.keys().filter(|&&other| self.servers[other].node == server.node).count();
            let node_cores = self.node_core_count(server.node).unwrap_or(f64::INFINITY);
            let cores = self.usable_cores(server).min(node_cores / pods_on_node as f64);
            rate >= MIN_OVERLOAD_FACTOR * self.worker_capacity(server)
                && self.has_measurable_throughput(server)
                && self.drains_queue_in_time(server, cores)
        });
        are_all_overloaded
            && self.has_only_healthy_routes(now)
            // Work from an earlier slowdown can occupy a worker long after its client has timed out.
            && self.running_servers().all(|(_, server)| server.workers.busy_count(now + MAX_SERVICE_TIME) == 0)
    }

    /// Returns the requests per second of each pod that receives any, by index in `Traffic::servers`. Returns `None`
    /// unless layer 7 load balancers spread all requests evenly, without calls, retries or network delays.
    fn offered_rates(&self) -> Option<BTreeMap<usize, f64>> {
        let mut rates = BTreeMap::new();
        for (flow, sender) in self.senders.iter().enumerate() {
            let frontend = sender.frontend.filter(|_| sender.is_behind_layer_7_balancer())?;
            if sender.client.retries > 0
                || frontend.uses_least_outstanding
                || self.is_load_pinned_by_connections(sender)
            {
                return None;
            }
            let group = &self.target_groups[frontend.group.index()];
            let zones = self.balancers[frontend.balancer.index()].zones_in_dns_at(SimTime::MAX);
            let targets = group.candidates(zones.iter().next()?);
            if zones.iter().any(|zone| group.candidates(zone) != targets) {
                return None;
            }
            for target in targets.iter().map(|id| &self.targets[id.index()]) {
                let TargetBackend::Pod(server) = target.backend else { return None };
                let mut hops = zones.iter().flat_map(|zone| [(ZoneId::OUTSIDE_VPC, zone), (zone, target.zone)]);
                if hops.any(|(from, to)| self.fabric.round_trip_if_healthy(from, to).is_none()) {
                    return None;
                }
                *rates.entry(server.index()).or_default() += self.arrivals.get(flow)?.rate() / targets.len() as f64;
            }
        }
        rates.retain(|_, rate| *rate > 0.0);
        Some(rates)
    }

    /// Returns the requests per second that a pod's workers can serve.
    fn worker_capacity(&self, server: &Server) -> f64 {
        f64::from(server.workers.count) / self.layout.services[server.service.index()].service_time.mean()
    }

    fn has_measurable_throughput(&self, server: &Server) -> bool {
        let handler = &self.handler_settings[server.service.index()];
        let served = self.worker_capacity(server) * self.aggregator.timing.min_sample_duration.as_secs_f64();
        let variation = Tail::from_quantiles(|p| handler.service_time_quantile(p)).coefficient_of_variation();
        variation <= MAX_THROUGHPUT_ERROR * served.sqrt()
    }

    /// Returns whether no probe, health check or request can time out in the full queue of a pod with `cores` of CPU.
    fn drains_queue_in_time(&self, server: &Server, cores: f64) -> bool {
        let handler = &self.handler_settings[server.service.index()];
        let slowest = handler.service_time_quantile(1.0 - IGNORED_TAIL_PROBABILITY);
        if !server.is_healthy || !handler.has_one_kind_of_request() || slowest > MAX_SERVICE_TIME.as_secs_f64() {
            return false;
        }
        // The kubelet reacts to a CPU backlog, but cannot see one while requests are paused for extrapolation. So the
        // bottleneck must be the workers, not the CPU.
        let throughput = self.worker_capacity(server);
        let cpu_time = Tail::from_quantiles(|p| handler.service_and_cpu_time_quantiles(p).1 / cores);
        if throughput * cpu_time.mean_excess(0.0) > MAX_UTILIZATION {
            return false;
        }
        let cpu_wait = cpu_time.wait(throughput, 1.0, CPU_WAIT_PROBABILITY);
        let worker_time = Tail::from_quantiles(|p| handler.service_time_quantile(p) + cpu_wait);

        let round_trip = self.layout.network.round_trip_outside + self.fabric.max_healthy_round_trip;
        let client_timeouts = self.senders.iter().map(|sender| sender.timeout_and_symptom.0.as_secs_f64() - slowest);
        let timeout = client_timeouts.fold(self.shortest_probe_timeout().as_secs_f64(), f64::min);
        let max_wait = MAX_TIMEOUT_FRACTION * (timeout - 2.0 * round_trip.as_secs_f64())
            - cpu_time.wait(throughput, 1.0, IGNORED_TAIL_PROBABILITY);
        worker_time.slow_drain_probability(handler.queue_capacity, server.workers.count, max_wait)
            <= IGNORED_TAIL_PROBABILITY
    }
}
