//! The tags that eksctl puts on Auto Scaling groups. Only the tags that are read by a controller, such as the Cluster
//! Autoscaler, are included.
//!
//! Source: eksctl-io/eksctl pkg/cfn/builder/nodegroup.go.

use super::raw_node_group::{RawNodeGroup, raw_node_groups};
use crate::resolve::scenario::node_group_discovery::{
    GroupTags, NODE_TEMPLATE_TAG_PREFIX, Tags, is_kubernetes_tag, standard_discovery_tags,
};
use crate::text::yaml::Node;
use sim_eks::plan::{Cluster, NodeGroup};

/// Returns the tags of each node group. The tags that EKS itself adds to a managed node group are not included.
pub(super) fn read(root: &Node, cluster: &Cluster) -> GroupTags {
    let groups = raw_node_groups(root);
    let tags = |(group, read): (&RawNodeGroup<'_>, &NodeGroup)| {
        (read.name.clone(), node_group_tags(root, group, read, &cluster.name))
    };
    groups.iter().zip(&cluster.node_groups).map(tags).collect()
}

fn node_group_tags(root: &Node, group: &RawNodeGroup<'_>, read: &NodeGroup, cluster: &str) -> Tags {
    let propagates = group.boolean("propagateASGTags") == Some(true);
    let mut tags = Tags::new();
    // A self-managed group inherits the tags of its CloudFormation stack. The tags of a managed group reach its Auto
    // Scaling group only with `propagateASGTags`, but the Cluster Autoscaler reads resource tags from the EKS API.
    let resource_tag = format!("{NODE_TEMPLATE_TAG_PREFIX}resources/");
    let is_visible = |key: &str| !group.managed || propagates || key.starts_with(&resource_tag);
    let shared = root.get("metadata").and_then(|metadata| metadata.node.get("tags"));
    let entries = shared.into_iter().chain(group.get("tags")).flat_map(|tags| tags.node.entries());
    let entries = entries.filter(|entry| is_kubernetes_tag(&entry.key) && is_visible(&entry.key));
    tags.extend(entries.map(|entry| (entry.key.clone(), entry.node.as_string())));
    if group.managed {
        return tags;
    }
    tags.insert(format!("kubernetes.io/cluster/{cluster}"), "owned".to_owned());
    let policy = group.get("iam").and_then(|iam| iam.node.get("withAddonPolicies")?.node.get("autoScaler"));
    if policy.and_then(|policy| policy.node.boolean()) == Some(true) {
        tags.extend(standard_discovery_tags(cluster));
    }
    if propagates {
        // Skip the `kubernetes.io/os` label. The kubelet sets that label, so eksctl creates no tag for it.
        let labels = read.labels.iter().filter(|(key, _)| *key != "kubernetes.io/os");
        tags.extend(labels.map(|(key, value)| (format!("{NODE_TEMPLATE_TAG_PREFIX}label/{key}"), value.clone())));
        // eksctl's `GenerateClusterAutoscalerTags` omits the taint effect from the tag value, so the Cluster Autoscaler
        // ignores these tags.
        for taint in &read.taints {
            tags.entry(format!("{NODE_TEMPLATE_TAG_PREFIX}taint/{}", taint.key)).or_insert_with(|| taint.value.clone());
        }
    }
    tags
}
