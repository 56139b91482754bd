//! The pods that a selector matches, counted by node and by class of nodes.

/// The pods of a compiled selector. Counts are signed: a simulation may remove a pod before it adds one.
#[derive(Clone, Debug, Default)]
pub(super) struct PodGroup {
    /// Pod affinity counts terminating pods. Topology spread does not (`countPodsMatchSelector`).
    pub(super) includes_terminating: bool,
    /// Whether each revision of the workload has a group of its own.
    pub(super) per_revision: bool,
    /// Nodes beyond the end have no pods, so an empty group takes no memory.
    by_node: Vec<i16>,
    /// By the slot of a class: pods on nodes that exist.
    by_slot: Vec<i32>,
}

impl PodGroup {
    pub(super) fn new(includes_terminating: bool, per_revision: bool) -> Self {
        PodGroup { includes_terminating, per_revision, ..PodGroup::default() }
    }

    /// Adds pods on one of `nodes` nodes. `slot` is that of the node's class if the node exists.
    pub(super) fn add(&mut self, node: usize, nodes: usize, slot: Option<usize>, pods: i32) {
        if node >= self.by_node.len() {
            self.by_node.resize(nodes, 0);
        }
        self.by_node[node] = self.by_node[node].wrapping_add(pods as i16);
        if let Some(slot) = slot {
            self.add_to_slot(slot, pods);
        }
    }

    /// Counts the pods of a node that now exists, or stops counting them.
    pub(super) fn include_node(&mut self, node: usize, slot: usize, exists: bool) {
        let pods = self.on_node(node);
        if pods != 0 {
            self.add_to_slot(slot, if exists { pods } else { -pods });
        }
    }

    fn add_to_slot(&mut self, slot: usize, pods: i32) {
        if slot >= self.by_slot.len() {
            self.by_slot.resize(slot + 1, 0);
        }
        self.by_slot[slot] += pods;
    }

    #[inline]
    pub(super) fn on_node(&self, node: usize) -> i32 {
        self.by_node.get(node).map_or(0, |pods| i32::from(*pods))
    }

    pub(super) fn in_slot(&self, slot: usize) -> i32 {
        self.by_slot.get(slot).copied().unwrap_or(0)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.by_slot.iter().all(|pods| *pods <= 0)
    }
}
