//! Remedies for node autoscalers that are blocked by cluster DNS, missing tags or the limits in their own flags.

use super::capacity::node_group_edit;
use super::{Edit, Effort, RemedyKind, Target, Trait, format_list_value};
use sim_eks::Model;
use sim_eks::plan::{AutoscalerKind, NodeGroup};
use sim_eks::spec::Spec;

/// The maximums of `--cores-total` and `--memory-total` if the flags are not set (`DefaultMaxClusterCores` and
/// `DefaultMaxClusterMemory` in the Cluster Autoscaler).
const DEFAULT_MAX_CORES: u64 = 320_000;
const DEFAULT_MAX_MEMORY_GIB: u64 = 6_400_000;

pub(super) const NO_CLUSTER_WIDE_LIMITS: RemedyKind = RemedyKind {
    title: "remove the Cluster Autoscaler's upper limits for",
    traits: &[Trait::UnsimulatedCost],
    effort: Effort::Setting,
    drawback: "Only the maximum sizes of the node groups then limit the cost",
    compute_edits: |target| vec![remove_cluster_wide_limits(target.model)],
};

pub(super) const NODE_DNS: RemedyKind = RemedyKind {
    title: "set dnsPolicy Default for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The autoscaler can no longer resolve the names of Services in the cluster",
    compute_edits: node_dns,
};

pub(super) const CLUSTER_AUTOSCALER_TAGS: RemedyKind = RemedyKind {
    title: "add the Cluster Autoscaler's tags to",
    traits: &[Trait::UnsimulatedCost],
    effort: Effort::Setting,
    drawback: "The tags must be kept equal to the group's labels and resources, and AWS bills the nodes that it then adds",
    compute_edits: |target| {
        target.model.cluster.node_groups.iter().map(|group| add_missing_tags(target, group)).collect()
    },
};

/// Makes each autoscaler that depends on cluster DNS use its node's resolver instead.
fn node_dns(target: &Target<'_>) -> Vec<Edit> {
    let settings = &target.model.objects.node_autoscaling;
    let mut edits = Vec::new();
    for autoscaler in target.model.autoscaler.iter().chain(&settings.second) {
        let is_karpenter = autoscaler.kind == AutoscalerKind::Karpenter;
        let pods = if is_karpenter { &settings.karpenter_pods } else { &settings.cluster_autoscaler_pods };
        let workload = target.all_workloads().find(|workload| autoscaler.deployment == Some(workload.index));
        edits.extend(workload.filter(|_| !pods.uses_node_dns).map(|workload| workload.edit(["dns_policy=Default"])));
    }
    edits
}

fn add_missing_tags(target: &Target<'_>, group: &NodeGroup) -> Edit {
    let own = target.missing_tags.iter().filter(|tag| tag.group == group.name);
    node_group_edit(group, own.map(|tag| format!("tags.{:?}={}", tag.key, tag.value)))
}

/// Removes the Cluster Autoscaler's upper limits on the nodes, vCPUs and memory of the whole cluster. Minimums are kept.
fn remove_cluster_wide_limits(model: &Model) -> Edit {
    let flags = &model.objects.node_autoscaling.cluster_autoscaler;
    let without_maximum = |key: &str, [min, _]: [u64; 2], default_max: u64| match min {
        0 => format!("{key}=null"),
        _ => format!("{key}={min}:{}", default_max.max(min)),
    };
    let limits = [
        flags.max_nodes_total.map(|_| "max_nodes_total=null".to_owned()),
        flags.cores_total.map(|limit| without_maximum("cores_total", limit, DEFAULT_MAX_CORES)),
        flags.memory_total_gib.map(|limit| without_maximum("memory_total", limit, DEFAULT_MAX_MEMORY_GIB)),
    ];
    let table = cluster_autoscaler_table(model);
    Edit::for_object("the whole cluster", limits.into_iter().flatten().map(|setting| format!("{table}.{setting}")))
}

/// Raises the maximums in the Cluster Autoscaler's `--nodes` flags. `new_max` returns a group's new maximum size, or
/// `None` to keep the current one.
pub(super) fn raise_nodes_flags(model: &Model, new_max: impl Fn(&NodeGroup) -> Option<u32>) -> Edit {
    let (mut flags, mut is_raised) = (Vec::new(), false);
    for group in model.cluster.node_groups.iter().filter(|group| Spec::of(model).is_discovered(group)) {
        let discovery = model.objects.node_autoscaling.groups.get(&group.name);
        let Some([min, max]) = discovery.and_then(|discovery| discovery.size_limits) else { continue };
        let raised = new_max(group).unwrap_or(max).max(max);
        is_raised |= raised > max;
        flags.push(format!("{min}:{raised}:{}", group.name));
    }
    let set = format!("{}.nodes={}", cluster_autoscaler_table(model), format_list_value(flags));
    Edit::for_object("the Cluster Autoscaler's --nodes", is_raised.then_some(set))
}

/// Returns the scenario table that holds the Cluster Autoscaler's settings.
fn cluster_autoscaler_table(model: &Model) -> &'static str {
    if model.objects.node_autoscaling.second.is_some() { "second_autoscaler" } else { "autoscaler" }
}
