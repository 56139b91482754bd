//! What the users of services saw: the table of requests, and why they failed or were slow.

mod calls;
mod faults;
pub(crate) mod proxies;

use crate::Document;
use crate::numbers::{NONE, show};
use crate::reason::{Reason, dependencies};
use crate::story::{self, clock};
use crate::table::{Side, Table, Tone};
use crate::text::harmless;
use sim_eks::quantity::show_duration;
use sim_eks::record::{
    DetailedRecord, EventKind, Fact, FailedRequests, FailureCause, Symptom, failure_in_words, is_about_requests,
    request_measures,
};
use sim_eks::{Plan, Record};
use sim_study::Unit;
use std::cmp::Reverse;

/// The ends of the measures in the table, with their headings.
const COLUMNS: [(&str, &str); 6] = [
    ("availability", "answered"),
    ("failed", "failed"),
    ("worst_minute", "worst minute"),
    ("latency.p50", "p50"),
    ("latency.p95", "p95"),
    ("latency.p99", "p99"),
];
/// The most sources, and the most called services, in the summary.
pub(crate) const ROWS: usize = 3;
/// The most causes in a reason.
const CAUSES: usize = 2;
/// The share of requests that have to wait for it to show in the 99th percentile.
const TELLING: f64 = 0.01;

/// The headings and rows of the table of requests: sources, the parts of the run, then the called services that failed most.
/// `most` limits the sources and the services. No rows without traffic.
pub(crate) fn rows(document: &Document, most: usize) -> (Vec<String>, Vec<Vec<String>>) {
    let traffic = &document.plan.traffic;
    let mean = |name: String| story::measure(&document.findings.total, &name).and_then(|it| Some((it.unit, it.mean?)));
    let row = |label: String, whose: &str, phase: &str| {
        mean(format!("{whose}.failed{phase}"))?;
        let cells = COLUMNS.map(|(what, _)| match mean(format!("{whose}.{what}{phase}")) {
            Some((unit, value)) => show(unit, value),
            None => NONE.to_owned(),
        });
        Some(std::iter::once(label).chain(cells).collect())
    };
    let sources = traffic.sources.iter().take(most).map(|source| {
        let way = source.load_balancer.and_then(|index| traffic.load_balancers.get(index));
        let label = format!("{}, {}", harmless(&source.name), way.map_or("ClusterIP", |balancer| balancer.kind.name()));
        row(label, &format!("traffic.{}", source.name), "")
    });
    let phases = ["before", "during", "after"]
        .map(|phase| row(format!("all traffic, {phase}"), "traffic", &format!(".{phase}")));
    let called = traffic.servers.iter().enumerate().filter(|(index, _)| traffic.calls().any(|call| call.to == *index));
    let mut called: Vec<&str> = called.map(|(_, server)| server.name.as_str()).collect();
    let downtimes = document.findings.total.iter().filter_map(|of| of.name.strip_prefix("dependency."));
    let dependencies = downtimes.filter_map(|name| name.strip_suffix(".downtime"));
    called.extend(dependencies.filter(|name| mean(format!("service.{name}.failed")).is_some()));
    called.sort_by_cached_key(|name| Reverse(mean(format!("service.{name}.failed")).map(|(_, failed)| failed as u64)));
    let called = called
        .iter()
        .take(most)
        .map(|name| row(format!("calls to {}", harmless(name)), &format!("service.{name}"), ""));
    let heads = std::iter::once("Requests (mean of the runs)").chain(COLUMNS.map(|(_, heading)| heading));
    (heads.map(str::to_owned).collect(), sources.chain(phases).chain(called).flatten().collect())
}

/// The table for the summary; `None` without traffic.
pub(crate) fn table(document: &Document) -> Option<Table> {
    let (heads, rows) = Some(rows(document, ROWS)).filter(|(_, rows)| !rows.is_empty())?;
    let mut table = Table::new(&[&[Side::Left][..], &[Side::Right; COLUMNS.len()]].concat());
    table.head(heads);
    rows.into_iter().for_each(|row| table.row(row.into_iter().map(|cell| (Tone::Plain, cell)).collect()));
    Some(table)
}

/// Why a measure about requests is what it is; `None` for other measures, and where nothing failed.
pub(crate) fn reason(plan: &Plan, record: &DetailedRecord, measure: &str) -> Option<Reason> {
    let split = |what| Some((measure.strip_suffix(what)?.strip_suffix('.')?, what));
    let (whose, what) = request_measures().find_map(split).filter(|_| is_about_requests(measure))?;
    if what.starts_with("latency") || ["queued", "throttled"].contains(&what) {
        return Some(why_slow(plan, record, !what.ends_with(".before") && !what.ends_with(".after")));
    }
    let is_meant = |failed: &&FailedRequests| match whose.strip_prefix("service.") {
        Some(name) => {
            name == dependencies::of_server(record, failed.to).map_or(name_of(plan, failed.to), |of| &of.name)
        }
        None => failed.sender == whose || whose == "traffic" && failed.sender.starts_with("traffic."),
    };
    let causes = by_cause(dependencies::by_outage(plan, record, record.failed_requests.iter().filter(is_meant)).iter());
    let (main, all) = (causes.first()?, causes.iter().map(|failed| failed.count).sum::<u64>());
    let told = || causes.iter().take(CAUSES).filter(|failed| failed.count * 20 >= main.count);
    let of_dependency = |failed: &FailedRequests| dependencies::of_failures(plan, record, failed);
    let why = |failed: &FailedRequests| {
        failure_in_words(failed.cause, &proxies::title(record, failed.at, name_of(plan, failed.at)))
    };
    let clause = |failed: &FailedRequests| {
        let part =
            if failed.count == all { String::new() } else { format!("{} ", show(Unit::Count, failed.count as f64)) };
        format!(
            "{part}because {} ({}, {} to {})",
            of_dependency(failed).map_or_else(|| why(failed), |reason| reason.sentence),
            seen(failed.symptom),
            clock(failed.first),
            clock(failed.last)
        )
    };
    let context = |failed| kept_connections(plan, failed) + &calls::on_the_way(plan, record, failed);
    let mut clauses = told().map(|failed| clause(failed) + &context(failed)).collect::<Vec<_>>().join("; ")
        + &dependencies::behind_overload(plan, record, main);
    clauses.extend(proxies::explanation(record, main).map(|fact| format!("; {}", fact.text)));
    let faults = faults::behind(plan, record, main, root(record, main));
    let sentence = format!(
        "{}in one run, {} failed{} {clauses}",
        faults.iter().flat_map(|fault| [&fault.text, "; "]).collect::<String>(),
        story::counted(all, "request"),
        if causes.len() > 1 { ":" } else { "" }
    );
    let facts = told().flat_map(|failed| {
        root(record, failed).into_iter().chain(failed.fact).chain(turning_facts(plan, record, failed))
    });
    let reason = of_dependency(main).unwrap_or_else(|| Reason::plain(why(main)));
    Some(Reason { sentence, ..reason }.resting_on(facts))
}

/// Says so if failures lasted about as long as a connection to a silent peer does.
fn kept_connections(plan: &Plan, failed: &FailedRequests) -> String {
    let limit = plan.parameters.app_client.dead_after;
    let is_silent =
        matches!(failed.cause, FailureCause::ZoneDark | FailureCause::NodeUnreachable | FailureCause::Network);
    let share = failed.last.saturating_since(failed.first).as_secs_f64() / limit.as_secs_f64();
    if !is_silent || !plan.traffic.has_multiplexed_callers(failed.at) || !(0.9..1.1).contains(&share) {
        return String::new();
    }
    format!(", as gRPC callers keep a dead connection for {} (app_client.dead_after)", show_duration(limit))
}

fn name_of(plan: &Plan, server: usize) -> &str {
    plan.traffic.servers.get(server).map_or("?", |server| &server.name)
}

/// Sums failures by cause and service, the most first; each has its most common symptom.
fn by_cause<'r>(failures: impl Iterator<Item = &'r FailedRequests>) -> Vec<FailedRequests> {
    let mut all: Vec<FailedRequests> = failures.cloned().collect();
    all.sort_by_key(|failed| (failed.cause, failed.at, Reverse(failed.count)));
    all.dedup_by(|next, sum| {
        let is_same = (next.cause, next.at) == (sum.cause, sum.at);
        if is_same {
            (sum.count, sum.first, sum.last) =
                (sum.count + next.count, sum.first.min(next.first), sum.last.max(next.last));
        }
        is_same
    });
    all.sort_by_key(|failed| Reverse(failed.count));
    all
}

/// The fault or change that failures go back to.
fn root(record: &Record, failed: &FailedRequests) -> Option<u32> {
    std::iter::successors(failed.fact, |id| record.timeline.get(*id as usize)?.cause.filter(|cause| cause < id)).last()
}

/// The facts that start and end this kind of failure.
fn turning_facts(plan: &Plan, record: &DetailedRecord, failed: &FailedRequests) -> Vec<u32> {
    let kinds: &[EventKind] = match failed.cause {
        FailureCause::PortClosed | FailureCause::PodGone | FailureCause::PodKilled => {
            &[EventKind::TrafficSigterm, EventKind::TrafficRestarted, EventKind::TrafficOutOfRotation]
        }
        FailureCause::ZoneDark | FailureCause::NodeUnreachable | FailureCause::Network => &[
            EventKind::TrafficUnhealthy,
            EventKind::NodeNotReady,
            EventKind::TrafficEndpointRemoved,
            EventKind::TrafficConnectionKept,
            EventKind::TrafficRecovered,
        ],
        FailureCause::BalancerOverloaded => &[EventKind::TrafficNoAddresses],
        FailureCause::Dns => &[EventKind::DnsOutOfMemory, EventKind::DnsRecordsExpire],
        FailureCause::BalancerUnreachable => &[EventKind::TrafficLeftDns],
        FailureCause::NoTarget | FailureCause::NoEndpoint => &[
            EventKind::NodeNotReady,
            EventKind::TrafficEndpointRemoved,
            EventKind::PodEvicted,
            EventKind::TrafficEndpointAdded,
        ],
        FailureCause::QueueFull | FailureCause::Queueing | FailureCause::Throttled => {
            &[EventKind::TrafficEndpointAdded]
        }
        _ => &[],
    };
    let since =
        root(record, failed).and_then(|id| record.timeline.get(id as usize)).map_or(failed.first, |fact| fact.first);
    let server = plan.traffic.servers.get(failed.at).filter(|server| server.deployment < plan.deployments.len());
    let own = server.map(|server| plan.workload_full_name(server.deployment));
    let workload_of = |fact: &Fact| record.details.of(fact).and_then(|details| details.workload.as_ref());
    let facts =
        || record.timeline.iter().filter(|fact| workload_of(fact).is_none_or(|name| Some(name) == own.as_ref()));
    kinds.iter().filter_map(|kind| Some(facts().find(|fact| fact.is(*kind) && fact.last >= since)?.id)).collect()
}

fn seen(symptom: Symptom) -> &'static str {
    match symptom {
        Symptom::Http500 => "HTTP 500",
        Symptom::Http502 => "HTTP 502",
        Symptom::Http503 => "HTTP 503",
        Symptom::Http504 => "HTTP 504",
        Symptom::Refused => "connection refused",
        Symptom::Reset => "connection reset",
        Symptom::ConnectTimeout => "connect time-out",
        Symptom::Timeout => "time-out",
        Symptom::NameNotResolved => "name not resolved",
    }
}

/// Names the faults that slow requests down, and what requests waited for.
fn why_slow(plan: &Plan, record: &DetailedRecord, counts_faults: bool) -> Reason {
    let faults = if counts_faults { faults::slowing(plan, record) } else { Vec::new() };
    let clauses: Vec<String> = faults.iter().map(|fact| fact.text.clone()).chain(waits(plan, record)).collect();
    if clauses.is_empty() {
        return Reason::plain(
            "hardly any request waited for a worker or for CPU: the time goes to service times, calls and the network",
        );
    }
    Reason::plain(clauses.join("; ")).resting_on(faults.iter().map(|fact| fact.id))
}

/// Names the service where most requests waited, or else retries.
fn waits(plan: &Plan, record: &DetailedRecord) -> Option<String> {
    let value = |name: &str| record.measures.iter().find(|it| it.name == name).and_then(|it| it.value).unwrap_or(0.0);
    let waits = plan.traffic.servers.iter().flat_map(|server| {
        let kinds = [("queued", "a worker"), ("throttled", "CPU")];
        kinds.map(|(measure, what)| (value(&format!("service.{}.{measure}", server.name)), &server.name, what))
    });
    let retries = value("traffic.retries");
    match waits.max_by(|one, other| one.0.total_cmp(&other.0)).filter(|(share, ..)| *share >= TELLING) {
        Some((share, name, what)) => {
            let server = plan.traffic.servers.iter().position(|server| server.name == *name)?;
            let pinned = calls::pinned_connections(plan, record, server);
            Some(format!("{:.0} % of the requests to {name} waited for {what}{pinned}", share * 100.0))
        }
        None if retries > TELLING * value("traffic.answered") => {
            Some(format!("clients retried {} times", show(Unit::Count, retries)))
        }
        None => None,
    }
}
