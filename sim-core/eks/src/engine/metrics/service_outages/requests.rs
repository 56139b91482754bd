//! Turns the failed requests of one traffic simulation into the outages and losses of services.
//!
//! The requests that a service receives from outside and from other workloads are judged apart, because a failure of
//! its load balancer affects only the first. An ingress controller or gateway is charged only with the requests that
//! fail at its own pods or load balancer.
//!
//! A `service` is an index into the [`ServiceGraph`], a `server` one into the traffic model's servers, and a `flow` one
//! into [`SimulatedRequests::flows`].

use super::conditions::{Conditions, OwnFailure};
use super::stream::{Stream, StreamKey};
use crate::engine::metrics::failing_periods::{FailingWindow, failing_periods};
use crate::engine::metrics::traffic::windows_overlapping;
use crate::model::Model;
use crate::model::request_paths::{CallGraph, RequestPaths};
use crate::objects::{ServiceLimits, SyntheticTraffic};
use crate::record::{NeedKind, RequestLoss, senders};
use crate::spec::ServiceGraph;
use sim_kernel::{SimDuration, SimTime};
use sim_traffic::{Cause, Failure, FailureSummary, Flow, Symptom};
use std::collections::BTreeMap;
use std::ops::Range;

/// The fraction of failed requests that defines [`RequestLoss::degraded`].
const DEGRADED_ERROR_RATE: f64 = 0.1;
/// A stream whose last request failed is still down at the end of the run, unless it has been silent for longer than
/// this many mean intervals between requests.
const SILENT_INTERVALS_MAX: f64 = 5.0;

/// The requests of one traffic simulation, at the end of a run.
pub(crate) struct SimulatedRequests<'a> {
    /// The model whose traffic was simulated.
    pub model: &'a Model,
    pub is_synthetic: bool,
    pub flows: &'a [Flow],
    /// The same, with each wait for a dead target as a failure, if there was any. A [`RequestLoss`] goes by these.
    pub with_waits: Option<Vec<Flow>>,
    /// For each target group, the periods in which it had no healthy target.
    pub without_target: &'a [Vec<Range<SimTime>>],
}

/// A period in which most of a service's requests failed for one reason.
#[derive(Clone, Debug)]
pub(super) struct RequestOutage {
    pub service: usize,
    pub period: Range<SimTime>,
    pub failure: OwnFailure,
    /// The other service at which the requests failed, and its role. `None` if they failed at the service itself.
    pub origin: Option<(usize, NeedKind)>,
}

/// The outages and losses of all services, from all traffic simulations.
#[derive(Default)]
pub(super) struct RequestResults<'a> {
    pub streams: Vec<Stream<'a>>,
    pub outages: Vec<RequestOutage>,
    pub losses: Vec<RequestLoss>,
}

/// The failed requests that count against a stream's service.
#[derive(Default)]
struct StreamFailures {
    windows: Vec<FailingWindow>,
    /// See [`RequestLoss::degraded`].
    degraded: SimDuration,
}

/// Reads the requests of one simulation.
pub(super) struct RequestReader<'a, 'g> {
    pub requests: &'a SimulatedRequests<'a>,
    pub graph: &'g ServiceGraph,
    pub conditions: &'a Conditions,
    pub measured: Range<SimTime>,
    /// Whether guessed calls count, and what fails only through them.
    pub follows_guesses: bool,
}

impl<'a> RequestReader<'a, '_> {
    pub fn add_to(&self, results: &mut RequestResults<'a>) {
        let SimulatedRequests { model, flows, is_synthetic, .. } = *self.requests;
        let (paths, calls) = (RequestPaths::of(model, self.graph), CallGraph::of(model));
        let mut sender_names: Vec<String> = Vec::new();
        let threshold = ServiceLimits::error_rate_of(model.objects.service_limits.as_ref());
        for mut stream in self.streams(&paths, &calls) {
            let failures = self.find_failures(&stream, flows, &paths, &calls);
            stream.failing = failures.windows;
            let StreamKey { service, is_in_cluster, .. } = stream.key;
            for period in failing_periods(&stream.failing, threshold) {
                self.add_outages(service, &stream.flows, period, &paths, &mut results.outages);
            }
            if let Some(worst) = stream.failing.iter().max_by_key(|window| window.failed as u64) {
                stream.main_origin = self.origin_of(service, worst.failure, &paths).map(|(origin, _)| origin);
            }
            let with_waits =
                self.requests.with_waits.as_ref().map(|it| self.find_failures(&stream, it, &paths, &calls));
            let (failing, degraded) = match &with_waits {
                Some(with_waits) => (&with_waits.windows, with_waits.degraded),
                None => (&stream.failing, failures.degraded),
            };
            if !failing.is_empty() {
                if sender_names.is_empty() {
                    sender_names.extend(senders(&model.full_traffic()));
                }
                let loss = RequestLoss {
                    service: self.graph.services()[service].name.clone(),
                    senders: stream.flows.iter().map(|flow| sender_names[*flow].clone()).collect(),
                    is_synthetic,
                    is_in_cluster,
                    lost: failing.iter().map(|window| window.time_of(window.failed)).sum(),
                    degraded,
                };
                results.losses.push(loss);
            }
            results.streams.push(stream);
        }
    }

    fn streams(&self, paths: &RequestPaths<'_>, calls: &CallGraph<'_>) -> Vec<Stream<'a>> {
        let SimulatedRequests { model, flows, .. } = *self.requests;
        let mut streams: BTreeMap<StreamKey, Stream<'a>> = BTreeMap::new();
        for (index, source) in model.traffic.sources.iter().enumerate() {
            let reached = calls.reached_by(index, self.follows_guesses);
            let assumes_latency = model.traffic.servers.iter().enumerate().any(|(at, server)| {
                reached.servers[at] && !paths.is_gateway(at) && model.given_service_time(server, source).is_none()
            });
            let servers = (0..reached.servers.len()).filter(|server| reached.servers[*server]);
            let reached_services = Vec::from_iter(servers.flat_map(|server| paths.services_of(server)).copied());
            let mut add = |flow: usize, server: usize, is_in_cluster: bool, is_gateway: bool| {
                for &service in paths.services_of(server).iter().filter(|it| !self.graph.services()[**it].is_dependency)
                {
                    let key = StreamKey { service, is_in_cluster, is_gateway };
                    let stream = streams.entry(key).or_insert_with(|| Stream::new(key, self.requests));
                    stream.add(flow, index);
                    stream.assumes_latency |= assumes_latency;
                    stream.reached_services.extend(reached_services.iter().copied());
                }
            };
            let (path, is_in_cluster) = (paths.path_of(source), source.load_balancer.is_none());
            for (servers, is_gateway) in [(&path.gateways[..], true), (&path.destinations[..], false)] {
                for &server in servers {
                    add(index, server, is_in_cluster, is_gateway);
                }
            }
            // The first flow is the source's own. The others are calls, which always come from within the cluster.
            for &call in &reached.flows[1..] {
                let (callee, is_in_cluster) = (flows[call].service.index(), true);
                add(call, callee, is_in_cluster, paths.is_gateway(callee));
            }
        }
        streams.into_values().collect()
    }

    fn find_failures(
        &self,
        stream: &Stream<'_>,
        flows: &[Flow],
        paths: &RequestPaths<'_>,
        calls: &CallGraph<'_>,
    ) -> StreamFailures {
        if stream.flows.iter().flat_map(|flow| &flows[*flow].windows).all(|counts| counts.losses.is_empty()) {
            return StreamFailures::default();
        }
        let SimulatedRequests { model, is_synthetic, .. } = *self.requests;
        let guessed_servers =
            stream.flows.iter().map(|it| if self.follows_guesses { Vec::new() } else { calls.guessed_servers(*it) });
        let guessed_servers = Vec::from_iter(guessed_servers);
        let is_charged = charged_failures(stream, paths);
        let excuses_failed_zones = self.excuses_failed_zones(stream);
        let (mut failures, mut succeeded_before) = (StreamFailures::default(), 0.0);
        let (mut ignored_until, mut losses) = (SimTime::ZERO, Vec::new());
        for index in windows_overlapping(model, self.measured.start, self.measured.end) {
            let start = SimTime::ZERO + model.window() * index as u64;
            let length = model.window().min(self.measured.end - start);
            losses.clear();
            for (flow, guessed) in stream.flows.iter().zip(&guessed_servers) {
                let all = flows[*flow].windows.get(index).into_iter().flat_map(|counts| &counts.losses);
                losses
                    .extend(all.filter(|loss| !guessed.contains(&loss.failure.at.index()) && is_charged(loss.failure)));
            }
            let sent = stream.due(index, length);
            let Some((window, in_failed_zone)) = sum_failures(&losses, start..start + length, sent) else {
                succeeded_before += sent;
                ignored_until = SimTime::ZERO;
                continue;
            };
            // Synthetic requests that arrive before a service has started and registered are no loss.
            if is_synthetic && !self.has_started(window, paths) {
                ignored_until = window.last + SyntheticTraffic::FIRST_REGISTRATION_MAX;
            }
            if window.first < ignored_until || window.last < self.measured.start {
                succeeded_before += sent;
                continue;
            }
            let counted = window.failed - if excuses_failed_zones { in_failed_zone } else { 0.0 };
            if counted > DEGRADED_ERROR_RATE * window.sent_while_failing() && counted > 1.0 {
                failures.degraded += window.time_of(window.sent_while_failing());
            }
            failures.windows.push(FailingWindow { succeeded_before: std::mem::take(&mut succeeded_before), ..window });
        }
        failures
    }

    /// Returns whether requests to a load balancer's address in a failed zone are left out of the time degraded.
    fn excuses_failed_zones(&self, stream: &Stream<'_>) -> bool {
        let model = self.requests.model;
        // The clients of a load balancer with one zone have no other address to move to.
        let balancers = stream.sources().filter_map(|source| source.load_balancer);
        let mut limited = balancers.filter_map(|index| model.limited_zones_of(&model.traffic.load_balancers[index]));
        self.graph.services()[stream.key.service].has_default_limit && limited.all(|it| it.zones.len() != 1)
    }

    /// Returns whether the service at which a window's requests failed had ever worked since it was last scaled to
    /// zero.
    fn has_started(&self, window: FailingWindow, paths: &RequestPaths<'_>) -> bool {
        let services = paths.services_of(window.failure.at.index()).iter();
        let members = services.flat_map(|service| &self.graph.services()[*service].members);
        let is_dependency = window.failure.at.index() >= self.requests.model.traffic.servers.len();
        is_dependency
            || [window.first, window.last]
                .iter()
                .all(|at| members.clone().any(|it| self.conditions.has_started(*at, *it)))
    }

    /// Adds the outages of one failing period. A new outage starts when the reason changes.
    fn add_outages(
        &self,
        service: usize,
        stream_flows: &[usize],
        period: &[FailingWindow],
        paths: &RequestPaths<'_>,
        outages: &mut Vec<RequestOutage>,
    ) {
        for (index, window) in period.iter().enumerate() {
            let is_unfinished = window.successes_after_failures() < 1.0 && self.is_last_to_send(stream_flows, window);
            let last = if is_unfinished { self.measured.end } else { window.last };
            let span = window.first.max(self.measured.start)..period.get(index + 1).map_or(last, |next| next.first);
            let origin = self.origin_of(service, window.failure, paths);
            let mut add = |period: Range<SimTime>, failure| match outages.last_mut() {
                _ if period.is_empty() => {}
                Some(it)
                    if (it.service, it.period.end, it.failure, it.origin)
                        == (service, period.start, failure, origin) =>
                {
                    it.period.end = period.end;
                }
                _ => outages.push(RequestOutage { service, period, failure, origin }),
            };
            let (mut from, failure) = (span.start, own_failure(window.failure.cause));
            for without in self.periods_without_target(stream_flows, window.failure, paths) {
                let overlap = without.start.max(from)..without.end.min(span.end);
                if !overlap.is_empty() {
                    add(from..overlap.start, failure);
                    from = overlap.end;
                    add(overlap, OwnFailure::NoHealthyTarget);
                }
            }
            add(from..span.end, failure);
        }
    }

    /// Returns whether a stream still receives requests at the end of the run, and none of them came after `window`.
    fn is_last_to_send(&self, stream_flows: &[usize], window: &FailingWindow) -> bool {
        let SimulatedRequests { model, flows, is_synthetic, .. } = *self.requests;
        let next = (window.start.as_nanos() / model.window().as_nanos()) as usize + 1;
        let later = stream_flows.iter().flat_map(|flow| flows[*flow].windows.iter().skip(next));
        let silence = self.measured.end.saturating_since(window.start + window.length);
        match is_synthetic {
            true => silence == SimDuration::ZERO,
            false => {
                later.map(|counts| counts.sent).sum::<u64>() == 0 && silence <= window.time_of(SILENT_INTERVALS_MAX)
            }
        }
    }

    fn origin_of(&self, service: usize, failure: Failure, paths: &RequestPaths<'_>) -> Option<(usize, NeedKind)> {
        let (services, kind) = match self.graph.cluster_dns() {
            Some(dns) if failure.cause == Cause::Dns => (self.graph.services_of(dns), NeedKind::Dns),
            _ if paths.is_gateway(failure.at.index()) => (paths.services_of(failure.at.index()), NeedKind::Proxy),
            _ => (paths.services_of(failure.at.index()), NeedKind::Call),
        };
        if services.contains(&service) { None } else { services.first().map(|origin| (*origin, kind)) }
    }

    /// Returns the periods in which the load balancer of a stream had no healthy target, if that can explain `failure`.
    fn periods_without_target(
        &self,
        stream_flows: &[usize],
        failure: Failure,
        paths: &RequestPaths<'_>,
    ) -> &[Range<SimTime>] {
        use Cause::*;
        let reached_no_pod = matches!(
            failure.cause,
            NoTarget | NoEndpoint | PodGone | PortClosed | NodeUnreachable | ZoneDark | BalancerUnreachable
        );
        if !reached_no_pod {
            return &[];
        }
        let mut sources = stream_flows.iter().filter_map(|flow| self.requests.model.traffic.sources.get(*flow));
        let failed = sources.find(|source| paths.services_of(source.server) == paths.services_of(failure.at.index()));
        let group = failed.and_then(|source| source.load_balancer);
        group.map_or(&[], |group| &self.requests.without_target[group])
    }
}

/// Returns the test of whether a failure counts against the service of `stream`.
fn charged_failures(stream: &Stream<'_>, paths: &RequestPaths<'_>) -> impl Fn(Failure) -> bool {
    let StreamKey { service, is_in_cluster, is_gateway } = stream.key;
    // A caller that cannot resolve a service's name is down itself, but that service still works. Stated requests
    // are the service's users, wherever they come from.
    let are_callers_judged = is_in_cluster && (stream.requests.is_synthetic || !stream.has_sources());
    move |failure: Failure| match paths.services_of(failure.at.index()).contains(&service) {
        true => !(are_callers_judged && failure.cause == Cause::Dns && failure.symptom != Symptom::Http500),
        false => !is_gateway,
    }
}

/// Sums the failures of one window. Also returns how many of them went to a load balancer's address in a failed zone.
/// Returns `None` if there are no failures.
pub(super) fn sum_failures(
    losses: &[&FailureSummary],
    window: Range<SimTime>,
    sent: f64,
) -> Option<(FailingWindow, f64)> {
    let losses = losses.iter();
    let in_failed_zone = losses.clone().filter(|loss| loss.failure.cause == Cause::BalancerUnreachable);
    let failing = FailingWindow {
        failure: losses
            .clone()
            .max_by_key(|loss| (loss.failure.cause != Cause::BalancerUnreachable, loss.count))?
            .failure,
        start: window.start,
        length: window.end - window.start,
        succeeded_before: 0.0,
        sent,
        failed: losses.clone().map(|loss| loss.count).sum::<u64>() as f64,
        first: losses.clone().map(|loss| loss.first).min()?,
        last: losses.map(|loss| loss.last).max()?,
    };
    Some((failing, in_failed_zone.map(|loss| loss.count).sum::<u64>() as f64))
}

fn own_failure(cause: Cause) -> OwnFailure {
    match cause {
        Cause::QueueFull | Cause::Queueing | Cause::Throttled | Cause::BalancerOverloaded => OwnFailure::Overloaded,
        _ => OwnFailure::RequestsFail,
    }
}
