//! The end of a node's startup, if its NodePool has `startupTaints`:
//!
//! ```text
//! Ready -> a DaemonSet's pod becomes Ready -> the taint is removed -> the pending pods are scheduled
//! ```

use crate::engine::cluster::node::Ready;
use crate::engine::event::Calendar;
use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::engine::node_autoscaling::karpenter::startup_taints;
use crate::engine::world::World;
use crate::ids::NodeId;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

impl World {
    /// Removes each startup taint from a node once the responsible DaemonSet's pod is Ready on that node. Then retries
    /// scheduling the pending pods.
    pub(crate) fn remove_startup_taints(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let has_startup_taints = self.cluster.nodes[node.index()].has_startup_taints;
        if !has_startup_taints
            || !startup_taints::remove_if_daemons_ready(&self.model, &mut self.cluster, &mut self.scheduler, node)
        {
            return;
        }
        let state = &self.cluster.nodes[node.index()];
        if state.is_schedulable() && !state.has_startup_taints {
            self.metrics.on_node_schedulable(now, node);
        }
        self.on_node_schedulable(now, calendar);
        self.queue_missing_daemon_pods(now, node, calendar);
    }

    /// Records a timeline event if a Ready node still has a startup taint while pods are pending.
    pub(super) fn record_remaining_startup_taint(&mut self, now: SimTime) {
        let view = ClusterView::new(&self.model, &self.cluster, &self.scheduler, &self.ec2, &self.node_autoscaler);
        let mut nodes = view.node_pool_nodes();
        let found = nodes.find(|(_, node)| node.has_startup_taints && node.ready() == Some(Ready::True));
        let Some((id, node)) = found else { return };
        if !self.karpenter.has_pods_to_provision(view, now) {
            return;
        }
        let Some(startup) = startup_taints::first_remaining(&self.model, &self.cluster, &self.scheduler, id) else {
            return;
        };
        let message = || {
            let reason = match startup.removed_by.first() {
                Some(daemon_set) => format!("no pod of DaemonSet {daemon_set} is Ready there"),
                None => "nothing removes it".to_owned(),
            };
            let (pool, key) = (&self.model.cluster.node_groups[node.group.index()].name, &startup.taint.key);
            format!("a new node of NodePool {pool} keeps the startup taint {key}, because {reason}")
        };
        self.metrics.timeline.record(now, Weight::Step, None, EventKind::KarpenterStartupTaint, node.group, message);
    }
}
