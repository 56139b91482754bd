//! Reads the Fargate profiles of an inline cluster.

use super::cluster::{read_group_zones, string_map_of};
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use sim_eks::plan::{Cluster, FargateProfile, FargateSelector, ZoneId};

/// Reads a Fargate profile.
pub(super) fn read_profile(fields: &Fields, cluster: &Cluster, errors: &mut Errors) -> Option<FargateProfile> {
    let name = fields.text("name").cloned();
    if let Some(name) = &name
        && cluster.fargate_profiles.iter().any(|profile| profile.name == *name)
    {
        let problem = format!("duplicate Fargate profile {}", quoted(name));
        errors.add(fields.line_of("name"), fields.key_path("name"), problem);
    }
    let selectors = read_selectors(fields, errors);
    let zones = read_group_zones(fields, cluster, errors)?;
    let subnets = cluster.network.subnets_in(&zones, false);
    if subnets.iter().any(|subnet| cluster.network.subnets[*subnet].public) {
        let problem = "a Fargate profile requires private subnets, but one of its zones has only public subnets";
        errors.add(fields.line, fields.key_path("zones"), problem);
    }
    Some(FargateProfile { name: name?, selectors: selectors?, zones, subnets })
}

fn read_selectors(fields: &Fields, errors: &mut Errors) -> Option<Vec<FargateSelector>> {
    let listed = fields.tables("selectors")?;
    let max = FargateProfile::SELECTORS_MAX;
    if !(1..=max).contains(&listed.len()) {
        let problem = format!("expected 1 to {max} selectors, found {}", listed.len());
        errors.add(fields.line_of("selectors"), fields.key_path("selectors"), problem);
    }
    let selector = |fields: &Fields| {
        let namespace = fields.text("namespace")?.clone();
        Some(FargateSelector { namespace, labels: string_map_of(fields, "labels") })
    };
    Some(listed.iter().filter_map(selector).collect())
}

/// Returns the zones in which a Fargate profile can run pods.
pub(super) fn zones_with_private_subnet(cluster: &Cluster) -> Vec<ZoneId> {
    let mut zones = Vec::new();
    for subnet in cluster.network.subnets.iter().filter(|subnet| !subnet.public) {
        if !zones.contains(&subnet.zone) {
            zones.push(subnet.zone);
        }
    }
    zones
}
