//! Lint rules for workloads that run on Karpenter's nodes and are vulnerable to a zone failure.

use super::workloads::runs_on_ec2_nodes;
use crate::resolve::scenario::SourcePositions;
use sim_eks::Model;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Diagnostic, DiagnosticKind, ZONE_LABEL, canonical_label};
use sim_eks::plan::{WorkloadKind, ZoneId};
use sim_eks::spec::Spec;
use sim_kernel::SortedSet;

/// Returns up to two warnings. The first lists the workloads that have no zone spread constraint. The second lists the
/// workloads whose strict spread constraint stops Karpenter from replacing the pods of a failed zone.
///
/// `fitting_groups` holds, for each workload, the node groups that can run the workload's pods.
pub(super) fn zone_spread_warnings(
    model: &Model,
    fitting_groups: &[Vec<usize>],
    positions: &SourcePositions<'_>,
) -> Vec<Diagnostic> {
    let spec = Spec::of(model);
    let (mut unspread, mut strict) = (Vec::new(), Vec::new());
    for (index, deployment) in model.deployments.iter().enumerate() {
        let zones = karpenter_zone_count(model, index, &fitting_groups[index]);
        if zones < 2 || deployment.control.job.is_some() || !runs_on_ec2_nodes(model, deployment) {
            continue;
        }
        let workload = spec.workload(index);
        let shares_volume = deployment.control.kind == WorkloadKind::Deployment && workload.has_zonal_volume();
        if deployment.replicas > 1 && !shares_volume && !workload.is_spread_across_zones_by_karpenter() {
            unspread.push(index);
        }
        // Do not warn about a strict spread if the pods have zonal volumes. Such pods cannot move to another zone
        // anyway.
        let max_replicas = deployment.replicas.max(workload.hpa_max_replicas().unwrap_or(0));
        if !workload.has_zonal_volume() && workload.spread_constraint_requiring_all_zones(max_replicas, zones).is_some()
        {
            strict.push(index);
        }
    }
    let name_of = |index: &usize| model.workload_full_name(*index);
    let warn = |kind, all: &[usize], text: String| {
        Diagnostic::of_each(all, name_of, |workloads| {
            let names: Vec<String> = workloads.iter().map(name_of).collect();
            let place = positions.workload_key_position(model, workloads[0], "name");
            // Put all but the first two workload names at the end, because the report's short summary shows only the first
            // lines of a warning.
            let others = match names.get(2..) {
                None | Some([]) => String::new(),
                Some(others) => format!(". This also applies to {}", short_list(others, 10, ListStyle::And)),
            };
            Diagnostic::new(kind, place, short_list(&names, 2, ListStyle::Commas), format!("{text}{others}"))
        })
    };
    let name = model.autoscaler.as_ref().map_or("Karpenter", |autoscaler| autoscaler.name());
    let policy = if spec.karpenter_respects_preferences() { "" } else { ", and set PREFERENCE_POLICY to Respect" };
    let soft = format!("whenUnsatisfiable: ScheduleAnyway{policy}");
    let unspread_text = format!(
        "{name} does not balance zones, so all replicas may run in one zone and fail with it; add a topology spread \
         constraint on {ZONE_LABEL} with {soft}"
    );
    let strict_text = format!(
        "{name} still counts a failed zone for a DoNotSchedule zone spread, even with nodeTaintsPolicy: Honor, so pods \
         that need a new node stay Pending until the zone recovers; set {soft}"
    );
    warn(DiagnosticKind::NoZoneSpread, &unspread, unspread_text)
        .into_iter()
        .chain(warn(DiagnosticKind::StrictSpread, &strict, strict_text))
        .collect()
}

/// Returns the number of zones in which Karpenter can launch nodes for a workload. Returns 0 if the workload's pods
/// also fit a regular node group or a static NodePool.
fn karpenter_zone_count(model: &Model, workload: usize, fitting_groups: &[usize]) -> usize {
    let spec = Spec::of(model);
    let groups = || fitting_groups.iter().map(|index| &model.cluster.node_groups[*index]);
    if groups().any(|group| !spec.is_dynamic_node_pool(group) && (group.max > 0 || group.pool.is_some())) {
        return 0;
    }
    let is_zone = |key: &str| canonical_label(key) == ZONE_LABEL;
    let is_allowed = |zone: &ZoneId| {
        let name = &model.cluster.zones[zone.index()].name;
        let mut rules = spec.workload(workload).node_affinity_by_setting_path().flat_map(|(_, rules)| rules);
        model.deployments[workload].node_selector.iter().all(|(key, value)| !is_zone(key) || value == name)
            && rules.all(|rule| !is_zone(&rule.key) || rule.is_met(Some(name)))
    };
    let pools = groups().filter(|group| group.pool.is_some());
    let zones: SortedSet<ZoneId> = pools.flat_map(|pool| pool.zones.iter().copied()).filter(is_allowed).collect();
    zones.len()
}
