//! The cheap, documented settings with which a careful team builds on a platform, and the requests that a price needs.
//!
//! The input shows where each is due, so no run chooses them, and a row has the same ones for every seed and scenario.

use super::target::Workload;
use super::{PeakDemand, Proposal, Remedy, Target, definitions};
use crate::studies::shared::missing_requests::{ASSUMED_REQUESTS, MissingRequests};
use reports::diagnosis::cause::RemedyId;
use reports::diagnosis::{Cause, Subject};
use reports::results::short_answer::format_names;
use scenarios::audience::is_application;
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::spec::ServiceGraph;

/// The highest chance that Fargate may have of putting all CoreDNS pods into one zone. The value is an assumption.
const ONE_ZONE_CHANCE_MAX: f64 = 0.01;

/// Returns the settings without which a zone's loss hurts on the platform of `model`, whatever its size. The model needs
/// the warnings of a scenario in which a zone fails.
pub(crate) fn careful_settings(model: &Model) -> Vec<Remedy> {
    let (demand, mut remedies) = (PeakDemand::estimate(model), Vec::new());
    // The NodePools that stay beside Fargate are those of today.
    if !model.cluster.fargate_profiles.is_empty() {
        return Vec::from_iter(more_coredns_on_fargate(model, &demand));
    }
    // Karpenter's guide "Scheduling" has both: it balances no zones by itself, and a required spread counts a failed zone.
    let spreads = [
        (DiagnosticKind::NoZoneSpread, RemedyId::PreferredZoneSpread),
        (DiagnosticKind::StrictSpread, RemedyId::ScheduleAnyway),
    ];
    for (kind, remedy) in spreads {
        let warnings = model.diagnostics.iter().filter(|it| it.kind == kind).flat_map(Diagnostic::each);
        let names = Vec::from_iter(warnings.map(|it| &it.object));
        let warned =
            (0..model.deployments.len()).map(|it| model.workload_full_name(it)).filter(|name| names.contains(&name));
        let subjects = Vec::from_iter(warned.map(Subject::Workload));
        if !subjects.is_empty() {
            let target = Target::new(model, &demand, Cause::ReplicasInOneZone, &subjects);
            let proposal = Proposal::new(remedy, target.cause, definitions(remedy)[0].edits_for(&target));
            remedies.extend(proposal.map(|it| Remedy { name: it.short_description(), sets: it.sets() }));
        }
    }
    remedies.extend(zonal_shift_for_node_pools(model, &demand, !remedies.is_empty()));
    remedies
}

/// For pods with a zone spread, a NodePool keeps asking a failed zone for nodes until the cluster shifts away from it (EKS
/// user guide, zone-shift). `adds_spread` says that the other settings give some pods one.
fn zonal_shift_for_node_pools(model: &Model, demand: &PeakDemand, adds_spread: bool) -> Option<Remedy> {
    let target = Target::new(model, demand, Cause::LaunchInFailedZone, &[]);
    let is_spread = |it: Workload<'_>| {
        is_application(model, it.index)
            && it.runs_on_node_pool()
            && it.spec().zone_spread_constraints().next().is_some()
    };
    if !adds_spread && !target.all_workloads().any(is_spread) {
        return None;
    }
    let mut sets = definitions(RemedyId::ZonalShiftInKarpenter)[0].edits_for(&target).pop()?.sets;
    // EKS Auto Mode always follows a shift.
    sets.retain(|set| !(model.has_auto_mode() && set.starts_with("karpenter.")));
    (!sets.is_empty()).then(|| Remedy { name: "enable zonal autoshift".to_owned(), sets })
}

/// Fargate does not promise a spread over zones (EKS user guide, fargate-profile), so only their number keeps the pods apart.
fn more_coredns_on_fargate(model: &Model, demand: &PeakDemand) -> Option<Remedy> {
    let coredns = Workload { model, demand, index: ServiceGraph::of(model).cluster_dns()? };
    let zones = model.cluster.fargate_profiles[model.cluster.fargate_profile_of(&coredns)?].zones.len() as f64;
    let replicas = (2..=8_i32).find(|count| libm::pow(zones, f64::from(1 - count)) <= ONE_ZONE_CHANCE_MAX)?;
    (coredns.replicas < replicas.unsigned_abs()).then(|| Remedy {
        name: format!("run {replicas} replicas of CoreDNS, because Fargate picks their zones at random"),
        sets: coredns.edit([format!("replicas={replicas}")]).sets,
    })
}

/// Gives the pods that lack a request the higher of the assumed ones.
pub(crate) fn assumed_requests(model: &Model) -> Option<Remedy> {
    let missing = MissingRequests::of_manifests(model)?;
    let (demand, [_, assumed], mut changed) = (PeakDemand::estimate(model), ASSUMED_REQUESTS, model.clone());
    assumed.apply(&mut changed);
    let mut sets = Vec::new();
    for (index, (old, new)) in model.deployments.iter().zip(&changed.deployments).enumerate() {
        let (workload, mut keys) = (Workload { model, demand: &demand, index }, Vec::new());
        if new.requests.milli_cpu > old.requests.milli_cpu {
            keys.push(format!("cpu={}m", new.requests.milli_cpu));
        }
        if new.requests.memory_mib > old.requests.memory_mib {
            keys.push(format!("memory={}Mi", new.requests.memory_mib));
        }
        if missing.workloads.contains(&model.workload_full_name(index)) {
            sets.extend(workload.edit(keys).sets);
        }
    }
    let name =
        format!("state requests for {} (assumed here: {})", format_names(&missing.workloads), assumed.describe());
    Some(Remedy { name, sets })
}
