//! Finds and removes objects of the running cluster, along with the objects that they own.

use super::nodes::{GroupByNode, node_group_of};
use super::three_way_merge::list_items;
use crate::compare::inputs::ObjectsWithFileNumbers;
use crate::read::terraform::{ObjectIdentity, is_workload_kind, object_identities, text_in};
use crate::text::yaml::{Entry, Node, Value};
use sim_kernel::{SortedMap, SortedSet};

/// Whether `object` is a Kubernetes object of this kind, or an AWS CLI response with this key.
fn is_kind(object: &Node, kind: &str) -> bool {
    text_in(object, &["kind"]).map_or_else(|| object.peek(kind).is_some(), |actual| actual == kind)
}

pub(super) fn has_kind(objects: &ObjectsWithFileNumbers, kind: &str) -> bool {
    objects.iter().any(|(_, object)| is_kind(object, kind))
}

pub(super) fn has_workloads(objects: &ObjectsWithFileNumbers) -> bool {
    objects.iter().any(|(_, object)| text_in(object, &["kind"]).is_some_and(is_workload_kind))
}

/// Whether an object describes the cluster itself or its nodes.
pub(super) fn describes_cluster_or_nodes(object: &Node) -> bool {
    ["cluster", "nodegroup", "fargateProfile", "addon", "Node"].iter().any(|kind| is_kind(object, kind))
}

pub(in crate::compare) fn drop_aws_responses(objects: &mut ObjectsWithFileNumbers, keys: &[&str]) {
    objects.retain(|(_, object)| !keys.iter().any(|key| is_kind(object, key)));
}

pub(in crate::compare) fn drop_nodes_of_group(
    objects: &mut ObjectsWithFileNumbers,
    group: &str,
    group_by_node: &GroupByNode,
) {
    objects.retain(|(_, object)| node_group_of(object, group_by_node) != Some(group));
}

/// Returns the identity of the Deployment or DaemonSet that an EKS add-on manages. If the input has that workload, the
/// workload's settings override the add-on's configuration values.
pub(super) fn addon_workload((kind, name): &ObjectIdentity) -> Option<ObjectIdentity> {
    let (kind, name) = match (kind.as_str(), name.as_str()) {
        ("addon", "coredns") => ("Deployment", "kube-system/coredns"),
        ("addon", "vpc-cni") => ("DaemonSet", "kube-system/aws-node"),
        _ => return None,
    };
    Some((kind.to_owned(), name.to_owned()))
}

/// Returns the other workloads that EKS removes when it deletes an add-on.
pub(super) fn workloads_of_deleted_addon((kind, name): &ObjectIdentity) -> Vec<ObjectIdentity> {
    let workloads: &[(&str, &str)] = match (kind.as_str(), name.as_str()) {
        ("addon", "kube-proxy") => &[("DaemonSet", "kube-proxy")],
        ("addon", "metrics-server") => &[("Deployment", "metrics-server")],
        ("addon", "aws-ebs-csi-driver") => &[("Deployment", "ebs-csi-controller"), ("DaemonSet", "ebs-csi-node")],
        ("addon", "aws-efs-csi-driver") => &[("Deployment", "efs-csi-controller"), ("DaemonSet", "efs-csi-node")],
        _ => &[],
    };
    workloads.iter().map(|(kind, name)| ((*kind).to_owned(), format!("kube-system/{name}"))).collect()
}

/// Removes the `chosen` objects from `objects`, and returns them. An item of an AWS CLI response is returned as a
/// response with only that item.
pub(super) fn take_objects(
    objects: &mut ObjectsWithFileNumbers,
    chosen: &SortedSet<ObjectIdentity>,
) -> SortedMap<ObjectIdentity, Node> {
    let mut taken = SortedMap::new();
    let mut take = |object: &Node| {
        let identity = object_identities(object).pop().filter(|identity| chosen.contains(identity));
        identity.map(|identity| taken.insert(identity, object.clone())).is_some()
    };
    objects.retain_mut(|(_, object)| {
        if !object_identities(object).iter().any(|identity| chosen.contains(identity)) {
            return true;
        }
        let is_response = object.peek("kind").is_none();
        let Value::Map(entries) = &mut object.value else { return true };
        let list = entries.iter_mut().find(|entry| is_response && matches!(entry.node.value, Value::List(_)));
        let Some(Entry { key, line, node: Node { value: Value::List(items), .. } }) = list else {
            return !take(object);
        };
        items.retain(|item| {
            let node = Node::new(*line, Value::List(vec![item.clone()]));
            !take(&Node::new(*line, Value::Map(vec![Entry { key: key.clone(), line: *line, node }])))
        });
        true
    });
    taken
}

/// Removes objects along with their ReplicaSets, Jobs, pods and nodes. If these dependents stayed, the importer would
/// infer the removed objects from them.
pub(super) fn remove_with_dependents(objects: &mut ObjectsWithFileNumbers, removed: &SortedSet<ObjectIdentity>) {
    if !removed.is_empty() {
        take_objects(objects, removed);
        objects.retain(|(_, object)| !owners(object).iter().any(|owner| removed.contains(owner)));
    }
}

fn owners(object: &Node) -> Vec<ObjectIdentity> {
    let namespace = text_in(object, &["metadata", "namespace"]).unwrap_or("default");
    let label = |key: &str| text_in(object, &["metadata", "labels", key]);
    let mut owners: Vec<(&str, String)> = Vec::new();
    owners.extend(label("karpenter.sh/nodepool").map(|pool| ("NodePool", format!("default/{pool}"))));
    owners.extend(label("eks.amazonaws.com/fargate-profile").map(|profile| ("fargateProfile", profile.to_owned())));
    for owner in list_items(object.peek("metadata").and_then(|metadata| metadata.peek("ownerReferences"))) {
        let Some((kind, name)) = text_in(owner, &["kind"]).zip(text_in(owner, &["name"])) else { continue };
        owners.push((kind, format!("{namespace}/{name}")));
        // A ReplicaSet or a CronJob's Job is named after its owner, plus a suffix.
        let parent_kinds: &[&str] = match kind {
            "ReplicaSet" => &["Deployment", "Rollout"],
            "Job" => &["CronJob"],
            _ => &[],
        };
        let stem = name.rsplit_once('-').map_or(name, |(stem, _)| stem);
        owners.extend(parent_kinds.iter().map(|kind| (*kind, format!("{namespace}/{stem}"))));
    }
    owners.into_iter().map(|(kind, name)| (kind.to_owned(), name)).collect()
}
