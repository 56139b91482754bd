//! Aggregation speeds up the simulation of steady traffic. Every request is simulated for a period, called the
//! *sample*. After that, requests are no longer simulated, and their counts are extrapolated from the sample.
//!
//! ```text
//! waiting for steady state -> sampling -> (safe margins?) -> extrapolating -> the sample has expired -> sampling
//!    ^                           |                                 |
//!    \---------------------------+------ anything changes ---------/
//! ```
//!
//! A sample has at least 10,000 requests and lasts a minute, in which clients replace their connections. At high rates
//! a few seconds do, if nothing fails and that minute would add no other connections. If a latency is near its target,
//! the first sample keeps its minute, and later ones last a reporting window. A change that no request can notice does not count (see `relevance`).
//!
//! During extrapolation, the requests in flight are paused together with their queues, workers and connections. The
//! paused requests resume at the next cluster change, so changes need not be known in advance. Health checks and
//! controllers are always simulated.
//!
//! Between two steady periods, a fraction of the requests can stand for all (see `thinning`).
//!
//! A sample without failures cannot rule out a rare failure. Extrapolation therefore has more conditions. No route or
//! connection may be able to fail (see `routes`), the load must be far from timeouts and overload (see `margins`), and
//! the distributions must rule out long waits (see `stalls`). If failures are frequent enough for the sample to measure
//! their rate, only overload and waits are checked. Deep overload is steady too, and has its own conditions (see
//! `overload`).
//!
//! The state machine advances only at whole seconds, so its state does not depend on when the caller reads the results.
//!
//! # Conditions and errors
//!
//! Every request is simulated during a ramp, near a timeout, with closed-loop users or a load balancer's `capacity`, and for
//! objectives on peaks and bursts. The same holds above 75 % utilization, unless the overload is deep and even, or it is that
//! of a node with many short requests. Below 10 requests per second, or about 300,000 requests and calls in a run, there is
//! too little to gain.
//!
//! The result differs from that of `--exact` in these ways:
//!
//! - Latency percentiles have the sampling error of fewer requests: about 3 % for p99 in one replication, and more for
//!   a call that few requests make. The confidence intervals include it. Charts show a flat latency between samples.
//! - Peaks, such as `network.node.peak` and `dns.utilization.peak`, are a few percent lower. CPU throttling that occurs
//!   less than once a minute can be missed or overstated.
//! - A workload's mean CPU use has a sampling error of about 1 %. An autoscaler that is that close to its tolerance
//!   decides differently in some replications.
//! - One assignment of connections to pods stands for a whole steady period. `busiest_pod` is therefore higher, and
//!   cross-zone bytes vary more between replications.
//! - While traffic is thinned, failures are counted in multiples of the weight, so a few can be missed. Latencies and
//!   waits are those of the last sample of all requests, which understates `queued` and `throttled` at a higher load.
//! - Beyond a source's first 250,000 requests, a variant gets the same requests as its base only if both were counting
//!   in aggregate until the same change. Their paired difference can be slightly noisier.

mod extrapolation;
mod margins;
mod overload;
mod relevance;
mod replay;
mod resumption;
mod routes;
mod sample;
mod stalls;
mod tail;
mod thinning;
mod timing;

pub(crate) use resumption::TimeShift;

use sim_kernel::{SimDuration, SimTime};

use crate::ids::SourceId;
use crate::layout::Load;
use crate::reader::Reader;
use crate::traffic::Traffic;
use extrapolation::ExtrapolatedPeriod;
use sample::TrafficSample;
use thinning::Thinning;
use timing::AggregationTiming;

const SECOND: SimDuration = SimDuration::from_secs(1);
/// The delay before traffic is sampled again, if a failed request or a long queue has ended the previous sampling
/// period.
const SAMPLING_RESTART_DELAY: SimDuration = SimDuration::from_secs(5);
/// The fraction by which a request rate can change while the traffic still counts as steady.
const STEADY_RATE_TOLERANCE: f64 = 0.02;
/// The minimum total rate for aggregation, in requests per second. Below this rate, simulating every request is cheap.
const MIN_RATE_FOR_AGGREGATION: f64 = 10.0;

/// The settings of [`Traffic::aggregating`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Aggregation {
    /// The flows whose metrics are reported separately, as indices into [`Reader::flows`]. A flow consists of the
    /// requests of one traffic source, or of one Service's calls to another. Extrapolation starts only after enough
    /// requests of each listed flow have been simulated.
    pub watched_flows: Vec<usize>,
    /// Whether to keep simulating every request while some requests fail, instead of extrapolating the failure rate.
    /// Failure counts then vary randomly, as in a full simulation.
    pub simulates_failures: bool,
    /// Whether the verdict on an objective depends on latency percentiles. If so, traffic is extrapolated only if the
    /// configured distributions predict that one sampling period measures those percentiles accurately.
    pub watches_latency: bool,
    /// The percentiles that have a target, each with that latency. A sample near one takes longer.
    pub latency_targets: Vec<(u8, SimDuration)>,
    /// The fewest failed requests that an objective allows. While the cluster changes, a fraction of the requests stands
    /// for all only if this number is large, because a few failures could be missed. With the default of zero, all are
    /// simulated.
    pub tolerated_failures: u64,
    /// The least that an objective on a share of the requests allows, as a time in which all of them fail.
    pub tolerated_time_lost: SimDuration,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Aggregator {
    settings: Aggregation,
    timing: AggregationTiming,
    /// The next whole second at which the state machine advances; `None` if aggregation is off.
    pub next_tick_at: Option<SimTime>,
    state: State,
    /// The time of the last change that affects requests.
    last_change_at: SimTime,
    /// The request rate of each traffic source at `last_change_at`, in requests per second.
    rates_at_last_change: Vec<f64>,
    /// The earliest time at which the next sampling period can start.
    earliest_sample_start: SimTime,
    /// The number of traffic samples that were rejected as unsafe to extrapolate since the last change. Each rejection
    /// doubles the required size of the next sample. Otherwise, one of many small samples would eventually be accepted
    /// by chance.
    rejected_sample_count: u32,
    /// Whether a request could fail on some route when the routes were last checked, since the last change.
    has_unhealthy_route: bool,
    /// The number of failed attempts so far.
    pub failed_attempts: u64,
    /// The number of requests and calls that were not simulated.
    pub extrapolated_requests: u64,
    /// The number of DNS lookups that were not simulated.
    replayed_dns_lookups: u64,
    /// The number of times that a simulated attempt has gone to a pod in another zone.
    pub cross_zone_hops: u64,
    pub thinning: Thinning,
}

#[derive(Clone, Debug, Default)]
enum State {
    #[default]
    Waiting,
    Sampling(Box<TrafficSample>),
    Extrapolating(Box<ExtrapolatedPeriod>),
}

/// The decision whether the traffic sampled so far can be extrapolated. It is made after each simulated second.
enum SampleVerdict {
    KeepSampling,
    /// The sampled traffic still includes transient effects of a change, so sampling must start again.
    Restart,
    Reject,
    Accept,
}

impl Traffic {
    /// Enables aggregation. Steady traffic is then simulated in full only for a sampling period, and later counts are
    /// extrapolated from that period. The cost of the simulation becomes nearly independent of the request rate.
    ///
    /// Until the first sampling period ends, results are the same as without aggregation.
    /// Later results agree within sampling error. This method has no effect if a source is closed-loop, a load balancer
    /// has limited capacity, or the reporting window is not a whole number of seconds.
    #[must_use]
    pub fn aggregating(mut self, settings: Aggregation) -> Self {
        let is_supported = self.layout.window.as_nanos().is_multiple_of(SECOND.as_nanos())
            && self.layout.sources.iter().all(|source| matches!(source.load, Load::Open { .. }))
            && self.layout.balancers.iter().all(|balancer| balancer.capacity.is_none());
        if is_supported {
            self.stop_aggregating(self.now);
            let next_second = Some(SimTime::ZERO + SECOND * (self.now.as_nanos() / SECOND.as_nanos() + 1));
            self.aggregator = Aggregator {
                settings,
                timing: AggregationTiming::for_traffic(&self),
                next_tick_at: next_second,
                ..self.aggregator
            };
            self.restart_wait_for_steady_state(self.now);
        }
        self
    }

    /// Stops extrapolating, just as a cluster change would. Every request is simulated until the traffic has been
    /// sampled again.
    pub fn stop_aggregating(&mut self, now: SimTime) {
        self.catch_up(now);
        self.simulate_every_request(now);
    }

    /// Ends extrapolation and thinning, until a sample of all requests has been accepted.
    fn simulate_every_request(&mut self, now: SimTime) {
        self.restart_wait_for_steady_state(now);
        self.stop_thinning(now);
    }

    /// Resumes any paused requests, and restarts the wait for steady traffic that precedes sampling. Call this method
    /// before a change that affects requests.
    pub(crate) fn restart_wait_for_steady_state(&mut self, now: SimTime) {
        if self.aggregator.next_tick_at.is_none() {
            return;
        }
        if let State::Extrapolating(period) = std::mem::take(&mut self.aggregator.state) {
            self.resume_paused_requests(now, *period);
            self.aggregator.thinning.offer();
        }
        self.aggregator.thinning.note_change();
        let aggregator = &mut self.aggregator;
        (aggregator.last_change_at, aggregator.earliest_sample_start, aggregator.rejected_sample_count) =
            (now, now + aggregator.timing.settling_time, 0);
        aggregator.has_unhealthy_route = false;
        aggregator.rates_at_last_change.clear();
        aggregator.rates_at_last_change.extend(self.arrivals.iter().map(|arrivals| arrivals.rate()));
    }

    /// Restarts the wait for steady traffic if the new `rate` of `source` differs from its steady rate by more than
    /// `STEADY_RATE_TOLERANCE`. In steady overload, any rate change restarts the wait, because the throughput of
    /// overloaded pods does not scale with the request rate.
    pub(crate) fn on_rate_change(&mut self, now: SimTime, source: SourceId, rate: f64) {
        let Some(&steady) = self.aggregator.rates_at_last_change.get(source.index()) else { return };
        let changes_overload = self.is_aggregating_overload() && rate != self.arrivals[source.index()].rate();
        if changes_overload || (rate - steady).abs() > STEADY_RATE_TOLERANCE * steady {
            self.simulate_every_request(now);
            self.aggregator.rates_at_last_change[source.index()] = rate;
        }
    }

    /// Restarts the wait for steady traffic if `affects_requests` holds. It is asked only if aggregation is on.
    pub(crate) fn restart_wait_if(&mut self, now: SimTime, affects_requests: impl FnOnce(&Self) -> bool) {
        if self.aggregator.next_tick_at.is_some() && affects_requests(self) {
            self.restart_wait_for_steady_state(now);
        }
    }

    /// Returns the time at which aggregation paused the requests in flight, or `None` if requests are being simulated.
    pub(crate) fn requests_paused_at(&self) -> Option<SimTime> {
        match &self.aggregator.state {
            State::Extrapolating(period) => Some(period.started_at),
            _ => None,
        }
    }

    /// Returns whether steady overload is being sampled or extrapolated.
    pub(crate) fn is_aggregating_overload(&self) -> bool {
        match &self.aggregator.state {
            State::Waiting => false,
            State::Sampling(sample) => sample.is_overloaded,
            State::Extrapolating(period) => period.is_overloaded,
        }
    }

    /// Advances the aggregation state machine at a whole second.
    pub(crate) fn advance_aggregation(&mut self, now: SimTime) {
        self.aggregator.next_tick_at = Some(now + SECOND);
        self.advance_thinning(now);
        match std::mem::take(&mut self.aggregator.state) {
            State::Waiting => self.try_start_sampling(now),
            State::Sampling(sample) if now + SECOND > sample.valid_until => self.restart_wait_for_steady_state(now),
            State::Sampling(sample) => self.continue_sampling(now, sample),
            State::Extrapolating(period) => self.continue_extrapolating(now, period),
        }
    }

    fn try_start_sampling(&mut self, now: SimTime) {
        let is_worthwhile = self.aggregator.rates_at_last_change.iter().sum::<f64>() >= MIN_RATE_FOR_AGGREGATION;
        if !is_worthwhile || now < self.aggregator.earliest_sample_start || now < self.connection_pools_steady_at() {
            return;
        }
        if self.check_routes(now) {
            return;
        }
        if !self.aggregator.has_unhealthy_route
            && self.has_request_in_flight_since_before(self.aggregator.last_change_at)
        {
            return;
        }
        let is_overloaded = self.is_steadily_overloaded(now);
        match !is_overloaded && self.has_backlogged_pod(now) {
            true => self.aggregator.earliest_sample_start = now + SAMPLING_RESTART_DELAY,
            false => self.aggregator.state = State::Sampling(Box::new(TrafficSample::start(self, now, is_overloaded))),
        }
    }

    /// Checks the routes, and returns whether the last unhealthy one has just gone. Nothing announces that a client has
    /// forgotten a dead address, but it is a change like any other: earlier requests say nothing about later ones.
    fn check_routes(&mut self, now: SimTime) -> bool {
        let is_unhealthy = !self.has_only_healthy_routes(now);
        let has_healed = std::mem::replace(&mut self.aggregator.has_unhealthy_route, is_unhealthy) && !is_unhealthy;
        if has_healed {
            self.restart_wait_for_steady_state(now);
        }
        has_healed
    }

    fn has_request_in_flight_since_before(&self, time: SimTime) -> bool {
        self.attempts.iter().any(|(_, attempt)| attempt.is_in_flight() && attempt.request.sent_at < time)
    }

    fn continue_sampling(&mut self, now: SimTime, mut sample: Box<TrafficSample>) {
        sample.add_second(self, now);
        if self.aggregator.has_unhealthy_route && sample.take_due_route_check(self) && self.check_routes(now) {
            return;
        }
        match self.evaluate_sample(now, &sample) {
            SampleVerdict::KeepSampling => self.aggregator.state = State::Sampling(sample),
            SampleVerdict::Restart => self.aggregator.earliest_sample_start = now + SAMPLING_RESTART_DELAY,
            SampleVerdict::Reject if sample.weight > 1 => self.simulate_every_request(now),
            SampleVerdict::Reject => self.aggregator.rejected_sample_count += 1,
            SampleVerdict::Accept => {
                let mut counts = sample.counts_since_start(self);
                if self.end_thinning_with_sample(now, &sample, &mut counts) {
                    let period = ExtrapolatedPeriod::start(self, now, *sample, counts);
                    self.aggregator.state = State::Extrapolating(Box::new(period));
                } else {
                    self.simulate_every_request(now);
                }
            }
        }
    }

    fn continue_extrapolating(&mut self, now: SimTime, mut period: Box<ExtrapolatedPeriod>) {
        period.add_extrapolated_requests(self, now);
        if now + SECOND > period.valid_until {
            self.resume_paused_requests(now, *period);
            self.simulate_every_request(now);
        } else if now >= period.next_sample_at {
            self.resume_paused_requests(now, *period);
        } else {
            period.choose_second_to_replay(self.run_key, now);
            self.aggregator.state = State::Extrapolating(period);
        }
    }
}

impl Reader<'_> {
    /// Returns the number of requests and calls in [`Reader::flows`] that were extrapolated instead of simulated. See
    /// [`Traffic::aggregating`].
    pub fn aggregated(self) -> u64 {
        self.0.aggregator.extrapolated_requests
    }
}
