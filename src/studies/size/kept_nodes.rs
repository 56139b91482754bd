//! The nodes that a size keeps although today's pods would fit without them.
//!
//! An HPA whose load is not known may need its maximum at the next peak, and no node would be added for it in a fixed group.
//! Pods that can run On-Demand today must not be left with Spot Instances alone. Both rules only keep groups from shrinking.
//! If the HPA follows a metric that is not simulated, such as a queue, a size that cannot hold its maximum is also in doubt.

use super::capacity_check::CapacityCheck;
use super::groups::{EquallySizedGroups, is_autoscaled, max_autoscaled_size};
use super::packing::Packer;
use super::rejection_reason::format_name_list;
use super::size_sequence::{NodeCounts, grow_for_zone_losses};
use scenarios::audience::is_application;
use scenarios::growth::{RequestLoad, has_measured_cpu};
use sim_eks::Model;
use sim_eks::objects::Metric;
use sim_eks::plan::NodeGroup;
use sim_eks::quantity::counted;
use sim_eks::spec::Spec;

/// What one rule keeps.
#[derive(Clone)]
pub(super) struct KeptNodes {
    /// The fewest nodes of each group.
    pub floor: NodeCounts,
    /// The nodes of each group below which a size is in doubt. They can be more than today's.
    needed: NodeCounts,
    /// A sentence that names the rule.
    pub reason: String,
    /// Whether the rule stands for something that the input does not say.
    pub is_assumed: bool,
}

impl KeptNodes {
    /// Returns what each rule keeps of the nodes of `today`.
    pub fn of(model: &Model, sets: &[EquallySizedGroups], today: &[u32]) -> Vec<KeptNodes> {
        [for_hpa_maximum(model, sets, today), for_on_demand_pods(model, sets, today)].into_iter().flatten().collect()
    }

    /// Returns whether a size keeps the rule. Only one from `--nodes` may not.
    pub fn is_kept_by(&self, model: &Model) -> bool {
        has_nodes(model, &self.floor)
    }

    /// Returns whether a size is too small for pods that a metric outside the simulation may ask for.
    pub fn leaves_doubt_about(&self, model: &Model) -> bool {
        !has_nodes(model, &self.needed)
    }
}

fn has_nodes(model: &Model, counts: &NodeCounts) -> bool {
    counts.iter().zip(&model.cluster.node_groups).all(|(count, group)| group.desired >= *count)
}

fn follows_unknown_metric(model: &Model, workload: usize) -> bool {
    let name = model.workload_full_name(workload);
    let mut metrics = model.objects.pod_autoscalers.iter().filter(|it| it.workload == name).flat_map(|it| &it.metrics);
    metrics.any(|metric| matches!(metric, Metric::Other(_)))
}

fn for_hpa_maximum(model: &Model, sets: &[EquallySizedGroups], today: &[u32]) -> Option<KeptNodes> {
    let (loads, spec, groups) = (RequestLoad::of_workloads(model), Spec::of(model), &model.cluster.node_groups);
    let (mut check, mut ranges, mut has_unknown_metric) = (CapacityCheck::of(model), Vec::new(), false);
    let capacity = &mut check.capacity;
    for (index, pods) in capacity.pods.iter_mut().enumerate() {
        let Some(max) = spec.workload(index).hpa_max_replicas().filter(|max| *max > pods.replicas) else { continue };
        let fitting = || pods.fits.iter().map(|kind| &groups[capacity.nodes[*kind].group]);
        let relies_on_fixed_nodes =
            fitting().all(|it| it.pool.is_none()) && fitting().any(|it| !is_autoscaled(model, it));
        let is_unknown = follows_unknown_metric(model, index);
        let is_known = !is_unknown && (loads[index].is_known || has_measured_cpu(model, index));
        if !is_known && is_application(model, index) && relies_on_fixed_nodes {
            has_unknown_metric |= is_unknown;
            ranges.push(format!("{} to {max} pods of {}", pods.replicas, model.workload_full_name(index)));
            pods.replicas = max;
        }
    }
    if ranges.is_empty() {
        return None;
    }
    // The Cluster Autoscaler adds what it can, and the fixed groups must hold the rest.
    let scaled = Vec::from_iter((0..groups.len()).filter(|it| is_autoscaled(model, &groups[*it])));
    let (mut sets, mut available) = (sets.to_vec(), today.to_vec());
    let mut start = vec![0; groups.len()];
    for &group in &scaled {
        sets.extend(sets.iter().all(|set| !set.contains(&group)).then(|| vec![group]));
        start[group] = max_autoscaled_size(model, &groups[group]);
        available[group] = start[group];
    }
    let (mut floor, mut needed) = floor_for(&check, &sets, start, &available);
    let total: u32 = needed.iter().sum();
    let is_short = floor.iter().sum::<u32>() < total;
    for group in scaled {
        (floor[group], needed[group]) = (0, 0);
    }
    let unknown = if has_unknown_metric {
        "a metric of the HPA is not simulated"
    } else {
        needed.clear();
        "the rate or the cost of its requests is not known"
    };
    let reason = format!(
        "the peak is assumed to be anywhere from {}, because {unknown}. The HPA's maximum needs {}{}",
        format_name_list(&ranges),
        counted(total as usize, "node"),
        if is_short { ", which is more than today" } else { "" }
    );
    floor.iter().any(|nodes| *nodes > 0).then_some(())?;
    Some(KeptNodes { floor, needed, reason, is_assumed: true })
}

fn for_on_demand_pods(model: &Model, sets: &[EquallySizedGroups], today: &[u32]) -> Option<KeptNodes> {
    let groups = &model.cluster.node_groups;
    let has_on_demand = |group: &NodeGroup| group.offerings.iter().any(|offering| !offering.spot);
    if groups.iter().all(has_on_demand) {
        return None;
    }
    let (mut check, mut names) = (CapacityCheck::of(model), Vec::new());
    let capacity = &mut check.capacity;
    for (index, pods) in capacity.pods.iter_mut().enumerate() {
        let kinds = pods.fits.len();
        pods.fits.retain(|kind| {
            let group = capacity.nodes[*kind].group;
            has_on_demand(&groups[group]) && (today[group] > 0 || groups[group].pool.is_some())
        });
        if pods.fits.is_empty() {
            pods.replicas = 0;
        } else if pods.fits.len() < kinds && pods.replicas > 0 {
            names.push(model.workload_full_name(index));
        }
    }
    let (floor, _) = floor_for(&check, sets, vec![0; groups.len()], today);
    let nodes = Some(floor.iter().sum::<u32>()).filter(|nodes| *nodes > 0 && !names.is_empty())?;
    let reason = format!(
        "it takes {} to keep {} from depending on Spot Instances alone",
        counted(nodes as usize, "On-Demand node"),
        format_name_list(&names)
    );
    Some(KeptNodes { floor, needed: NodeCounts::new(), reason, is_assumed: false })
}

/// Returns the floor, and the nodes that the pods of `check` need in the groups that are sized, from `start` upwards. These differ if a group
/// has fewer today: the floor is then today's size of every group that can run those pods.
fn floor_for(
    check: &CapacityCheck<'_>,
    sets: &[EquallySizedGroups],
    mut start: NodeCounts,
    today: &[u32],
) -> (NodeCounts, NodeCounts) {
    let (capacity, groups) = (&check.capacity, &check.model.cluster.node_groups);
    let is_sized = |group: usize| sets.iter().any(|set| set.contains(&group));
    for (index, group) in groups.iter().enumerate().filter(|(index, it)| !is_sized(*index) && it.pool.is_none()) {
        start[index] = group.desired;
    }
    let replicas = Vec::from_iter(capacity.pods.iter().map(|pods| pods.replicas));
    let mut floor = grow_for_zone_losses(check, &Packer::new(check, sets), start, &replicas);
    (0..floor.len()).filter(|group| !is_sized(*group)).for_each(|group| floor[group] = 0);
    let needed = floor.clone();
    if floor.iter().zip(today).any(|(needed, own)| needed > own) {
        let is_used = |group: usize| {
            capacity.pods.iter().flat_map(|it| &it.fits).any(|kind| capacity.nodes[*kind].group == group)
        };
        floor = Vec::from_iter(
            (0..floor.len()).map(|group| if is_sized(group) && is_used(group) { today[group] } else { 0 }),
        );
    }
    (floor, needed)
}
