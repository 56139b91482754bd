//! API request metrics for each client that the scenario defines by name. External clients are numbered first, followed
//! by the agents and operators in the cluster.
//!
//! [`super::ApiRequestMetrics`] groups requests by client class instead, so it cannot tell apart two clients of one
//! class that run in different places.

use super::api_requests::success_rate;
use super::requests::RequestMeasurements;
use super::requests::log::RequestLog;
use super::requests::schedule::Missed;
use crate::api_op::{ClientClass, Outcome};
use crate::measures::requests::{RequestMetric, Requester};
use crate::measures::{build_metric, duration_metric};
use crate::plan::Plan;
use crate::record::CLIENT_MEASURES;
use sim_kernel::statistics::Histogram;
use sim_kernel::{SimDuration, SimTime};
use sim_study::Metric;

/// Collects the API requests that start after the warm-up, separately for each client that the scenario defines by
/// name.
#[derive(Clone, Debug)]
pub struct ClientMetrics {
    is_disabled: bool,
    records_latency: bool,
    counted_from: SimTime,
    stats_by_client: Vec<ClientCount>,
    pub(crate) load_by_client: Vec<ClientLoad>,
    /// The due requests of each client.
    pub(crate) logs: Vec<RequestLog>,
}

/// The API request statistics of one client in the scenario, summed over all instances of that client.
#[derive(Clone, Debug, Default)]
pub struct ClientCount {
    /// The number of successful requests.
    pub succeeded: u64,
    /// The number of failed requests, including those that could not start because their host had no power.
    pub failed: u64,
    /// The latency of successful requests.
    pub latency: Histogram,
    /// The longest period in which all requests of one instance of the client failed.
    pub outage: SimDuration,
}

/// The load that one client offers, and what the API servers make of it.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ClientLoad {
    /// The number of requests that an open-loop client sent.
    pub sent: u64,
    /// The number of responses that API servers sent to an in-cluster client.
    pub answered: u64,
    /// The total time from the arrival of those requests until their responses.
    pub time_at_server: SimDuration,
}

impl ClientCount {
    /// Returns the success rate, or `None` if no request ended.
    pub fn availability(&self) -> Option<f64> {
        success_rate([[self.succeeded, self.failed]])
    }

    /// Returns a latency quantile of the successful requests, in seconds.
    pub fn latency_s(&self, quantile: f64) -> Option<f64> {
        self.latency.quantile(quantile).map(SimDuration::as_secs_f64)
    }
}

impl ClientMetrics {
    /// Creates a collector for the plan's clients.
    pub fn new(plan: &Plan) -> Self {
        let client_count = plan.clients.len() + plan.workloads.len();
        ClientMetrics {
            is_disabled: plan.modes.probes_off,
            records_latency: true,
            counted_from: SimTime::ZERO + plan.warm_up,
            stats_by_client: vec![ClientCount::default(); client_count],
            logs: vec![RequestLog::new(plan.window(), SimTime::ZERO + plan.warm_up); client_count],
            load_by_client: vec![ClientLoad::default(); client_count],
        }
    }

    pub(super) fn with_latency_enabled(mut self, has_latency: bool) -> Self {
        for log in &mut self.logs {
            log.keeps_windows = has_latency;
        }
        ClientMetrics { records_latency: has_latency, ..self }
    }

    /// Records the outcome and latency of a request by the client with index `client_index`.
    pub fn record_request(&mut self, now: SimTime, started_at: SimTime, client_index: usize, outcome: Outcome) {
        self.record_attempts(now, started_at, client_index, outcome, 1);
        if outcome == Outcome::Succeeded {
            self.logs[client_index].record_served(started_at, now.saturating_since(started_at), 1);
        } else if outcome.is_error() && !self.is_disabled {
            self.logs[client_index].record_not_served(Missed::one(started_at), 1);
        }
    }

    /// Like [`ClientMetrics::record_request`], but leaves it to the caller to log the due requests.
    pub(crate) fn record_attempts(
        &mut self,
        now: SimTime,
        started_at: SimTime,
        client_index: usize,
        outcome: Outcome,
        weight: u64,
    ) {
        if self.is_disabled || started_at < self.counted_from {
            return;
        }
        let count = &mut self.stats_by_client[client_index];
        match outcome {
            Outcome::Succeeded => {
                count.succeeded += weight;
                if self.records_latency {
                    count.latency.record_many(now.saturating_since(started_at), weight);
                }
            }
            outcome if outcome.is_error() => count.failed += weight,
            _ => {}
        }
    }

    /// Counts a request of an open-loop client.
    pub(crate) fn on_sent(&mut self, now: SimTime, client_index: usize, weight: u64) {
        if !self.is_disabled && now >= self.counted_from {
            self.load_by_client[client_index].sent += weight;
        }
    }

    /// Records an API server's response to a request that arrived at `arrived`.
    pub(crate) fn on_answered(&mut self, now: SimTime, arrived: SimTime, client_index: usize, weight: u64) {
        if !self.is_disabled && arrived >= self.counted_from {
            self.load_by_client[client_index].answered += weight;
            self.load_by_client[client_index].time_at_server += now.saturating_since(arrived) * weight;
        }
    }

    /// Counts a request as failed because its client could not send it: the client's host has no power.
    pub fn record_unsent_request(&mut self, now: SimTime, client_index: usize) {
        self.record_request(now, now, client_index, Outcome::TimedOut);
    }

    /// Records a period in which all requests of a client failed.
    pub fn record_outage(&mut self, client_index: usize, duration: SimDuration) {
        let longest = &mut self.stats_by_client[client_index].outage;
        *longest = duration.max(*longest);
    }

    /// Returns the request statistics of the client with index `client_index`.
    pub fn of(&self, client_index: usize) -> &ClientCount {
        &self.stats_by_client[client_index]
    }

    /// Returns the availability, latency and longest outage of each named client.
    pub fn measures(&self, plan: &Plan) -> Vec<Metric> {
        let mut metrics = Vec::new();
        for (((name, _), count), log) in names_and_classes(plan).zip(&self.stats_by_client).zip(&self.logs) {
            let [availability, latency, outage] = CLIENT_MEASURES.map(|measure| format!("client.{name}.{measure}"));
            metrics.extend([
                build_metric(availability, success_rate([[count.succeeded, log.not_served]])),
                build_metric(latency, count.latency_s(0.99)),
                duration_metric(outage, count.availability().map(|_| count.outage)),
            ]);
        }
        metrics
    }

    /// Measures each client.
    pub(crate) fn finish(&mut self, plan: &Plan, end: SimTime, results: &mut RequestMeasurements<'_>) {
        for (((name, class), count), log) in names_and_classes(plan).zip(&self.stats_by_client).zip(&mut self.logs) {
            let client = Requester::Client(name);
            results.metrics.push(build_metric(client.metric(RequestMetric::AttemptSuccess), count.availability()));
            if self.records_latency {
                results.add(client, Requester::Class(class), &log.take_windows(end));
            }
        }
    }
}

fn names_and_classes(plan: &Plan) -> impl Iterator<Item = (&str, ClientClass)> {
    let external = plan.clients.iter().map(|client| (client.name.as_str(), client.class.into()));
    external.chain(plan.workloads.iter().map(|client| (client.name.as_str(), ClientClass::Workload)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(seconds)
    }

    #[test]
    fn clients_are_counted_separately_after_warm_up() {
        let mut metrics = ClientMetrics {
            is_disabled: false,
            records_latency: true,
            counted_from: at(60),
            stats_by_client: vec![ClientCount::default(), ClientCount::default()],
            load_by_client: Vec::new(),
            logs: vec![RequestLog::new(SimDuration::from_secs(10), at(60)); 2],
        };
        metrics.record_request(at(6), at(5), 0, Outcome::TimedOut); // within the warm-up
        metrics.record_request(at(62), at(61), 0, Outcome::Succeeded);
        metrics.record_request(at(75), at(63), 0, Outcome::ServerError);
        metrics.record_outage(0, SimDuration::from_secs(12));
        metrics.record_outage(0, SimDuration::from_secs(3));
        assert_eq!((metrics.of(0).availability(), metrics.of(1).availability()), (Some(0.5), None));
        assert_eq!(metrics.of(0).outage, SimDuration::from_secs(12));
        assert!(metrics.of(0).latency_s(0.99).is_some_and(|latency| (0.95..=1.05).contains(&latency)));
    }
}
