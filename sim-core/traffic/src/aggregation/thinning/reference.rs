//! The *reference* is the last sample of all requests. It says how far the traffic may be thinned, and supplies what
//! thinned requests cannot measure. The thresholds are assumptions, which `tests/generated/traffic_shortcuts.py` checks
//! against the full simulation.

use sim_kernel::SimDuration;

use super::load::{PodRates, RequestCost};
use crate::aggregation::sample::{PodUsage, SampledSecond, TrafficSample};
use crate::change::Process;
use crate::components::attempts::Request;
use crate::components::sender::RequestSender;
use crate::latencies::Latencies;
use crate::layout::{Connections, TrafficDistribution};
use crate::outcomes::Counts;
use crate::traffic::Traffic;

/// The fewest requests per second that are simulated: in all, of a flow that an objective judges, and of any flow.
const MIN_SIMULATED_RATE: f64 = 200.0;
const MIN_SIMULATED_RATE_IF_WATCHED: f64 = 100.0;
const MIN_SIMULATED_RATE_OF_FLOW: f64 = 5.0;
/// The fewest simulated failures that an objective must allow.
const MIN_TOLERATED_FAILURES: f64 = 50.0;
/// The fewest clients of a source that send requests.
const MIN_CLIENTS: u32 = 8;
/// More clients must send if each has one connection for all its requests, because its zone decides how many fail.
const MIN_MULTIPLEXED_CLIENTS: u32 = 300;
/// Connections count as lasting if their mean life is longer than this, in seconds.
const MAX_SHORT_CONNECTION_LIFE_S: f64 = 3.0;
/// The change in the mean waits of all Services that leaves the latencies as they were, as a share of the lowest p99.
const WAIT_TOLERANCE: f64 = 0.01;
/// The most by which a percentile is taken to grow, as a multiple of the growth of the mean wait.
const PERCENTILE_GROWTH_PER_WAIT: f64 = 5.0;
const DNS_LATENCY_TOLERANCE: SimDuration = SimDuration::from_millis(1);

#[derive(Debug)]
pub struct Reference {
    /// The most requests that a simulated one may stand for, at least 2.
    pub max_weight: u8,
    /// The counts of each flow, and its latencies by rank.
    flows: Vec<(Counts, RankedLatencies)>,
    /// The cost of a request, and the mean wait in seconds, for each Service.
    costs: Vec<RequestCost>,
    waits: Vec<f64>,
    cross_zone_hops: f64,
    /// The change in the sum of `waits` up to which the latencies hold, in seconds.
    wait_tolerance: f64,
    dns_latency: SimDuration,
}

impl Reference {
    /// Returns `None` if the traffic that had this sample may not be thinned.
    pub fn of(traffic: &Traffic, sample: &TrafficSample, counts: &[Counts], rates: &PodRates) -> Option<Self> {
        if sample.is_overloaded || sample.failed_attempt_count() > 0 || !has_normal_speed(traffic) {
            return None;
        }
        let max_weight = Some(max_weight(traffic, sample, counts)?).filter(|weight| *weight > 1)?;
        let costs = request_costs(traffic, sample);
        let waits = rates.waits(traffic, &costs);
        waits.iter().all(|wait| wait.is_finite()).then(|| Self {
            max_weight,
            flows: counts.iter().map(|it| (it.clone(), RankedLatencies::of(&it.latencies))).collect(),
            costs,
            waits,
            cross_zone_hops: rates.cross_zone_hops,
            wait_tolerance: wait_tolerance(traffic, counts),
            dns_latency: traffic.dns_latency,
        })
    }

    /// Returns whether a request that reaches its pods still takes as long, apart from its waits.
    pub fn applies_to(&self, traffic: &Traffic) -> bool {
        let dns_change = traffic.dns_latency.as_nanos().abs_diff(self.dns_latency.as_nanos());
        let uses_dns = traffic.senders.iter().any(|sender| sender.frontend.is_none());
        has_normal_speed(traffic) && (!uses_dns || dns_change <= DNS_LATENCY_TOLERANCE.as_nanos())
    }

    /// Returns by how much the waits in pods and for the network differ at these `rates`, as a multiple of what is tolerated.
    pub fn change_in_waits(&self, traffic: &Traffic, rates: &PodRates) -> f64 {
        let (waits, network) = (rates.waits(traffic, &self.costs), &traffic.layout.network);
        let in_pods: f64 = waits.iter().zip(&self.waits).map(|(new, old)| (new - old).abs()).sum();
        let per_hop = network.round_trip_across_zones.as_secs_f64() - network.round_trip_in_zone.as_secs_f64();
        // The hops are a mean over all sources, and the smallest source may have had the whole change.
        let source_rates = || traffic.arrivals.iter().map(|arrivals| arrivals.rate()).filter(|rate| *rate > 0.0);
        let dilution = source_rates().sum::<f64>() / source_rates().fold(f64::INFINITY, f64::min);
        let in_network = dilution * per_hop * (rates.cross_zone_hops - self.cross_zone_hops);
        (in_pods + in_network.abs()) / self.wait_tolerance
    }

    /// Returns the latency whose rank the content of a thinned request selects, or `None` if its flow had no request.
    pub fn latency_of(&self, request: &Request) -> Option<SimDuration> {
        self.flows[request.flow.index()].1.quantile((f64::from(request.content) + 0.5) / 65_536.0)
    }

    /// Gives the counts of a thinned sample the waits that all requests would have had.
    pub fn lend_waits(&self, counts: &mut [Counts]) {
        counts.iter_mut().zip(&self.flows).for_each(|(thinned, (all, _))| thinned.take_over_waits(all));
    }

    /// Returns the usage in one second of the requests that are omitted from `rates`, if one in `weight` is simulated.
    pub fn usage_of_omitted_requests(&self, traffic: &Traffic, rates: &PodRates, weight: u8) -> SampledSecond {
        let omitted_share = 1.0 - 1.0 / f64::from(weight);
        let (mut usage_by_pod, mut fraction_of_request) = (Vec::new(), 0.5);
        for (index, rate) in rates.by_server.iter().enumerate().filter(|(_, rate)| **rate > 0.0) {
            let cost = self.costs[traffic.servers[index].service.index()];
            let requests = omitted_share * rate + fraction_of_request;
            fraction_of_request = requests.fract();
            // The simulated requests hardly wait, so the omitted ones bring the waits of all.
            let usage = PodUsage {
                accepted_requests: requests as u64,
                cpu_ns: (1e9 * omitted_share * rate * cost.cpu) as u64,
                throttled_ns: (1e9 * rate * cost.throttled) as u64,
                core_wait_ns: (1e9 * rate * cost.core_wait) as u64,
            };
            usage_by_pod.push((index, usage));
        }
        SampledSecond::new(usage_by_pod, (omitted_share * rates.dns_lookups_per_second).round() as u64)
    }
}

/// Returns whether every pod and link either works at its normal speed, or not at all.
fn has_normal_speed(traffic: &Traffic) -> bool {
    traffic.running_servers().all(|(_, server)| server.is_healthy || server.process == Process::Closing)
        && !traffic.fabric.has_degraded_link(&traffic.layout.network)
}

/// Returns the most requests that a simulated one may stand for, or `None` if the rate decides what happens to them.
fn max_weight(traffic: &Traffic, sample: &TrafficSample, counts: &[Counts]) -> Option<u8> {
    let settings = &traffic.aggregator.settings;
    // Calls that hang use up the workers of such a Service within a second.
    let has_blocking_calls = traffic.handler_settings.iter().any(|handler| handler.holds_worker_during_calls);
    if settings.simulates_failures || has_blocking_calls {
        return None;
    }
    let total_rate: f64 = traffic.arrivals.iter().map(|arrivals| arrivals.rate()).sum();
    let by_objectives = |rate: f64| {
        let failures = (settings.tolerated_failures as f64).min(rate * settings.tolerated_time_lost.as_secs_f64());
        failures / MIN_TOLERATED_FAILURES
    };
    let mut weight = (total_rate / MIN_SIMULATED_RATE).min(by_objectives(total_rate));
    for (flow, (sender, counts)) in traffic.senders.iter().zip(counts).enumerate() {
        if !can_be_thinned(traffic, sender) {
            return None;
        }
        let open: usize = traffic.connection_pools_of_flow(flow).iter().map(|pool| pool.iter().count()).sum();
        let opened_per_second = counts.connections as f64 / sample.seconds.len() as f64;
        let is_multiplexed = matches!(sender.client.connections, Connections::Multiplexed { .. });
        let has_lasting_connections = is_multiplexed || open as f64 > MAX_SHORT_CONNECTION_LIFE_S * opened_per_second;
        if has_lasting_connections && traffic.is_load_pinned_by_connections(sender) && !leaves_cluster(traffic, sender)
        {
            return None;
        }
        let rate = counts.sent as f64 / sample.seconds.len() as f64;
        if rate == 0.0 {
            continue;
        }
        weight = weight.min(rate / MIN_SIMULATED_RATE_OF_FLOW);
        if settings.watched_flows.contains(&flow) {
            weight = weight.min(rate / MIN_SIMULATED_RATE_IF_WATCHED).min(by_objectives(rate));
        }
        if let Some(source) = traffic.layout.sources.get(flow) {
            let min_clients = if is_multiplexed { MIN_MULTIPLEXED_CLIENTS } else { MIN_CLIENTS };
            weight = weight.min(f64::from(source.clients / min_clients));
        }
    }
    Some(weight as u8)
}

/// Returns whether all pods of a sender's Service are alike, those of one zone share its requests evenly, and nothing counts
/// its requests or failures, as a proxy or a retry budget would.
fn can_be_thinned(traffic: &Traffic, sender: &RequestSender) -> bool {
    let has_even_targets = sender.frontend.is_none_or(|frontend| {
        let has_slow_start = traffic.layout.groups[frontend.group.index()].slow_start > SimDuration::ZERO;
        let pins_backend_connections =
            sender.is_behind_layer_7_balancer() && traffic.is_load_pinned_by_connections(sender);
        traffic.has_pods_as_targets(sender)
            && !(frontend.uses_least_outstanding || has_slow_start || pins_backend_connections)
    });
    has_even_targets
        && traffic.services_with_endpoints_in(sender.service).count() == 1
        && sender.upstream.is_none()
        && sender.client.budget.is_none()
        && traffic.layout.services[sender.service.index()].distribution != TrafficDistribution::SameNode
}

/// Returns whether a sender calls a dependency, such as a database. Its connections have no choice of server.
fn leaves_cluster(traffic: &Traffic, sender: &RequestSender) -> bool {
    traffic.servers.iter().any(|server| server.service == sender.service && server.node.zone_if_external().is_some())
}

fn request_costs(traffic: &Traffic, sample: &TrafficSample) -> Vec<RequestCost> {
    let mut totals = vec![(0.0, RequestCost::default()); traffic.services.len()];
    for pod in &sample.pods {
        let usage = pod.latest_usage.since(pod.initial_usage);
        let (requests, total) = &mut totals[traffic.servers[pod.server_index].service.index()];
        *requests += usage.accepted_requests as f64;
        total.worker += pod.busy_workers_sum as f64;
        total.cpu += usage.cpu_ns as f64 / 1e9;
        total.throttled += usage.throttled_ns as f64 / 1e9;
        total.core_wait += usage.core_wait_ns as f64 / 1e9;
    }
    let mut costs = Vec::new();
    for ((requests, total), service) in totals.into_iter().zip(&traffic.layout.services) {
        let mean = |total: f64| total / f64::max(requests, 1.0);
        costs.push(RequestCost {
            // The workers are counted only once a second, but some kinds of request can take longer than the usual one.
            worker: mean(total.worker).max(service.service_time.mean()),
            cpu: mean(total.cpu),
            throttled: mean(total.throttled),
            core_wait: mean(total.core_wait),
        });
    }
    costs
}

/// Returns the change in the mean waits that moves no judged percentile far, and none across its target, in seconds.
fn wait_tolerance(traffic: &Traffic, counts: &[Counts]) -> f64 {
    let (settings, mut tolerance) = (&traffic.aggregator.settings, f64::INFINITY);
    for (flow, counts) in counts.iter().enumerate() {
        if flow >= traffic.arrivals.len() && !settings.watched_flows.contains(&flow) {
            continue;
        }
        let seconds_at = |share: f64| counts.latencies.quantile(share).map_or(f64::INFINITY, SimDuration::as_secs_f64);
        tolerance = tolerance.min(WAIT_TOLERANCE * seconds_at(0.99));
        for (percentile, target) in &settings.latency_targets {
            let distance = (target.as_secs_f64() - seconds_at(f64::from(*percentile) / 100.0)).abs();
            tolerance = tolerance.min(distance / PERCENTILE_GROWTH_PER_WAIT);
        }
    }
    tolerance.max(f64::MIN_POSITIVE)
}

/// A histogram in which a quantile is found by binary search.
#[derive(Debug)]
struct RankedLatencies(Vec<RankedBucket>);

#[derive(Debug)]
struct RankedBucket {
    /// The shares of the latencies that are below the bucket, and below its end.
    shares: (f64, f64),
    low: SimDuration,
    width: SimDuration,
}

impl RankedLatencies {
    fn of(latencies: &Latencies) -> Self {
        let (total, mut below, mut buckets) = (latencies.count() as f64, 0.0, Vec::new());
        for (low, high, count) in latencies.buckets() {
            buckets.push(RankedBucket { shares: (below / total, (below + count) / total), low, width: high - low });
            below += count;
        }
        Self(buckets)
    }

    fn quantile(&self, share: f64) -> Option<SimDuration> {
        let RankedBucket { shares: (from, until), low, width } =
            self.0.get(self.0.partition_point(|bucket| bucket.shares.1 < share))?;
        Some(*low + width.scaled((share - from) / (until - from)))
    }
}
