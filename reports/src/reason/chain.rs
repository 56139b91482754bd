//! A fact with its chain of causes, and shares of time, in words.

use super::unschedulable::volume_in_failed_zone;
use super::{Reason, Topic};
use crate::warnings;
use sim_eks::plan::{Change, ZoneId};
use sim_eks::record::{ClosedWay, DetailedRecord, EventKind, Fact};
use sim_eks::{Plan, Record};
use sim_kernel::{SimDuration, SimTime};

/// Longer than any election among members that reach each other.
const ELECTION: SimDuration = SimDuration::from_secs(30);

/// A fact and what brought it about, step by step.
pub(crate) fn causes<'r>(record: &'r Record, fact: &'r Fact) -> impl Iterator<Item = &'r Fact> {
    std::iter::successors(Some(fact), |fact| by_id(record, fact.cause.filter(|cause| *cause < fact.id)))
}

/// The fact with an id, if the timeline lists it.
pub(crate) fn by_id(record: &Record, id: Option<u32>) -> Option<&Fact> {
    record.timeline.binary_search_by_key(&id?, |fact| fact.id).ok().map(|at| &record.timeline[at])
}

/// The ids of a fact, of the fact that began its chain, and of those between.
pub(crate) fn ids(record: &Record, fact: &Fact) -> Vec<u32> {
    let chain: Vec<u32> = causes(record, fact).map(|fact| fact.id).collect();
    chain.last().copied().into_iter().chain(chain.iter().copied()).collect()
}

/// A fact as a reason, with what began the chain that led to it.
pub(crate) fn told(plan: &Plan, record: &DetailedRecord, fact: &Fact) -> Reason {
    if let Some(reason) = volume_in_failed_zone(plan, record, fact) {
        return reason;
    }
    let details = record.details.of(fact);
    // The text of these events begins with the state that kubectl shows for the pod, which explains nothing.
    let own_reason = details.filter(|_| fact.is_any(&[EventKind::PodNoImage, EventKind::PodNoService]));
    let text = own_reason.and_then(|details| details.reason.as_deref()).unwrap_or(&fact.text);
    let behind_nat = nat_in_failed_zone(plan, details.and_then(|details| details.nat_gateway.as_deref()), text);
    let reason = behind_nat.unwrap_or_else(|| {
        let root = causes(record, fact).last().filter(|root| adds_to(root, fact));
        let because = root.map_or_else(String::new, |root| format!(" ({})", root.text));
        Reason::plain(format!("{text}{because}")).about(fact.event_kind().map_or(Topic::Other, Topic::Event))
    });
    reason.resting_on(ids(record, fact))
}

/// Whether the event that began a chain says something that a later event does not.
fn adds_to(root: &Fact, fact: &Fact) -> bool {
    // These events quote the outage of an AWS service that blocks them.
    let quotes_root = root.is(EventKind::FaultBegins)
        && fact.is_any(&[EventKind::PodNoService, EventKind::Ec2Unreached, EventKind::AutoscalerIdle]);
    root.id != fact.id && (root.kind != fact.kind || root.kind.is_empty()) && !quotes_root
}

/// The reason if a request was blocked by the NAT gateway of `zone`, and that zone has failed.
fn nat_in_failed_zone(plan: &Plan, zone: Option<&str>, text: &str) -> Option<Reason> {
    let zone = zone?;
    lost_zones(plan).filter_map(|lost| plan.cluster.zones.get(lost.index())).find(|lost| lost.name == zone)?;
    let cause = match warnings::is_nat_assumed(plan) {
        true => format!("if the NAT gateways are as assumed (no file describes them), {text}"),
        false => format!("the way out lies in the lost zone: {text}"),
    };
    Some(Reason::plain(cause).about(Topic::NatGatewayInFailedZone))
}

/// The zones that lose power or are cut off.
pub(crate) fn lost_zones(plan: &Plan) -> impl Iterator<Item = ZoneId> {
    plan.steps.iter().filter_map(|step| match step.change {
        Change::ZonePowerLoss { zone, .. } | Change::ZoneCut { zone, .. } => Some(zone),
        _ => None,
    })
}

/// How long a way was closed between two times.
pub(crate) fn closed_for(way: &ClosedWay, from: SimTime, until: SimTime) -> SimDuration {
    let overlap = |(begins, ends): &(SimTime, Option<SimTime>)| {
        ends.unwrap_or(until).min(until).saturating_since(from.max(*begins)).as_nanos()
    };
    SimDuration::from_nanos(way.closed.iter().map(overlap).sum())
}

/// What closed the way from nodes of living zones to the API for longest between two times, and for how long.
pub(crate) fn nodes_cut_off(
    plan: &Plan,
    record: &DetailedRecord,
    from: SimTime,
    until: SimTime,
) -> Option<(Reason, SimDuration)> {
    let is_of_healthy_zone =
        |way: &ClosedWay| way.nodes.as_ref().is_some_and(|nodes| lost_zones(plan).all(|lost| lost != nodes.zone));
    let ways = record.closed_ways.iter().enumerate().filter(|(_, way)| is_of_healthy_zone(way));
    let timed = ways.map(|(index, way)| (index, way, closed_for(way, from, until)));
    let (index, way, time) = timed.max_by_key(|(.., time)| *time)?;
    let text = format!("{}, so nodes do not reach the API", way.why);
    let is_effect =
        |fact: &&Fact| way.closed.first().is_some_and(|(begins, _)| fact.first >= *begins) && fact.first <= until;
    let first = |kind: EventKind| record.timeline.iter().filter(is_effect).find(|fact| fact.is(kind));
    let effects = [EventKind::NodeNotReadyFalsely, EventKind::EvictionsStop].into_iter().filter_map(first);
    let nat_zone = record.details.closed_by_nat_gateway.get(&index).map(String::as_str);
    let reason =
        nat_in_failed_zone(plan, nat_zone, &text).unwrap_or_else(|| Reason::plain(text).about(Topic::ApiUnreachable));
    let reason = reason.resting_on(effects.flat_map(|fact| ids(record, fact)));
    (time > SimDuration::ZERO).then_some((reason, time))
}

/// A length of time, as figures show it.
pub(crate) fn brief(time: SimDuration) -> String {
    crate::numbers::show(sim_study::Unit::Seconds, time.as_secs_f64())
}

/// The longest time between two moments in which etcd had no leader, and why.
pub(crate) fn leaderless(
    plan: &Plan,
    record: &DetailedRecord,
    from: SimTime,
    until: SimTime,
) -> Option<(Reason, SimDuration)> {
    let is_loss = |fact: &&Fact| fact.is_any(&[EventKind::EtcdLeaderLost, EventKind::EtcdStepsDown]);
    let longest = SimDuration::from_secs_f64(super::value(record, "etcd.election")?);
    let gap = |lost: &Fact| {
        let elected = record.timeline.iter().find(|fact| fact.is(EventKind::EtcdElected) && fact.first >= lost.first);
        let ends = elected.map_or(plan.end(), |elected| elected.first).min(lost.first + longest);
        (ends.min(until).saturating_since(lost.first.max(from)), elected.map(|elected| elected.id))
    };
    let lost = record.timeline.iter().filter(is_loss).max_by_key(|lost| gap(lost).0)?;
    let ((time, elected), root) = (gap(lost), causes(record, lost).last()?);
    let cause = match time > ELECTION {
        true => format!("etcd has no quorum to elect a leader, so nothing can be written ({})", root.text),
        false => format!("etcd's followers wait for their election time-out, then elect a leader ({})", root.text),
    };
    Some((
        Reason::plain(cause)
            .about(Topic::Event(EventKind::EtcdLeaderLost))
            .resting_on(ids(record, lost))
            .resting_on(elected),
        time,
    ))
}

/// A part of a whole in percent: `94 %`, `under 1 %`.
pub(crate) fn percent(part: f64, whole: f64) -> String {
    match (100.0 * part / whole.max(f64::MIN_POSITIVE)).min(100.0) {
        small if small < 1.0 => "under 1 %".to_owned(),
        share => format!("{share:.0} %"),
    }
}

/// A time with its share of the measured run: `30m, 55 % of the run`.
pub(crate) fn of_the_run(plan: &Plan, time: SimDuration) -> String {
    let measured = plan.duration.as_secs_f64() - plan.warm_up.as_secs_f64();
    format!("{}, {} of the run", brief(time), percent(time.as_secs_f64(), measured))
}

/// When some facts happened: `at 0:10:02`, `within 30m, 55 % of the run`.
pub(crate) fn when(plan: &Plan, facts: &[&Fact]) -> String {
    let first = facts.iter().map(|fact| fact.first).min().unwrap_or_default();
    match facts.iter().map(|fact| fact.last).max().unwrap_or_default().saturating_since(first) {
        short if short < SimDuration::from_secs(1) => format!("at {}", crate::story::clock(first)),
        long => format!("within {}", of_the_run(plan, long)),
    }
}
