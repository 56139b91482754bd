//! Whether timeouts and overload are so far from a sample that a run would not meet them.
//!
//! Waits have tails that fall off exponentially, so a multiple of the longest in a sample bounds them. Service times can have
//! heavy tails, which come from their distributions instead.

use std::collections::BTreeMap;

use sim_kernel::{SimDuration, SimTime};

use super::sample::{Sample, SampledPod};
use crate::change::Process;
use crate::components::server::Server;
use crate::facts::Counts;
use crate::ids::NodeId;
use crate::layout::Connections;
use crate::traffic::Traffic;

/// The chance of a service time beyond the tail that must fit into timeouts and queues.
const REMOTE: f64 = 1e-8;
/// The highest utilization of workers, CPU limits and nodes. Above it, latency varies too slowly for a sample.
const UTILIZATION_MAX: f64 = 0.75;
/// A timeout holds the tail and this many times the longest latency of the sample.
const LATENCY_FACTOR: f64 = 3.0;
/// Workers and queue hold this many times the most requests of the sample, and `SPARE_PLACES` more.
const PEAK_FACTOR: f64 = 4.0;
const SPARE_PLACES: f64 = 32.0;
/// The most by which another random assignment of connections is assumed to multiply the load of a pod.
const IMBALANCE_MAX: f64 = 2.5;
/// A longer wait is a backlog. Probes and health checks time out after a second at the earliest.
const WAIT_MAX: SimDuration = SimDuration::from_millis(250);

/// Remote durations in seconds, by Service.
pub struct Tails {
    /// The longest that one request takes at the Service or at any that it calls.
    time: Vec<f64>,
    /// Its own CPU time.
    cpu: Vec<f64>,
}

impl Traffic {
    pub(super) fn has_backlog(&self, now: SimTime) -> bool {
        self.running_servers().any(|(_, server)| server.probe(now).is_some_and(|wait| wait > WAIT_MAX))
    }

    pub(super) fn tails(&self) -> Tails {
        let work: Vec<(f64, f64)> = self.handlers.iter().map(|handler| handler.work_quantile(1.0 - REMOTE)).collect();
        let mut tails = Tails { time: vec![0.0; work.len()], cpu: vec![0.0; work.len()] };
        for (_, server) in self.running_servers() {
            let service = server.service.index();
            let slowdown = server.impairment.slowdown * self.services[service].impairment.slowdown;
            let (time, cpu) = (work[service].0 * slowdown, work[service].1 * slowdown);
            let delay = (server.delay + server.link.round_trip).as_secs_f64();
            tails.time[service] = tails.time[service].max(time.max(cpu / self.cores_of(server)) + delay);
            tails.cpu[service] = tails.cpu[service].max(cpu);
        }
        let mut has_grown = true;
        while std::mem::take(&mut has_grown) {
            for (service, state) in self.services.iter().enumerate() {
                let called = self.layout.services[service].calls.iter().map(|call| tails.time[call.to.index()]);
                let longest = called.fold(tails.time[service], f64::max);
                for listing in &state.listed_in {
                    has_grown |= longest > tails.time[listing.index()];
                    tails.time[listing.index()] = tails.time[listing.index()].max(longest);
                }
            }
        }
        tails
    }

    /// The most cores that a pod's requests can use.
    fn cores_of(&self, server: &Server) -> f64 {
        let limits = [
            server.quota.map(|quota| quota.cores()),
            server.share.as_ref().and_then(|share| share.limit()),
            self.cores_on(server.node),
        ];
        limits.into_iter().flatten().fold(f64::INFINITY, f64::min)
    }

    fn cores_on(&self, node: NodeId) -> Option<f64> {
        Some(self.cores.get(node.index())?.as_ref()?.size())
    }

    pub(super) fn timeouts_are_remote(&self, counts: &[Counts], tails: &Tails) -> bool {
        self.senders.iter().zip(counts).all(|(sender, counts)| {
            let longest = counts.latencies.quantile(1.0).unwrap_or_default().as_secs_f64();
            let tail = tails.time[sender.service.index()] + self.dns_time.as_secs_f64();
            tail + LATENCY_FACTOR * longest <= sender.timeout.0.as_secs_f64()
        })
    }

    pub(super) fn overload_is_remote(&self, sample: &Sample, counts: &[Counts], tails: &Tails) -> bool {
        let (imbalances, seconds) = (self.imbalances(sample, counts), sample.seconds.len() as f64);
        let mut by_node: BTreeMap<NodeId, f64> = BTreeMap::new();
        for pod in &sample.pods {
            let (server, usage) = (&self.servers[pod.server], pod.last.since(pod.first));
            if server.process == Process::Frozen && usage.accepted == 0 {
                continue;
            }
            let imbalance = imbalances[server.service.index()];
            let cores = imbalance * usage.cpu_ns as f64 / 1e9 / seconds;
            *by_node.entry(server.node).or_default() += cores;
            if server.process == Process::Frozen
                || cores > UTILIZATION_MAX * self.cores_of(server)
                || !self.has_spare_places(pod, seconds, imbalance, tails)
            {
                return false;
            }
        }
        by_node.into_iter().all(|(node, used)| self.cores_on(node).is_none_or(|size| used <= UTILIZATION_MAX * size))
    }

    /// Whether a pod's workers and queue hold several times its peak, and all that arrives while a remote request stalls it.
    fn has_spare_places(&self, pod: &SampledPod, seconds: f64, imbalance: f64, tails: &Tails) -> bool {
        let server = &self.servers[pod.server];
        let (service, workers) = (server.service.index(), f64::from(server.workers.count));
        let busy = imbalance * pod.busy_sum as f64 / seconds;
        let rate = imbalance * pod.last.since(pod.first).accepted as f64 / seconds;
        let stall = (tails.time[service] / (workers - busy).max(1.0)).max(tails.cpu[service] / self.cores_of(server));
        let needed = PEAK_FACTOR * pod.peak as f64 + SPARE_PLACES + rate * stall;
        busy <= UTILIZATION_MAX * workers && needed <= workers + f64::from(self.handlers[service].queue)
    }

    /// By Service: the factor by which the load of a pod can grow when connections are replaced. That is five standard
    /// deviations of its number of connections, if the sample has seen only a few.
    fn imbalances(&self, sample: &Sample, counts: &[Counts]) -> Vec<f64> {
        let mut pods = vec![0.0_f64; self.services.len()];
        sample.pods.iter().for_each(|pod| pods[self.servers[pod.server].service.index()] += 1.0);
        let mut factors = vec![1.0_f64; self.services.len()];
        for (sender, counts) in self.senders.iter().zip(counts) {
            let is_permanent = matches!(sender.client.connections, Connections::Multiplexed { .. })
                && !sender.is_proxied()
                && self.connection_age(sender).is_none();
            if is_permanent || !self.connections_pin_load(sender) {
                continue;
            }
            let count: f64 = self.members_of(sender.service).map(|member| pods[member]).sum();
            let spread = 5.0 * ((count - 1.0).max(0.0) / counts.connections.max(1) as f64).sqrt();
            for member in self.members_of(sender.service) {
                factors[member] = factors[member].max((1.0 + spread).min(IMBALANCE_MAX));
            }
        }
        factors
    }
}
