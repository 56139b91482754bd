//! Intermittent sources, which send only while something on their path changes.
//!
//! ```text
//! a change on its path -> the source sends -+-> every request succeeds for a while -> pause
//!                                           \-> every request fails for a while    -> pause, and keep failing
//! ```
//!
//! A source keeps sending while some of its requests fail or stall, and while anything on its path is impaired, which a
//! short sample could miss. So the requests of a healthy pause would have had the usual latency.
//!
//! The requests of a pause are counted only if they fail. To get the number of all requests in a period, divide its
//! length by the interval between two requests.

use std::collections::BTreeSet;
use std::ops::Range;

use sim_kernel::{SimDuration, SimTime};

use super::ControlEvent;
use crate::change::{Change, Endpoint, Impairment, Process};
use crate::components::fabric::NetworkPath;
use crate::dial::Dial;
use crate::ids::{AttemptId, FlowId, NodeId, PodId, ServiceId, SourceId, ZoneId};
use crate::layout::{Entry, TargetType};
use crate::outcomes::{Cause, Failure, FailureSummary, Flow, Symptom};
use crate::traffic::Traffic;

/// The time between two decisions on which sources may pause.
const REVIEW_PERIOD: SimDuration = SimDuration::from_secs(5);
/// The time without a change after which a source pauses, in addition to the delay of kube-proxy. Proxies apply endpoint
/// changes within this time.
const HEALTHY_SETTLING_TIME: SimDuration = SimDuration::from_secs(10);
/// The time without a failed or stalled request after which a source pauses. Most of its clients send within this time.
const RECOVERY_SETTLING_TIME: SimDuration = SimDuration::from_secs(30);
/// The time without a change or a success after which a source pauses. Clients replace their connections and cached
/// addresses within this time, which can end failures without any change.
const FAILING_SETTLING_TIME: SimDuration = SimDuration::from_secs(120);
/// The same time if the requests fail at a Service without a working pod. Only a change can end such failures.
const DOWN_SETTLING_TIME: SimDuration = SimDuration::from_secs(15);

/// The sending state of all sources.
#[derive(Clone, Debug)]
pub struct IntermittentSources {
    /// The time between two requests of one source.
    interval: SimDuration,
    sources: Vec<SourceState>,
    /// For each Service, the sources whose requests can pass through it.
    sources_by_service: Vec<Vec<SourceId>>,
    sending: BTreeSet<SourceId>,
    next_review_at: SimTime,
    /// The periods in which no healthy source pauses.
    sending_periods: Vec<Range<SimTime>>,
    ready_pods: BTreeSet<PodId>,
    /// The links that delay packets, or lose some but not all of them.
    impaired_links: BTreeSet<(Option<ZoneId>, ZoneId)>,
    /// The requests whose client gave up on a dead target of an NLB, and tried the next address.
    dead_target_waits: Vec<(FlowId, FailureSummary)>,
}

#[derive(Clone, Copy, Debug, Default)]
struct SourceState {
    changed_at: SimTime,
    succeeded: Counter,
    failed: u64,
    /// The latest review that found a new failure or a stalled request.
    harmed_at: Option<SimTime>,
    /// The time of the first request that the source skips in a failing pause, and the way in which it would fail.
    failing_pause: Option<(SimTime, Failure)>,
}

/// A count of requests, and the latest review at which it had grown.
#[derive(Clone, Copy, Debug, Default)]
struct Counter {
    count: u64,
    grew_at: SimTime,
}

impl Counter {
    fn update(&mut self, now: SimTime, count: u64) {
        if std::mem::replace(&mut self.count, count) != count {
            self.grew_at = now;
        }
    }
}

impl Traffic {
    /// Makes every source intermittent. While it sends, it sends one request in each `interval`, whatever its load.
    /// Call this before the first change.
    #[must_use]
    pub fn intermittent(mut self, interval: SimDuration) -> Self {
        let mut sources_by_service = vec![Vec::new(); self.services.len()];
        for source in (0..self.layout.sources.len() as u16).map(SourceId) {
            self.arrivals[source.index()].set_rate(SimTime::ZERO, 0.0, 0.0);
            self.services_on_path(source).iter().for_each(|service| sources_by_service[service.index()].push(source));
        }
        self.intermittent = Some(IntermittentSources {
            interval,
            sources: vec![SourceState::default(); self.layout.sources.len()],
            sources_by_service,
            sending: BTreeSet::new(),
            next_review_at: SimTime::ZERO,
            sending_periods: Vec::new(),
            ready_pods: BTreeSet::new(),
            impaired_links: BTreeSet::new(),
            dead_target_waits: Vec::new(),
        });
        self.resume_all_sources(SimTime::ZERO);
        self
    }

    /// Makes intermittent sources send throughout a period, even if nothing changes.
    pub fn send_throughout(&mut self, period: Range<SimTime>) {
        if let Some(all) = self.intermittent.as_mut().filter(|all| !all.sending_periods.contains(&period)) {
            self.control_events.schedule(period.start, ControlEvent::ResumeSources);
            all.sending_periods.push(period);
        }
    }

    /// Returns whether all sources are intermittent, and pause because their requests succeed.
    pub fn is_idle(&self) -> bool {
        let has_failing_pause = |all: &IntermittentSources| all.sources.iter().any(|it| it.failing_pause.is_some());
        self.intermittent.as_ref().is_some_and(|all| all.sending.is_empty() && !has_failing_pause(all))
    }

    /// Notes that a client has waited in vain for its first target, and moves on.
    pub(super) fn record_dead_target_wait(&mut self, id: AttemptId, cause: Cause) {
        let attempt = &self.attempts[id];
        // A client that races its addresses hardly waits.
        if let Some(all) = &mut self.intermittent
            && attempt.failed_addresses == 0
            && self.dial != Dial::HappyEyeballs
        {
            let (flow, sent) = (attempt.request.flow, attempt.request.sent_at);
            let failure = Failure { symptom: Symptom::ConnectTimeout, cause, at: self.senders[flow.index()].service };
            all.dead_target_waits.push((flow, FailureSummary { failure, count: 1, first: sent, last: sent }));
        }
    }

    /// Returns the final `flows` as if no client had moved on from a dead target, or `None` if none did.
    pub fn with_waits_as_failures(&self, flows: &[Flow]) -> Option<Vec<Flow>> {
        let all = self.intermittent.as_ref().filter(|all| !all.dead_target_waits.is_empty())?;
        let mut flows = flows.to_vec();
        for (flow, wait) in &all.dead_target_waits {
            let counts = flows[flow.index()].window_at_mut(wait.first, self.layout.window);
            // The request may have failed at the other addresses too.
            if counts.failed() < counts.sent {
                counts.add_failures(*wait);
            }
        }
        Some(flows)
    }

    fn services_on_path(&self, source: SourceId) -> BTreeSet<ServiceId> {
        let (mut found, mut queue) = (BTreeSet::new(), vec![self.senders[source.index()].service]);
        while let Some(service) = queue.pop() {
            if !found.insert(service) {
                continue;
            }
            let states = (0..).map(ServiceId).zip(&self.services);
            queue.extend(states.filter(|(_, member)| member.selecting_services.contains(&service)).map(|(id, _)| id));
            let calls = (0..).zip(&self.layout.services[service.index()].calls);
            let made = calls.filter(|(call, _)| self.call_plans[service.index()].applies_to(*call, source));
            queue.extend(made.map(|(_, call)| call.to));
        }
        found
    }

    /// Resumes the sources whose requests `change` can affect. Call it before the change is applied. A change of a
    /// load balancer's targets resumes its sources when it takes effect.
    pub(crate) fn resume_sources_for(&mut self, now: SimTime, change: &Change) {
        let Some(all) = &mut self.intermittent else { return };
        match *change {
            Change::Endpoint(pod, Endpoint::Ready) => all.ready_pods.insert(pod),
            Change::Endpoint(pod, _) => all.ready_pods.remove(&pod),
            Change::Link { from, to, delay, loss } if loss < 1.0 && (loss > 0.0 || delay > SimDuration::ZERO) => {
                all.impaired_links.insert((from, to))
            }
            Change::Link { from, to, .. } => all.impaired_links.remove(&(from, to)),
            _ => false,
        };
        match *change {
            Change::Process(pod, _)
            | Change::Endpoint(pod, _)
            | Change::PodImpaired(pod, _)
            | Change::PodCpu(pod, _)
            | Change::PodDelay(pod, _)
            | Change::PodLink { pod, .. } => {
                if let Some(server) = self.server_ids_by_pod.get(&pod) {
                    self.resume_sources_of(now, self.servers[server.index()].service);
                }
            }
            Change::ServiceImpaired(service, _) => self.resume_sources_of(now, service),
            Change::Node(id, node) => {
                let before = self.fabric.node(id).map(|before| (before.reachable, before.watching));
                if before.is_some_and(|before| before != (node.reachable, node.watching)) {
                    self.services_using_node(id).into_iter().for_each(|service| self.resume_sources_of(now, service));
                }
            }
            Change::Zone { .. }
            | Change::Link { .. }
            | Change::ZonalShift(_)
            | Change::Dns { .. }
            | Change::DnsErrors(_)
            | Change::Settled => self.resume_all_sources(now),
            Change::PodAdded { .. }
            | Change::CanGrow(..)
            | Change::Controller { .. }
            | Change::ChecksFail(..)
            | Change::Rate(..) => {}
        }
    }

    /// Returns the Services that have a pod on a node, or that are reached through the NodePorts of all nodes.
    fn services_using_node(&self, node: NodeId) -> BTreeSet<ServiceId> {
        let hosted = self.servers.iter().filter(|server| server.node == node && server.process != Process::Gone);
        let forwarded = self.layout.sources.iter().filter_map(|source| match source.entry {
            Entry::Balancer(group) => Some(&self.layout.groups[group.index()]),
            Entry::ClusterIp(_) => None,
        });
        let forwarded = forwarded.filter(|group| group.target_type != TargetType::Ip).map(|group| group.service);
        hosted.map(|server| server.service).chain(forwarded).collect()
    }

    pub(crate) fn resume_all_sources(&mut self, now: SimTime) {
        (0..self.layout.sources.len() as u16).for_each(|source| self.resume_source(now, SourceId(source)));
    }

    pub(crate) fn resume_sources_of(&mut self, now: SimTime, service: ServiceId) {
        let sources = self.intermittent.as_ref().map(|all| all.sources_by_service[service.index()].clone());
        sources.into_iter().flatten().for_each(|source| self.resume_source(now, source));
    }

    fn resume_source(&mut self, now: SimTime, source: SourceId) {
        self.count_failures_of_pause(now, source);
        let Some(all) = &mut self.intermittent else { return };
        all.sources[source.index()].changed_at = now;
        if all.sending.is_empty() {
            let next = SimTime::from_nanos(now.as_nanos().next_multiple_of(all.interval.as_nanos()));
            self.control_events.schedule(next, ControlEvent::IntermittentRequests);
        }
        all.sending.insert(source);
    }

    /// Ends a source's failing pause at `now`, and counts the requests that it has skipped as failed.
    pub(crate) fn count_failures_of_pause(&mut self, now: SimTime, source: SourceId) {
        let Some(all) = &mut self.intermittent else { return };
        let Some((mut first, failure)) = all.sources[source.index()].failing_pause.take() else { return };
        let window = self.layout.window;
        while first < now {
            let window_end = SimTime::from_nanos((first.as_nanos() / window.as_nanos() + 1) * window.as_nanos());
            let count = (window_end.min(now) - first).as_nanos().div_ceil(all.interval.as_nanos());
            let last = first + all.interval * (count - 1);
            let counts = self.flows[source.index()].window_at_mut(first, window);
            counts.sent += count;
            counts.add_failures(FailureSummary { failure, count, first, last });
            first = last + all.interval;
        }
    }

    /// Sends one request from each source that is not paused.
    pub(super) fn send_intermittent_requests(&mut self, now: SimTime) {
        if self.intermittent.as_ref().is_some_and(|all| all.next_review_at <= now) {
            self.pause_settled_sources(now);
        }
        let Some(all) = self.intermittent.as_mut().filter(|all| !all.sending.is_empty() && !self.is_draining) else {
            return;
        };
        self.control_events.schedule(now + all.interval, ControlEvent::IntermittentRequests);
        let sending = std::mem::take(&mut all.sending);
        sending.iter().for_each(|source| self.on_open_loop_arrival(now, *source));
        if let Some(all) = &mut self.intermittent {
            all.sending = sending;
        }
    }

    /// Returns for each source whether it must keep sending, although its latest requests may all have succeeded.
    fn sources_that_must_send(&self, now: SimTime) -> Vec<bool> {
        let Some(all) = &self.intermittent else { return Vec::new() };
        let is_dns_impaired = self.dns_lookup_count > 0 && !self.is_dns_healthy();
        if is_dns_impaired || !all.impaired_links.is_empty() || all.sending_periods.iter().any(|it| it.contains(&now)) {
            return vec![true; all.sources.len()];
        }
        let mut must_send = vec![false; all.sources.len()];
        for server in &self.servers {
            let is_impaired = server.process != Process::Serving
                || server.impairment != Impairment::NONE
                || self.services[server.service.index()].impairment != Impairment::NONE
                || server.interface_path != NetworkPath::default()
                // A dependency in a remote zone always has a delay.
                || server.response_delay > SimDuration::ZERO && server.node != NodeId::outside(server.zone)
                || self.fabric.node(server.node).is_some_and(|node| !node.reachable);
            if is_impaired && all.ready_pods.contains(&server.pod) {
                all.sources_by_service[server.service.index()].iter().for_each(|it| must_send[it.index()] = true);
            }
        }
        must_send
    }

    fn pause_settled_sources(&mut self, now: SimTime) {
        let must_send = self.sources_that_must_send(now);
        let Some(all) = &mut self.intermittent else { return };
        all.next_review_at = now + REVIEW_PERIOD;
        let (mut in_flight, mut is_stalled) = (vec![0; all.sources.len()], vec![false; all.sources.len()]);
        for (_, attempt) in self.attempts.iter().filter(|(_, attempt)| attempt.is_in_flight()) {
            if let Some(count) = in_flight.get_mut(attempt.request.flow.index()) {
                *count += 1;
                is_stalled[attempt.request.flow.index()] |= attempt.request.sent_at + REVIEW_PERIOD <= now;
            }
        }
        all.sending.retain(|source| {
            let (index, state) = (source.index(), &mut all.sources[source.index()]);
            let failed = self.failure_totals[index].failed();
            if std::mem::replace(&mut state.failed, failed) != failed || is_stalled[index] {
                state.harmed_at = Some(now);
            }
            let ended = self.arrivals[index].count.saturating_sub(in_flight[index]);
            state.succeeded.update(now, ended.saturating_sub(failed));
            let unchanged_for = |counter: Counter| now - counter.grew_at.max(state.changed_at);
            if now - state.changed_at >= HEALTHY_SETTLING_TIME + self.max_kube_proxy_delay
                && state.harmed_at.is_none_or(|at| now - at >= RECOVERY_SETTLING_TIME)
                && !must_send[index]
            {
                return false;
            }
            if unchanged_for(state.succeeded) >= DOWN_SETTLING_TIME {
                let mut windows = self.flows[index].windows.iter().rev();
                let usual = windows.find_map(|counts| counts.losses.iter().max_by_key(|loss| loss.count));
                let has_working_pod = |service: ServiceId| {
                    self.servers.iter().any(|server| {
                        matches!(server.process, Process::Serving | Process::Closing)
                            && self.services[server.service.index()].impairment.errors < 1.0
                            && self.services[server.service.index()].selecting_services.contains(&service)
                            && self.fabric.node(server.node).is_some_and(|node| node.reachable)
                    })
                };
                let is_settled = |loss: &&FailureSummary| {
                    unchanged_for(state.succeeded) >= FAILING_SETTLING_TIME
                        || loss.last >= state.changed_at && !has_working_pod(loss.failure.at)
                };
                state.failing_pause = usual.filter(is_settled).map(|loss| (now, loss.failure));
            }
            state.failing_pause.is_none()
        });
    }
}
