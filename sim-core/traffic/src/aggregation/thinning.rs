//! Thinning speeds up the time between two steady periods. While pods, nodes and zones come and go, one request in several
//! is simulated, and counts for the others. It shows where requests go, and which of them fail or hang.
//!
//! ```text
//! extrapolating -> a change -> thinned -> (steady, at the load of the reference?) -> extrapolating
//!                                 |                       | no
//!                                 \-> near a limit -> every request is simulated -> a new reference
//! ```
//!
//! Fewer requests would wait less, keep their connections longer, and use less CPU. Three rules make up for that:
//!
//! - A request that no fault holds up gets a latency of the *reference*, which is the last sample of all requests
//!   (see `reference`). That holds while the load leaves the waits in the pods about as they were (see `load`).
//! - Clients and calling pods share connection pools, so each pool in use is as busy as a real one (see `pools`).
//! - The counters of pods and DNS also grow by the omitted requests, so autoscalers and costs see the whole load.

mod load;
mod pools;
mod reference;

use std::sync::Arc;

use sim_kernel::{SimDuration, SimTime};

use super::State;
use super::sample::{SampledSecond, TrafficSample};
use crate::components::attempts::Request;
use crate::outcomes::Counts;
use crate::traffic::Traffic;
use load::{LoadMeter, PodRates};
use pools::CallerGroups;
use reference::Reference;

/// The share of the tolerated change in waits up to which a thinned sample is extrapolated. It is small, because that
/// can last for most of a run.
const STEADY_SHARE_OF_TOLERANCE: f64 = 0.25;

#[derive(Clone, Debug, Default)]
pub(crate) struct Thinning {
    /// `None` if the last sample of all requests does not allow thinning.
    reference: Option<Arc<Reference>>,
    /// The load in the last sample, or in the last second of thinned traffic.
    rates: PodRates,
    /// Whether a change has ended extrapolation, and no request has been simulated since.
    is_offered: bool,
    /// Whether the cluster has changed since the conditions were checked.
    needs_review: bool,
    period: Option<Box<ThinnedPeriod>>,
}

#[derive(Clone, Debug)]
struct ThinnedPeriod {
    /// The number of requests that each simulated one stands for.
    weight: u8,
    meter: LoadMeter,
    callers: CallerGroups,
    /// The usage of the omitted requests in a second, which is replayed from `second_started_at` on.
    omitted_usage: SampledSecond,
    second_started_at: SimTime,
    replayed_until: SimTime,
}

impl Thinning {
    /// Returns the number of requests that each new one stands for.
    pub fn weight(&self) -> u8 {
        self.period.as_ref().map_or(1, |period| period.weight)
    }

    /// Lets thinning start with the next request, if the cluster allows it then.
    pub(super) fn offer(&mut self) {
        self.is_offered = self.reference.is_some();
    }

    pub(super) fn note_change(&mut self) {
        self.needs_review = self.is_offered || self.period.is_some();
    }

    /// Counts the latency of a successful request, and of those that it stands for.
    #[inline(always)]
    pub fn record_latency(&self, counts: &mut Counts, request: &Request, latency: SimDuration, was_held_up: bool) {
        match request.tally.weight() {
            1 => counts.latencies.record(latency),
            weight => {
                let reference = self.reference.as_ref().filter(|_| !was_held_up);
                let latency = reference.and_then(|it| it.latency_of(request)).unwrap_or(latency);
                counts.latencies.record_times(latency, weight);
            }
        }
    }
}

impl Traffic {
    /// Starts or stops thinning, if the cluster has changed at `now`. All changes of that instant must have been applied.
    #[inline]
    pub(crate) fn review_thinning_after_change(&mut self, now: SimTime) {
        let thinning = &mut self.aggregator.thinning;
        if !std::mem::take(&mut thinning.needs_review) {
            return;
        }
        let is_offered = std::mem::take(&mut thinning.is_offered);
        let Some(reference) = thinning.reference.clone().filter(|it| it.applies_to(self)) else {
            return self.stop_thinning(now);
        };
        if is_offered {
            let meter = LoadMeter::start(self, now, &self.aggregator.thinning.rates);
            self.start_thinned_second(now, &reference, meter);
        }
    }

    /// Measures the load of the past second, and stops thinning if the reference no longer holds at that load.
    pub(super) fn advance_thinning(&mut self, now: SimTime) {
        self.add_usage_of_omitted_requests(now);
        let thinning = &self.aggregator.thinning;
        let (Some(period), Some(reference)) = (&thinning.period, thinning.reference.clone()) else { return };
        let (weight, mut meter) = (period.weight, period.meter.clone());
        if let Some(rates) = meter.read(self, now, weight) {
            self.aggregator.thinning.rates = rates;
        }
        if reference.change_in_waits(self, &meter.cautious_rates(&self.aggregator.thinning.rates)) > 1.0 {
            return self.simulate_every_request(now);
        }
        self.start_thinned_second(now, &reference, meter);
        if self.aggregator.thinning.weight() != weight {
            // A sample has one weight.
            self.aggregator.state = State::Waiting;
        }
    }

    /// Chooses the weight for the time until the next whole second, and shares the connection pools to match.
    fn start_thinned_second(&mut self, now: SimTime, reference: &Reference, mut meter: LoadMeter) {
        // A step of the rate can end thinning. Responses are recorded ahead of time up to the next whole second, so the
        // pools could not be restored before it.
        let is_within_second = |at: SimTime| at > now && Some(at) < self.aggregator.next_tick_at;
        if self.arrivals.iter().any(|arrivals| is_within_second(arrivals.next_rate_step_at)) {
            return self.stop_thinning(now);
        }
        let callers = CallerGroups::of(self, &self.aggregator.thinning.rates);
        let before = self.aggregator.thinning.period.as_deref();
        let mut weights = before.map(|it| it.weight).into_iter().chain((2..=reference.max_weight).rev());
        let Some(weight) = weights.find(|weight| callers.can_share_pools(*weight)) else {
            return self.stop_thinning(now);
        };
        if before.is_none_or(|it| it.weight != weight) {
            self.stop_thinning(now);
            self.thin_sources(now, weight);
            self.share_pools_of_callers(&callers, weight);
            meter.restart(self, now);
        } else if let Some(before) = before.filter(|it| it.callers != callers).map(|it| it.callers.clone()) {
            self.restore_pools_of_callers(&before);
            self.share_pools_of_callers(&callers, weight);
        }
        let omitted_usage = reference.usage_of_omitted_requests(self, &self.aggregator.thinning.rates, weight);
        let period =
            ThinnedPeriod { weight, meter, callers, omitted_usage, second_started_at: now, replayed_until: now };
        self.aggregator.thinning.period = Some(Box::new(period));
    }

    /// Simulates every request from now on.
    pub(super) fn stop_thinning(&mut self, now: SimTime) {
        self.add_usage_of_omitted_requests(now);
        self.aggregator.thinning.is_offered = false;
        if let Some(period) = self.aggregator.thinning.period.take() {
            self.restore_sources(now);
            self.restore_pools_of_callers(&period.callers);
        }
    }

    /// Takes note of an accepted sample with these `counts`, and returns whether it may be extrapolated. A sample of all
    /// requests becomes the reference. A thinned one must have the load of the reference, and takes its waits.
    pub(super) fn end_thinning_with_sample(
        &mut self,
        now: SimTime,
        sample: &TrafficSample,
        counts: &mut [Counts],
    ) -> bool {
        let rates = PodRates::of_sample(self, sample);
        match self.aggregator.thinning.reference.clone().filter(|_| sample.weight > 1) {
            None => self.aggregator.thinning.reference = Reference::of(self, sample, counts, &rates).map(Arc::new),
            Some(reference) if reference.change_in_waits(self, &rates) > STEADY_SHARE_OF_TOLERANCE => return false,
            Some(reference) => reference.lend_waits(counts),
        }
        self.stop_thinning(now);
        self.aggregator.thinning.rates = rates;
        true
    }

    /// Adds the usage of the omitted requests up to `now` to the counters of pods and DNS.
    pub(crate) fn add_usage_of_omitted_requests(&mut self, now: SimTime) {
        let Some(mut period) = self.aggregator.thinning.period.take() else { return };
        let (start, from) = (period.second_started_at, std::mem::replace(&mut period.replayed_until, now));
        period.omitted_usage.replay(self, from - start..now - start);
        self.aggregator.thinning.period = Some(period);
    }
}
