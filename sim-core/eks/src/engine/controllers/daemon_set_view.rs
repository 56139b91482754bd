//! Read-only queries of DaemonSets: which nodes should run their pods, and whether those pods provide the pod
//! network.

use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::{Node, Ready};
use crate::engine::cluster::pod::Pod;
use crate::engine::scheduler::state::Scheduler;
use crate::ids::{NodeId, WorkloadId};
use crate::model::Model;
use crate::plan::DaemonSet;

/// A read-only view of the DaemonSet specs together with the current nodes and pods.
#[derive(Clone, Copy)]
pub(crate) struct DaemonSetView<'a> {
    pub(crate) model: &'a Model,
    pub(crate) cluster: &'a ClusterState,
    pub(crate) scheduler: &'a Scheduler,
}

impl DaemonSetView<'_> {
    /// Returns whether a DaemonSet should run a pod on a node and has none there.
    pub(super) fn needs_pod_on_node(&self, id: WorkloadId, node: NodeId) -> bool {
        let set = &self.cluster.daemon_sets[self.cluster.daemon_set_index(id)];
        set.exists && set.pod_on(node).is_none() && self.should_run_on_node(id, node)
    }

    /// Returns whether a node's condition, labels and taints allow a DaemonSet's pod (`NodeShouldRunDaemonPod`).
    /// A cordon is always tolerated.
    pub(crate) fn should_run_on_node(&self, id: WorkloadId, node: NodeId) -> bool {
        let state = &self.cluster.nodes[node.index()];
        tolerates_ready_condition(self.spec(id), state) && self.scheduler.cache().matches_labels_and_taints(id, node)
    }

    /// Returns whether a pod provides its node's pod network, as aws-node does.
    pub(crate) fn is_cni_pod(&self, pod: &Pod) -> bool {
        pod.is_daemon() && self.spec(pod.deployment).brings_network
    }

    /// Returns whether a DaemonSet provides a node's pod network. If none does, the network comes up without waiting
    /// for a pod.
    pub(crate) fn has_cni_daemon_set(&self, node: NodeId) -> bool {
        let sets = self.model.cluster.daemon_sets.iter().enumerate();
        let mut providers = sets.filter(|(_, spec)| spec.brings_network);
        providers
            .any(|(index, _)| self.scheduler.cache().matches_labels_and_taints(self.cluster.daemon_set_id(index), node))
    }

    fn spec(&self, id: WorkloadId) -> &DaemonSet {
        &self.model.cluster.daemon_sets[self.cluster.daemon_set_index(id)]
    }
}

/// Returns whether a Node object exists and a DaemonSet's pods tolerate its Ready condition.
pub(super) fn tolerates_ready_condition(spec: &DaemonSet, node: &Node) -> bool {
    let is_ready = node.ready() == Some(Ready::True) && !node.is_tainted();
    node.ready().is_some() && (is_ready || spec.tolerates_not_ready())
}
