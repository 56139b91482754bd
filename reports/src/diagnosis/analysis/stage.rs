//! The stages of a pod's recovery and of a request.

use serde::{Deserialize, Serialize};

/// The stage in which time is lost or a request fails. The pod stages come first, in chronological order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Stage {
    /// A pseudo-stage for a cause that made a disruption possible, such as a single replica. The amount of such a cause
    /// is the whole disruption that followed. The same time or requests are also counted in the real stages.
    Precondition,
    /// The time until the control plane marks the node NotReady.
    Detection,
    /// The time until the node lifecycle controller taints the node.
    TaintQueue,
    /// The time until the pod's toleration of the node's `not-ready` or `unreachable` taint expires.
    Toleration,
    /// The time that a drain or rollout waits to remove the pod, plus the pod's termination time.
    Eviction,
    /// The time until a controller creates the replacement pod.
    Creation,
    /// The time for which the pod is unscheduled and no node is being launched for it.
    Scheduling,
    /// The time until an Auto Scaling group notices a lost instance, and launches its replacement.
    InstanceReplacement,
    /// The time for a new node to launch and join the cluster.
    NodeLaunch,
    /// The time until the pod has its volume and IP address.
    Attachment,
    /// The time for image pulls and init containers.
    ImagePull,
    /// The time until the containers pass their probes and the pod becomes an endpoint.
    Readiness,
    /// A request finds no route, address or connection.
    Connection,
    /// A request is sent to a pod that cannot respond, or there is no pod to send it to.
    Routing,
    /// A request waits for CPU, a worker or an API Priority and Fairness seat, or is rejected for lack of one.
    Queueing,
    /// A request is being served, or waits for a dependency.
    Serving,
    /// Any other stage. A stage name that this ekssim version does not know also deserializes to this variant.
    #[serde(other)]
    Other,
}

impl Stage {
    /// Returns the name shown in reports.
    pub(crate) fn label(self) -> &'static str {
        match self {
            Stage::Precondition => "precondition",
            Stage::Detection => "detection",
            Stage::TaintQueue => "taint queue",
            Stage::Toleration => "toleration",
            Stage::Eviction => "eviction",
            Stage::Creation => "creation",
            Stage::Scheduling => "scheduling",
            Stage::InstanceReplacement => "Auto Scaling health check",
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
            Stage::InstanceReplacement => "until a replacement is launched",
            Stage::NodeLaunch => "until a new node is Ready",
            Stage::Attachment => "volume and IP address",
            Stage::ImagePull => "images and init containers",
            Stage::Readiness => "until the pod is Ready",
            _ => "",
        }
    }
}
