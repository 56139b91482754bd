//! Selects the node groups whose size is to be chosen, and finds the per-zone groups that must get the same size.

use super::SizingError;
use sim_eks::Model;
use sim_eks::plan::NodeGroup;
use sim_eks::preflight::Capacity;
use sim_eks::spec::Spec;
use sim_kernel::SortedSet;

/// The indices of node groups that always get the same number of nodes: a single group, or identical groups in
/// different zones.
pub(super) type EquallySizedGroups = Vec<usize>;

/// Returns whether a Cluster Autoscaler changes the size of a group.
pub(super) fn is_autoscaled(model: &Model, group: &NodeGroup) -> bool {
    Spec::of(model).is_scaled_by_cluster_autoscaler(group)
}

/// Returns the number of nodes that an autoscaled group can grow to.
pub(super) fn max_autoscaled_size(model: &Model, group: &NodeGroup) -> u32 {
    group.desired.max(*Spec::of(model).autoscaled_sizes(group).end())
}

/// Returns the instance type of a group, or all types of a mixed group.
pub(super) fn format_instance_types(group: &NodeGroup) -> String {
    let mut seen = SortedSet::new();
    let types = group.offerings.iter().map(|offering| &*offering.instance_type).filter(|name| seen.insert(*name));
    types.collect::<Vec<_>>().join("/")
}

/// Returns the indices of the node groups and NodePools in `names`, or of all if `names` is empty.
///
/// `has_node_options` means that the user passed `--nodes` or `--types`, which do not apply to NodePools. If it is true
/// and `names` is empty, all node groups are selected, unless exactly one of them has no taints. Then only that group
/// is selected. Identical groups in different zones count as one group here.
pub(super) fn select_groups_to_size(
    model: &Model,
    names: &[String],
    has_node_options: bool,
) -> Result<Vec<usize>, SizingError> {
    let groups = &model.cluster.node_groups;
    let is_group = |index: &usize| groups[*index].pool.is_none();
    if let Some(unknown) = names.iter().find(|name| groups.iter().all(|group| group.name != **name)) {
        let known: Vec<&str> = groups.iter().map(|group| &*group.name).collect();
        let known = if known.is_empty() { "none".to_owned() } else { known.join(", ") };
        return Err(SizingError::Question(format!(
            "--group {unknown}: no such node group. The node groups are {known}"
        )));
    }
    let chosen: Vec<usize> =
        (0..groups.len()).filter(|index| names.is_empty() || names.contains(&groups[*index].name)).collect();
    if has_node_options && !chosen.iter().any(is_group) {
        let problem = "--nodes and --types need a node group. NodePools and Fargate provision nodes as pods need them";
        return Err(SizingError::Question(problem.to_owned()));
    }
    if !has_node_options || !names.is_empty() {
        return Ok(chosen);
    }
    let mut untainted = partition_into_equally_sized_groups(model, &Capacity::of(model), &chosen);
    untainted.retain(|set| groups[set[0]].taints.is_empty());
    Ok(if untainted.len() == 1 { untainted.remove(0) } else { chosen.into_iter().filter(is_group).collect() })
}

/// Partitions the node groups in `chosen` into sets. The groups of a set are identical, except that each is in a
/// different zone. NodePools are skipped.
pub(super) fn partition_into_equally_sized_groups(
    model: &Model,
    capacity: &Capacity,
    chosen: &[usize],
) -> Vec<EquallySizedGroups> {
    let groups = &model.cluster.node_groups;
    let runs_on = |group: usize| -> Vec<bool> {
        let fits = capacity.pods.iter().map(|pods| pods.fits.iter().any(|kind| capacity.nodes[*kind].group == group));
        fits.collect()
    };
    // Also compare which workloads fit on each group. Two groups are not interchangeable if a pod or its volume is
    // pinned to the zone of one group.
    let are_zonal_copies = |a: usize, b: usize| {
        let (first, second) = (&groups[a], &groups[b]);
        (first.zones.len(), second.zones.len()) == (1, 1)
            && first.zones != second.zones
            && (&first.offerings, &first.taints) == (&second.offerings, &second.taints)
            && runs_on(a) == runs_on(b)
    };
    let mut sets: Vec<EquallySizedGroups> = Vec::new();
    for &group in chosen.iter().filter(|group| groups[**group].pool.is_none()) {
        match sets.iter_mut().find(|set| set.iter().all(|other| are_zonal_copies(*other, group))) {
            Some(set) => set.push(group),
            None => sets.push(vec![group]),
        }
    }
    sets
}
