//! Extrapolates the request counts for the seconds in which requests are not simulated.
//!
//! Requests keep arriving, and get outcomes in the same proportions as in the sampling period. In each extrapolated
//! second, the pods' usage counters grow by the usage of a randomly chosen second of the sampling period. Autoscalers
//! and node metrics therefore see realistic variation in CPU usage.

use sim_kernel::{RunKey, SimTime, StreamId};

use super::sample::{SampledSecond, TrafficSample};
use super::{SECOND, State};
use crate::components::arrivals::ArrivalProcess;
use crate::ids::SourceId;
use crate::layout::Load;
use crate::outcomes::Counts;
use crate::traffic::Traffic;

const REPLAYED_SECOND_STREAM: StreamId = StreamId::new("traffic/aggregate/second");
const ROUNDING_STREAM: StreamId = StreamId::new("traffic/aggregate/rounding");
const ARRIVAL_COUNT_STREAM: StreamId = StreamId::new("traffic/aggregate/arrivals");

/// The number of sampled requests that are needed for each second of extrapolation. For example, 10,000 sampled
/// requests allow 2,000 s of extrapolation. After that, traffic is sampled again.
const SAMPLED_REQUESTS_PER_EXTRAPOLATED_SECOND: u64 = 5;
/// The number of requests per source for which each arrival time is drawn, even while traffic is extrapolated. A fault
/// early in the run then affects the same requests as in a full simulation. Beyond this number, only the request count
/// of each second is drawn.
const INDIVIDUAL_ARRIVAL_LIMIT: u64 = 250_000;
/// The minimum rate, in requests per second, at which the count per second is drawn from a normal distribution. At
/// lower rates that approximation is poor, so each arrival time is drawn individually.
const MIN_RATE_FOR_NORMAL_APPROXIMATION: f64 = 50.0;
/// An upper bound on the requests of one source per second.
const MAX_ARRIVALS_PER_SECOND: u64 = 1 << 24;

#[derive(Clone, Debug)]
pub struct ExtrapolatedPeriod {
    pub started_at: SimTime,
    /// Whether the sample was taken in steady overload.
    pub is_overloaded: bool,
    /// The time at which extrapolation ends and traffic is sampled again.
    pub next_sample_at: SimTime,
    /// The time at which a client replaces a dead connection. Extrapolation must end by then, because routes change.
    pub valid_until: SimTime,
    /// The request counts of each flow during the sampling period.
    sampled_counts: Vec<Counts>,
    sampled_seconds: Vec<SampledSecond>,
    /// The time up to which requests have been counted.
    counted_until: SimTime,
    /// The index into `sampled_seconds` of the second whose pod usage is replayed in the current second.
    replayed_second: usize,
    /// The time up to which the replayed second's usage has been added to the pods' counters.
    replayed_until: SimTime,
    /// The number of requests that each source had sent at `counted_until`. It is `None` if only the source's count per
    /// second is drawn, instead of each arrival time.
    arrivals_already_counted: Vec<Option<u64>>,
}

impl ExtrapolatedPeriod {
    pub fn start(traffic: &Traffic, now: SimTime, mut sample: TrafficSample, sampled_counts: Vec<Counts>) -> Self {
        // By chance, more or fewer requests were sampled than the rate predicts. That would bias the CPU usage that
        // autoscalers see, so the usage is scaled to the expected number of requests. The usage of overloaded pods does
        // not depend on that number, and that of thinned requests is already corrected.
        let expected = traffic.arrivals.iter().map(ArrivalProcess::rate).sum::<f64>() * sample.seconds.len() as f64;
        let sent = sample.simulated_request_count(traffic) * sample.weight;
        let correction = if sample.is_overloaded || sample.weight > 1 { 1.0 } else { expected / sent as f64 };
        for (_, usage) in sample.seconds.iter_mut().flat_map(|second| &mut second.usage_by_pod) {
            usage.cpu_ns = (usage.cpu_ns as f64 * correction) as u64;
        }
        let arrivals = traffic.arrivals.iter().map(arrival_count_if_timed_individually);
        let mut period = Self {
            started_at: now,
            is_overloaded: sample.is_overloaded,
            next_sample_at: now + SECOND * (sent / SAMPLED_REQUESTS_PER_EXTRAPOLATED_SECOND).min(1 << 30),
            valid_until: sample.valid_until,
            sampled_counts,
            sampled_seconds: sample.seconds,
            counted_until: now,
            replayed_second: 0,
            replayed_until: now,
            arrivals_already_counted: arrivals.collect(),
        };
        period.choose_second_to_replay(traffic.run_key, now);
        period
    }

    pub fn choose_second_to_replay(&mut self, run: RunKey, now: SimTime) {
        self.replayed_second =
            run.draw(REPLAYED_SECOND_STREAM, 0, now.as_nanos()).below(self.sampled_seconds.len() as u64) as usize;
    }

    /// Adds the extrapolated requests up to `now` to the counts of each flow. `now` must be within the current second
    /// or at its end.
    pub fn add_extrapolated_requests(&mut self, traffic: &mut Traffic, now: SimTime) {
        self.add_pod_usage(traffic, now);
        let from = std::mem::replace(&mut self.counted_until, now);
        if from == now {
            return;
        }
        let sources = self.arrivals_already_counted.len();
        let (mut arrived, sampled) = (0, self.sampled_counts[..sources].iter().map(|counts| counts.sent).sum::<u64>());
        let mut draw = traffic.run_key.draw(ROUNDING_STREAM, 0, from.as_nanos());
        for flow in 0..self.sampled_counts.len() {
            let count = if flow < sources {
                self.take_arrival_count(traffic, flow, from, now)
            } else {
                (self.sampled_counts[flow].sent as f64 * arrived as f64 / sampled as f64 + draw.uniform()) as u64
            };
            arrived += if flow < sources { count } else { 0 };
            let (sample, uniform) = (&self.sampled_counts[flow], draw.uniform());
            if count > 0 && sample.answered() + sample.failed() > 0 {
                let window = traffic.flows[flow].window_at_mut(from, traffic.layout.window);
                window.add_extrapolated(sample, count, from..now, uniform, &mut traffic.failure_totals[flow]);
                traffic.aggregator.extrapolated_requests += count;
            }
        }
    }

    fn take_arrival_count(&mut self, traffic: &mut Traffic, source: usize, from: SimTime, now: SimTime) -> u64 {
        let arrivals = &mut traffic.arrivals[source];
        if let Some(counted) = self.arrivals_already_counted[source] {
            self.arrivals_already_counted[source] = arrival_count_if_timed_individually(arrivals);
            return arrivals.count - counted;
        }
        let mut draw = traffic.run_key.draw(ARRIVAL_COUNT_STREAM, source as u64, from.as_nanos());
        let is_poisson = matches!(traffic.layout.sources[source].load, Load::Open { poisson: true, .. });
        let mean = arrivals.rate() * (now - from).as_secs_f64();
        let (deviation, gap) =
            if is_poisson { (mean.sqrt() * draw.normal(), draw.exponential()) } else { (0.0, draw.uniform()) };
        // A request's random values depend on its arrival number. The number is set from the current time, so it does
        // not depend on how many requests were counted before. Runs that differ only in their configuration then get
        // the same requests when full simulation resumes.
        arrivals.count = arrivals.count.max(now.as_nanos() / SECOND.as_nanos() * MAX_ARRIVALS_PER_SECOND);
        arrivals.schedule_next(now, gap);
        (mean + deviation + draw.uniform()) as u64
    }

    /// Adds usage to the pods' counters for the time up to `now`, taken from the sampled second that is being replayed.
    fn add_pod_usage(&mut self, traffic: &mut Traffic, now: SimTime) {
        let from = std::mem::replace(&mut self.replayed_until, now);
        self.sampled_seconds[self.replayed_second].replay(traffic, from - self.counted_until..now - self.counted_until);
    }
}

/// Returns the number of requests that a source has sent, if each of its arrival times is still drawn individually.
/// Returns `None` if only the count per second is drawn.
fn arrival_count_if_timed_individually(arrivals: &ArrivalProcess) -> Option<u64> {
    (arrivals.count < INDIVIDUAL_ARRIVAL_LIMIT || arrivals.rate() < MIN_RATE_FOR_NORMAL_APPROXIMATION)
        .then_some(arrivals.count)
}

impl Traffic {
    /// If traffic is being extrapolated, draws the arrival times before `end` without simulating the requests, and
    /// returns true. Otherwise returns false.
    pub(crate) fn skip_arrivals_if_extrapolating(&mut self, end: SimTime) -> bool {
        let State::Extrapolating(period) = &self.aggregator.state else { return false };
        for (id, _) in
            (0..).map(SourceId).zip(&period.arrivals_already_counted).filter(|(_, counted)| counted.is_some())
        {
            let (source, arrivals) = (&self.layout.sources[id.index()], &mut self.arrivals[id.index()]);
            while arrivals.next_arrival_at < end {
                arrivals.take_arrival(arrivals.next_arrival_at, &self.run_key, id, source);
            }
        }
        true
    }

    /// If traffic is being extrapolated, adds the extrapolated usage up to the current time to the pods' counters.
    pub(crate) fn add_extrapolated_pod_usage(&mut self) {
        match std::mem::take(&mut self.aggregator.state) {
            State::Extrapolating(mut period) => {
                period.add_pod_usage(self, self.now);
                self.aggregator.state = State::Extrapolating(period);
            }
            other => self.aggregator.state = other,
        }
    }
}
