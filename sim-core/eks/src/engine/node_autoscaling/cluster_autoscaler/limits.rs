//! The limits on the whole cluster: `--max-nodes-total`, `--cores-total` and `--memory-total`.

use crate::engine::cluster::node::Instance;
use crate::engine::node_autoscaling::cluster_autoscaler::node_groups::autoscaled_groups;
use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::engine::node_autoscaling::instance_size::InstanceSize;
use crate::ids::{GroupId, NodeId};

const MIB_PER_GIB: u64 = 1024;

/// Returns how many more nodes of the given size fit within the cluster-wide limits.
pub(super) fn max_new_nodes_within_limits(view: ClusterView<'_>, size: InstanceSize) -> u32 {
    let flags = &view.model.objects.node_autoscaling.cluster_autoscaler;
    let nodes: u32 = view.ec2.node_groups().iter().map(|group| group.desired_size().max(group.instance_count())).sum();
    let by_count = flags.max_nodes_total.map_or(u32::MAX, |limit| limit.saturating_sub(nodes));
    if flags.cores_total.is_none() && flags.memory_total_gib.is_none() {
        return by_count;
    }
    let mut total = total_instance_capacity(view, |_| true);
    for (group, config) in view.ec2.node_groups().iter().zip(&view.model.cluster.node_groups) {
        // The instances that are requested but not launched yet count too.
        for _ in group.instance_count()..group.desired_size() {
            total = total + InstanceSize::of(config.preferred());
        }
    }
    let fitting = |max: u64, used: u64, each: u64| max.saturating_sub(used) / each.max(1);
    let by_cores = flags.cores_total.map(|[_, max]| fitting(max, total.vcpus, size.vcpus));
    let by_memory = flags
        .memory_total_gib
        .map(|[_, max]| fitting(max.saturating_mul(MIB_PER_GIB), total.memory_mib, size.memory_mib));
    by_cores.into_iter().chain(by_memory).fold(u64::from(by_count), u64::min) as u32
}

/// Returns the cluster-wide limit flags as text, if the limits prevent every autoscaled group from adding a node.
pub(super) fn describe_reached_limits(view: ClusterView<'_>) -> Option<String> {
    let flags = &view.model.objects.node_autoscaling.cluster_autoscaler;
    let limits = [
        flags.max_nodes_total.map(|max| format!("--max-nodes-total={max}")),
        flags.cores_total.map(|[min, max]| format!("--cores-total={min}:{max}")),
        flags.memory_total_gib.map(|[min, max]| format!("--memory-total={min}:{max}")),
    ];
    let is_blocked = |group: GroupId| {
        max_new_nodes_within_limits(view, InstanceSize::of(view.model.cluster.node_groups[group.index()].preferred()))
            == 0
    };
    let limits: Vec<String> = limits.into_iter().flatten().collect();
    (!limits.is_empty() && autoscaled_groups(view).into_iter().all(is_blocked)).then(|| limits.join(" "))
}

/// Returns whether the nodes for which `remains` returns true are enough to meet the minimums of `--cores-total` and
/// `--memory-total`.
pub(super) fn meets_cluster_minimums(view: ClusterView<'_>, remains: impl Fn(NodeId) -> bool) -> bool {
    let flags = &view.model.objects.node_autoscaling.cluster_autoscaler;
    let [min_cores, min_gib] = [flags.cores_total, flags.memory_total_gib].map(|range| range.map_or(0, |[min, _]| min));
    if min_cores == 0 && min_gib == 0 {
        return true;
    }
    let total = total_instance_capacity(view, remains);
    total.vcpus >= min_cores && total.memory_mib >= min_gib.saturating_mul(MIB_PER_GIB)
}

/// Returns the total capacity of the EC2 instances for which `is_included` returns true.
fn total_instance_capacity(view: ClusterView<'_>, is_included: impl Fn(NodeId) -> bool) -> InstanceSize {
    let nodes = view.nodes().filter(|(id, node)| {
        node.group.index() < view.ec2.node_groups().len() && node.instance() != Instance::Terminated && is_included(*id)
    });
    nodes.fold(InstanceSize::default(), |total, (_, node)| total + view.instance_size_of(node))
}
