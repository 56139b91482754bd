//! Remedies for unschedulable pods: more or larger nodes, and node autoscalers.

use super::autoscalers::raise_nodes_flags;
use super::scenario_queries::{affects_a_zone, has_rollout_of, surviving_fraction};
use super::target::Workload;
use super::{Caution, Edit, Effort, RemedyKind, Target, Trait};
use reports::diagnosis::Subject;
use scenarios::audience::is_application;
use scenarios::scenario::node_pools::declared_name;
use sim_eks::Model;
use sim_eks::objects::MoreReplicas;
use sim_eks::plan::NodeGroup;
use sim_eks::quantity::counted;
use sim_eks::spec::Spec;
use sim_kernel::SortedSet;

/// The fraction of a node's capacity that pods can be expected to fill. This value is an assumption.
const PACKING_EFFICIENCY: f64 = 0.9;
/// The minimum factor by which a remedy grows a node group. A smaller increase is not worth testing.
const MIN_GROWTH_FACTOR: f64 = 1.1;
/// Instance sizes, each twice as large as the previous one.
const INSTANCE_SIZES: [&str; 8] = ["small", "medium", "large", "xlarge", "2xlarge", "4xlarge", "8xlarge", "16xlarge"];

pub(super) const MORE_NODES: RemedyKind = RemedyKind {
    title: "run more nodes in node group",
    traits: &[],
    effort: Effort::Capacity,
    drawback: "You pay for the spare nodes even when they are idle",
    compute_edits: |target| more_nodes(target, 1.0),
};

/// Runs 1.5 times as many nodes as [`MORE_NODES`]. This helps when the pods need more nodes than their resource
/// requests suggest, for example because of anti-affinity or because many nodes fail.
pub(super) const MANY_MORE_NODES: RemedyKind =
    RemedyKind { compute_edits: |target| more_nodes(target, 1.5), ..MORE_NODES };

pub(super) const LARGER_NODES: RemedyKind = RemedyKind {
    title: "use larger nodes in",
    traits: &[],
    effort: Effort::Capacity,
    drawback: "The node group must be replaced, and each node failure affects more pods",
    compute_edits: |target| Vec::from_iter(larger_nodes(target)),
};

pub(super) const HIGHER_MAX_SIZE: RemedyKind = RemedyKind {
    title: "set a higher maximum size for",
    traits: &[Trait::UnsimulatedCost],
    effort: Effort::Setting,
    drawback: "Costs can rise further, because the extra nodes are billed while they run",
    compute_edits: higher_max_size,
};

pub(super) const CLUSTER_AUTOSCALER: RemedyKind = RemedyKind {
    title: "run the Cluster Autoscaler for",
    traits: &[Trait::UnsimulatedCost],
    effort: Effort::Rework,
    drawback: "It is one more component to run, and its new nodes take minutes to start and are not included in this cost",
    compute_edits: add_cluster_autoscaler,
};

pub(super) const CAPACITY_BUFFER: RemedyKind = RemedyKind {
    title: "add a capacity buffer for",
    traits: &[],
    effort: Effort::Capacity,
    drawback: "Karpenter keeps the spare capacity running at all times, and needs its CapacityBuffer feature",
    compute_edits: capacity_buffer,
};

pub(super) const STANDBY_AUTOSCALER: RemedyKind = RemedyKind {
    title: "run a standby autoscaler on any node",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The autoscaler may run on a node that it would otherwise remove",
    compute_edits: |target| Vec::from_iter(standby_autoscaler(target)),
};

/// Returns an edit that applies `keys`, each as `key=value`, to a node group or NodePool.
pub(super) fn node_group_edit<K: AsRef<str>>(group: &NodeGroup, keys: impl IntoIterator<Item = K>) -> Edit {
    Edit::for_list_entry(
        if group.pool.is_some() { "node_pools" } else { "cluster.node_groups" },
        declared_name(group),
        keys,
    )
    .of(Subject::NodeGroup(group.name.clone()))
}

/// Returns the Auto Scaling groups that a remedy for `target` should resize. Groups without nodes are skipped, unless
/// no group has nodes.
fn groups_to_resize<'m>(target: &Target<'m>) -> Vec<&'m NodeGroup> {
    let mut groups = target.node_groups();
    groups.retain(|group| group.pool.is_none() && is_worth_resizing(target, group));
    let any_has_nodes = groups.iter().any(|group| group.desired > 0);
    groups.into_iter().filter(|group| group.desired > 0 || !any_has_nodes).collect()
}

/// Returns whether resizing `group` could help the workloads of `target`. In a cluster without Karpenter NodePools,
/// that is always true.
///
/// In a cluster with NodePools, a node group often runs only add-ons. The group is then relevant only if it runs an
/// application, or if the diagnosis names the group or one of its workloads.
fn is_worth_resizing(target: &Target<'_>, group: &NodeGroup) -> bool {
    let has_pools = target.model.cluster.node_groups.iter().any(|group| group.pool.is_some());
    let is_named = |subject: Subject| target.diagnosed_subjects.contains(&subject);
    let depends_on_group = |workload: &Workload<'_>| {
        (is_application(target.model, workload.index) || is_named(Subject::Workload(workload.full_name())))
            && !workload.runs_on_node_pool()
            && workload.eligible_node_groups().any(|fitting| fitting.name == group.name)
    };
    !has_pools
        || is_named(Subject::NodeGroup(group.name.clone()))
        || target.diagnosed_workloads().iter().any(depends_on_group)
}

/// Returns the factor by which `groups` must grow to fit their workloads at peak replicas, even if the scenario fails a
/// zone. Only the workloads that can run on no other group are counted.
fn required_growth_factor(target: &Target<'_>, groups: &[&NodeGroup]) -> f64 {
    let model = target.model;
    let is_confined = |workload: &Workload<'_>| {
        let (inside, outside): (Vec<&NodeGroup>, Vec<&NodeGroup>) =
            workload.eligible_node_groups().partition(|group| groups.contains(group));
        let has_nodes = |it: &&NodeGroup| {
            it.desired > 0 || it.pool.is_some() || Spec::of(model).is_scaled_by_cluster_autoscaler(it)
        };
        !inside.is_empty() && !outside.iter().any(has_nodes)
    };
    let (mut needed, mut large_pods, mut min_growth_for_whole_pods) = ([0.0; 3], [0.0; 2], 0.0_f64);
    let nodes = |group: &NodeGroup| f64::from(group.desired.max(1));
    for workload in target.all_workloads().filter(is_confined) {
        let pod = [workload.requests.milli_cpu as f64, workload.requests.memory_mib as f64, 1.0];
        let replicas = f64::from(workload.peak_replicas() + u32::from(has_rollout_of(model, workload.index)));
        (0..3).for_each(|at| needed[at] += pod[at] * replicas);
        // Large pods leave unusable gaps on a node, so also check how many whole pods fit.
        let per_node = |group: &NodeGroup| {
            (0..3).map(|at| usable_capacity_per_node(model, group)[at] / pod[at]).fold(f64::MAX, f64::min)
        };
        let slots: f64 = groups.iter().map(|group| per_node(group).floor() * nodes(group)).sum();
        min_growth_for_whole_pods = min_growth_for_whole_pods.max(replicas / slots.max(1.0));
        // No two pods that each take over half of a resource share a node, whatever their workloads.
        for at in (0..2).filter(|at| groups.iter().all(|it| 2.0 * pod[*at] > usable_capacity_per_node(model, it)[*at]))
        {
            large_pods[at] += replicas;
            min_growth_for_whole_pods =
                min_growth_for_whole_pods.max(large_pods[at] / groups.iter().map(|it| nodes(it)).sum::<f64>());
        }
    }
    let capacity = |at: usize| {
        groups.iter().map(|group| usable_capacity_per_node(model, group)[at] * nodes(group)).sum::<f64>().max(1.0)
    };
    let used =
        (0..3).map(|at| needed[at] / capacity(at) / PACKING_EFFICIENCY).fold(min_growth_for_whole_pods, f64::max);
    used / surviving_fraction(model)
}

/// Returns the capacity that one node of `group` has for workloads, as `[millicores, MiB, pods]`. This is the node's
/// allocatable capacity minus the requests of DaemonSets.
pub(super) fn usable_capacity_per_node(model: &Model, group: &NodeGroup) -> [f64; 3] {
    let (node, daemons) = (group.preferred(), &model.cluster.daemon_sets);
    let cpu = node.allocatable.milli_cpu.saturating_sub(daemons.iter().map(|set| set.requests.milli_cpu).sum());
    let memory = node.allocatable.memory_mib.saturating_sub(daemons.iter().map(|set| set.requests.memory_mib).sum());
    [cpu as f64, memory as f64, f64::from(node.max_pods.saturating_sub(daemons.len() as u32))]
}

/// Returns the desired size of `group` multiplied by `growth`, which is at least one node more than before. If the
/// scenario has a zone failure, the size is rounded up to give every zone the same number of nodes.
fn increased_desired_size(model: &Model, group: &NodeGroup, growth: f64) -> u32 {
    let nodes = (f64::from(group.desired.max(1)) * growth).ceil().min(100_000.0) as u32;
    let step = if affects_a_zone(model) { group.zones.len().max(1) as u32 } else { 1 };
    nodes.max(group.desired + 1).next_multiple_of(step)
}

/// Raises the desired size of the node groups. If the cluster runs the Cluster Autoscaler, also raises the minimum
/// size, because the autoscaler would otherwise remove the spare nodes.
fn more_nodes(target: &Target<'_>, margin: f64) -> Vec<Edit> {
    let (model, groups) = (target.model, groups_to_resize(target));
    let growth = required_growth_factor(target, &groups).max(MIN_GROWTH_FACTOR) * margin;
    let edit = |group: &&NodeGroup| {
        let nodes = increased_desired_size(model, group, growth);
        let keys = [("desired", true), ("min", Spec::of(model).has_cluster_autoscaler()), ("max", group.max < nodes)];
        let keys = keys.into_iter().filter(|(_, is_needed)| *is_needed).map(|(key, _)| format!("{key}={nodes}"));
        node_group_edit(group, keys).with_display_value(format!("{} in all", counted(nodes as usize, "node")))
    };
    groups.iter().map(edit).collect()
}

/// Returns an edit that gives a node group larger instances, for pods that are too large for every node. The new
/// instance type is the smallest one in the same family that fits the largest of these pods.
fn larger_nodes(target: &Target<'_>) -> Option<Edit> {
    let model = target.model;
    let unschedulable =
        target.all_workloads().filter(|it| target.demand.eligible_node_groups[it.index].is_empty() && it.replicas > 0);
    let group = model.cluster.node_groups.iter().find(|group| group.pool.is_none() && group.taints.is_empty())?;
    let [cpu, memory, _] = usable_capacity_per_node(model, group);
    let excess = |it: Workload<'_>| (it.requests.milli_cpu as f64 / cpu).max(it.requests.memory_mib as f64 / memory);
    let excess = unschedulable.map(excess).fold(0.0, f64::max);
    let (instance_type, edit) = larger_instance_type(group, excess)?;
    Some(edit.with_display_value(instance_type))
}

/// Returns the smallest instance type in the family of `group` that is `factor` times as large as the current one, and
/// the edit that selects it. Returns `None` if there is none, or if the current type is large enough.
pub(super) fn larger_instance_type(group: &NodeGroup, factor: f64) -> Option<(String, Edit)> {
    let (family, size) = group.preferred().instance_type.split_once('.').filter(|_| factor > 1.0)?;
    let larger = INSTANCE_SIZES.iter().skip_while(|other| **other != size).zip(0..);
    let (size, _) = larger.into_iter().find(|(_, doublings)| f64::from(1_u32 << doublings) >= factor)?;
    let instance_type = format!("{family}.{size}");
    let clear_instance_types = (group.offerings.len() > 1).then(|| "instance_types=null".to_owned());
    let keys = clear_instance_types.into_iter().chain([format!("instance_type={instance_type}")]);
    Some((instance_type, node_group_edit(group, keys)))
}

/// Raises the limits of Karpenter NodePools. If the cluster runs the Cluster Autoscaler, also raises the limits in its
/// `--nodes` flags, and the maximum size of the node groups that it finds.
fn higher_max_size(target: &Target<'_>) -> Vec<Edit> {
    let (model, mut groups) = (target.model, target.node_groups());
    let spec = Spec::of(model);
    groups.retain(|group| group.pool.is_some() || spec.is_discovered(group) && is_worth_resizing(target, group));
    let node_groups: Vec<&NodeGroup> = groups.iter().copied().filter(|group| group.pool.is_none()).collect();
    let growth = required_growth_factor(target, &node_groups);
    let edit = |group: &&NodeGroup| match group.pool {
        Some(_) => higher_pool_limits(target, group),
        None => {
            let max_size = raised_max_size(model, group, growth);
            node_group_edit(group, [format!("max={max_size}")]).with_display_value(counted(max_size as usize, "node"))
        }
    };
    let flags =
        raise_nodes_flags(model, |group| node_groups.contains(&group).then(|| raised_max_size(model, group, growth)));
    groups.iter().map(edit).chain([flags]).collect()
}

/// Returns a new maximum size for `group` that is at least 50 % higher. The headroom is needed because the nodes in a
/// failed zone count toward the maximum until they are terminated.
fn raised_max_size(model: &Model, group: &NodeGroup, growth: f64) -> u32 {
    increased_desired_size(model, group, growth * MIN_GROWTH_FACTOR).max(group.max + group.max.div_ceil(2)).min(100_000)
}

/// Doubles each limit of a NodePool. The CPU and memory limits are raised further if necessary, to 1.5 times the peak
/// requests of the NodePool's pods.
fn higher_pool_limits(target: &Target<'_>, group: &NodeGroup) -> Edit {
    let fits = |workload: &Workload<'_>| workload.eligible_node_groups().any(|fitting| fitting.name == group.name);
    let peak = |amount: fn(&Workload<'_>) -> u64| -> u64 {
        target.all_workloads().filter(fits).map(|it| amount(&it) * u64::from(it.peak_replicas())).sum::<u64>() * 3 / 2
    };
    let settings = target.model.objects.node_autoscaling.pools.get(&group.name);
    let vcpus = group.pool.as_ref().and_then(|pool| pool.cpu_limit);
    let vcpus = vcpus.map(|limit| (2 * limit).max(peak(|it| it.requests.milli_cpu).div_ceil(1000)).max(4));
    let memory = settings.and_then(|pool_settings| pool_settings.memory_limit_mib);
    let memory = memory.map(|limit| (2 * limit).max(peak(|it| it.requests.memory_mib)).div_ceil(1024));
    let doubled = |limit: Option<u64>| limit.map(|limit| 2 * limit.max(1));
    let limits = [
        ("cpu_limit", vcpus, "", " vCPUs"),
        ("memory_limit", memory, "Gi", "Gi"),
        ("node_limit", doubled(settings.and_then(|pool_settings| pool_settings.node_limit)), "", " nodes"),
        ("gpu_limit", doubled(settings.and_then(|pool_settings| pool_settings.gpu_limit)), "", " GPUs"),
    ];
    let given = limits.into_iter().filter_map(|(key, limit, unit, suffix)| {
        limit.map(|limit| (format!("{key}={limit}{unit}"), format!("{limit}{suffix}")))
    });
    let (keys, values): (Vec<String>, Vec<String>) = given.unzip();
    node_group_edit(group, keys).with_display_value(values.join(", "))
}

fn add_cluster_autoscaler(target: &Target<'_>) -> Vec<Edit> {
    let (model, groups) = (target.model, groups_to_resize(target));
    if model.autoscaler.is_some() || groups.is_empty() {
        return Vec::new();
    }
    let growth = required_growth_factor(target, &groups);
    let edit = |group: &&NodeGroup| {
        let max_size = increased_desired_size(model, group, growth * MIN_GROWTH_FACTOR).max(group.max);
        node_group_edit(group, [format!("max={max_size}")]).with_display_value(format!("up to {max_size} nodes"))
    };
    std::iter::once(Edit::for_cluster(["autoscaler.kind=cluster-autoscaler"])).chain(groups.iter().map(edit)).collect()
}

/// Adds a Karpenter capacity buffer for each workload. The buffer has capacity for the extra pods at the workload's
/// peak, or for half of its replicas if that is more. Half of the replicas is enough to replace the pods in one of
/// three zones.
///
/// Does nothing on EKS Auto Mode, which does not support capacity buffers.
fn capacity_buffer(target: &Target<'_>) -> Vec<Edit> {
    let model = target.model;
    if model.has_auto_mode() || !model.capacity_buffers.is_empty() {
        return Vec::new();
    }
    let is_user_workload = |workload: &Workload<'_>| {
        workload.namespace != "kube-system" && workload.peak_replicas() > 0 && workload.runs_on_node_pool()
    };
    let workloads: Vec<Workload<'_>> = target.diagnosed_workloads().into_iter().filter(is_user_workload).collect();
    let buffer = |(at, workload): (usize, &Workload<'_>)| {
        let pods = (workload.peak_replicas() - workload.replicas).max(workload.replicas.div_ceil(2));
        format!("{{name=\"spare-{at}\",deployment={:?},replicas={pods}}}", workload.full_name())
    };
    let buffers: Vec<String> = workloads.iter().enumerate().map(buffer).collect();
    let names: SortedSet<String> = workloads.iter().map(|workload| workload.name.clone()).collect();
    let set = (!buffers.is_empty()).then(|| format!("capacity_buffers=[{}]", buffers.join(",")));
    vec![
        Edit::for_object(&super::format_names(&Vec::from_iter(names)), set)
            .serving(target.model, workloads.iter().map(|it| it.index)),
    ]
}

/// Adds a second autoscaler replica and removes the autoscaler's node selector, because the selected nodes may all be
/// in one zone.
fn standby_autoscaler(target: &Target<'_>) -> Option<Edit> {
    let index = target.model.autoscaler.as_ref()?.deployment?;
    let pods = target.all_workloads().find(|workload| workload.index == index)?;
    let mut edit = Edit::for_cluster((pods.replicas < 2).then_some("autoscaler.replicas=2"));
    if !pods.node_selector.is_empty() {
        edit = edit.with_sets(["autoscaler.node_selector=null".to_owned()]);
    }
    // Both autoscalers elect a leader, unless the input says that a second replica is not safe.
    (pods.spec().software().more_replicas != MoreReplicas::Unsafe)
        .then(|| edit.with_caution_if(!pods.node_selector.is_empty(), Caution::WeakensSafeguard, pods))
}
