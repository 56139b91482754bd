//! The faults of pods, nodes and DNS that a reason about requests names.

use super::CAUSES;
use sim_eks::plan::{Change, Disturbance};
use sim_eks::record::{EventKind, Fact, FailedRequests};
use sim_eks::{Plan, Record};

/// The factor by which p99 must rise during the faults for an interruption to explain a latency.
const SLOWER: f64 = 1.5;
/// Faults that delay requests only if they lie on their way: TCP retransmits, or a client retries.
const INTERRUPTIONS: [EventKind; 5] = [
    EventKind::ZoneCutOff,
    EventKind::ZoneImpaired,
    EventKind::ZoneDark,
    EventKind::DependencyDown,
    EventKind::FaultBegins,
];

/// The beginnings of the faults that slow requests down.
pub(super) fn slowing<'r>(plan: &Plan, record: &'r Record) -> Vec<&'r Fact> {
    let slows = |fact: &&Fact| begun_by(plan, record, fact).is_some_and(Disturbance::slows_requests);
    let certain = first_few(record.timeline.iter().filter(slows));
    if !certain.is_empty() || !is_slower_during_faults(record) {
        return certain;
    }
    first_few(record.timeline.iter().filter(|fact| fact.cause.is_none() && fact.is_any(&INTERRUPTIONS)))
}

fn is_slower_during_faults(record: &Record) -> bool {
    let p99 = |phase: &str| {
        let name = format!("traffic.latency.p99.{phase}");
        record.measures.iter().find(|measure| measure.name == name)?.value
    };
    p99("during").zip(p99("before").or_else(|| p99("after"))).is_some_and(|(during, calm)| during > SLOWER * calm)
}

/// The fault that the timeline traces some failures to, and the others that acted on requests at that time: the timeline
/// cannot tell which of several has failed a request.
pub(super) fn behind<'r>(plan: &Plan, record: &'r Record, failed: &FailedRequests, root: Option<u32>) -> Vec<&'r Fact> {
    let root = root.and_then(|id| record.timeline.get(id as usize));
    let root = root.filter(|fact| fact.is(EventKind::TaintSet) || begun_by(plan, record, fact).is_some());
    let acts = |what: Disturbance| what.slows_requests() || what.victims().is_some() && !what.is_momentary();
    let others = record
        .timeline
        .iter()
        .filter(|fact| fact.first <= failed.last && begun_by(plan, record, fact).is_some_and(acts));
    let ends = || record.timeline.iter().filter(|fact| fact.is(EventKind::FaultEnds) && fact.first < failed.first);
    first_few(root.into_iter().chain(others).filter(|fact| ends().all(|end| end.cause != Some(fact.id))))
}

/// The fault whose beginning a fact is, if it has found a target.
fn begun_by(plan: &Plan, record: &Record, fact: &Fact) -> Option<Disturbance> {
    let next = record.timeline.get(fact.id as usize + 1);
    if !fact.is(EventKind::FaultBegins) || next.is_some_and(|next| next.is(EventKind::FaultNoTarget)) {
        return None;
    }
    // Faults that begin at the same time do so in the order of the plan, each with one event.
    let simultaneous =
        record.timeline.iter().filter(|other| other.first == fact.first && other.is(EventKind::FaultBegins));
    let position = simultaneous.take_while(|other| other.id < fact.id).count();
    let mut faults = plan.steps.iter().filter_map(|step| match step.change {
        Change::Disturbance { what, .. } if step.at == fact.first => Some(what),
        _ => None,
    });
    faults.nth(position)
}

/// The repetitions of a fault count as one.
fn first_few<'r>(facts: impl Iterator<Item = &'r Fact>) -> Vec<&'r Fact> {
    let mut seen = std::collections::BTreeSet::new();
    facts.filter(|fact| seen.insert(&fact.text)).take(CAUSES).collect()
}
