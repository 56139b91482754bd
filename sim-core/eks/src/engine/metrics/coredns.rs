//! CoreDNS metrics: its utilization, and the lookups that fail or are delayed because queries are lost.

use crate::engine::network::coredns::QueryOutcome;
use crate::measures::build_metric;
use crate::objects::ServiceLimits;
use crate::parameters::CorednsParameters;
use sim_kernel::{SimDuration, SimTime};
use sim_study::Metric;

/// The retry settings of DNS clients.
#[derive(Clone, Copy, Debug)]
pub struct DnsRetries {
    /// The time that a client waits for a response.
    pub timeout: SimDuration,
    /// The maximum number of attempts per query, including the first.
    pub attempts: u32,
}

impl DnsRetries {
    /// Reads the clients' retry settings from the CoreDNS parameters.
    pub fn of(parameters: &CorednsParameters) -> Self {
        DnsRetries { timeout: parameters.client_timeout, attempts: parameters.client_attempts as u32 }
    }
}

/// The DNS lookups per second, split by where they are resolved.
#[derive(Clone, Copy, Debug)]
pub struct LookupRates {
    /// The lookups per second that CoreDNS resolves itself: cluster names and cached names.
    pub answered_here: f64,
    /// The lookups per second that CoreDNS forwards to the VPC resolver. Only these lookups can fail when the VPC
    /// resolver drops queries.
    pub handed_on: f64,
}

/// A period in which queries are lost because CoreDNS is overloaded.
#[derive(Clone, Copy, Debug)]
struct Overload {
    since: SimTime,
    is_reported: bool,
}

/// Collects the CoreDNS metrics.
#[derive(Clone, Debug)]
pub struct CoreDnsMetrics {
    counted_from: SimTime,
    sampled_at: SimTime,
    retries: DnsRetries,
    /// Whether queries were being lost at the previous sample.
    is_losing_queries: bool,
    overload: Option<Overload>,
    peak_utilization: f64,
    failed_lookups: f64,
    dropped_packets: f64,
    max_delay_s: f64,
}

impl CoreDnsMetrics {
    /// Creates an empty collector.
    pub fn new(counted_from: SimTime, retries: DnsRetries) -> Self {
        CoreDnsMetrics {
            counted_from,
            sampled_at: SimTime::ZERO,
            retries,
            is_losing_queries: false,
            overload: None,
            peak_utilization: 0.0,
            failed_lookups: 0.0,
            dropped_packets: 0.0,
            max_delay_s: 0.0,
        }
    }

    /// Samples the DNS load, and adds the period since the previous sample to the metrics. `rates` are the lookups per
    /// second. `extra_delay` is the delay that faults add to a response, and `errors` is the fraction of lookups that
    /// get an error.
    ///
    /// Returns `Some(true)` if query loss has just begun, `Some(false)` if it has just ended, and `None` otherwise.
    pub fn sample(
        &mut self,
        now: SimTime,
        rates: LookupRates,
        outcome: QueryOutcome,
        extra_delay: SimDuration,
        errors: f64,
    ) -> Option<bool> {
        let elapsed_s = now.saturating_since(self.sampled_at.max(self.counted_from)).as_secs_f64();
        self.sampled_at = now;
        if elapsed_s > 0.0 {
            let all_lost = |lost: f64| (0..self.retries.attempts).map(|_| lost).product::<f64>();
            let failed = rates.answered_here * all_lost(outcome.lost_by_replicas)
                + rates.handed_on * all_lost(outcome.lost_upstream());
            self.peak_utilization = self.peak_utilization.max(outcome.utilization);
            self.failed_lookups += (failed + (rates.answered_here + rates.handed_on - failed) * errors) * elapsed_s;
            self.dropped_packets += outcome.dropped * elapsed_s;
            self.max_delay_s =
                self.max_delay_s.max(self.mean_timeout_delay(rates, outcome) + extra_delay.as_secs_f64());
        }
        let is_losing = outcome.lost > 0.0;
        (std::mem::replace(&mut self.is_losing_queries, is_losing) != is_losing).then_some(is_losing)
    }

    /// Returns true once for each overload, when it has lasted for longer than a public service may be down by default.
    pub(crate) fn detect_lasting_overload(&mut self, now: SimTime, is_overloaded: bool) -> bool {
        if !is_overloaded || now < self.counted_from {
            self.overload = None;
            return false;
        }
        let Overload { since, is_reported } = self.overload.get_or_insert(Overload { since: now, is_reported: false });
        now.saturating_since(*since) > ServiceLimits::DEFAULT_PUBLIC && !std::mem::replace(is_reported, true)
    }

    /// Returns the mean delay that lost responses add to a lookup. Each lost attempt costs one timeout.
    fn mean_timeout_delay(&self, rates: LookupRates, outcome: QueryOutcome) -> f64 {
        let timeout = self.retries.timeout.as_secs_f64();
        let mean_delay = |lost: f64| {
            let timeout_probabilities = std::iter::successors(Some(lost), |share| Some(share * lost));
            timeout_probabilities.take(self.retries.attempts as usize).map(|share| share * timeout).sum::<f64>()
        };
        let all = rates.answered_here + rates.handed_on;
        let sum = rates.answered_here * mean_delay(outcome.lost_by_replicas)
            + rates.handed_on * mean_delay(outcome.lost_upstream());
        if all > 0.0 { sum / all } else { 0.0 }
    }

    /// Returns the DNS metrics.
    pub fn measures(&self) -> Vec<Metric> {
        vec![
            build_metric("dns.utilization.peak", Some(self.peak_utilization)),
            build_metric("dns.names.failed", Some(self.failed_lookups.round())),
            build_metric("dns.delay.worst", Some(self.max_delay_s)),
            build_metric("dns.resolver.dropped", Some(self.dropped_packets.round())),
        ]
    }
}
