//! Resolves the PersistentVolumeClaims of zonal volumes, and the workloads that mount them.

use super::WorkloadTable;
use crate::resolve::scenario::cluster::cluster_zone_names;
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::{did_you_mean, quoted};
use sim_eks::Model;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Diagnostic, DiagnosticKind, VolumeClaim};
use sim_kernel::SortedSet;

/// Adds the PersistentVolumeClaims to the model, and records which workloads mount them.
pub(super) fn resolve(file: &Fields, workloads: &[WorkloadTable<'_>], model: &mut Model, errors: &mut Errors) {
    let with_volumes = model.deployments.iter().filter(|planned| planned.control.volume_gib.is_some());
    let stateful_sets: SortedSet<String> = with_volumes.map(|set| format!("{}/{}", set.namespace, set.name)).collect();
    let mut names = SortedSet::new();
    let (mut in_other_zones, mut orphans) = (Vec::new(), Vec::new());
    for fields in file.tables("volume_claims").into_iter().flatten() {
        let Some(mut claim) = read_claim(fields, errors) else { continue };
        if !names.insert((claim.namespace.clone(), claim.name.clone())) {
            let problem = format!("duplicate claim {} in the namespace {}", quoted(&claim.name), claim.namespace);
            errors.add(fields.line_of("name"), fields.key_path("name"), problem);
        }
        if claim.stateful_pod.as_ref().is_some_and(|(set, _)| !stateful_sets.contains(set)) {
            orphans.push(claim);
            continue;
        }
        if let Some(name) = claim.zone.take() {
            let zone = model.cluster.zone(&name).map(|zone| &model.cluster.zones[zone.index()]);
            claim.zone = zone.filter(|zone| zone.in_cluster).map(|zone| zone.name.clone());
            in_other_zones.extend(claim.zone.is_none().then(|| claim.clone()));
        }
        model.objects.volume_claims.push(claim);
    }
    let zones = cluster_zone_names(&model.cluster);
    let text =
        format!("the volume is outside the cluster's zones ({zones}), so it is placed in the zone of its first pod");
    warn_about_claims(&in_other_zones, &text, model);
    warn_about_claims(
        &orphans,
        "stateful_set does not name a StatefulSet with a volume, so the claim has no effect",
        model,
    );
    for table in workloads {
        resolve_mounted_claims(table, &names, model, errors);
        resolve_volume_zones(table, model, errors);
    }
}

/// Gives the zones of `volume_zones` to those of a workload's claims that have none.
fn resolve_volume_zones(table: &WorkloadTable<'_>, model: &mut Model, errors: &mut Errors) {
    let Some((listed, index)) = table.fields.texts("volume_zones").zip(table.deployment_index) else { return };
    let mut zones = Vec::new();
    for item in listed {
        match model.cluster.zone(&item.text).map(|zone| &model.cluster.zones[zone.index()]).filter(|it| it.in_cluster) {
            Some(zone) => zones.push(zone.name.clone()),
            None => {
                let problem =
                    format!("expected one of {}, found {}", cluster_zone_names(&model.cluster), quoted(&item.text));
                errors.add(item.line, table.fields.key_path("volume_zones"), problem);
            }
        }
    }
    let (name, planned) = (model.workload_full_name(index), &model.plan.deployments[index]);
    let mounted = table.fields.texts("volume_claims").into_iter().flatten();
    let is_mounted =
        |claim: &VolumeClaim| claim.namespace == table.namespace && mounted.clone().any(|it| it.text == claim.name);
    let claims = &mut model.objects.volume_claims;
    for claim in claims.iter_mut().filter(|claim| claim.zone.is_none() && is_mounted(claim)) {
        claim.zone = zones.first().cloned();
    }
    let Some(size_gib) = planned.control.volume_gib else { return };
    for (ordinal, zone) in (0..planned.replicas).zip(&zones) {
        let stateful_pod = Some((name.clone(), ordinal));
        let position = claims.iter().position(|claim| claim.stateful_pod == stateful_pod).unwrap_or_else(|| {
            let mut claim = VolumeClaim::default();
            (claim.source, claim.namespace) = (table.source_position.clone(), table.namespace.to_owned());
            (claim.name, claim.size_gib, claim.stateful_pod) =
                (format!("{}-{ordinal}", planned.name), size_gib, stateful_pod);
            claims.push(claim);
            claims.len() - 1
        });
        claims[position].zone.get_or_insert_with(|| zone.clone());
    }
}

fn read_claim(fields: &Fields, errors: &mut Errors) -> Option<VolumeClaim> {
    for (key, other) in [("stateful_set", "ordinal"), ("ordinal", "stateful_set")] {
        if fields.has(key) && !fields.has(other) {
            errors.add(fields.line_of(key), fields.key_path(key), format!("requires {other}"));
        }
    }
    let mut claim = VolumeClaim::default();
    claim.source = errors.format_position(fields.line);
    claim.namespace.clone_from(fields.text("namespace")?);
    claim.name.clone_from(fields.text("name")?);
    claim.size_gib = fields.count("size")?.div_ceil(1024);
    claim.zone = fields.text("zone").cloned();
    let owner = fields.text("stateful_set").zip(fields.count("ordinal"));
    claim.stateful_pod = owner.map(|(set, ordinal)| (format!("{}/{set}", claim.namespace), *ordinal as u32));
    Some(claim)
}

fn warn_about_claims(claims: &[VolumeClaim], text: &str, model: &mut Model) {
    let Some(first) = claims.first() else { return };
    let names = claims.iter().map(|claim| format!("{}/{}", claim.namespace, claim.name));
    let field = format!("PersistentVolumeClaim {}", short_list(names, 1, ListStyle::Commas));
    model.diagnostics.push(Diagnostic::new(DiagnosticKind::SuspectReference, first.source.clone(), field, text));
}

fn resolve_mounted_claims(
    table: &WorkloadTable<'_>,
    known: &SortedSet<(String, String)>,
    model: &mut Model,
    errors: &mut Errors,
) {
    let Some(listed) = table.fields.texts("volume_claims") else { return };
    let mut mounted = SortedSet::new();
    for (index, item) in listed.iter().enumerate() {
        if !known.contains(&(table.namespace.to_owned(), item.text.clone())) {
            let in_namespace = known.iter().filter(|(namespace, _)| namespace == table.namespace);
            let hint = did_you_mean(&item.text, in_namespace.map(|(_, name)| name.as_str()));
            let problem =
                format!("volume_claims has no claim {} in the namespace {}{hint}", quoted(&item.text), table.namespace);
            errors.add(item.line, format!("{}[{index}]", table.fields.key_path("volume_claims")), problem);
        }
        mounted.insert(item.text.clone());
    }
    table.update_workloads(model, |workload| workload.template.volume_claims = mounted.iter().cloned().collect());
}
