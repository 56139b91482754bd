//! The scheduling simulation of the node autoscalers. Pods are placed one by one, so each placement takes the earlier
//! ones into account.

use crate::engine::cluster::ClusterState;
use crate::engine::ec2::state::Ec2;
use crate::engine::node_autoscaling::autoscaler::NodeAutoscaler;
use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::engine::scheduler::framework::{FirstFitCursor, NodeList, Placement, PodKey};
use crate::engine::scheduler::state::Scheduler;
use crate::ids::NodeId;
use crate::model::Model;
use crate::plan::ZoneId;

/// Indices into the scheduler's `ResourceAmounts`.
pub(super) const CPU: usize = 0;
pub(super) const MEMORY: usize = 1;
pub(super) const GPU: usize = 2;

/// A number of pods with identical scheduling requirements, like upstream's `PodEquivalenceGroup`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct EquivalentPods {
    pub(crate) key: PodKey,
    /// The zone of the pods' volumes.
    pub(crate) volume_zone: Option<ZoneId>,
    pub(crate) count: u32,
}

/// Returns the total number of pods.
pub(super) fn count_pods(pods: &[EquivalentPods]) -> u32 {
    pods.iter().map(|pods| pods.count).sum()
}

/// A view of the cluster to which hypothetical pods and nodes can be added. They exist only in the scheduler's cache.
pub(crate) struct ClusterSnapshot<'a> {
    model: &'a Model,
    cluster: &'a ClusterState,
    scheduler: &'a mut Scheduler,
    ec2: &'a Ec2,
    node_autoscaler: &'a NodeAutoscaler,
}

impl<'a> ClusterSnapshot<'a> {
    pub(crate) fn new(
        model: &'a Model,
        cluster: &'a ClusterState,
        scheduler: &'a mut Scheduler,
        ec2: &'a Ec2,
        node_autoscaler: &'a NodeAutoscaler,
    ) -> Self {
        // Determine the exact taints of each unschedulable node, because some pods tolerate the taints of a NotReady
        // node.
        scheduler.cache_mut().refresh_system_taints(&cluster.nodes);
        ClusterSnapshot { model, cluster, scheduler, ec2, node_autoscaler }
    }

    /// Returns a view that includes the changes simulated so far.
    pub(super) fn view(&self) -> ClusterView<'_> {
        ClusterView::new(self.model, self.cluster, self.scheduler, self.ec2, self.node_autoscaler)
    }

    pub(super) fn model(&self) -> &'a Model {
        self.model
    }

    /// Returns the scheduler's cache, for simulated changes within [`Self::simulate_and_revert`].
    pub(super) fn placement_mut(&mut self) -> &mut Placement {
        self.scheduler.cache_mut()
    }

    /// Runs a simulation, and reverts its changes.
    pub(super) fn simulate_and_revert<T>(&mut self, simulate: impl FnOnce(&mut Self) -> T) -> T {
        let checkpoint = self.scheduler.cache().checkpoint();
        let result = simulate(self);
        self.scheduler.cache_mut().revert(checkpoint);
        result
    }

    /// Binds each pod to the first of `nodes` that passes kube-scheduler's filters, and calls `on_bound` with that
    /// node. On return, `pods.count` is the number of pods that fit on no node.
    pub(super) fn schedule(&mut self, pods: &mut EquivalentPods, nodes: &NodeList, mut on_bound: impl FnMut(NodeId)) {
        let (placement, mut cursor) = (self.scheduler.cache_mut(), FirstFitCursor::default());
        while pods.count > 0
            && let Some(node) = placement.first_fit(pods.key, pods.volume_zone, nodes, &mut cursor)
        {
            placement.simulate_binding(pods.key, node);
            pods.count -= 1;
            on_bound(node);
        }
    }
}
