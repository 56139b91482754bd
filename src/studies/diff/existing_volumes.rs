//! Keeps the volumes of the running cluster in their zones. Without that, each side would create its volumes afresh, and
//! a pod could follow a new node selector to a zone that its data is not in.
//!
//! If the input does not give a volume's zone, the old cluster is started with it in each zone in turn. The zones in which
//! its pod runs are the possible ones.

use crate::runs::placement::Placement;
use crate::studies::shared::cluster_incidents::drawer_of;
use crate::studies::shared::reach::Reach;
use sim_eks::Model;
use sim_eks::objects::VolumeClaim;
use sim_eks::spec::Spec;
use std::sync::Arc;

#[derive(Clone, Debug, Default)]
pub(super) struct ExistingVolumes {
    /// The claims whose zones follow from the old cluster, and matter after the change.
    claims: Vec<VolumeClaim>,
    /// The workloads whose pods can reach their volumes in only some of the possible zones.
    pub doubtful_workloads: Vec<String>,
}

/// One guess at the zones of all volumes, with the pods that run under it.
struct Guess {
    /// The claims of each workload in question.
    claims: Vec<Vec<VolumeClaim>>,
    placements: [Placement; 2],
}

impl ExistingVolumes {
    pub fn of(models: [&Model; 2], reach: &Reach) -> ExistingVolumes {
        let workloads = lasting_workloads(models, reach);
        (!workloads.is_empty()).then(|| Self::of_workloads(&workloads, models)).flatten().unwrap_or_default()
    }

    fn of_workloads(workloads: &[[usize; 2]], models: [&Model; 2]) -> Option<ExistingVolumes> {
        let fresh = start_with(&[], models)?;
        let mut guesses = Vec::new();
        for order in zone_orders(models[0]) {
            let claims: Vec<_> =
                workloads.iter().map(|[old, _]| claims_of(*old, models[0], &fresh[0], &order)).collect();
            guesses.push(Guess { placements: start_with(&claims.concat(), models)?, claims });
        }
        let mut volumes = ExistingVolumes::default();
        for (at, indices) in workloads.iter().enumerate() {
            let pods = |placements: &[Placement; 2], side: usize| placements[side].zones_of(indices[side]).count();
            let runs = |guess: &Guess, side: usize| pods(&guess.placements, side) >= pods(&fresh, side);
            let possible: Vec<&Guess> = guesses.iter().filter(|guess| runs(guess, 0)).collect();
            let stranding = possible.iter().filter(|guess| !runs(guess, 1)).count();
            if stranding == possible.len() || possible.iter().all(|guess| guess.claims[at] == possible[0].claims[at]) {
                volumes.claims.extend(possible.iter().take(1).flat_map(|guess| guess.claims[at].clone()));
            } else if stranding > 0 {
                volumes.doubtful_workloads.push(models[1].workload_full_name(indices[1]));
            }
        }
        Some(volumes)
    }

    pub fn apply_to(&self, model: &mut Model) {
        bind(&self.claims, model);
    }
}

/// Returns the reached workloads that keep a volume, each with its index before and after the change.
fn lasting_workloads([before, after]: [&Model; 2], reach: &Reach) -> Vec<[usize; 2]> {
    let with_volumes =
        |model| Spec::of(model).workloads().take(model.deployments.len()).filter(|it| it.has_zonal_volume());
    let mut pairs = Vec::new();
    for new in with_volumes(after).filter(|_| reach.affects_failures()) {
        let name = new.declared_name();
        let old = with_volumes(before).find(|old| {
            let shares_claim = old.shared_volume_claims().iter().any(|it| new.shared_volume_claims().contains(it));
            old.declared_name() == name
                || shares_claim && before.namespace_of(old.index()) == after.namespace_of(new.index())
        });
        let is_reached = reach.is_cluster_wide || reach.workloads.contains(&name);
        pairs.extend(old.filter(|_| is_reached).map(|old| [old.index(), new.index()]));
    }
    pairs
}

fn zone_names(model: &Model) -> Vec<&String> {
    model.cluster.zones.iter().filter(|zone| zone.in_cluster).map(|zone| &zone.name).collect()
}

/// Returns the zones in each rotation, forwards and backwards. For three zones, those are all orders.
fn zone_orders(model: &Model) -> Vec<Vec<&String>> {
    let zones = zone_names(model);
    let rotations = (0..zones.len()).map(|shift| [&zones[shift..], &zones[..shift]].concat());
    rotations.flat_map(|order| [order.clone(), order.into_iter().rev().collect()]).collect()
}

/// Returns the claims of a workload, each where its pod would be in `placement` if the zones had this `order`.
fn claims_of(workload: usize, model: &Model, placement: &Placement, order: &[&String]) -> Vec<VolumeClaim> {
    let (planned, zones) = (&model.deployments[workload], zone_names(model));
    let mut claims = Vec::new();
    for (ordinal, zone) in placement.zones_of(workload) {
        let position = zones.iter().position(|name| **name == model.cluster.zones[zone.index()].name).unwrap_or(0);
        let mut claim = VolumeClaim::default();
        claim.namespace.clone_from(&planned.namespace);
        claim.zone = Some(order[position].clone());
        for name in Spec::of(model).workload(workload).shared_volume_claims() {
            claim.name.clone_from(name);
            claims.push(claim.clone());
        }
        if let Some(size_gib) = planned.control.volume_gib {
            (claim.name, claim.size_gib) = (format!("{}-{ordinal}", planned.name), size_gib);
            claim.stateful_pod = Some((model.workload_full_name(workload), ordinal));
            claims.push(claim);
        }
    }
    claims
}

/// Gives the model's claims the zones of `claims`, unless they have one.
fn bind(claims: &[VolumeClaim], model: &mut Model) {
    for claim in claims {
        let is_same = |other: &&mut VolumeClaim| match claim.stateful_pod {
            Some(_) => other.stateful_pod == claim.stateful_pod,
            None => (&other.namespace, &other.name) == (&claim.namespace, &claim.name),
        };
        match model.objects.volume_claims.iter_mut().find(is_same) {
            Some(known) => known.zone = known.zone.take().or(claim.zone.clone()),
            None if claim.stateful_pod.is_some() => model.objects.volume_claims.push(claim.clone()),
            None => {}
        }
    }
}

/// The seed is fixed, because the zones are a part of the model, which every seed shares.
fn start_with(claims: &[VolumeClaim], models: [&Model; 2]) -> Option<[Placement; 2]> {
    let [before, after] = models.map(|model| {
        let mut model = model.clone();
        bind(claims, &mut model);
        drawer_of(&Arc::new(model), 1).and_then(|drawer| drawer.draw(0)).ok()
    });
    Some([before?, after?])
}
