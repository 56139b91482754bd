//! The times that traffic needs to reach a steady state after a change, derived from the configured timeouts and
//! delays.

use sim_kernel::{SimDuration, SimTime};

use crate::balancing::Discovery;
use crate::components::sender::{BalancerFrontend, RequestSender};
use crate::ids::ServiceId;
use crate::layout::{Connections, TargetType};
use crate::traffic::Traffic;

const MIN_SETTLING_TIME: SimDuration = SimDuration::from_secs(2);
/// The minimum length of a sampling period. If the maximum connection age is longer, the period is extended to that
/// age, so that every connection is replaced once during the period. Ages above `MAX_EXTENDED_SAMPLE_DURATION` do not
/// extend the period.
const MIN_SAMPLE_DURATION: SimDuration = SimDuration::from_secs(60);
const MAX_EXTENDED_SAMPLE_DURATION: SimDuration = SimDuration::from_secs(300);
/// The cap on all settling times and connection ages. One year is longer than any run.
const DURATION_CAP: SimDuration = SimDuration::from_secs(365 * 86_400);

#[derive(Clone, Copy, Debug, Default)]
pub struct AggregationTiming {
    /// The time to wait after a change before traffic is sampled.
    pub settling_time: SimDuration,
    /// The minimum length of a sampling period.
    pub min_sample_duration: SimDuration,
    /// The longest time that a request can take with all its retries.
    max_request_duration: SimDuration,
}

impl AggregationTiming {
    pub fn for_traffic(traffic: &Traffic) -> Self {
        let (layout, seconds) = (&traffic.layout, |seconds: f64| SimDuration::from_secs_f64(seconds).min(DURATION_CAP));
        let ages = || traffic.senders.iter().filter_map(|sender| Some((sender, traffic.max_connection_age(sender)?)));
        let min_sample_duration = ages()
            .map(|(_, age)| age)
            .filter(|age| *age <= MAX_EXTENDED_SAMPLE_DURATION)
            .fold(MIN_SAMPLE_DURATION, SimDuration::max);
        let pinned_ages = ages().filter(|(sender, _)| traffic.is_load_pinned_by_connections(sender));
        let renewals = pinned_ages.map(|(_, age)| age.max(min_sample_duration) - min_sample_duration);
        let balancing_settings =
            traffic.senders.iter().filter_map(|sender| sender.upstream.as_ref()?.balancing.as_ref());
        let lags = balancing_settings.map(|balancing| match balancing.discovery {
            Discovery::Watch => seconds(balancing.lag.quantile(0.9999)),
            Discovery::Dns { min_interval } => seconds(balancing.lag.quantile(0.9999)) + min_interval.min(DURATION_CAP),
        });
        let work = traffic
            .handler_settings
            .iter()
            .map(|handler| seconds(2.0 * handler.service_and_cpu_time_quantiles(0.999).0));
        let slow_starts = layout.groups.iter().map(|group| group.slow_start);
        let uses_kube_proxy = traffic.senders.iter().any(|sender| !traffic.has_pods_as_targets(sender));
        let kube_proxy_delay = uses_kube_proxy.then_some(traffic.max_kube_proxy_delay);
        let delays = renewals.chain(lags).chain(work).chain(slow_starts).chain(kube_proxy_delay);
        let requests = layout.sources.iter().map(|source| source.client).map(|client| {
            let [timeout, backoff] = [client.timeout, client.backoff_max].map(SimDuration::as_secs_f64);
            seconds(timeout + f64::from(client.retries) * (timeout + backoff))
        });
        let settling_time = delays.fold(MIN_SETTLING_TIME, SimDuration::max).min(DURATION_CAP);
        Self { settling_time, min_sample_duration, max_request_duration: requests.max().unwrap_or_default() }
    }
}

impl Traffic {
    /// Returns the age at which the connections of `sender` are replaced, by either the client or the server. Returns
    /// `None` if connections have no age limit or are not reused.
    pub(super) fn max_connection_age(&self, sender: &RequestSender) -> Option<SimDuration> {
        let server_limits = self
            .services_with_endpoints_in(sender.service)
            .map(|member| self.handler_settings[member].connection_age_max);
        let age = server_limits.fold(sender.connection_age_limit, SimDuration::min);
        (age < SimDuration::MAX && self.reuses_connections(sender)).then_some(age.min(DURATION_CAP))
    }

    /// Returns the indices of the Services whose pods are endpoints of `service`.
    pub(super) fn services_with_endpoints_in(&self, service: ServiceId) -> impl Iterator<Item = usize> {
        (0..self.services.len()).filter(move |&member| self.services[member].selecting_services.contains(&service))
    }

    fn reuses_connections(&self, sender: &RequestSender) -> bool {
        sender.is_behind_layer_7_balancer() || sender.client.connections != Connections::PerRequest
    }

    /// Returns whether the open connections of `sender` determine which pods get its requests. This is false if a pod
    /// is chosen afresh for each request.
    pub(super) fn is_load_pinned_by_connections(&self, sender: &RequestSender) -> bool {
        if let Some(frontend) = sender.frontend.filter(|_| sender.is_behind_layer_7_balancer()) {
            let group = &self.layout.groups[frontend.group.index()];
            return !group.cross_zone || group.target_type != TargetType::Ip;
        }
        self.reuses_connections(sender) && sender.upstream.as_ref().is_none_or(|upstream| upstream.balancing.is_none())
    }

    /// Returns how long a client of the source `flow` can use an address that it has resolved.
    pub(super) fn dns_cache_lifetime(&self, flow: usize, frontend: BalancerFrontend) -> SimDuration {
        self.layout.balancers[frontend.balancer.index()].dns_ttl.min(DURATION_CAP)
            + self.layout.sources[flow].dns_cache.min(DURATION_CAP)
    }

    /// Returns a pair of times. By the first time, the `relevant` clients have resolved the current addresses of their
    /// load balancer. By the second time, they have reconnected to those addresses.
    pub(super) fn dns_refresh_and_reconnect_times(
        &self,
        relevant: impl Fn(&RequestSender) -> bool,
    ) -> (SimTime, SimTime) {
        let mut latest = (SimTime::ZERO, SimTime::ZERO);
        for (flow, sender) in self.senders.iter().enumerate().filter(|(_, sender)| relevant(sender)) {
            let Some(frontend) = sender.frontend else { continue };
            let Some(changed_at) = self.balancers[frontend.balancer.index()].dns_record_changed_at() else { continue };
            let resolved = changed_at + self.dns_cache_lifetime(flow, frontend);
            let reconnected = resolved + self.max_connection_age(sender).unwrap_or_default();
            latest = (latest.0.max(resolved), latest.1.max(reconnected));
        }
        latest
    }

    /// Returns the time from which the rate of new connections is steady. Only clients that send less than one request
    /// per second need time for this. They are given two connection lifetimes after the last change.
    pub(super) fn connection_pools_steady_at(&self) -> SimTime {
        let sources = self.layout.sources.iter().zip(&self.senders).zip(&self.aggregator.rates_at_last_change);
        let low_rate_sources = sources.filter(|((source, _), rate)| **rate < f64::from(source.clients));
        let pooled = low_rate_sources
            .map(|((_, sender), _)| sender)
            .filter(|sender| sender.client.connections != Connections::PerRequest);
        let lifetimes = pooled.map(|sender| {
            sender.connection_age_limit.min(sender.connection_idle_limit).min(MAX_EXTENDED_SAMPLE_DURATION)
        });
        self.aggregator.last_change_at + lifetimes.max().unwrap_or_default() * 2
    }

    /// Returns the time after which all failures reflect the current cluster state. Earlier failures can come from
    /// requests that were sent before the last change, or that used an outdated DNS record.
    pub(super) fn failure_rate_steady_at(&self) -> SimTime {
        self.aggregator.last_change_at.max(self.dns_refresh_and_reconnect_times(|_| true).0)
            + self.aggregator.timing.max_request_duration
    }
}
