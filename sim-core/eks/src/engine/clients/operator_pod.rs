//! When the process of an operator leaves its node, and where it goes.
//!
//! Not modeled: its resource requests and the pull of its image. It fits on any schedulable node.

use super::state::Clients;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::{Instance, Node};
use crate::ids::NodeId;
use crate::parameters::Parameters;
use sim_kernel::SimTime;

/// The pod of a client with a fixed number of replicas.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OperatorPod {
    pub process: u32,
    deletion: Option<DeletionTimer>,
    is_deleted: bool,
}

#[derive(Clone, Copy, Debug)]
struct DeletionTimer {
    /// The generation of the leading controller manager that has started the timer.
    leader: u32,
    due: SimTime,
}

impl OperatorPod {
    pub fn new(process: u32) -> Self {
        OperatorPod { process, deletion: None, is_deleted: false }
    }

    /// Returns whether the pod has been deleted, so that it needs another node. A new `leader` starts the timers again.
    pub fn check_deletion(&mut self, now: SimTime, node: &Node, leader: u32, parameters: &Parameters) -> bool {
        if self.is_deleted {
            return true;
        }
        let due = if node.is_out_of_service() || was_drained(node) {
            now
        } else if node.is_deleted() {
            now + parameters.controllers.pod_gc_quarantine
        } else if node.is_tainted_no_execute() {
            now + parameters.node_lifecycle.toleration
        } else {
            self.deletion = None;
            return false;
        };
        let due = self.deletion.filter(|timer| timer.leader == leader).map_or(due, |timer| timer.due.min(due));
        self.deletion = Some(DeletionTimer { leader, due });
        self.is_deleted = due <= now;
        self.is_deleted
    }
}

/// Whether a node has ended as planned. A drain has then moved its pods first.
pub(super) fn was_drained(node: &Node) -> bool {
    node.is_being_emptied() && node.instance() == Instance::Terminated
}

impl Clients {
    /// Returns the running, schedulable node with the fewest client processes.
    pub(super) fn node_for_operator(&self, cluster: &ClusterState) -> Option<NodeId> {
        let usable = (0..cluster.node_count()).map(NodeId).filter(|node| {
            let state = &cluster.nodes[node.index()];
            state.is_schedulable() && state.has_network() && self.kubelets[node.index()].is_running()
        });
        usable.min_by_key(|node| self.processes_on(*node).len())
    }

    /// Moves the stopped process of the operator at `index` to `node`.
    pub(super) fn move_operator(&mut self, index: usize, node: NodeId) {
        let process = self.operators[index].process;
        self.operators[index] = OperatorPod::new(process);
        let old = std::mem::replace(&mut self.in_cluster_processes[process as usize].node, node);
        self.processes_by_node[old.index()].retain(|other| *other != process);
        self.place_process(process, node);
    }
}
