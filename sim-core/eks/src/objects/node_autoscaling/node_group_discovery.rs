//! The Cluster Autoscaler's discovery of Auto Scaling groups, which is based on their tags and on its command-line
//! flags.
//!
//! Source: kubernetes/autoscaler cluster-autoscaler/cloudprovider/aws/aws_manager.go.

use crate::objects::{HOSTNAME_LABEL, ZONE_LABEL, is_default};
use crate::plan::Taint;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The labels that every template node has, even if its Auto Scaling group has no tags (`buildGenericLabels` and
/// `UpdateDeprecatedLabels`). `metadata.name` is not a label. It is included because the simulator matches it like one in
/// node affinity.
const GENERIC_LABELS: [&str; 11] = [
    "beta.kubernetes.io/instance-type",
    "failure-domain.beta.kubernetes.io/region",
    "failure-domain.beta.kubernetes.io/zone",
    "kubernetes.io/arch",
    "kubernetes.io/os",
    "node.kubernetes.io/instance-type",
    "topology.kubernetes.io/region",
    "topology.ebs.csi.aws.com/zone",
    "metadata.name",
    ZONE_LABEL,
    HOSTNAME_LABEL,
];

/// The information that the Cluster Autoscaler has about a node group. By default, the autoscaler discovers the group
/// and knows the labels, taints and resources of the group's nodes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct GroupDiscovery {
    /// Whether neither `--node-group-auto-discovery` nor `--nodes` selects the group. The Cluster Autoscaler never
    /// scales such a group.
    #[serde(skip_serializing_if = "is_default")]
    pub is_undiscovered: bool,
    /// The minimum and the maximum size in `--nodes`. The group's own limits apply too.
    #[serde(skip_serializing_if = "is_default")]
    pub size_limits: Option<[u32; 2]>,
    /// The template node that the Cluster Autoscaler builds from the group's tags.
    #[serde(skip_serializing_if = "is_default")]
    pub template: Option<NodeTemplate>,
}

/// The `k8s.io/cluster-autoscaler/node-template/` tags of an Auto Scaling group. Until the Cluster Autoscaler has seen
/// a node of the group, these tags are its only source of custom labels, taints and resources
/// (`buildNodeFromTemplate`).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct NodeTemplate {
    /// Whether the group is a managed node group. The EKS API then reports the group's labels and taints, so only
    /// resources need tags.
    #[serde(skip_serializing_if = "is_default")]
    pub is_managed: bool,
    /// The labels of the template node.
    #[serde(skip_serializing_if = "is_default")]
    pub labels: BTreeMap<String, String>,
    /// The taints of the template node.
    #[serde(skip_serializing_if = "is_default")]
    pub taints: Vec<Taint>,
    /// The resources other than CPU, memory, GPUs and pods, such as `ephemeral-storage`, in bytes or units.
    #[serde(skip_serializing_if = "is_default")]
    pub resources: BTreeMap<String, u64>,
}

impl NodeTemplate {
    /// Returns whether the template node has the label `key`, assuming that the group's real nodes have it. The
    /// template gets its labels from the EKS API, from a tag, or from the instance type and zone.
    pub(crate) fn has_label(&self, key: &str) -> bool {
        self.is_managed || self.labels.contains_key(key) || GENERIC_LABELS.contains(&key)
    }
}
