//! Open-loop request arrivals. Each time between two arrivals is drawn from a distribution with a mean of one second,
//! and is then divided by the current rate. Runs that differ only in their request rate therefore get the same requests
//! in the same order.

use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};

use crate::exponential::exponential_from_bits;
use crate::ids::SourceId;
use crate::layout::{Load, Source};

const ARRIVAL_STREAM: StreamId = StreamId::new("traffic/arrival");

/// The minimum and maximum time for which the request rate is held constant during a ramp. A linear ramp is
/// approximated by 100 steps of constant rate, unless the step length would be outside this range.
const RAMP_STEP_DURATION_RANGE: (SimDuration, SimDuration) = (SimDuration::from_millis(10), SimDuration::from_secs(1));

/// The arrival process of one traffic source: its current rate and the time of its next request.
#[derive(Clone, Debug)]
pub struct ArrivalProcess {
    /// The time of the next arrival; [`SimTime::MAX`] while the rate is zero.
    pub next_arrival_at: SimTime,
    /// The number of arrivals so far.
    pub count: u64,
    /// The current value of the source's configured rate curve, in requests per second, before `rate_factor` is
    /// applied.
    pub configured_rate: f64,
    pub rate_factor: f64,
    /// The time at which `configured_rate` changes next; [`SimTime::MAX`] if it never does.
    pub next_rate_step_at: SimTime,
    /// The number of requests that each arrival stands for. It is 1 unless the traffic is thinned.
    pub weight: u8,
    /// The number of clients that send the thinned requests; `None` if all do.
    pub sending_clients: Option<u32>,
    /// The time from `gap_updated_at` to the next arrival, as a multiple of the mean time between arrivals.
    remaining_normalized_gap: f64,
    gap_updated_at: SimTime,
    mean_interarrival_ns: f64,
}

impl ArrivalProcess {
    pub fn new(gap: f64) -> Self {
        let (next, gap_updated_at) = (SimTime::MAX, SimTime::ZERO);
        Self {
            next_arrival_at: next,
            count: 0,
            configured_rate: 0.0,
            rate_factor: 1.0,
            next_rate_step_at: SimTime::MAX,
            weight: 1,
            sending_clients: None,
            remaining_normalized_gap: gap,
            gap_updated_at,
            mean_interarrival_ns: f64::INFINITY,
        }
    }

    /// Returns the current rate in requests per second.
    pub fn rate(&self) -> f64 {
        (self.configured_rate * self.rate_factor).min(1e7)
    }

    /// Counts the arrival that is due and schedules the next arrival. Returns the index of the client that sends the
    /// request.
    #[inline(always)]
    pub fn take_arrival(&mut self, now: SimTime, run: &RunKey, id: SourceId, source: &Source) -> u32 {
        self.count += 1;
        let mut draw = run.draw(ARRIVAL_STREAM, id.0.into(), self.count);
        // Picks a random client like `Draw::below`, but without that function's rejection loop. The loop would be slow
        // here, and it only corrects a bias of less than 1 in 10^13.
        let clients = self.sending_clients.unwrap_or(source.clients);
        let client = ((u128::from(draw.next_u64()) * u128::from(clients)) >> 64) as u32;
        let is_poisson = matches!(source.load, Load::Open { poisson: true, .. });
        self.schedule_next(now, if is_poisson { exponential_from_bits(draw.next_u64()) } else { 1.0 });
        client
    }

    /// Schedules the next arrival after `gap` times the mean interarrival time. `gap` must be positive.
    #[inline]
    pub fn schedule_next(&mut self, now: SimTime, gap: f64) {
        (self.remaining_normalized_gap, self.gap_updated_at) = (gap, now);
        self.next_arrival_at =
            SimTime::from_nanos(now.as_nanos().saturating_add((gap * self.mean_interarrival_ns + 0.5) as u64));
    }

    /// Sets the rate to `curve * factor`, and rescales the remaining time until the next arrival accordingly.
    pub fn set_rate(&mut self, now: SimTime, curve: f64, factor: f64) {
        let rest =
            self.remaining_normalized_gap - (now - self.gap_updated_at).as_nanos() as f64 / self.mean_interarrival_ns;
        let rate = curve * factor;
        (self.configured_rate, self.rate_factor) = (curve, factor);
        self.mean_interarrival_ns =
            if rate > 0.0 { 1e9 * f64::from(self.weight) / rate.min(1e7) } else { f64::INFINITY };
        self.schedule_next(now, rest.max(f64::MIN_POSITIVE));
    }

    /// Lets only one request in `weight` arrive from now on.
    pub fn set_weight(&mut self, now: SimTime, weight: u8) {
        self.weight = weight;
        self.set_rate(now, self.configured_rate, self.rate_factor);
    }
}

/// Approximates the rate curve `rates` by steps of constant rate. Returns the rate for the step that starts at `now`,
/// and the length of that step. The length is `None` if the rate never changes again.
pub fn next_rate_step(
    rates: &[(SimDuration, f64)],
    period: Option<SimDuration>,
    now: SimTime,
) -> (f64, Option<SimDuration>) {
    let at = SimDuration::from_nanos(period.map_or(now.as_nanos(), |period| now.as_nanos() % period.as_nanos()));
    let (past, upcoming) = rates.split_at(rates.partition_point(|&(time, _)| time <= at));
    let ends = upcoming.first().map(|&(time, _)| time).into_iter().chain(period);
    let rest = ends.min().map(|end| end - at);
    match (past.last(), upcoming.first(), rest) {
        (Some(&(start, from)), Some(&(end, to)), Some(rest)) if from != to => {
            let step = ((end - start) / 100).clamp(RAMP_STEP_DURATION_RANGE.0, RAMP_STEP_DURATION_RANGE.1).min(rest);
            let part = (at - start + step / 2).as_secs_f64() / (end - start).as_secs_f64();
            (from + (to - from) * part, Some(step))
        }
        (last, next, _) => (last.or(next).map_or(0.0, |&(_, rate)| rate), rest),
    }
}
