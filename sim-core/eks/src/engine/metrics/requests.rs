//! The measurement that API clients and application traffic share. Like wrk2, it counts each request at the time when
//! it was due, and also counts those that a blocked client never sent.
//!
//! | file | contents |
//! | --- | --- |
//! | `schedule` | the requests that were due while a client was blocked |
//! | `log` | the due requests of each time window |
//! | `harm` | the time lost, down and slow |
//! | `incident` | the periods before, during and after the incident |
//!
//! This file turns the windows into the metrics of [`crate::measures::requests`].
//!
//! A record carries its histograms to `sim-study`, which pools and drops them. A metric whose last segment starts with
//! `pooled` has the pooled percentile in place of its mean.
//!
//! An unserved request has the latency 1e12 s, so that it is over any target in every study and survives JSON. A
//! latency objective is tested on each run's number of requests in excess of the target, whose mean has an interval
//! where a percentile between two groups of runs has none.

mod harm;
mod incident;
pub(crate) mod log;
pub(crate) mod schedule;
#[cfg(test)]
mod tests;

use crate::measures::build_metric;
use crate::measures::requests::{RequestMetric, Requester};
use crate::model::Model;
use crate::objects::ServiceLimits;
use crate::record::{RequestTiming, RunPhase};
pub(crate) use harm::HarmTime;
use harm::{Harm, SlowLimit};
pub(crate) use incident::Incident;
use log::{RequestWindow, sum_of};
use sim_kernel::{SimDuration, SimTime};
use sim_study::{LatencyDistribution, LatencyHistogram, Metric, Objective, Series, excess_metric, pooled_metric};

/// The percentiles that are reported for each phase and in the time series.
pub(crate) const PERCENTILES: [u8; 2] = [50, 99];

/// The measurements of one run.
pub(crate) struct RequestMeasurements<'m> {
    model: &'m Model,
    incident: Option<Incident>,
    pub end: SimTime,
    pub metrics: Vec<Metric>,
    pub series: Vec<Series>,
    pub unfinished_metrics: Vec<String>,
    pub distributions: Vec<LatencyDistribution>,
}

impl<'m> RequestMeasurements<'m> {
    /// Prepares to measure a run that ends at `end`. `metrics` says how long its updates took.
    pub fn new(model: &'m Model, metrics: &[Metric], end: SimTime) -> Self {
        let incident = Incident::of(model, metrics);
        RequestMeasurements {
            model,
            incident,
            end,
            metrics: vec![],
            series: vec![],
            unfinished_metrics: vec![],
            distributions: vec![],
        }
    }

    /// Returns whether an objective needs the metrics of `requester`.
    pub fn has_objective(&self, requester: Requester<'_>) -> bool {
        self.model.objectives.iter().any(|objective| {
            Requester::parse(&objective.measure)
                .is_some_and(|(it, metric)| it == requester && metric != RequestMetric::Served)
        })
    }

    pub fn incident_start(&self) -> Option<SimTime> {
        self.incident.as_ref().map(|incident| incident.start)
    }

    fn after_warm_up<'w>(&self, windows: &'w [RequestWindow]) -> &'w [RequestWindow] {
        &windows[windows.partition_point(|window| window.end <= SimTime::ZERO + self.model.warm_up)..]
    }

    pub fn time_lost(&self, windows: &[RequestWindow]) -> HarmTime {
        harm::time_lost(self.after_warm_up(windows), self.incident_start(), self.end)
    }

    /// Measures the requests of `requester`. Without a latency target of its own, it takes that of `group`.
    pub fn add(&mut self, requester: Requester<'_>, group: Requester<'_>, windows: &[RequestWindow]) {
        use RequestMetric::{TimeDown, TimeLost, TimeSlow};
        let (harm, limit) = self.harm(&[requester, group], windows);
        let (mut lost, has_requests) = (self.time_lost(windows), !self.after_warm_up(windows).is_empty());
        lost.is_ongoing |= harm.down.is_ongoing;
        for (metric, time) in [(TimeDown, harm.down), (TimeSlow, harm.slow), (TimeLost, lost)] {
            self.add_time(requester.metric(metric), has_requests.then_some(time.seconds), time.is_ongoing);
        }
        self.add_latencies(requester, windows, &harm, limit);
    }

    /// Measures the latency of a service, which is slow for at least the time `harmed`. `owners` are the requesters
    /// whose latency targets apply. Also returns the share served.
    pub fn add_service(
        &mut self,
        service: Requester<'_>,
        owners: &[Requester<'_>],
        windows: &[RequestWindow],
        harmed: SimDuration,
    ) -> (Option<f64>, RequestTiming) {
        let (harm, limit) = self.harm(owners, windows);
        let (slow, is_slow_at_end) = (SimDuration::from_secs_f64(harm.slow.seconds).max(harmed), harm.slow.is_ongoing);
        self.add_time(service.metric(RequestMetric::TimeSlow), Some(slow.as_secs_f64()), is_slow_at_end);
        let [served, served_during, served_after] = self.add_latencies(service, windows, &harm, limit);
        self.metrics.push(build_metric(service.metric(RequestMetric::Served), served));
        (served, RequestTiming { slow, is_slow_at_end, served_during, served_after, is_assumed: false })
    }

    pub fn add_time(&mut self, metric: String, seconds: Option<f64>, is_ongoing: bool) {
        if is_ongoing {
            self.unfinished_metrics.push(metric.clone());
        }
        self.metrics.push(build_metric(metric, seconds));
    }

    /// Finds the time down and slow, by the latency target of the first of `owners` that has one.
    fn harm(&self, owners: &[Requester<'_>], windows: &[RequestWindow]) -> (Harm, SlowLimit) {
        let target = owners.iter().find_map(|owner| self.latency_target(*owner));
        let mut limit = SlowLimit::of(windows, self.incident_start(), target);
        // What misses a target for the incident is part of it. A lenient target for it makes nothing normal.
        let during = owners.first().map(|it| it.metric(RequestMetric::Latency(99, Some(RunPhase::During))));
        for objective in self.model.objectives.iter().filter(|it| it.is_upper() && Some(&it.measure) == during.as_ref())
        {
            limit.seconds = limit.seconds.min(objective.threshold);
        }
        let error_rate = ServiceLimits::error_rate_of(self.model.objects.service_limits.as_ref());
        (Harm::of(self.after_warm_up(windows), limit, error_rate, self.end), limit)
    }

    /// Adds the percentiles of the run and of its phases. Returns the shares served in the run, during and after.
    fn add_latencies(
        &mut self,
        requester: Requester<'_>,
        windows: &[RequestWindow],
        harm: &Harm,
        limit: SlowLimit,
    ) -> [Option<f64>; 3] {
        let (whole, measured_from) = (sum_of(self.after_warm_up(windows)), SimTime::ZERO + self.model.warm_up);
        self.add_percentiles(requester, None, whole.clone());
        self.judge(&requester.latency_of_served(90), 90, || whole.clone());
        let phases = self.incident.as_ref().map(|it| it.split(windows, measured_from, harm, limit.seconds));
        let phases = phases.unwrap_or_default();
        let [_, during, after] = &phases;
        let served @ [_, served_during, served_after] = [&whole, during, after].map(share_served);
        if self.incident.is_some() || self.has_objective(requester) {
            self.metrics.push(build_metric(requester.metric(RequestMetric::ServedDuring), served_during));
            self.metrics.push(build_metric(requester.metric(RequestMetric::ServedAfter), served_after));
            for (phase, requests) in RunPhase::ALL.into_iter().zip(phases) {
                self.add_percentiles(requester, Some(phase), requests);
            }
        }
        served
    }

    /// Returns the highest percentile from 90 on that has an objective for the whole run, with its lowest target in
    /// seconds.
    fn latency_target(&self, requester: Requester<'_>) -> Option<(u8, f64)> {
        [99, 95, 90].into_iter().find_map(|percentile| {
            let name = requester.latency_of_served(percentile);
            let objectives = self
                .model
                .objectives
                .iter()
                .filter(|it| it.is_upper() && matches!(it.measure.strip_prefix(&name), Some("" | ".pooled")));
            Some((percentile, objectives.map(|objective| objective.threshold).reduce(f64::min)?))
        })
    }

    fn add_percentiles(&mut self, requester: Requester<'_>, phase: Option<RunPhase>, requests: LatencyHistogram) {
        let named = PERCENTILES.map(|it| (requester.metric(RequestMetric::Latency(it, phase)), it));
        self.add_distribution(named.into(), requests);
    }

    /// Adds the pooled counterpart of `metric`, a percentile of served requests, if an objective needs it.
    pub fn judge(&mut self, metric: &str, percentile: u8, requests: impl FnOnce() -> LatencyHistogram) {
        if self.model.objectives.iter().any(|it| it.measure == metric) && !self.has_metric(&pooled_metric(metric)) {
            self.add_distribution(vec![(pooled_metric(metric), percentile)], requests());
        }
    }

    fn has_metric(&self, name: &str) -> bool {
        self.metrics.iter().any(|metric| metric.name == name)
    }

    fn add_distribution(&mut self, percentiles: Vec<(String, u8)>, requests: LatencyHistogram) {
        for (name, percentile) in &percentiles {
            let value = requests.quantile(f64::from(*percentile) / 100.0);
            self.metrics.push(build_metric(name, value));
            let is_judged = |it: &&Objective| matches!(name.strip_prefix(&it.measure), Some("" | ".pooled"));
            for objective in self.model.objectives.iter().filter(is_judged) {
                let allowed = requests.count() as f64 * f64::from(100 - percentile) / 100.0;
                let excess = value.map(|_| requests.count_over(objective.threshold) as f64 - allowed);
                if !self.has_metric(&excess_metric(objective)) {
                    self.metrics.push(build_metric(excess_metric(objective), excess));
                }
            }
        }
        self.distributions.push(LatencyDistribution::new(percentiles, vec![requests]));
    }

    /// Adds the requests behind the latency series of `requester`, with one histogram for each point.
    pub fn add_series(&mut self, requester: Requester<'_>, points: Vec<LatencyHistogram>) {
        let names = PERCENTILES.map(|percentile| (requester.latency_of_served(percentile), percentile));
        let served = points.into_iter().map(LatencyHistogram::served).collect();
        self.distributions.push(LatencyDistribution::new(names.into(), served));
    }
}

fn share_served(requests: &LatencyHistogram) -> Option<f64> {
    let due = requests.count();
    (due > 0).then(|| (due - requests.not_served()) as f64 / due as f64)
}
