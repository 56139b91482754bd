//! The tags that the Cluster Autoscaler needs to find a node group, and to scale it up from zero nodes.

use serde::{Deserialize, Serialize};
use sim_eks::Model;
use sim_eks::objects::NodeTemplate;
use sim_eks::plan::NodeGroup;
use sim_eks::spec::Spec;

const GIB: u64 = 1 << 30;

/// A tag that the Auto Scaling group of a node group needs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct MissingTag {
    /// The name of the node group.
    pub group: String,
    /// The full key of the tag.
    pub key: String,
    /// The value that the tag should have.
    pub value: String,
}

/// Returns the tags without which the Cluster Autoscaler adds no node to `group` for the pods of `workload`. Those pods
/// must fit the group's nodes.
pub fn missing_tags(model: &Model, workload: usize, group: usize) -> Vec<MissingTag> {
    let Some(group) = model.cluster.node_groups.get(group).filter(|it| it.max > it.min) else { return Vec::new() };
    let Some(discovery) = model.objects.node_autoscaling.groups.get(&group.name) else { return Vec::new() };
    let mut tags = Vec::new();
    // The model does not keep the autoscaler's discovery tags, so the usual two are assumed. A managed group has those.
    if discovery.is_undiscovered && !group.managed {
        tags.push(("enabled".to_owned(), "true".to_owned()));
        tags.push((model.cluster.name.clone(), "owned".to_owned()));
        tags.extend(template_tags(model, workload, group, &NodeTemplate::default()));
    } else if let Some(template) = &discovery.template {
        tags = template_tags(model, workload, group, template);
    }
    let tag =
        |(key, value)| MissingTag { group: group.name.clone(), key: format!("k8s.io/cluster-autoscaler/{key}"), value };
    tags.into_iter().map(tag).collect()
}

/// Returns the node-template tags that `template` lacks, without the common prefix of their keys.
fn template_tags(model: &Model, workload: usize, group: &NodeGroup, template: &NodeTemplate) -> Vec<(String, String)> {
    // The autoscaler copies a running node if there is one.
    if group.min > 0 {
        return Vec::new();
    }
    let (spec, mut tags) = (Spec::of(model).workload(workload), Vec::new());
    for key in spec.labels_missing_from(template) {
        if let Some(value) = group.labels.get(key).or(model.deployments[workload].node_selector.get(key)) {
            tags.push((format!("node-template/label/{key}"), value.clone()));
        }
    }
    let object = model.objects.workloads.get(&model.workload_full_name(workload));
    for (name, request) in object.iter().flat_map(|it| &it.template.scheduling.other_requests) {
        if template.resources.get(name).is_none_or(|tagged| tagged < request) {
            let amount = allocatable(model, group, name).unwrap_or(0).max(*request);
            let value = if amount.is_multiple_of(GIB) { format!("{}Gi", amount / GIB) } else { amount.to_string() };
            tags.push((format!("node-template/resources/{name}"), value));
        }
    }
    // Without its taints, the group would also be scaled up for pods that cannot run there.
    if !group.managed {
        for taint in group.taints.iter().filter(|taint| !template.taints.contains(taint)) {
            tags.push((format!("node-template/taint/{}", taint.key), format!("{}:{:?}", taint.value, taint.effect)));
        }
    }
    tags
}

/// Returns the amount of a resource that a node of `group` has for pods, if that is known.
fn allocatable(model: &Model, group: &NodeGroup, resource: &str) -> Option<u64> {
    let mut nodes = model.objects.nodes.iter().filter(|node| node.group == group.name);
    let observed = nodes.find_map(|node| node.other_allocatable.get(resource).copied());
    if observed.is_some() || resource != "ephemeral-storage" {
        return observed;
    }
    // The kubelet keeps 10 % of the volume free, and reserves 1 GiB.
    let volume_gib = group.volume_gib.unwrap_or(model.parameters.cost.volume_gib);
    Some((volume_gib.saturating_mul(9) / 10).saturating_sub(1).saturating_mul(GIB))
}
