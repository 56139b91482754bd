//! The stages of a pod's recovery and of a request.

use serde::{Deserialize, Serialize};

/// The stage in which time is lost or a request fails. The pod stages come first, in chronological order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Stage {
    /// Not a stage: without this cause the loss would not have happened at all. Its amount is the loss that it made
    /// possible, and overlaps the amounts of the other stages.
    Precondition,
    /// Until the control plane marks the node NotReady.
    Detection,
    /// Until the node lifecycle controller taints the node.
    TaintQueue,
    /// Until the pod's toleration of that taint ends.
    Toleration,
    /// Until a drain or rollout may remove the pod, and it has terminated.
    Eviction,
    /// Until a controller creates the replacement.
    Creation,
    /// While no node fits the pod and none is being launched.
    Scheduling,
    /// While a node for the pod is launched and joins.
    NodeLaunch,
    /// Until the pod has its volume and IP address.
    Attachment,
    /// Image pulls and init containers.
    ImagePull,
    /// Until the containers pass their probes and the pod is an endpoint.
    Readiness,
    /// A request finds no route, address or connection.
    Connection,
    /// A request is sent to a pod that cannot respond, or there is no pod to send it to.
    Routing,
    /// A request waits for CPU, a worker or a seat, or is rejected for lack of one.
    Queueing,
    /// A request is being served, or waits for a dependency.
    Serving,
    /// Anything else, and stages of later versions.
    #[serde(other)]
    Other,
}

impl Stage {
    /// Returns the name shown in reports.
    pub fn label(self) -> &'static str {
        match self {
            Stage::Precondition => "precondition",
            Stage::Detection => "detection",
            Stage::TaintQueue => "taint queue",
            Stage::Toleration => "toleration",
            Stage::Eviction => "eviction",
            Stage::Creation => "creation",
            Stage::Scheduling => "scheduling",
            Stage::NodeLaunch => "node launch",
            Stage::Attachment => "attachment",
            Stage::ImagePull => "image pull",
            Stage::Readiness => "readiness",
            Stage::Connection => "connection",
            Stage::Routing => "routing",
            Stage::Queueing => "queueing",
            Stage::Serving => "serving",
            Stage::Other => "other",
        }
    }

    /// Returns a short description of a pod stage, or an empty string for other stages.
    pub(crate) fn description(self) -> &'static str {
        match self {
            Stage::Detection => "until the failure is detected",
            Stage::TaintQueue => "until the node is tainted",
            Stage::Toleration => "until tolerationSeconds expires",
            Stage::Eviction => "until the old pod is gone",
            Stage::Creation => "until a new pod is created",
            Stage::Scheduling => "until the pod fits on a node",
            Stage::NodeLaunch => "until a new node is Ready",
            Stage::Attachment => "volume and IP address",
            Stage::ImagePull => "images and init containers",
            Stage::Readiness => "until the pod is Ready",
            _ => "",
        }
    }
}
