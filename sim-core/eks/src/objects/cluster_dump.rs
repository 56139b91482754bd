//! The nodes and pods that were imported from a dump of a real cluster.

use crate::plan::Taint;
use crate::quantity::Resources;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A node that was imported from a cluster dump, and that exists when the simulation starts.
///
/// The node counts towards the `desired` size of its node group. If `desired` exceeds the number of imported nodes, the
/// group gets additional nodes with the group's default settings. If `desired` is lower, only the first `desired`
/// imported nodes are kept. This limit does not apply to a Karpenter NodePool, which keeps all its imported nodes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Node {
    /// The file and line that define the node, such as `web.yaml:12`.
    pub source: String,
    /// The node's name.
    pub name: String,
    /// The name of the node group or NodePool.
    pub group: String,
    /// The name of the node's zone.
    pub zone: String,
    /// The instance type. If the node's group cannot launch this type, the node gets the group's first instance type.
    pub instance_type: String,
    /// Whether the node is a Spot instance.
    pub spot: bool,
    /// The node's own labels. They extend or override the labels that come from the node group and the instance type.
    pub labels: BTreeMap<String, String>,
    /// The node's own taints. The taints of the node group apply too.
    pub taints: Vec<Taint>,
    /// Whether the node is cordoned.
    pub unschedulable: bool,
    /// Whether the `Ready` condition is false or unknown.
    pub not_ready: bool,
    /// Whether the node has the annotation `karpenter.sh/do-not-disrupt`.
    pub do_not_disrupt: bool,
    /// Whether the node has the annotation `cluster-autoscaler.kubernetes.io/scale-down-disabled`.
    pub scale_down_disabled: bool,
    /// The allocatable CPU and memory; `None` to use the values of the instance type.
    pub allocatable: Option<Resources>,
    /// The allocatable resources other than CPU, memory, pods and `nvidia.com/gpu`, in bytes or units. New nodes of the
    /// same node group get these resources too.
    pub other_allocatable: BTreeMap<String, u64>,
}

/// A pod that was imported from a cluster dump, and that exists when the simulation starts. If a workload has more
/// replicas than imported pods, the remaining pods are scheduled as usual.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Pod {
    /// The workload that owns the pod, as `namespace/name`. A DaemonSet is identified by its name alone.
    pub workload: String,
    /// The ordinal, if the pod belongs to a StatefulSet.
    pub ordinal: Option<u32>,
    /// The name of the pod's node; `None` if the pod is Pending.
    pub node: Option<String>,
    /// Whether the pod does not become Ready by itself, for example because its containers keep crashing.
    pub is_crash_looping: bool,
    /// Whether the pod is bound to a node but is still in the phase Pending. Such a pod may have no IP address yet.
    #[serde(skip_serializing_if = "super::is_default")]
    pub is_starting: bool,
}
