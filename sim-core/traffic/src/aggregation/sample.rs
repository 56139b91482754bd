//! A *sample* is a period in which every request is simulated and measured. This module collects the measurements and
//! decides whether later traffic can be extrapolated from them. Its thresholds are assumptions, which
//! `tests/generated/traffic_shortcuts.py` checks against the full simulation.

use sim_kernel::{SimDuration, SimTime};

use super::SampleVerdict;
use crate::change::Process;
use crate::components::server::Server;
use crate::outcomes::Counts;
use crate::traffic::Traffic;

/// The minimum number of requests, from all sources together, that must be simulated before traffic is extrapolated.
const MIN_SAMPLE_REQUESTS: u64 = 10_000;
/// A sample without failures can be complete after this many seconds, instead of the usual minute.
const MIN_SHORT_SAMPLE_SECONDS: u64 = 3;
/// The standard errors by which a short sample must be on one side of each latency target. It is tested every second.
const MIN_DISTANCE_FROM_TARGET: f64 = 4.0;
/// A short sample has seen all assignments of connections to pods if it opens this many for each that is open.
const MIN_CONNECTION_TURNOVER: u64 = 3;
/// The largest share of the requests that may replace an old connection, if a sample is too short to see them all.
const MAX_UNSEEN_RENEWAL_SHARE: f64 = 0.005;
/// The requests between two checks of routes that are unhealthy. Simulating them costs more than a check.
const REQUESTS_PER_ROUTE_CHECK: u64 = 2_000;
/// The minimum number of simulated requests that each flow in `Aggregation::watched_flows` must complete before traffic
/// is extrapolated.
const MIN_REQUESTS_PER_WATCHED_FLOW: u64 = 2_000;
/// The minimum number of simulated requests that each active source must complete before traffic is extrapolated.
const MIN_REQUESTS_PER_SOURCE: u64 = 20;
/// Traffic with failures is extrapolated only if the ratio of failed attempts to requests is at least this value. At
/// least `MIN_SAMPLE_FAILURES` failures must also have been simulated.
const MIN_FAILURE_RATIO: f64 = 0.01;
const MIN_SAMPLE_FAILURES: u64 = 1_000;
/// The minimum (seconds, requests) to simulate before a total outage is extrapolated. These minimums are lower than
/// usual, because there is no latency or failure rate to measure when every request fails.
const MIN_OUTAGE_SECONDS_AND_REQUESTS: (u64, u64) = (10, 3_000);
/// The maximum length of a sampling period, in seconds. Sampling is also abandoned once it has stored more than
/// `MAX_USAGE_ENTRIES` usage entries (one per active pod and second).
const MAX_SAMPLE_SECONDS: usize = 3_600;
const MAX_USAGE_ENTRIES: usize = 1 << 20;
/// If sampling starts within this time after a change, long queues are treated as a temporary effect of the change.
/// Sampling then restarts, without the doubling of the required sample size that follows a rejection.
const MAX_TRANSIENT_DURATION: SimDuration = SimDuration::from_secs(60);
/// The interval in seconds between checks whether traffic can be extrapolated, once the sampling period has its minimum
/// length.
const EVALUATION_INTERVAL_SECONDS: usize = 5;

#[derive(Clone, Debug)]
pub struct TrafficSample {
    pub start: SimTime,
    /// Whether steady overload was predicted at `start`, so that full queues are expected.
    pub is_overloaded: bool,
    /// The number of requests that each simulated one stands for. It is 1 unless the traffic is thinned.
    pub weight: u64,
    /// The next time at which a client replaces a dead connection. Requests then take different routes, so the
    /// measurements of this sample stop being valid.
    pub valid_until: SimTime,
    /// The index of the earliest reporting window whose counts can still change. Requests are counted in the window in
    /// which they were sent, so this is the window of the oldest request that was in flight when sampling started.
    first_reporting_window: usize,
    /// A snapshot of each flow's request counts when sampling started. It is subtracted from later counts. Windows
    /// before that of the oldest request in flight are left out, because they no longer change.
    counts_at_start: Vec<Counts>,
    /// The number of requests that each source had sent at `start`.
    arrival_counts_at_start: Vec<u64>,
    failed_attempts_at_start: u64,
    pub cross_zone_hops_at_start: u64,
    /// The DNS lookup counter at the end of the last sampled second.
    last_dns_lookup_count: u64,
    pub pods: Vec<SampledPod>,
    pub seconds: Vec<SampledSecond>,
    usage_entry_count: usize,
    requests_at_last_route_check: u64,
}

/// The measurements of one running pod during a sampling period.
#[derive(Clone, Debug)]
pub struct SampledPod {
    pub server_index: usize,
    pub initial_usage: PodUsage,
    pub latest_usage: PodUsage,
    /// The number of busy workers at the end of each second, summed over the sampled seconds.
    pub busy_workers_sum: u64,
    /// The maximum number of running and queued requests at the end of any second.
    pub peak_requests: u64,
}

/// A pod's request and CPU counters, or the difference between two readings of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PodUsage {
    pub accepted_requests: u64,
    pub cpu_ns: u64,
    pub throttled_ns: u64,
    pub core_wait_ns: u64,
}

#[derive(Clone, Debug, Default)]
pub struct SampledSecond {
    /// The usage in this second of each pod that was active, with the pod's index in `Traffic::servers`.
    pub usage_by_pod: Vec<(usize, PodUsage)>,
    pub dns_lookups: u64,
    /// The number of attempts that failed between the start of sampling and the end of this second.
    cumulative_failed_attempts: u64,
}

impl SampledSecond {
    pub fn new(usage_by_pod: Vec<(usize, PodUsage)>, dns_lookups: u64) -> Self {
        Self { usage_by_pod, dns_lookups, cumulative_failed_attempts: 0 }
    }
}

impl PodUsage {
    fn read(server: &Server, now: SimTime) -> Self {
        let Server { accepted_requests, throttled_ns, core_wait_ns, .. } = *server;
        Self { accepted_requests, cpu_ns: server.cpu_used(now).as_nanos(), throttled_ns, core_wait_ns }
    }

    pub fn since(self, before: Self) -> Self {
        Self {
            accepted_requests: self.accepted_requests - before.accepted_requests,
            cpu_ns: self.cpu_ns.saturating_sub(before.cpu_ns),
            throttled_ns: self.throttled_ns - before.throttled_ns,
            core_wait_ns: self.core_wait_ns - before.core_wait_ns,
        }
    }
}

impl TrafficSample {
    pub fn start(traffic: &Traffic, now: SimTime, is_overloaded: bool) -> Self {
        let in_flight_windows = traffic
            .attempts
            .iter()
            .filter(|(_, attempt)| attempt.is_in_flight())
            .map(|(_, attempt)| attempt.request.tally.window());
        let first_window =
            in_flight_windows.fold((now.as_nanos() / traffic.layout.window.as_nanos()) as usize, usize::min);
        let pods = traffic.running_servers().map(|(server, state)| {
            let usage = PodUsage::read(state, now);
            SampledPod {
                server_index: server,
                initial_usage: usage,
                latest_usage: usage,
                busy_workers_sum: 0,
                peak_requests: 0,
            }
        });
        Self {
            start: now,
            is_overloaded,
            weight: traffic.aggregator.thinning.weight().into(),
            valid_until: traffic.next_dead_connection_expiry(now),
            first_reporting_window: first_window,
            counts_at_start: traffic.flows.iter().map(|flow| flow.windows.iter().skip(first_window).sum()).collect(),
            arrival_counts_at_start: traffic.arrivals.iter().map(|arrivals| arrivals.count).collect(),
            failed_attempts_at_start: traffic.aggregator.failed_attempts,
            cross_zone_hops_at_start: traffic.aggregator.cross_zone_hops,
            last_dns_lookup_count: traffic.dns_lookup_count,
            pods: pods.collect(),
            seconds: Vec::new(),
            usage_entry_count: 0,
            requests_at_last_route_check: 0,
        }
    }

    pub fn add_second(&mut self, traffic: &Traffic, now: SimTime) {
        let mut usage = Vec::new();
        for pod in &mut self.pods {
            let server = &traffic.servers[pod.server_index];
            let (before, busy) =
                (std::mem::replace(&mut pod.latest_usage, PodUsage::read(server, now)), server.workers.busy_count(now));
            usage.extend((pod.latest_usage != before).then(|| (pod.server_index, pod.latest_usage.since(before))));
            pod.busy_workers_sum += busy;
            pod.peak_requests = pod.peak_requests.max(busy + server.queue.len() as u64);
        }
        self.usage_entry_count += usage.len();
        let lookups =
            traffic.dns_lookup_count - std::mem::replace(&mut self.last_dns_lookup_count, traffic.dns_lookup_count);
        self.seconds.push(SampledSecond {
            usage_by_pod: usage,
            dns_lookups: lookups,
            cumulative_failed_attempts: traffic.aggregator.failed_attempts - self.failed_attempts_at_start,
        });
    }

    /// Returns the number of requests that all sources have sent since sampling started, without those that thinning
    /// has omitted.
    pub fn simulated_request_count(&self, traffic: &Traffic) -> u64 {
        traffic
            .arrivals
            .iter()
            .zip(&self.arrival_counts_at_start)
            .map(|(arrivals, before)| arrivals.count - before)
            .sum()
    }

    /// Returns each flow's counts since sampling started: the requests that were sent, and the outcomes of the requests
    /// that ended.
    pub fn counts_since_start(&self, traffic: &Traffic) -> Vec<Counts> {
        let totals =
            traffic.flows.iter().map(|flow| flow.windows.iter().skip(self.first_reporting_window).sum::<Counts>());
        totals.zip(&self.counts_at_start).map(|(total, before)| total.added_since(before)).collect()
    }

    /// Returns whether the routes should be checked again, and if so notes that they are.
    pub fn take_due_route_check(&mut self, traffic: &Traffic) -> bool {
        let requests = self.simulated_request_count(traffic);
        let is_due = requests >= self.requests_at_last_route_check + REQUESTS_PER_ROUTE_CHECK;
        if is_due {
            self.requests_at_last_route_check = requests;
        }
        is_due
    }

    pub fn failed_attempt_count(&self) -> u64 {
        self.seconds.last().map_or(0, |second| second.cumulative_failed_attempts)
    }

    /// Returns whether the failure rate is steady. The failure counts in the two halves of the sampling period must
    /// differ by at most four standard deviations plus 1 % of their sum.
    fn has_steady_failure_rate(&self) -> bool {
        let half = self.seconds.len() / 2;
        let first = self.seconds[half - 1].cumulative_failed_attempts as f64;
        let second = self.seconds[2 * half - 1].cumulative_failed_attempts as f64 - first;
        (first - second).abs() <= 4.0 * (first + second).sqrt() + 0.01 * (first + second)
    }
}

impl Traffic {
    /// Iterates over the pods that have a process on a reachable node.
    pub(super) fn running_servers(&self) -> impl Iterator<Item = (usize, &Server)> {
        self.servers.iter().enumerate().filter(|(_, server)| {
            !matches!(server.process, Process::Down | Process::Gone)
                && self.fabric.path_to_node(server.zone, server.node).is_ok()
        })
    }

    pub(super) fn evaluate_sample(&self, now: SimTime, sample: &TrafficSample) -> SampleVerdict {
        let (aggregator, requests, failures) =
            (&self.aggregator, sample.simulated_request_count(self), sample.failed_attempt_count());
        if failures > 0
            && (!self.can_extrapolate_failures(sample.start) || (failures as f64) < MIN_FAILURE_RATIO * requests as f64)
        {
            return SampleVerdict::Restart;
        }
        if !sample.is_overloaded && self.has_backlogged_pod(now) {
            return if sample.start < aggregator.last_change_at + MAX_TRANSIENT_DURATION {
                SampleVerdict::Restart
            } else {
                SampleVerdict::Reject
            };
        }
        if sample.seconds.len() > MAX_SAMPLE_SECONDS || sample.usage_entry_count > MAX_USAGE_ENTRIES {
            return SampleVerdict::Reject;
        }
        let size_factor = 1 << aggregator.rejected_sample_count.min(20);
        let is_complete = now - sample.start >= aggregator.timing.min_sample_duration * size_factor
            && requests >= MIN_SAMPLE_REQUESTS * size_factor;
        let may_be_outage = sample.seconds.len() as u64 >= MIN_OUTAGE_SECONDS_AND_REQUESTS.0 * size_factor
            && requests >= MIN_OUTAGE_SECONDS_AND_REQUESTS.1 * size_factor
            && failures >= requests / 2;
        let may_be_short = !is_complete
            && failures == 0
            && !sample.is_overloaded
            && !aggregator.has_unhealthy_route
            && sample.seconds.len() as u64 >= MIN_SHORT_SAMPLE_SECONDS * size_factor
            && requests * sample.weight >= MIN_SAMPLE_REQUESTS * size_factor;
        // With healthy routes, the address that a client uses matters only if it decides which pods get its requests.
        let depends_on_address = |sender: &_| failures > 0 || self.is_load_pinned_by_connections(sender);
        let is_due = (may_be_short || sample.seconds.len().is_multiple_of(EVALUATION_INTERVAL_SECONDS))
            && now >= self.dns_refresh_and_reconnect_times(depends_on_address).1;
        if !is_due || !(is_complete || may_be_outage || may_be_short) {
            return SampleVerdict::KeepSampling;
        }
        let counts = sample.counts_since_start(self);
        let is_outage = || may_be_outage && counts[..self.arrivals.len()].iter().all(|counts| counts.answered() == 0);
        match is_complete || is_outage() || may_be_short && self.is_short_sample_typical(now, sample, &counts) {
            true => self.evaluate_complete_sample(now, sample, &counts),
            false => SampleVerdict::KeepSampling,
        }
    }

    /// Returns whether a sample that is shorter than the life of a connection stands for a longer one. `counts` are those
    /// of the sample.
    fn is_short_sample_typical(&self, now: SimTime, sample: &TrafficSample, counts: &[Counts]) -> bool {
        let rates = self.arrivals.iter().map(|arrivals| arrivals.rate());
        if rates.zip(counts).any(|(rate, counts)| rate > 0.0 && counts.sent < MIN_REQUESTS_PER_WATCHED_FLOW) {
            return false;
        }
        // Near a target, the sample must be as precise as a reporting window, because every window repeats its error.
        // Until the first change, it alone gives the latency of normal operation, so it takes its full length.
        // Thinned requests have the latencies of an earlier sample.
        let may_be_near_target = sample.weight > 1
            || now - sample.start >= self.layout.window && self.aggregator.last_change_at > SimTime::ZERO;
        let targets = if may_be_near_target { &[][..] } else { &self.aggregator.settings.latency_targets };
        if self.arrivals.len() > 1 {
            let mut combined = counts[0].clone();
            counts[1..self.arrivals.len()].iter().for_each(|it| combined.merge(it));
            if targets.iter().any(|it| is_near_target(&combined, *it)) {
                return false;
            }
        }
        for (flow, (sender, counts)) in self.senders.iter().zip(counts).enumerate() {
            let is_judged = flow < self.arrivals.len() || self.aggregator.settings.watched_flows.contains(&flow);
            if is_judged && targets.iter().any(|it| is_near_target(counts, *it)) {
                return false;
            }
            let (is_pinned, age) = (self.is_load_pinned_by_connections(sender), self.max_connection_age(sender));
            // These connections decide which pods get requests, but are not in the clients' own pools.
            let has_uncounted_connections = is_pinned && sender.is_behind_layer_7_balancer()
                || sender.upstream.as_deref().is_some_and(|upstream| upstream.resolves_by_dns());
            if has_uncounted_connections && age.is_some() {
                return false;
            }
            let open = self.connection_pools_of_flow(flow).iter().map(|pool| pool.iter().count() as u64).sum::<u64>();
            let are_renewals_rare = |age: SimDuration| {
                let rate = self.arrivals.get(flow).map_or(0.0, |arrivals| arrivals.rate());
                open as f64 <= MAX_UNSEEN_RENEWAL_SHARE * rate * age.as_secs_f64()
            };
            let is_typical = counts.connections >= MIN_CONNECTION_TURNOVER * open
                || match age {
                    Some(age) => !is_pinned && are_renewals_rare(age),
                    None => !is_pinned || counts.connections == 0,
                };
            if !is_typical {
                return false;
            }
        }
        true
    }

    /// Returns whether the sampled failures may be extrapolated. This is never allowed with outlier detection or with
    /// gRPC's DNS resolver. Both react to failures over several minutes, so the failure rate keeps changing.
    pub(super) fn can_extrapolate_failures(&self, sample_start: SimTime) -> bool {
        let mut upstreams = self.senders.iter().filter_map(|sender| sender.upstream.as_deref());
        !self.aggregator.settings.simulates_failures
            && sample_start >= self.failure_rate_steady_at()
            && !upstreams.any(|upstream| upstream.detects_outliers() || upstream.resolves_by_dns())
    }

    fn evaluate_complete_sample(&self, now: SimTime, sample: &TrafficSample, counts: &[Counts]) -> SampleVerdict {
        let has_failed_attempts = sample.failed_attempt_count() > 0;
        if self.has_request_in_flight_since_before(self.aggregator.last_change_at) {
            return SampleVerdict::Restart;
        }
        let is_representative = || {
            if has_failed_attempts {
                !self.has_too_few_sampled_connections(now - sample.start)
            } else {
                !self.aggregator.has_unhealthy_route && self.has_only_healthy_routes(now)
            }
        };
        if !self.is_sample_large_enough(now, sample, counts) || !is_representative() {
            return SampleVerdict::KeepSampling;
        }
        if sample.is_overloaded {
            return if sample.has_steady_failure_rate() { SampleVerdict::Accept } else { SampleVerdict::Reject };
        }
        let (worst_case, imbalances) = (self.worst_case_durations(), self.load_imbalance_factors(sample, counts));
        let queues = self.queue_model(sample, &imbalances);
        if !self.is_far_from_stalls(&queues)
            || self.aggregator.settings.watches_latency && !self.has_stable_percentiles(&queues)
        {
            return SampleVerdict::Reject;
        }
        let are_outcomes_stable = if has_failed_attempts {
            sample.has_steady_failure_rate()
        } else {
            self.is_far_from_timeouts(counts, &worst_case, &queues)
        };
        if are_outcomes_stable && self.is_far_from_overload(sample, &imbalances, &worst_case) {
            SampleVerdict::Accept
        } else {
            SampleVerdict::Reject
        }
    }

    fn is_sample_large_enough(&self, now: SimTime, sample: &TrafficSample, counts: &[Counts]) -> bool {
        let (sources, ended) = (&counts[..self.arrivals.len()], |counts: &Counts| counts.answered() + counts.failed());
        let watched = || self.aggregator.settings.watched_flows.iter().filter_map(|&flow| counts.get(flow));
        let min_failures = MIN_SAMPLE_FAILURES * sample.weight;
        let has_failures = sources.iter().map(Counts::failed).sum::<u64>() >= min_failures
            && watched().all(|counts| counts.failed() >= min_failures);
        // Requests that overlap in time are not independent, so the sampling period must be much longer than the mean
        // latency.
        let slowest = counts.iter().filter_map(|counts| counts.latencies.mean()).max().unwrap_or_default();
        (sample.failed_attempt_count() == 0 || has_failures)
            && slowest <= (now - sample.start) / 50
            && watched().all(|counts| ended(counts) >= MIN_REQUESTS_PER_WATCHED_FLOW)
            && sources
                .iter()
                .zip(&self.arrivals)
                .all(|(counts, arrivals)| arrivals.rate() <= 0.0 || ended(counts) >= MIN_REQUESTS_PER_SOURCE)
    }
}

/// Returns whether a longer sample could put a percentile on the other side of its target.
fn is_near_target(counts: &Counts, (percentile, target): (u8, SimDuration)) -> bool {
    let (required, count) = (f64::from(percentile) / 100.0, counts.answered() as f64);
    let standard_error = (required * (1.0 - required) / count).sqrt();
    counts
        .latencies
        .share_at_most(target)
        .is_some_and(|it| (it - required).abs() < MIN_DISTANCE_FROM_TARGET * standard_error)
}
