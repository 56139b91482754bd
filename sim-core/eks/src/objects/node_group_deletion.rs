//! The deletion of a node group.

use serde::{Deserialize, Serialize};
use sim_kernel::{SimDuration, SimTime};

/// The deletion of a node group. In the plan, a deletion is an ordinary step that scales the group to zero nodes. This
/// object marks that step as a deletion.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct NodeGroupDeletion {
    /// The name of the node group.
    pub node_group: String,
    /// The time of the step that scales the group to zero nodes.
    pub at: SimTime,
    /// The maximum time for which EKS drains the nodes of a managed node group before terminating them.
    pub drain_limit: SimDuration,
}

impl NodeGroupDeletion {
    /// Returns an object that marks the step at time `at` as the deletion of `node_group`.
    pub fn new(node_group: String, at: SimTime, drain_limit: SimDuration) -> Self {
        NodeGroupDeletion { node_group, at, drain_limit }
    }
}
