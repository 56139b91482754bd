//! Reads the Fargate profiles of an inline cluster, and adds the profile that `run_on_fargate` assumes.

use super::cluster::{read_group_zones, string_map_of};
use crate::tables::fields::{Errors, Fields, unknown_name_message};
use crate::text::problem::quoted;
use sim_eks::internal::{Diagnostic, DiagnosticKind};
use sim_eks::plan::{Cluster, FargateProfile, FargateSelector, PlannedWorkload, ZoneId};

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

/// Adds a Fargate profile for the workload that `run_on_fargate` names, unless a profile already selects it.
pub(super) fn assume_profile(
    file: &Fields,
    deployments: &mut [PlannedWorkload],
    cluster: &mut Cluster,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) {
    let key = "run_on_fargate";
    let Some(name) = file.text(key) else { return };
    let is_named = |it: &PlannedWorkload| it.name == *name || format!("{}/{}", it.namespace, it.name) == *name;
    let Some(index) = deployments.iter().position(is_named) else {
        errors.add(file.line_of(key), key, unknown_name_message(name, deployments.iter().map(|it| it.name.as_str())));
        return;
    };
    let workload = &mut deployments[index];
    if cluster.fargate_profile_of(workload).is_some() {
        return;
    }
    let zones = zones_with_private_subnet(cluster);
    let kind = if zones.is_empty() { DiagnosticKind::RefusedOperation } else { DiagnosticKind::Assumption };
    let text = if zones.is_empty() {
        format!("{name} runs on nodes, because the VPC has no private subnet for a Fargate profile")
    } else {
        let selector =
            FargateSelector { namespace: workload.namespace.clone(), labels: workload.control.labels.clone() };
        let subnets = cluster.network.subnets_in(&zones, false);
        let profile = FargateProfile { name: "assumed".to_owned(), selectors: vec![selector], zones, subnets };
        cluster.fargate_profiles.push(profile);
        // Fargate nodes lack the labels of EC2 nodes, so a move to Fargate also removes the nodeSelector.
        let has_selector = !std::mem::take(&mut workload.node_selector).is_empty();
        let removed = if has_selector { " and drops the nodeSelector" } else { "" };
        format!("no Fargate profile selects {name}, so this run assumes one{removed}")
    };
    notes.push(Diagnostic::new(kind, "", key, text));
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
