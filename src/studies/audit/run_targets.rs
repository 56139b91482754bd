//! The targets that the built-in scenarios `steady-state` and `zone-outage` have besides the service limits. An audit misses
//! what `ekssim run` misses in the same incident.

use super::harm::Outcome;
use super::schedule::Case;
use crate::studies::shared::cluster_incidents::Event;
use crate::studies::shared::impact::{Impact, operation_impacts};
use reports::results::audit::Harm;
use sim_eks::Model;
use sim_eks::record::{DetailedRecord, SERVICE_RECOVERY};
use sim_eks::spec::ServiceGraph;

/// A metric, its highest value, and the harm beyond that.
type Target = (&'static str, f64, Harm);

const AT_REST: &[Target] = &[
    ("workload.degraded", 600.0, Harm::MissingReplicas),
    ("pods.restarts.max", 1.0, Harm::Restarts),
    ("memory.evicted", 0.0, Harm::Restarts),
    ("disk.evicted", 0.0, Harm::Restarts),
    ("cpu.saturated", 300.0, Harm::SaturatedCpu),
];
const RECOVERY: Target = (SERVICE_RECOVERY, 600.0, Harm::MissingReplicas);
/// The target of `zone-outage` on an administrator's success rate holds for the mean of many runs. One run shows a miss if
/// the outage is longer than any failover of the control plane. The value is an assumption.
const API_ACCESS: Target = ("api.outage.admin", 300.0, Harm::LostAccess);

fn targets_of(case: &Case) -> &'static [Target] {
    match case.first.event {
        _ if case.second.is_some() || case.first.is_in_quiet_hour => &[],
        Event::SteadyState => AT_REST,
        Event::ZoneOutage => &[RECOVERY, API_ACCESS],
        Event::NodeFailure | Event::SpotWave | Event::NatOutage => &[RECOVERY],
        _ => &[],
    }
}

/// Returns whether `ekssim run` has these targets by default. In the other incidents, an audit only names their harm.
pub(super) fn decide_in(case: &Case) -> bool {
    matches!(case.first.event, Event::SteadyState | Event::ZoneOutage)
}

/// Returns the `--set` arguments with which the audit's scenario judges a harm.
pub(super) fn objectives_for(harm: Harm, case: &Case) -> impl Iterator<Item = String> {
    let suffix = if harm == Harm::Restarts { " if measured" } else { "s" };
    let targets = targets_of(case).iter().filter(move |(.., beyond)| *beyond == harm);
    targets.map(move |(metric, most, _)| format!("objectives+={metric}<={most}{suffix}"))
}

/// Returns the harm in one run to the services that have no other impact in `outcome`.
pub(super) fn impacts(
    model: &Model,
    graph: &ServiceGraph,
    record: &DetailedRecord,
    case: &Case,
    outcome: &Outcome,
) -> Vec<Impact> {
    let value_of = |metric: &str| record.measures.iter().find(|it| it.name == metric)?.value;
    // A client that never had access is only assumed in the wrong place, or is a defect already.
    let is_admin = |name: &String| model.clients.iter().any(|it| it.name == *name && it.is_measured_by(API_ACCESS.0));
    let has_access_at_first = record.places.iter().all(|it| it.way_at_start.open || !is_admin(&it.name));
    let mut impacts = Vec::new();
    for &(metric, most, harm) in targets_of(case) {
        if value_of(metric) > Some(most) && (harm != Harm::LostAccess || has_access_at_first) {
            impacts.extend(operation_impacts(model, graph, record, metric, harm));
        }
    }
    if case.first.event == Event::SteadyState {
        for target in model.objectives.iter().filter(|it| it.decides() && it.measure.contains(".latency.")) {
            if value_of(&target.measure).is_some_and(|value| !target.keeps(value)) {
                impacts.extend(operation_impacts(model, graph, record, &target.measure, Harm::SlowRequests));
            }
        }
    }
    // A dump's broken pods are defects already.
    let is_known = |service: &String| {
        outcome.impacts.iter().any(|it| it.service == *service)
            || model.objects.defects.iter().any(|it| it.kind.is_status_of_pods() && it.object == *service)
    };
    // Without a workload to blame, the replicas that are missing are those of a service that is down.
    let is_implied = |it: &Impact| {
        it.harm == Harm::MissingReplicas && graph.find(&it.service).is_none() && !outcome.impacts.is_empty()
    };
    impacts.retain(|impact| !is_known(&impact.service) && !is_implied(impact));
    impacts
}
