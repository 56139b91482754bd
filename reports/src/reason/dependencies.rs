//! Why a dependency outside the cluster was unusable: its failover, the lack of a standby, or its clients' reconnection.

use super::{Reason, Topic};
use crate::numbers::show;
use sim_eks::Plan;
use sim_eks::record::{
    DEPENDENCY_DOWNTIME, DependencyOutage, DependencyRecord, DetailedRecord, EventKind, FailedRequests, FailureCause,
    OutageCause, dependency_failure_in_words,
};
use sim_kernel::{SimDuration, SimTime};
use sim_study::Unit;

/// Why a metric of dependencies is what it is; `None` for other metrics.
pub(super) fn reason(plan: &Plan, record: &DetailedRecord, measure: &str) -> Option<Reason> {
    let name = match measure {
        DEPENDENCY_DOWNTIME => None,
        _ => Some(measure.strip_prefix("dependency.")?.rsplit_once('.')?.0),
    };
    let meant = || record.details.dependencies.iter().filter(|of| name.is_none_or(|name| of.name == name));
    let outages = meant().flat_map(|of| of.outages.iter().map(move |outage| (of, outage)));
    Some(match (outages.max_by_key(|(_, outage)| outage.length(plan.end())), name.and(meant().next())) {
        (Some((of, outage)), _) => {
            let reason = of_outage(plan, &of.name, outage);
            Reason { sentence: format!("in one run, {}", reason.sentence), ..reason }
        }
        (None, Some(DependencyRecord { name, zone: Some(zone), .. })) => {
            Reason::plain(format!("no fault reached the primary of {name} in {zone}"))
        }
        (None, Some(of)) => Reason::plain(format!("no fault reached {}", of.name)),
        (None, None) => Reason::plain("no fault reached a dependency"),
    })
}

/// The dependency that a server of the traffic stands for.
pub(crate) fn of_server(record: &DetailedRecord, server: usize) -> Option<&DependencyRecord> {
    record.details.dependencies.iter().find(|of| of.server == server)
}

/// The longest outage of the dependency at which some requests failed, of those in the time of these failures.
fn outage_behind(plan: &Plan, record: &DetailedRecord, failed: &FailedRequests) -> Option<Reason> {
    let of = of_server(record, failed.at).filter(|_| is_unavailability(failed.cause))?;
    // A request that was sent just before an outage can fail by it.
    let last = failed.last + plan.parameters.app_client.timeout;
    let overlaps =
        |outage: &&DependencyOutage| outage.from <= last && outage.until.is_none_or(|end| end >= failed.first);
    let outage = of.outages.iter().filter(overlaps).max_by_key(|outage| outage.length(plan.end()))?;
    Some(of_outage(plan, &of.name, outage))
}

/// Why requests failed at a dependency; `None` if they failed elsewhere.
pub(crate) fn of_failures(plan: &Plan, record: &DetailedRecord, failed: &FailedRequests) -> Option<Reason> {
    let of = of_server(record, failed.at)?;
    let plain = || Reason::plain(dependency_failure_in_words(failed.cause, &of.name));
    Some(outage_behind(plan, record, failed).unwrap_or_else(plain))
}

/// Gives one cause to all failures in the outages of a dependency, which first drops packets and then refuses connections.
pub(crate) fn by_outage<'r>(
    plan: &Plan,
    record: &DetailedRecord,
    failures: impl Iterator<Item = &'r FailedRequests>,
) -> Vec<FailedRequests> {
    let merged = |failed: &FailedRequests| match outage_behind(plan, record, failed) {
        Some(_) => FailedRequests { cause: FailureCause::Network, ..failed.clone() },
        None => failed.clone(),
    };
    failures.map(merged).collect()
}

/// A clause on the outage for which workers waited while requests queued behind them; empty if there is none.
pub(crate) fn behind_overload(plan: &Plan, record: &DetailedRecord, failed: &FailedRequests) -> String {
    let is_overload = matches!(failed.cause, FailureCause::QueueFull | FailureCause::Queueing);
    let is_blocking = plan.traffic.servers.get(failed.at).is_some_and(|server| server.blocking);
    let calls =
        record.failed_requests.iter().filter(|other| is_overload && is_blocking && other.sender.starts_with("call."));
    let mut meanwhile = calls.filter(|other| other.first <= failed.last && other.last >= failed.first);
    let outage = meanwhile.find_map(|other| outage_behind(plan, record, other));
    outage.map_or_else(String::new, |outage| format!("; workers wait for calls while {}", outage.cause))
}

fn is_unavailability(cause: FailureCause) -> bool {
    use FailureCause::*;
    matches!(cause, ZoneDark | Network | NodeUnreachable | PortClosed | PodKilled)
}

/// The cause is the larger part of the outage: that of the service, or that of its clients.
pub(crate) fn of_outage(plan: &Plan, name: &str, outage: &DependencyOutage) -> Reason {
    let end = plan.end();
    let (of_service, of_clients) = (outage.restored.unwrap_or(end) - outage.from, outage.reconnection(end));
    let (cause, service, kind) = service_part(name, outage, lasting(of_service, outage.restored));
    let (keep, key) = match outage.kept_dead_connections {
        true => ("keep dead connections", "client_dead_after"),
        false => ("keep its old address", "dns_ttl and client_dns_cache"),
    };
    let wait = lasting(of_clients, outage.until);
    let reason = if of_clients > of_service {
        let sentence = format!("the clients of {name} {keep} {wait} ({key}) after it is back: {service}");
        Reason::new(format!("the clients of {name} {keep}"), sentence).about(Topic::Event(EventKind::DependencyUsable))
    } else if of_clients > SimDuration::ZERO {
        Reason::new(cause, format!("{service}, and its clients then {keep} {wait}")).about(Topic::Event(kind))
    } else {
        Reason::new(cause, service).about(Topic::Event(kind))
    };
    reason.resting_on(outage.events.iter().copied())
}

/// The cause, a sentence and the deciding kind of event for the time in which the service took no writes.
fn service_part(name: &str, outage: &DependencyOutage, lasting: String) -> (String, String, EventKind) {
    let zone = outage.zone.as_deref().unwrap_or("its zone");
    if outage.cause == OutageCause::HeldDown {
        return (format!("{name} is down"), format!("{name} does not answer {lasting}"), EventKind::FaultBegins);
    }
    if outage.promoted.is_some() || outage.fails_over && outage.restored.is_none() {
        let to = outage.promoted.as_ref().map_or_else(String::new, |to| format!(" to {to}"));
        let sentence = format!("{name} fails over from {zone}{to} and takes no writes {lasting}");
        return (format!("{name} fails over"), sentence, EventKind::DependencyPromoted);
    }
    let cause = match outage.cause {
        OutageCause::ZoneCutOff => format!("{name} is cut off in {zone}"),
        OutageCause::ZoneDown => format!("{name} has no standby outside the failed zone {zone}"),
        _ => format!("{name} has no standby and must restart"),
    };
    let sentence = format!("{cause}, and is down {lasting}");
    (cause, sentence, EventKind::DependencyDown)
}

/// `for 1m32s`, or `to the end of the run`.
fn lasting(length: SimDuration, until: Option<SimTime>) -> String {
    match until {
        Some(_) => format!("for {}", show(Unit::Seconds, length.as_secs_f64())),
        None => "to the end of the run".to_owned(),
    }
}
