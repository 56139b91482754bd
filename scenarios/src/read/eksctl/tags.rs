//! The tags that eksctl puts on Auto Scaling groups. Only the tags that are read by a controller, such as the Cluster
//! Autoscaler, are included.
//!
//! Source: eksctl-io/eksctl pkg/cfn/builder/nodegroup.go.

use super::raw_node_group::RawNodeGroup;
use crate::resolve::scenario::node_group_discovery::{
    NODE_TEMPLATE_TAG_PREFIX, Tags, is_kubernetes_tag, standard_discovery_tags,
};
use crate::text::yaml::Node;
use sim_eks::plan::Taint;

pub(super) fn node_group_tags(
    root: &Node,
    group: &RawNodeGroup<'_>,
    labels: &Tags,
    taints: &[Taint],
    cluster: &str,
) -> Tags {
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
        let labels = labels.iter().filter(|(key, _)| *key != "kubernetes.io/os");
        tags.extend(labels.map(|(key, value)| (format!("{NODE_TEMPLATE_TAG_PREFIX}label/{key}"), value.clone())));
        // eksctl's `GenerateClusterAutoscalerTags` omits the taint effect from the tag value, so the Cluster Autoscaler
        // ignores these tags.
        for taint in taints {
            tags.entry(format!("{NODE_TEMPLATE_TAG_PREFIX}taint/{}", taint.key)).or_insert_with(|| taint.value.clone());
        }
    }
    tags
}
