//! Finds the injected faults that were active when requests failed or were slow.

use super::{Cause, Part, Stage, Subject};
use sim_eks::Model;
use sim_eks::plan::traffic::TrafficFault;
use sim_eks::plan::{Change, Disturbance, Step, Victims};
use sim_eks::record::{DetailedRecord, EventKind};
use sim_kernel::{SimDuration, SimTime};

/// The maximum number of faults that a clause names. A run does not record which of several faults failed a request.
const NAMED: usize = 2;
/// A request that was sent this long before a fault, or after its end, may still be affected by it.
const MARGIN: SimDuration = SimDuration::from_secs(10);

/// Returns the faults that match `is_chosen` and were active between `from` and `until`, as a part with amount 1.
pub(super) fn in_force(
    model: &Model,
    record: &DetailedRecord,
    (from, until): (SimTime, SimTime),
    stage: Stage,
    is_chosen: impl Fn(&Change) -> bool,
) -> Option<Part> {
    let overlaps = |step: &&Step| {
        step.at <= until + MARGIN && step.change.lasts().is_none_or(|duration| step.at + duration + MARGIN >= from)
    };
    let candidates = model.steps.iter().filter(|step| step.change.is_fault() && is_chosen(&step.change));
    let (mut texts, mut events) = (Vec::new(), Vec::new());
    for step in candidates.filter(overlaps) {
        let text = model.describe(&step.change);
        if texts.len() < NAMED && !texts.contains(&text) && has_found_a_target(model, record, step) {
            texts.push(text);
            let start_events = record.timeline.iter().filter(|event| event.first == step.at && event.cause.is_none());
            events.extend(start_events.map(|event| event.id).take(NAMED));
        }
    }
    let part = Part::new(stage, Cause::Fault, Subject::Cluster, 1.0, texts.join(", and ")).resting_on(events);
    (!texts.is_empty()).then_some(part)
}

/// Returns whether a fault found a target. Simultaneous pod and node faults start in plan order, each with one event.
fn has_found_a_target(model: &Model, record: &DetailedRecord, step: &Step) -> bool {
    let is_simultaneous = |other: &&Step| other.at == step.at && matches!(other.change, Change::Disturbance { .. });
    let Some(position) = model.steps.iter().filter(is_simultaneous).position(|other| std::ptr::eq(other, step)) else {
        return true;
    };
    let mut start_events =
        record.timeline.iter().filter(|event| event.first == step.at && event.is(EventKind::FaultBegins));
    let next = start_events.nth(position).and_then(|event| record.timeline.get(event.id as usize + 1));
    next.is_none_or(|next| !next.is(EventKind::FaultNoTarget))
}

/// Returns whether a fault can affect the pods of a workload.
pub(super) fn may_affect(change: &Change, workload: usize) -> bool {
    match *change {
        Change::Traffic { what: TrafficFault::Impairment { deployment, .. }, .. }
        | Change::Disturbance { what: Disturbance::OomUnderLoad { deployment, .. }, .. } => deployment == workload,
        Change::Disturbance { what, .. } => match what.victims() {
            Some(Victims::Pods(pods)) => pods.deployment == workload,
            _ => true,
        },
        _ => true,
    }
}

/// Returns whether a fault slows down pods, so that requests queue.
pub(super) fn slows_pods(change: &Change) -> bool {
    match *change {
        Change::Traffic { what: TrafficFault::Impairment { slowdown, .. }, .. } => slowdown > 1.0,
        Change::Disturbance { what: what @ (Disturbance::PodStress(..) | Disturbance::NodeStress { .. }), .. } => {
            what.slows_requests()
        }
        _ => false,
    }
}

/// Returns whether a fault adds latency to requests.
pub(super) fn slows_requests(change: &Change) -> bool {
    match *change {
        Change::Disturbance { what, .. } => what.slows_requests(),
        Change::ZoneImpairment { .. } => true,
        _ => slows_pods(change),
    }
}

/// Returns whether a fault delays or drops packets while the affected pods stay Ready.
pub(super) fn degrades_network(change: &Change) -> bool {
    use Disturbance::{Latency, PacketLoss, Partition, PortBlackhole, SlowZone};
    match change {
        Change::Disturbance { what, .. } => {
            matches!(what, Latency(..) | PacketLoss(..) | SlowZone(..) | Partition(Victims::Pods(_)) | PortBlackhole(_))
        }
        Change::ZoneImpairment { .. } => true,
        _ => false,
    }
}

/// Returns whether a fault makes pods respond with errors.
pub(super) fn injects_errors(change: &Change) -> bool {
    match *change {
        Change::Traffic { what: TrafficFault::Impairment { errors, .. }, .. } => errors > 0.0,
        Change::Disturbance { what: Disturbance::HttpFault { abort, .. }, .. } => abort > 0.0,
        _ => false,
    }
}

/// Returns whether a fault affects cluster DNS.
pub(super) fn impairs_dns(change: &Change) -> bool {
    use Disturbance::{DnsErrors, DnsLoss, SlowDns, UpstreamDnsLoss};
    matches!(change, Change::Disturbance { what: DnsLoss(_) | DnsErrors(_) | SlowDns(_) | UpstreamDnsLoss, .. })
}

/// Returns whether a fault fails the health checks of healthy targets.
pub(super) fn fails_health_checks(change: &Change) -> bool {
    matches!(change, Change::Traffic { what: TrafficFault::ChecksFail(_), .. })
}
