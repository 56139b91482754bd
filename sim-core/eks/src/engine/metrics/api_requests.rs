//! API request metrics by client class: counts by verb and outcome, latency, and availability over time.

use super::requests::RequestMeasurements;
use super::requests::log::{RequestLog, series_of, series_points};
use super::requests::schedule::Missed;
use crate::api_op::{ApiOp, ClientClass, Outcome};
use crate::ids::PodId;
use crate::measures::requests::{RequestMetric, Requester};
use crate::measures::{build_metric, duration_metric};
use crate::metric_collection::Collection;
use crate::plan::Plan;
use crate::record::{ClientRecord, VerbRecord};
use sim_kernel::statistics::Histogram;
use sim_kernel::{SimDuration, SimTime};
use sim_study::{Metric, Series};

/// Collects the API requests of all client classes. The totals count the requests that begin after the warm-up. The
/// time series count each request in the time window in which it was due.
#[derive(Clone, Debug)]
pub struct ApiRequestMetrics {
    is_disabled: bool,
    collection: Collection,
    counted_from: SimTime,
    window: SimDuration,
    stats_by_verb: Vec<VerbStats>,
    longest_outages: [SimDuration; ClientClass::ALL.len()],
    /// The due requests of each class.
    pub(crate) logs: Vec<RequestLog>,
    /// The usual time between two Lease requests of any controllers, if it is known.
    pub(super) controller_period: Option<SimDuration>,
    /// Since when no controller has run.
    controllers_lost_at: Option<SimTime>,
}

#[derive(Clone, Debug, Default)]
struct VerbStats {
    name: &'static str,
    class: Option<ClientClass>,
    sent_count: u64,
    counts_by_outcome: [u64; Outcome::COUNT],
    latency: Histogram,
    /// The longest latency of a successful request. It is tracked even when the `latency` histogram is disabled.
    max_latency: SimDuration,
}

impl ApiRequestMetrics {
    /// Creates a collector. The totals count the requests that start at or after `counted_from`, and the time series
    /// use windows of length `window`. Nothing is recorded if `off` is set.
    pub fn new(window: SimDuration, counted_from: SimTime, off: bool) -> Self {
        ApiRequestMetrics {
            is_disabled: off,
            collection: Collection::Everything,
            counted_from,
            window,
            stats_by_verb: vec![VerbStats::default(); ApiOp::VERBS],
            controller_period: None,
            controllers_lost_at: None,
            longest_outages: Default::default(),
            logs: vec![RequestLog::new(window, counted_from); ClientClass::ALL.len()],
        }
    }

    pub(super) fn with_collection(mut self, collection: Collection) -> Self {
        for log in &mut self.logs {
            log.keeps_windows = collection.collects_api_latency();
        }
        ApiRequestMetrics { collection, ..self }
    }

    /// Counts a request that a client has started.
    #[inline]
    #[cfg(test)]
    pub fn record_start(&mut self, now: SimTime, op: ApiOp) {
        self.record_starts(now, op, 1);
    }

    #[inline(always)]
    pub(crate) fn record_starts(&mut self, now: SimTime, op: ApiOp, count: u64) {
        if self.is_disabled {
            return;
        }
        let (index, name) = op.verb();
        let verb = &mut self.stats_by_verb[index];
        verb.name = name;
        verb.class = Some(op.class());
        verb.sent_count += if now >= self.counted_from { count } else { 0 };
        if verb.class == Some(ClientClass::Controllers) {
            self.log_silent_controllers(now);
        }
    }

    pub(crate) fn record_loss_of_all_controllers(&mut self, now: SimTime) {
        self.controllers_lost_at.get_or_insert(now);
    }

    /// Logs the requests that were due while no controller ran, because they were all lost with their API servers.
    #[inline]
    pub(crate) fn log_silent_controllers(&mut self, now: SimTime) {
        if let Some(lost_at) = self.controllers_lost_at.take_if(|lost_at| *lost_at < now)
            && let Some(period) = self.controller_period
        {
            self.logs[ClientClass::Controllers as usize].record_not_served(Missed::between(lost_at, now, period), 1);
        }
    }

    /// Records the outcome and latency of a request.
    #[cfg(test)]
    pub fn record_request(&mut self, now: SimTime, started_at: SimTime, op: ApiOp, outcome: Outcome) {
        self.record_outcomes((started_at, now.saturating_since(started_at)), op, outcome, 1);
        if outcome == Outcome::Succeeded {
            self.record_served((started_at, now.saturating_since(started_at)), op, 1);
        } else if outcome.is_error() && !self.is_disabled {
            self.logs[op.class() as usize].record_not_served(Missed::one(started_at), 1);
        }
    }

    /// Counts `count` successful requests. `timing` holds their common start time and latency.
    #[inline(always)]
    pub(crate) fn record_successes(&mut self, timing: (SimTime, SimDuration), op: ApiOp, count: u64) {
        self.record_starts(timing.0, op, count);
        self.record_outcomes(timing, op, Outcome::Succeeded, count);
        self.record_served(timing, op, count);
    }

    /// Logs due requests that were served.
    #[inline(always)]
    pub(crate) fn record_served(&mut self, (due_at, latency): (SimTime, SimDuration), op: ApiOp, count: u64) {
        if !self.is_disabled && count > 0 {
            self.logs[op.class() as usize].record_served(due_at, latency, count);
        }
    }

    /// Like [`ApiRequestMetrics::record_request`], but leaves it to the caller to log the due requests.
    #[inline(always)]
    pub(crate) fn record_outcomes(
        &mut self,
        (started_at, latency): (SimTime, SimDuration),
        op: ApiOp,
        outcome: Outcome,
        count: u64,
    ) {
        if self.is_disabled || started_at < self.counted_from {
            return;
        }
        let verb = &mut self.stats_by_verb[op.verb().0];
        verb.counts_by_outcome[outcome as usize] += count;
        if outcome == Outcome::Succeeded {
            verb.max_latency = verb.max_latency.max(latency);
            if self.collection.collects_api_latency() {
                verb.latency.record_many(latency, count);
            }
        }
    }

    /// Counts a request that was due while its client's host had no power.
    pub(crate) fn record_unsent_request(&mut self, now: SimTime, class: ClientClass) {
        if !self.is_disabled {
            self.logs[class as usize].record_not_served(Missed::one(now), 1);
        }
    }

    /// Records a period in which all requests of a client failed.
    pub fn record_outage(&mut self, class: ClientClass, outage: SimDuration) {
        let longest = &mut self.longest_outages[class as usize];
        *longest = outage.max(*longest);
    }

    /// Returns the longest latency of a class's successful requests, or zero if there were none.
    pub(crate) fn max_success_latency(&self, class: ClientClass) -> SimDuration {
        self.verb_stats_of_class(class).map(|verb| verb.max_latency).max().unwrap_or(SimDuration::ZERO)
    }

    /// Returns the numbers of a class's due requests that were served, and that were not.
    pub(crate) fn due_counts(&self, class: ClientClass) -> [u64; 2] {
        [self.logs[class as usize].served, self.logs[class as usize].not_served]
    }

    /// Returns the numbers of a class's successful and failed attempts after the warm-up.
    fn success_and_failure_counts(&self, class: ClientClass) -> [u64; 2] {
        self.verb_stats_of_class(class).fold([0, 0], |[successes, failures], verb| {
            [successes + verb.success_count(), failures + verb.failure_count()]
        })
    }

    fn verb_stats_of_class(&self, class: ClientClass) -> impl Iterator<Item = &VerbStats> {
        self.stats_by_verb.iter().filter(move |verb| verb.class == Some(class))
    }

    /// Returns the request statistics of each client class, with one entry per verb.
    pub fn records(&self) -> Vec<ClientRecord> {
        let class_record = |class: ClientClass| ClientRecord {
            class: class.name().to_owned(),
            verbs: self.verb_stats_of_class(class).map(VerbStats::to_record).collect(),
        };
        ClientClass::ALL.map(class_record).into_iter().filter(|record| !record.verbs.is_empty()).collect()
    }

    /// Returns the overall API availability, followed by the availability, latency and longest outage of each client
    /// class.
    pub fn measures(&self) -> Vec<Metric> {
        let due = |class: ClientClass| self.due_counts(class);
        let mut metrics =
            vec![build_metric("api.availability", success_rate(classes_in_overall_availability().map(due)))];
        for class in ClientClass::ALL {
            metrics
                .push(build_metric(Requester::Class(class).metric(RequestMetric::Served), success_rate([due(class)])));
        }
        for class in ClientClass::ALL {
            let name = class.name();
            let mut latency = Histogram::default();
            for verb in self.verb_stats_of_class(class) {
                latency.merge(&verb.latency);
            }
            for (rank, share) in [("p50", 0.5), ("p90", 0.9), ("p99", 0.99)] {
                metrics.push(duration_metric(format!("api.latency.{rank}.{name}"), latency.quantile(share)));
            }
            let has_ended = self.success_and_failure_counts(class) != [0, 0];
            metrics.push(duration_metric(
                format!("api.outage.{name}"),
                has_ended.then_some(self.longest_outages[class as usize]),
            ));
        }
        metrics
    }

    /// Returns the availability and latency series of each class up to `end`.
    #[cfg(test)]
    pub fn take_series(&mut self, end: SimTime) -> Vec<Series> {
        let mut series = Vec::new();
        for (class, log) in ClientClass::ALL.into_iter().zip(&mut self.logs) {
            let points = series_points(log.take_windows(end), self.window, end);
            series.extend(series_of(Requester::Class(class), class.name(), &points, self.window));
        }
        series
    }

    /// Measures each class that the plan has, and returns the series of all classes.
    pub(crate) fn finish(&mut self, plan: &Plan, end: SimTime, results: &mut RequestMeasurements<'_>) -> Vec<Series> {
        let attempts = classes_in_overall_availability().map(|class| self.success_and_failure_counts(class));
        results.metrics.push(build_metric("api.attempt_success", success_rate(attempts)));
        let mut series = Vec::new();
        for class in ClientClass::ALL {
            let (requester, windows) = (Requester::Class(class), self.logs[class as usize].take_windows(end));
            let is_measured = has_class(plan, class) || results.has_objective(requester);
            if is_measured {
                let rate = success_rate([self.success_and_failure_counts(class)]);
                results.metrics.push(build_metric(requester.metric(RequestMetric::AttemptSuccess), rate));
            }
            if is_measured && self.collection.collects_api_latency() {
                results.add(requester, requester, &windows);
            }
            if self.collection == Collection::Everything {
                let points = series_points(windows, self.window, end);
                series.extend(series_of(requester, class.name(), &points, self.window));
                if is_measured {
                    results.add_series(requester, points);
                }
            }
        }
        series
    }
}

fn classes_in_overall_availability() -> impl Iterator<Item = ClientClass> {
    ClientClass::ALL.into_iter().filter(|class| class.is_a_users())
}

fn has_class(plan: &Plan, class: ClientClass) -> bool {
    match class {
        ClientClass::Kubelet | ClientClass::Controllers => true,
        ClientClass::Admin | ClientClass::Ci => plan.clients.iter().any(|client| class == client.class.into()),
        ClientClass::Workload => !plan.workloads.is_empty(),
        ClientClass::Submitter => plan.pod_trace.is_some() || plan.churn > 0.0,
    }
}

/// Returns the share of successes among some counts of successes and failures.
pub(super) fn success_rate(counts: impl IntoIterator<Item = [u64; 2]>) -> Option<f64> {
    let [good, bad] = counts.into_iter().fold([0, 0], |sum, added| [sum[0] + added[0], sum[1] + added[1]]);
    (good + bad > 0).then(|| good as f64 / (good + bad) as f64)
}

impl VerbStats {
    fn success_count(&self) -> u64 {
        self.counts_by_outcome[Outcome::Succeeded as usize]
    }

    fn failure_count(&self) -> u64 {
        Outcome::ALL
            .iter()
            .filter(|outcome| outcome.is_error())
            .map(|outcome| self.counts_by_outcome[*outcome as usize])
            .sum()
    }

    fn to_record(&self) -> VerbRecord {
        let is_reported = |outcome: &Outcome| outcome.is_error() || *outcome == Outcome::Withheld;
        let errors = Outcome::ALL
            .iter()
            .filter(|outcome| is_reported(outcome) && self.counts_by_outcome[**outcome as usize] > 0);
        let seconds = |value: Option<SimDuration>| value.map_or(0.0, SimDuration::as_secs_f64);
        let latency = &self.latency;
        let latencies = [latency.mean(), latency.quantile(0.5), latency.quantile(0.99), latency.max()];
        // `Outcome::Withheld` has two meanings. For an eviction, a PodDisruptionBudget refused the request. For any
        // other verb, a ResourceQuota refused a pod.
        let is_eviction = self.name == ApiOp::EvictPod(PodId(0)).verb().1;
        let name_of = |outcome: &Outcome| match outcome {
            Outcome::Withheld if !is_eviction => "refused by a ResourceQuota",
            _ => outcome.name(),
        };
        VerbRecord {
            verb: self.name.to_owned(),
            sent: self.sent_count,
            succeeded: self.success_count(),
            failed: errors
                .map(|outcome| (name_of(outcome).to_owned(), self.counts_by_outcome[*outcome as usize]))
                .collect(),
            abandoned: self.counts_by_outcome[Outcome::Abandoned as usize],
            inside: self.sent_count - self.counts_by_outcome.iter().sum::<u64>(),
            latency_s: (latency.count() > 0).then(|| latencies.map(seconds)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::NodeId;

    fn at(seconds: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(seconds)
    }

    #[test]
    fn warm_up_counts_in_the_series_but_not_in_the_totals() {
        let mut metrics = ApiRequestMetrics::new(SimDuration::from_secs(10), at(60), false);
        let op = ApiOp::RenewLease(NodeId(0));
        for (started_at, ended, outcome) in
            [(5, 6, Outcome::TimedOut), (61, 62, Outcome::Succeeded), (63, 75, Outcome::ServerError)]
        {
            metrics.record_start(at(started_at), op);
            metrics.record_request(at(ended), at(started_at), op, outcome);
        }
        metrics.record_start(at(76), op);
        let series = metrics.take_series(at(80));
        assert_eq!(series[0].values, [Some(0.0), None, None, None, None, None, Some(0.5), None]);
        assert_eq!(metrics.measures()[0].value, Some(0.5));
        let verb = &metrics.records()[0].verbs[0];
        assert_eq!((verb.sent, verb.succeeded, verb.inside), (3, 1, 1));
        assert_eq!(verb.failed, [("5xx".to_owned(), 1)]);
    }
}
