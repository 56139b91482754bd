//! The measurement that API clients and application traffic share. Like wrk2, it counts each request at the time when
//! it was due, and also counts those that a blocked client never sent.
//!
//! | file | contents |
//! | --- | --- |
//! | `schedule` | the requests that were due while a client was blocked |
//! | `log` | the due requests of each time window |
//! | `harm` | the time down and the time slow |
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
use crate::record::RunPhase;
use harm::{Harm, SlowLimit};
pub(crate) use incident::Incident;
use log::{RequestWindow, sum_of};
use sim_kernel::SimTime;
use sim_study::internal::{excess_metric, pooled_metric};
use sim_study::{LatencyDistribution, LatencyHistogram, Metric, Objective};

/// The percentiles that are reported for each phase and in the time series.
pub(crate) const PERCENTILES: [u8; 2] = [50, 99];

/// The measurements of one run.
pub(crate) struct RequestMeasurements<'m> {
    model: &'m Model,
    incident: Option<Incident>,
    end: SimTime,
    pub metrics: Vec<Metric>,
    pub unfinished_metrics: Vec<String>,
    pub distributions: Vec<LatencyDistribution>,
}

impl<'m> RequestMeasurements<'m> {
    /// Prepares to measure a run that ends at `end`. `metrics` says how long its updates took.
    pub fn new(model: &'m Model, metrics: &[Metric], end: SimTime) -> Self {
        let incident = Incident::of(model, metrics);
        RequestMeasurements { model, incident, end, metrics: vec![], unfinished_metrics: vec![], distributions: vec![] }
    }

    /// Returns whether an objective needs the metrics of `requester`.
    pub fn has_objective(&self, requester: Requester<'_>) -> bool {
        self.model.objectives.iter().any(|objective| {
            Requester::parse(&objective.measure)
                .is_some_and(|(it, metric)| it == requester && metric != RequestMetric::Served)
        })
    }

    /// Measures the requests of `requester`. Without a latency target of its own, it takes that of `group`.
    pub fn add(&mut self, requester: Requester<'_>, group: Requester<'_>, windows: &[RequestWindow]) {
        let measured_from = SimTime::ZERO + self.model.warm_up;
        let measured = &windows[windows.partition_point(|window| window.end <= measured_from)..];
        let target = self.latency_target(requester).or_else(|| self.latency_target(group));
        let mut limit = SlowLimit::of(windows, self.incident.as_ref().map(|incident| incident.start), target);
        // What misses a target for the incident is part of it. A lenient target for it makes nothing normal.
        let during = requester.metric(RequestMetric::Latency(99, Some(RunPhase::During)));
        for objective in self.model.objectives.iter().filter(|it| it.is_upper() && it.measure == during) {
            limit.seconds = limit.seconds.min(objective.threshold);
        }
        let error_rate = ServiceLimits::error_rate_of(self.model.objects.service_limits.as_ref());
        let harm = Harm::of(measured, limit, error_rate, self.end);
        for (metric, time) in [(RequestMetric::TimeDown, harm.down), (RequestMetric::TimeSlow, harm.slow)] {
            self.unfinished_metrics.extend(time.is_ongoing.then(|| requester.metric(metric)));
            self.metrics.push(build_metric(requester.metric(metric), (!measured.is_empty()).then_some(time.seconds)));
        }
        let whole = sum_of(measured);
        self.add_percentiles(requester, None, whole.clone());
        self.judge(&requester.latency_of_served(90), 90, || whole.clone());
        if self.incident.is_none() && !self.has_objective(requester) {
            return;
        }
        let phases =
            self.incident.as_ref().map(|incident| incident.split(windows, measured_from, &harm, limit.seconds));
        for (phase, requests) in RunPhase::ALL.into_iter().zip(phases.unwrap_or_default()) {
            if phase == RunPhase::During {
                self.metrics.push(build_metric(requester.metric(RequestMetric::ServedDuring), share_served(&requests)));
            }
            self.add_percentiles(requester, Some(phase), requests);
        }
    }

    /// Returns the highest percentile from 90 on that has an objective for the whole run, with its lowest target in seconds.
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
        if self.model.objectives.iter().any(|it| it.measure == metric) && !self.has(&pooled_metric(metric)) {
            self.add_distribution(vec![(pooled_metric(metric), percentile)], requests());
        }
    }

    fn has(&self, name: &str) -> bool {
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
                if !self.has(&excess_metric(objective)) {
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

pub(crate) fn share_served(requests: &LatencyHistogram) -> Option<f64> {
    let due = requests.count();
    (due > 0).then(|| (due - requests.not_served()) as f64 / due as f64)
}
