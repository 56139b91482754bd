//! Creates the volumes for the PersistentVolumeClaims in the model.

use super::{SHARED_CLAIM_ORDINAL, Volume, Volumes};
use crate::ids::{VolumeId, WorkloadId};
use crate::model::Model;
use crate::objects::VolumeClaim;
use crate::plan::ZoneId;
use crate::spec::Spec;
use std::collections::{BTreeMap, BTreeSet};

/// A set of PersistentVolumeClaims and the workloads that mount them. Two workloads that share a claim belong to the
/// same group. All claims of a group are modelled as one volume.
#[derive(Default)]
struct SharedClaimGroup {
    claims: BTreeSet<usize>,
    workloads: BTreeSet<usize>,
}

impl Volumes {
    /// Creates the volumes for a model's PersistentVolumeClaims. If the model gives a claim's zone, the claim's volume
    /// already exists at the start of the run.
    pub(crate) fn from_model(model: &Model) -> Volumes {
        let mut volumes = Volumes::default();
        let claims = &model.objects.volume_claims;
        if claims.is_empty() {
            return volumes;
        }
        let zone_of = |claim: &VolumeClaim| claim.zone.as_deref().and_then(|zone| model.zone(zone));
        let index = model.label_index();
        for claim in claims {
            let Some((name, ordinal)) = &claim.stateful_pod else { continue };
            let has_template = |set: &usize| Spec::of(model).workload(*set).volume_claim_template_gib().is_some();
            if let (Some(set), Some(zone)) = (index.find(name).filter(has_template), zone_of(claim)) {
                let id = volumes.get_or_create_for_ordinal(WorkloadId(set as u32), *ordinal);
                let volume = volumes.at_mut(id);
                volume.zone = Some(zone);
                volume.exists = true;
            }
        }
        for group in shared_claim_groups(model) {
            let group_claims = || group.claims.iter().map(|claim| &claims[*claim]);
            let workloads = || group.workloads.iter().map(|workload| WorkloadId(*workload as u32));
            let zone = group_claims().find_map(zone_of);
            let shared_gib = Some(group_claims().map(|claim| claim.size_gib).fold(0, u64::saturating_add));
            let first = workloads().next().expect("a claim group has a workload");
            let id = VolumeId(volumes.table.len() as u32);
            volumes.table.push(Volume {
                zone,
                exists: zone.is_some(),
                shared_claim_gib: shared_gib,
                ..Volume::new(first, SHARED_CLAIM_ORDINAL)
            });
            volumes.shared_by_workload.extend(workloads().map(|workload| (workload, id)));
        }
        volumes
    }

    /// Returns whether any volume of a workload already has a zone.
    pub(crate) fn has_known_zone(&self, workload: WorkloadId) -> bool {
        let ordinal_volumes = self.by_ordinal.range((workload, 0)..=(workload, u32::MAX)).map(|(_, id)| id);
        ordinal_volumes.chain(self.shared_by_workload.get(&workload)).any(|id| self.at(*id).zone.is_some())
    }

    /// Returns the zone of the volume that a new pod of `workload` would use, if that zone is known. `ordinal` is the
    /// pod's StatefulSet ordinal, if it has one.
    pub(crate) fn known_zone_for_new_pod(&self, workload: WorkloadId, ordinal: Option<u32>) -> Option<ZoneId> {
        let dedicated = ordinal.and_then(|ordinal| self.by_ordinal.get(&(workload, ordinal)));
        self.at(*dedicated.or(self.shared_by_workload.get(&workload))?).zone
    }
}

fn shared_claim_groups(model: &Model) -> Vec<SharedClaimGroup> {
    let claims = model.objects.volume_claims.iter().enumerate();
    let by_name: BTreeMap<(&str, &str), usize> =
        claims.map(|(at, claim)| ((&*claim.namespace, &*claim.name), at)).collect();
    let mut groups: Vec<SharedClaimGroup> = Vec::new();
    for workload in 0..model.deployments.len() {
        let names = Spec::of(model).workload(workload).shared_volume_claims().iter();
        let claims = names.filter_map(|name| by_name.get(&(model.namespace_of(workload), name)).copied()).collect();
        let mut merged = SharedClaimGroup { claims, workloads: BTreeSet::from([workload]) };
        if merged.claims.is_empty() {
            continue;
        }
        groups.retain_mut(|other| {
            let is_separate = other.claims.is_disjoint(&merged.claims);
            if !is_separate {
                merged.claims.append(&mut other.claims);
                merged.workloads.append(&mut other.workloads);
            }
            is_separate
        });
        groups.push(merged);
    }
    groups
}
