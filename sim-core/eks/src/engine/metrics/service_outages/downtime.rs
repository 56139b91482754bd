//! Evaluates the service graph at each change of a workload's or dependency's condition, keeps the periods that the
//! requests confirm, adds the others in which they failed, and compares the resulting downtime of each service with its
//! limit.

use super::conditions::{Condition, OwnFailure};
use super::evidence::{Confirmed, confirm};
use super::requests::RequestOutage;
use super::stream::Stream;
use super::{MAX_OUTAGE_RECORDS, MeasurementPeriod, push_bounded};
use crate::objects::ServiceLimits;
use crate::objects::measurement_times::WAIT_FOR_REPAIR_MIN;
use crate::record::{DependencyOutage, DownPeriod, DownReason, LimitStatus, NeedKind, ServiceDowntime};
use crate::spec::{MemberState, ServiceFailure, ServiceGraph, StoreFailure};
use sim_kernel::{CompactSort, SimDuration, SimTime};
use std::ops::Range;

/// The maximum number of probably affected services that are listed for one service.
const MAX_PROBABLY_AFFECTED: usize = 50;

/// The DNS lookups that fail at a resolver outside the service graph: a node-local DNS server or the VPC resolver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FailingLookups {
    None,
    /// The lookups of names outside the cluster.
    External,
    All,
}

/// A state change of a member of the service graph. A member is a workload or an external dependency.
#[derive(Clone, Copy, Debug)]
pub(super) struct MemberChange {
    at: SimTime,
    member: usize,
    state: MemberState,
    failure: OwnFailure,
    /// Whether the member is down because it has not started yet.
    never_ran: bool,
}

impl MemberChange {
    fn new(at: SimTime, member: usize, state: MemberState) -> MemberChange {
        let failure = OwnFailure::NoServingPod;
        MemberChange { at, member, state, failure, never_ran: false }
    }

    fn down(at: SimTime, member: usize, failure: OwnFailure) -> MemberChange {
        MemberChange { failure, ..MemberChange::new(at, member, MemberState::Down) }
    }
}

/// Converts a workload's history to state changes. A starting workload is idle until its startup counts as an outage.
pub(super) fn workload_changes(
    member: usize,
    history: &[(SimTime, Condition)],
    period: MeasurementPeriod,
    end: SimTime,
) -> Vec<MemberChange> {
    let is_starting = |entry: &(SimTime, Condition)| matches!(entry.1, Condition::Starting(_));
    let (mut changes, mut position) = (Vec::new(), 0);
    for entries in history.chunk_by(|one, next| is_starting(one) && is_starting(next)) {
        position += entries.len();
        let (since, until) = (entries[0].0, history.get(position).map(|(at, _)| *at));
        let state = |state| MemberChange::new(since, member, state);
        match entries[entries.len() - 1].1 {
            Condition::Idle => changes.push(state(MemberState::Idle)),
            Condition::Works => changes.push(state(MemberState::Works)),
            Condition::Down(failure) => changes.push(MemberChange::down(since, member, failure)),
            Condition::Starting(failure) => {
                changes.push(state(MemberState::Idle));
                let from = period.start_of_late_startup(since, until.unwrap_or(end), until.is_none());
                let from = from.filter(|from| until.is_none_or(|until| *from < until));
                changes
                    .extend(from.map(|at| MemberChange { never_ran: true, ..MemberChange::down(at, member, failure) }));
            }
        }
    }
    changes
}

/// Converts the outages of an external dependency to state changes.
pub(super) fn dependency_changes(member: usize, outages: &[DependencyOutage]) -> Vec<MemberChange> {
    let mut changes = vec![MemberChange::new(SimTime::ZERO, member, MemberState::Works)];
    for outage in outages {
        let failure = if outage.fails_over { OwnFailure::PrimaryFailover } else { OwnFailure::DependencyUnavailable };
        changes.push(MemberChange::down(outage.from, member, failure));
        changes.extend(outage.until.map(|until| MemberChange::new(until, member, MemberState::Works)));
    }
    changes
}

/// A [`DownReason`] with service indices instead of names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reason {
    Own(OwnFailure),
    Needs { service: usize, kind: NeedKind, root: usize },
}

#[derive(Clone, Copy, Debug)]
struct Period {
    from: SimTime,
    until: SimTime,
    reason: Reason,
}

/// The downtime of one service so far.
#[derive(Clone, Debug, Default)]
struct AccumulatedDowntime {
    never_ran: bool,
    /// All periods, in time order.
    periods: Vec<Period>,
}

/// What the requests of a run show.
#[derive(Clone, Copy)]
pub(super) struct Requests<'r, 'a> {
    /// For each service, the requests that stand for its users.
    pub streams: &'r [Option<Stream<'a>>],
    pub outages: &'r [RequestOutage],
    /// The share of failed requests from which a service is down.
    pub error_rate: f64,
}

/// The downtime of one service.
pub(super) struct Downtime {
    pub record: ServiceDowntime,
    /// The periods of it that no request shows.
    pub without_requests: Vec<Range<SimTime>>,
}

/// Returns the downtime of each service of the graph between `start` and `end`. `assumed_faults` has the periods of the
/// faults whose duration is assumed.
pub(super) fn service_downtimes(
    graph: &ServiceGraph,
    changes: Vec<MemberChange>,
    failing_lookups: &[(SimTime, FailingLookups)],
    requests: Requests<'_, '_>,
    assumed_faults: &[Range<SimTime>],
    (start, end): (SimTime, SimTime),
) -> Vec<Downtime> {
    let mut tallies = evaluate_graph(graph, changes, failing_lookups, (start, end));
    let mut periods = Vec::new();
    for (tally, stream) in tallies.iter_mut().zip(requests.streams) {
        periods.push(tally.keep_confirmed(graph, stream.as_ref(), requests.error_rate, end));
    }
    // A service can be blamed for another's failed requests only once its own outages are known.
    let (own, caused): (Vec<_>, Vec<_>) = requests.outages.iter().partition(|outage| outage.origin.is_none());
    for outage in own.into_iter().chain(caused) {
        add_request_outage(outage, &mut tallies);
    }
    let mut downtimes = Vec::new();
    for (service, (tally, without_requests)) in tallies.iter().zip(periods).enumerate() {
        let record = tally.to_record(graph, service, assumed_faults, end);
        downtimes.push(Downtime { record, without_requests });
    }
    downtimes
}

/// Returns the downtime of each service by the graph alone, from each interval in which no state changes.
fn evaluate_graph(
    graph: &ServiceGraph,
    mut changes: Vec<MemberChange>,
    failing_lookups: &[(SimTime, FailingLookups)],
    (start, end): (SimTime, SimTime),
) -> Vec<AccumulatedDowntime> {
    changes.compact_sort_by_key(|change| change.at);
    let idle = |member| MemberChange::new(SimTime::ZERO, member, MemberState::Idle);
    let mut members: Vec<MemberChange> = (0..graph.member_count()).map(idle).collect();
    let mut tallies = vec![AccumulatedDowntime::default(); graph.services().len()];
    for (position, change) in changes.iter().enumerate() {
        members[change.member] = *change;
        let (from, until) = (change.at.max(start), changes.get(position + 1).map_or(end, |next| next.at.min(end)));
        let splits = failing_lookups.iter().map(|(at, _)| *at).filter(|at| from < *at && *at < until);
        for (from, until) in [from].into_iter().chain(splits.clone()).zip(splits.chain([until])) {
            let latest = failing_lookups.iter().rfind(|(at, _)| *at <= from);
            let lookups = latest.map_or(FailingLookups::None, |(_, lookups)| *lookups);
            if from < until && lookups != FailingLookups::None {
                let members = with_failed_dns_clients(graph, members.clone(), lookups);
                add_interval(graph, &members, lookups, (from, until), &mut tallies);
            } else if from < until && members.iter().any(|member| member.state == MemberState::Down) {
                add_interval(graph, &members, lookups, (from, until), &mut tallies);
            }
        }
    }
    tallies
}

/// Returns whether the requests of a stream would fail for `reason` if the graph were right.
fn can_show(stream: &Stream<'_>, reason: Reason, graph: &ServiceGraph) -> bool {
    match reason {
        // Synthetic requests leave out calls if there are too many.
        Reason::Needs { kind: NeedKind::Call, service, root } => {
            let is_dns = graph.cluster_dns().is_some_and(|dns| graph.services_of(dns).contains(&root));
            !stream.requests.is_synthetic || stream.reaches(service) && (is_dns || stream.reaches(root))
        }
        // Requests may bypass the proxy, which real users cannot.
        Reason::Needs { kind: NeedKind::Proxy, service, .. } => stream.has_sources() && stream.reaches(service),
        // Calls say little about the callee: a caller that is down itself makes none.
        _ => stream.has_sources(),
    }
}

/// Adds the parts of an outage in which the service is not down already. If the requests failed at another service,
/// that service is the reason for as long as it is down itself.
fn add_request_outage(outage: &RequestOutage, tallies: &mut [AccumulatedDowntime]) {
    if let Some((origin, kind)) = outage.origin {
        let clip = |from: SimTime, until: SimTime| from.max(outage.period.start)..until.min(outage.period.end);
        for period in tallies[origin].periods.clone() {
            let root = match period.reason {
                Reason::Needs { root, .. } => root,
                Reason::Own(_) => origin,
            };
            let reason = Reason::Needs { service: origin, kind, root };
            tallies[outage.service].fill(clip(period.from, period.until), reason);
        }
    }
    tallies[outage.service].fill(outage.period.clone(), Reason::Own(outage.failure));
}

/// Returns `members`, with each working member marked as down if its calls need one of the failing DNS `lookups`.
fn with_failed_dns_clients(
    graph: &ServiceGraph,
    mut members: Vec<MemberChange>,
    lookups: FailingLookups,
) -> Vec<MemberChange> {
    for &(client, is_external) in graph.dns_clients() {
        if (is_external || lookups == FailingLookups::All) && members[client].state.is_serving() {
            members[client] = MemberChange::down(members[client].at, client, OwnFailure::LookupsFail);
        }
    }
    members
}

/// Adds an interval without state changes to the downtime of each service that is down during it.
fn add_interval(
    graph: &ServiceGraph,
    members: &[MemberChange],
    lookups: FailingLookups,
    (from, until): (SimTime, SimTime),
    tallies: &mut [AccumulatedDowntime],
) {
    let failures = graph.failures(&members.iter().map(|member| member.state).collect::<Vec<_>>());
    let failed_service_of = |member: usize| {
        let services = graph.services_of(member);
        services.iter().find(|service| failures[**service].is_some()).or(services.first()).copied()
    };
    for (service, tally) in tallies.iter_mut().enumerate() {
        let own = &graph.services()[service].members;
        let lacks_dns = lookups == FailingLookups::All && own.iter().all(|member| graph.needs_dns(*member));
        let Some(failure) = failures[service] else {
            if lacks_dns && own.iter().any(|member| members[*member].state.is_serving()) {
                tally.add(Period { from, until, reason: Reason::Own(OwnFailure::LookupsFail) });
            }
            continue;
        };
        let reason = match failure {
            ServiceFailure::Own(member) => Reason::Own(members[member].failure),
            ServiceFailure::Needs { member, kind, root } => {
                let [needed, root] = [member, root].map(|member| failed_service_of(member).unwrap_or(service));
                Reason::Needs { service: needed, kind, root }
            }
        };
        tally.never_ran |= tally.periods.is_empty() && members[failure.root()].never_ran;
        tally.add(Period { from, until, reason });
    }
}

impl AccumulatedDowntime {
    /// Adds a period that begins after all others.
    fn add(&mut self, period: Period) {
        match self.periods.last_mut() {
            Some(last) if (last.until, last.reason) == (period.from, period.reason) => last.until = period.until,
            _ => self.periods.push(period),
        }
    }

    /// Drops the time in which the requests of `stream` were served. Returns the remaining periods that no request
    /// shows.
    fn keep_confirmed(
        &mut self,
        graph: &ServiceGraph,
        stream: Option<&Stream<'_>>,
        error_rate: f64,
        end: SimTime,
    ) -> Vec<Range<SimTime>> {
        let mut without_requests = Vec::<Range<SimTime>>::new();
        for Period { from, until, reason } in std::mem::take(&mut self.periods) {
            let parts = match stream.filter(|stream| can_show(stream, reason, graph)) {
                Some(stream) => confirm(stream, from..until, error_rate, end),
                None => vec![Confirmed { period: from..until, is_in_requests: false }],
            };
            for Confirmed { period, is_in_requests } in parts {
                self.add(Period { from: period.start, until: period.end, reason });
                match without_requests.last_mut() {
                    _ if is_in_requests => {}
                    Some(last) if last.end == period.start => last.end = period.end,
                    _ => without_requests.push(period),
                }
            }
        }
        self.never_ran &= !self.periods.is_empty();
        without_requests
    }

    /// Adds the parts of `span` that no period covers yet.
    fn fill(&mut self, span: Range<SimTime>, reason: Reason) {
        let (mut gaps, mut from) = (Vec::new(), span.start);
        for period in self.periods.iter().filter(|period| period.from < span.end && period.until > span.start) {
            gaps.push(from..period.from);
            from = period.until;
        }
        gaps.push(from..span.end);
        gaps.retain(|gap| gap.end.saturating_since(gap.start) >= ServiceLimits::REQUEST_TIME_RESOLUTION);
        let mut periods = std::mem::take(&mut self.periods);
        periods.extend(gaps.iter().map(|gap| Period { from: gap.start, until: gap.end, reason }));
        periods.compact_sort_by_key(|period| period.from);
        for period in periods {
            self.add(period);
        }
    }

    /// Returns the latest period and the longest others, in time order.
    fn longest_periods(&self) -> Vec<Period> {
        let mut kept: Vec<Period> = Vec::new();
        for period in &self.periods {
            push_bounded(&mut kept, *period, MAX_OUTAGE_RECORDS, |period| period.until - period.from);
        }
        kept
    }

    /// Returns whether the service was down for nearly all of the time just before `repaired_at`.
    fn was_down_until(&self, repaired_at: SimTime) -> bool {
        let from = SimTime::from_nanos(repaired_at.as_nanos().saturating_sub(WAIT_FOR_REPAIR_MIN.as_nanos()));
        let overlaps = self.periods.iter().map(|it| it.until.min(repaired_at).saturating_since(it.from.max(from)));
        // Requests that were sent shortly before the repair can still succeed.
        overlaps.sum::<SimDuration>() >= WAIT_FOR_REPAIR_MIN.scaled(0.75)
    }

    /// Returns the duration of the longest of `faults` that kept the service down until it was repaired.
    fn longest_awaited_fault(&self, faults: &[Range<SimTime>]) -> Option<SimDuration> {
        faults.iter().filter(|fault| self.was_down_until(fault.end)).map(|fault| fault.end - fault.start).max()
    }

    fn to_record(
        &self,
        graph: &ServiceGraph,
        index: usize,
        assumed_faults: &[Range<SimTime>],
        end: SimTime,
    ) -> ServiceDowntime {
        let service = &graph.services()[index];
        let is_down_at_end = self.periods.last().is_some_and(|period| period.until == end);
        let down: SimDuration = self.periods.iter().map(|period| period.until - period.from).sum();
        let awaited = if is_down_at_end || self.never_ran { None } else { self.longest_awaited_fault(assumed_faults) };
        let status = match service.limit {
            Some(limit) if down > limit => LimitStatus::Over,
            Some(_) if awaited >= Some(ServiceLimits::DEFAULT_OTHER) => LimitStatus::Over,
            // A shorter fault may end before Kubernetes would have replaced the pods.
            Some(_) if awaited.is_some() && !service.has_default_limit => LimitStatus::Undecided,
            Some(_) if is_down_at_end || self.never_ran => LimitStatus::Undecided,
            _ => LimitStatus::Within,
        };
        let to_record = |period: &Period| DownPeriod {
            from: period.from,
            until: (period.until < end).then_some(period.until),
            reason: period.reason.to_record(graph),
        };
        let was_down_on_its_own = self.periods.iter().any(|period| matches!(period.reason, Reason::Own(_)));
        let affected = if was_down_on_its_own { graph.probably_affected(index) } else { Vec::new() };
        let affected = affected.into_iter().take(MAX_PROBABLY_AFFECTED);
        ServiceDowntime {
            service: service.name.clone(),
            metric_name: service.metric_name.clone(),
            is_dependency: service.is_dependency,
            is_public: service.is_public,
            down,
            excused: SimDuration::ZERO,
            limit: service.limit,
            status,
            lost: down,
            exceeded_lost_limit: None,
            losing_requests: None,
            is_down_at_end,
            lasts_until_repair: awaited.is_some(),
            never_ran: self.never_ran,
            periods: self.longest_periods().iter().map(to_record).collect(),
            probably_affected: affected.map(|other| graph.services()[other].name.clone()).collect(),
        }
    }
}

impl Reason {
    fn to_record(self, graph: &ServiceGraph) -> DownReason {
        let name = |service: usize| graph.services()[service].name.clone();
        match self {
            Reason::Own(OwnFailure::NoServingPod) => DownReason::NoServingPod,
            Reason::Own(OwnFailure::Store(failure)) => match failure {
                StoreFailure::NoServingPod => DownReason::NoServingPod,
                StoreFailure::QuorumLost { left, needed } => DownReason::QuorumLost { left, needed },
                StoreFailure::TooFewCopies { left, needed } => DownReason::TooFewCopies { left, needed },
                StoreFailure::PrimaryLost => DownReason::PrimaryLost,
                StoreFailure::FailoverNotTriggered => DownReason::FailoverNotTriggered,
                StoreFailure::LockLost => DownReason::LockLost,
            },
            Reason::Own(OwnFailure::PrimaryFailover) => DownReason::PrimaryFailover,
            Reason::Own(OwnFailure::LookupsFail) => DownReason::LookupsFail,
            Reason::Own(OwnFailure::DependencyUnavailable) => DownReason::DependencyUnavailable,
            Reason::Own(OwnFailure::NoHealthyTarget) => DownReason::NoHealthyTarget,
            Reason::Own(OwnFailure::Overloaded) => DownReason::Overloaded,
            Reason::Own(OwnFailure::RequestsFail) => DownReason::RequestsFail,
            Reason::Needs { service, kind, root } => {
                DownReason::Needs { service: name(service), kind, root: name(root) }
            }
        }
    }
}
