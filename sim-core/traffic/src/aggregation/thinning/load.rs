//! Estimates the whole load on each pod from thinned requests, and the waits that it causes.

use std::collections::BTreeMap;

use sim_kernel::{SimDuration, SimTime};

use crate::aggregation::margins::{MAX_UTILIZATION, has_spare_cores};
use crate::aggregation::sample::TrafficSample;
use crate::change::Process;
use crate::traffic::Traffic;

/// The shortest time over which a load is measured.
const MIN_MEASUREMENT: SimDuration = SimDuration::from_millis(500);
/// A pod counts as receiving requests for this long after its last simulated one, unless the cluster has changed since.
const RECEIVING_TIME: SimDuration = SimDuration::from_secs(5);
/// The weight of the latest second in the moving average of a pod's load.
const MOVING_AVERAGE_WEIGHT: f64 = 0.3;
/// The share of the latest second's load that chance cannot explain. A sudden overload is thus noticed at once.
const CERTAIN_SHARE_OF_LOAD: f64 = 0.7;

/// The load of all requests, whether they are simulated or not.
#[derive(Clone, Debug, Default)]
pub struct PodRates {
    /// The requests per second of each pod, by index in `Traffic::servers`. Newer pods are missing.
    pub by_server: Vec<f64>,
    pub dns_lookups_per_second: f64,
    /// The mean number of times that a request and its calls go to another zone.
    pub cross_zone_hops: f64,
}

/// What one request costs a Service's pod, on average. All times are in seconds.
#[derive(Clone, Copy, Debug, Default)]
pub struct RequestCost {
    pub worker: f64,
    pub cpu: f64,
    pub throttled: f64,
    pub core_wait: f64,
}

impl PodRates {
    pub fn of_sample(traffic: &Traffic, sample: &TrafficSample) -> Self {
        let seconds = sample.seconds.len() as f64;
        let mut requests = vec![None; traffic.servers.len()];
        for pod in &sample.pods {
            let accepted = pod.latest_usage.since(pod.initial_usage).accepted_requests;
            requests[pod.server_index] = Some(accepted).filter(|count| *count > 0);
        }
        let lookups: u64 = sample.seconds.iter().map(|second| second.dns_lookups).sum();
        let hops = traffic.aggregator.cross_zone_hops - sample.cross_zone_hops_at_start;
        Self {
            by_server: spread(traffic, &requests, 1.0 / seconds),
            dns_lookups_per_second: lookups as f64 / seconds,
            cross_zone_hops: hops as f64 / sample.simulated_request_count(traffic).max(1) as f64,
        }
    }

    /// Returns the mean wait in the busiest pods of each Service, in seconds: for a worker, within the pod's CPU limit and
    /// for a core of the node. It is infinite if one of these is nearly used up.
    pub fn waits(&self, traffic: &Traffic, costs: &[RequestCost]) -> Vec<f64> {
        let loaded = || traffic.servers.iter().zip(&self.by_server).filter(|(_, rate)| **rate > 0.0);
        let mut cores_used_by_node = BTreeMap::new();
        for (server, rate) in loaded() {
            *cores_used_by_node.entry(server.node).or_insert(0.0) += rate * costs[server.service.index()].cpu;
        }
        let mut busiest = vec![[Queue::default(); 3]; costs.len()];
        for (server, rate) in loaded() {
            let cost = costs[server.service.index()];
            let node_cores = traffic.node_core_count(server.node).unwrap_or(f64::INFINITY);
            let queues = [
                Queue::new(rate * cost.worker, server.workers.count.into(), cost.worker),
                Queue::new(rate * cost.cpu, traffic.usable_cores(server), cost.cpu),
                Queue::new(cores_used_by_node[&server.node], node_cores, cost.cpu),
            ];
            for (busiest, queue) in busiest[server.service.index()].iter_mut().zip(queues) {
                if queue.utilization > busiest.utilization {
                    *busiest = queue;
                }
            }
        }
        let wait = |[workers, limit, node]: [Queue; 3]| {
            let has_room = workers.utilization.max(limit.utilization) <= MAX_UTILIZATION
                && has_spare_cores(node.utilization, node.servers, node.service_time);
            if has_room { workers.mean_wait() + limit.mean_wait() + node.mean_wait() } else { f64::INFINITY }
        };
        busiest.into_iter().map(wait).collect()
    }
}

/// Spreads the `requests` of the pods that receive any evenly over those of the same Service and zone, because few requests
/// say little about a single pod. Returns each pod's rate, into which `scale` turns a count.
fn spread(traffic: &Traffic, requests: &[Option<u64>], scale: f64) -> Vec<f64> {
    let zones = usize::from(traffic.layout.zones);
    let groups = traffic.servers.iter().map(|server| server.service.index() * zones + server.zone.index());
    let mut pods_and_requests = vec![(0.0, 0.0); traffic.services.len() * zones];
    for (group, count) in groups.clone().zip(requests) {
        if let Some(count) = count {
            pods_and_requests[group].0 += 1.0;
            pods_and_requests[group].1 += *count as f64;
        }
    }
    let rate = |(group, count): (usize, &Option<u64>)| {
        let (pods, requests) = pods_and_requests[group];
        if count.is_some() { scale * requests / pods } else { 0.0 }
    };
    groups.zip(requests).map(rate).collect()
}

/// Workers or cores with one queue.
#[derive(Clone, Copy, Default)]
struct Queue {
    utilization: f64,
    servers: f64,
    service_time: f64,
}

impl Queue {
    /// `capacity` may be a fraction of a core, which makes the work take longer.
    fn new(demand: f64, capacity: f64, work: f64) -> Self {
        Self { utilization: demand / capacity, servers: capacity.max(1.0), service_time: work / capacity.min(1.0) }
    }

    /// Returns the mean wait of an M/M/c queue, by the approximation of Sakasegawa (1977).
    fn mean_wait(self) -> f64 {
        let Self { utilization, servers, service_time } = self;
        if utilization <= 0.0 {
            return 0.0;
        }
        let exponent = (2.0 * (servers + 1.0)).sqrt() - 1.0;
        service_time * libm::pow(utilization, exponent) / (servers * (1.0 - utilization))
    }
}

/// Measures the simulated requests of each pod, second by second.
#[derive(Clone, Debug, Default)]
pub struct LoadMeter {
    read_at: SimTime,
    arrivals: u64,
    dns_lookups: u64,
    cross_zone_hops: u64,
    pods: Vec<MeteredPod>,
}

#[derive(Clone, Copy, Debug, Default)]
struct MeteredPod {
    simulated_requests: u64,
    /// The start of the last measurement in which the pod got a request.
    received_at: Option<SimTime>,
    /// The moving average of the pod's requests per second.
    mean_rate: f64,
}

impl LoadMeter {
    /// Starts to measure traffic that has had these `rates` so far.
    pub fn start(traffic: &Traffic, now: SimTime, rates: &PodRates) -> Self {
        let pod = |rate: &f64| MeteredPod { mean_rate: *rate, ..MeteredPod::default() };
        let mut meter = Self { pods: rates.by_server.iter().map(pod).collect(), ..Self::default() };
        meter.restart(traffic, now);
        meter
    }

    /// Starts the next measurement.
    pub fn restart(&mut self, traffic: &Traffic, now: SimTime) {
        (self.read_at, self.cross_zone_hops) = (now, traffic.aggregator.cross_zone_hops);
        self.arrivals = traffic.arrivals.iter().map(|arrivals| arrivals.count).sum();
        self.dns_lookups = traffic.dns_lookup_count - traffic.aggregator.replayed_dns_lookups;
        self.pods.resize(traffic.servers.len(), MeteredPod::default());
        for (pod, server) in self.pods.iter_mut().zip(&traffic.servers) {
            pod.simulated_requests = server.accepted_requests - server.replayed_requests;
        }
    }

    /// Returns the whole load since the last reading, in which each simulated request stood for `weight`. Returns `None`
    /// if that time is too short.
    pub fn read(&mut self, traffic: &Traffic, now: SimTime, weight: u8) -> Option<PodRates> {
        if now - self.read_at < MIN_MEASUREMENT {
            return None;
        }
        self.pods.resize(traffic.servers.len(), MeteredPod::default());
        let mut requests = Vec::with_capacity(self.pods.len());
        for (pod, server) in self.pods.iter_mut().zip(&traffic.servers) {
            let count = server.accepted_requests - server.replayed_requests - pod.simulated_requests;
            if count > 0 {
                pod.received_at = Some(self.read_at);
            }
            let is_recent = |at: SimTime| now - at <= RECEIVING_TIME && at >= traffic.aggregator.last_change_at;
            let is_receiving =
                count > 0 || server.process == Process::Serving && pod.received_at.is_some_and(is_recent);
            requests.push(is_receiving.then_some(count));
        }

        // The arrivals vary by chance, and `weight` times as many would vary only by its square root times as much.
        let (seconds, weight) = ((now - self.read_at).as_secs_f64(), f64::from(weight));
        let expected = traffic.arrivals.iter().map(|arrivals| arrivals.rate()).sum::<f64>() * seconds / weight;
        let arrived = (traffic.arrivals.iter().map(|arrivals| arrivals.count).sum::<u64>() - self.arrivals) as f64;
        let scale = (weight * expected + weight.sqrt() * (arrived - expected)) / arrived.max(1.0) / seconds;
        let lookups = traffic.dns_lookup_count - traffic.aggregator.replayed_dns_lookups - self.dns_lookups;
        let rates = PodRates {
            by_server: spread(traffic, &requests, scale),
            dns_lookups_per_second: scale * lookups as f64,
            cross_zone_hops: (traffic.aggregator.cross_zone_hops - self.cross_zone_hops) as f64 / arrived.max(1.0),
        };
        for (pod, rate) in self.pods.iter_mut().zip(&rates.by_server) {
            pod.mean_rate += MOVING_AVERAGE_WEIGHT * (rate - pod.mean_rate);
        }
        self.restart(traffic, now);
        Some(rates)
    }

    /// Returns the load by which to judge the pods that have the `latest` rates. It varies less than those by chance.
    pub fn cautious_rates(&self, latest: &PodRates) -> PodRates {
        let rate = |(pod, rate): (&MeteredPod, &f64)| match *rate > 0.0 {
            true => pod.mean_rate.max(CERTAIN_SHARE_OF_LOAD * rate),
            false => 0.0,
        };
        PodRates { by_server: self.pods.iter().zip(&latest.by_server).map(rate).collect(), ..*latest }
    }
}
