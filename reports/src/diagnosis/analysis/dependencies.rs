//! Diagnoses outages of external dependencies: a failover, a missing standby, or slow client reconnection.

use super::faults;
use crate::diagnosis::{Cause, Part, Stage, Subject};
use crate::results::numbers::show;
use sim_eks::Model;
use sim_eks::objects::Dependency;
use sim_eks::quantity::show_duration;
use sim_eks::record::{
    DEPENDENCY_DOWNTIME, DependencyOutage, DetailedRecord, FailureCause, OutageCause, dependency_failure_in_words,
};
use sim_kernel::{CompactSort, SimDuration, SimTime};
use sim_study::Unit;

/// Splits a metric of external dependencies, such as a database's downtime, by cause. Amounts are in seconds.
///
/// A metric that covers all dependencies is the longest of their downtimes. The other dependencies do not affect such a
/// metric, so their `Part::impact` is 0.
pub(super) fn diagnose_metric(model: &Model, record: &DetailedRecord, metric: &str) -> Vec<Part> {
    let named = metric.strip_prefix("dependency.").and_then(|rest| rest.rsplit_once('.'));
    let mut all: Vec<Vec<Part>> = Vec::new();
    for dependency in &model.objects.dependencies {
        if metric == DEPENDENCY_DOWNTIME || named.is_some_and(|(name, _)| name == dependency.name) {
            let whole_run = (SimTime::ZERO, model.end());
            all.push(
                outages_of(record, dependency)
                    .flat_map(|outage| split_outage_by_cause(dependency, outage, whole_run))
                    .collect(),
            );
        }
    }
    let seconds = |parts: &Vec<Part>| parts.iter().map(|part| part.amount).sum::<f64>();
    all.compact_sort_by(|one, other| seconds(other).total_cmp(&seconds(one)));
    all.iter_mut().skip(1).flatten().for_each(|part| part.impact = 0.0);
    let is_counted = |part: &Part| !metric.ends_with(".reconnection") || part.stage == Stage::Connection;
    all.into_iter().flatten().filter(is_counted).collect()
}

/// Returns the reasons why calls to `dependency` failed. `span` holds the send times of the first and last call. The
/// amounts of the `Part`s are relative weights, which the caller scales.
pub(super) fn failed_call_causes(
    model: &Model,
    record: &DetailedRecord,
    dependency: &Dependency,
    cause: FailureCause,
    span @ (first, last): (SimTime, SimTime),
) -> Vec<Part> {
    // A request that was sent just before an outage can still fail because of it. So if no outage overlaps `span`, try
    // again with `span` extended by the client timeout.
    let within = |margin: SimDuration| -> Vec<Part> {
        let overlapping = |outage| split_outage_by_cause(dependency, outage, (first, last + margin));
        outages_of(record, dependency).flat_map(overlapping).map(|part| Part { detail: None, ..part }).collect()
    };
    let margins = [SimDuration::ZERO, model.parameters.app_client.timeout];
    if let Some(parts) = margins.into_iter().map(within).find(|parts| !parts.is_empty()) {
        return parts;
    }
    let text = dependency_failure_in_words(cause, &dependency.name);
    if cause == FailureCause::Slow {
        return vec![dependency_part(dependency, Stage::Serving, Cause::ServiceTime, text)];
    }
    let fault = faults::active_faults_cause(model, record, span, Stage::Connection, |_| true);
    vec![match fault {
        Some(fault) => Part { text: format!("{text} while {}", fault.text), ..fault },
        None => dependency_part(dependency, Stage::Connection, Cause::DeadConnections, text),
    }]
}

/// Blames a dependency at which calls wait for a connection or a worker.
pub(super) fn queueing_cause(dependency: &Dependency) -> Part {
    let text = format!("calls queue at {}, which gets more of them than it can serve at once", dependency.name);
    dependency_part(dependency, Stage::Queueing, Cause::DependencyCapacity, text)
}

fn outages_of<'r>(record: &'r DetailedRecord, dependency: &Dependency) -> impl Iterator<Item = &'r DependencyOutage> {
    record.details.dependencies.iter().filter(|entry| entry.name == dependency.name).flat_map(|entry| &entry.outages)
}

fn dependency_part(dependency: &Dependency, stage: Stage, cause: Cause, text: String) -> Part {
    Part::new(stage, cause, Subject::Dependency(dependency.name.clone()), 1.0, text)
        .with_source_location(&dependency.source)
}

/// Splits an outage into the dependency's own downtime and the time that its clients need to reconnect. Only the time
/// between `from` and `until` counts. Amounts are in seconds.
pub(crate) fn split_outage_by_cause(
    dependency: &Dependency,
    outage: &DependencyOutage,
    (from, until): (SimTime, SimTime),
) -> Vec<Part> {
    let restored = outage.restored.unwrap_or(until);
    let timed = [
        (downtime_cause(dependency, outage), outage.from, outage.restored),
        (reconnection_cause(dependency, outage), restored, outage.until),
    ];
    let scaled = timed.into_iter().map(|(part, start, ends): (Part, SimTime, Option<SimTime>)| {
        let seconds = ends.unwrap_or(until).min(until).saturating_since(start.max(from)).as_secs_f64();
        let detail = ends.map_or_else(
            || "it lasts until the end of the run".to_owned(),
            |ends| format!("in one run, it takes {}", show(Unit::Seconds, ends.saturating_since(start).as_secs_f64())),
        );
        part.scaled(seconds).with_detail(detail).with_events(outage.events.iter().copied())
    });
    scaled.filter(|part| part.amount > 0.0).collect()
}

fn downtime_cause(dependency: &Dependency, outage: &DependencyOutage) -> Part {
    let (name, zone) = (&dependency.name, outage.zone.as_deref().unwrap_or("its zone"));
    let fails_over = outage.promoted.is_some() || outage.fails_over && outage.restored.is_none();
    let (cause, text) = match outage.cause {
        OutageCause::HeldDown => (Cause::Fault, format!("{name} is down")),
        _ if fails_over => (Cause::DependencyFailover, format!("{name} fails over")),
        OutageCause::ZoneCutOff => (Cause::DependencyOutage, format!("{name} is unreachable in {zone}")),
        OutageCause::SubnetDisrupted => {
            (Cause::Fault, format!("network ACLs cut off the primary of {name} in {zone}, and it does not fail over"))
        }
        OutageCause::ZoneDown => {
            (Cause::DependencyOutage, format!("{name} has no standby outside the failed zone {zone}"))
        }
        _ => (Cause::DependencyOutage, format!("{name} has no standby and must restart")),
    };
    dependency_part(dependency, Stage::Serving, cause, text)
}

fn reconnection_cause(dependency: &Dependency, outage: &DependencyOutage) -> Part {
    let name = &dependency.name;
    let (cause, time, usual) = match outage.kept_dead_connections {
        true => (Cause::DeadConnections, dependency.client_dead_after, Dependency::CLIENT_DEAD_AFTER),
        false => (Cause::ClientDnsCache, dependency.dns_ttl + dependency.client_dns_cache, Dependency::DNS_TTL),
    };
    let text = match cause {
        Cause::DeadConnections => {
            format!("the clients of {name} keep dead connections for {} (client_dead_after)", show_duration(time))
        }
        _ => format!(
            "the clients of {name} cache its old address for {} (dns_ttl and client_dns_cache)",
            show_duration(time)
        ),
    };
    let part = dependency_part(dependency, Stage::Connection, cause, text);
    if time <= usual { part.into_ordinary() } else { part }
}
