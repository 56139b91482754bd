//! The pods among which each workload's configured CPU `load` is divided.

use crate::ids::{NodeId, WorkloadId};

/// Tracks where each workload's ready pods run, so that a change to one pod updates only the nodes of its workload.
#[derive(Clone, Debug, Default)]
pub(in crate::engine::kubelet) struct LoadReceivers {
    /// The node of each pod that receives load, by workload.
    nodes_by_workload: Vec<Vec<NodeId>>,
    changed_workloads: Vec<WorkloadId>,
    /// The nodes on which a pod has stopped receiving load.
    nodes_of_removed_pods: Vec<NodeId>,
}

impl LoadReceivers {
    pub fn new(workload_count: usize) -> LoadReceivers {
        LoadReceivers { nodes_by_workload: vec![Vec::new(); workload_count], ..LoadReceivers::default() }
    }

    pub fn count(&self, workload: WorkloadId) -> usize {
        self.nodes_by_workload[workload.index()].len()
    }

    pub fn add(&mut self, workload: WorkloadId, node: NodeId) {
        self.nodes_by_workload[workload.index()].push(node);
        self.mark_changed(workload);
    }

    pub fn remove(&mut self, workload: WorkloadId, node: NodeId) {
        let nodes = &mut self.nodes_by_workload[workload.index()];
        let position = nodes.iter().position(|it| *it == node).expect("a pod that received load was added");
        self.nodes_of_removed_pods.push(nodes.swap_remove(position));
        self.mark_changed(workload);
    }

    /// Records that a workload's load must be divided again.
    pub fn mark_changed(&mut self, workload: WorkloadId) {
        self.changed_workloads.push(workload);
    }

    /// Returns the nodes on which a pod's load may have changed since the last call. A node can occur more than once.
    pub fn take_changed_nodes(&mut self) -> Vec<NodeId> {
        let mut nodes = std::mem::take(&mut self.nodes_of_removed_pods);
        self.changed_workloads.sort_unstable();
        self.changed_workloads.dedup();
        nodes.extend(self.changed_workloads.drain(..).flat_map(|workload| &self.nodes_by_workload[workload.index()]));
        nodes
    }
}
