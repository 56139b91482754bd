//! The pods that stay Pending indefinitely, because they are tied to a node or zone that has no free capacity for them.

use crate::plan::ZoneId;
use serde::{Deserialize, Serialize};

/// The name of the metric for the number of pods that are stranded at the end of the run.
pub const STRANDED_PODS: &str = "pods.stranded";

/// The pods of one workload that are stranded for the same reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct StrandedPods {
    /// The index of the workload. The DaemonSets follow [`crate::Plan::deployments`].
    pub workload: usize,
    /// The number of pods.
    pub pods: u32,
    /// Why no node takes the pods.
    pub reason: StrandingReason,
}

/// The reason why a pod is stranded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum StrandingReason {
    /// The node of a DaemonSet's pod is full.
    FullNode,
    /// The zone of the pod's volume has no node that could run the pod.
    EmptyZone {
        /// The zone of the volume.
        zone: ZoneId,
        /// The index of a node group that could run the pod, in that zone if there is one.
        node_group: usize,
    },
    /// The nodes in the zone of the pod's volume have no free capacity for the pod.
    FullZone(ZoneId),
    /// The pod of a Job fits no node, and none is launched for it.
    NoNode,
}
