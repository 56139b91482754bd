//! Counts the pods that a selector matches, for each node and for each class of equivalent nodes.

/// The counts of the pods that one selector matches. Counts are signed, because an autoscaler simulation may remove a
/// pod before it adds one.
#[derive(Clone, Debug, Default)]
pub(super) struct SelectorCounts {
    /// Whether terminating pods count. They do for pod affinity, but not for topology spread
    /// (`countPodsMatchSelector`).
    pub(super) includes_terminating: bool,
    /// Whether the selector matches only one revision of the workload. Each revision then has its own counts.
    pub(super) is_per_revision: bool,
    /// The pod count of each node. Missing entries are zero, so a selector that matches no pod takes no memory.
    by_node: Vec<i16>,
    /// The pod count of each class of equivalent nodes, in the order of `UsedClasses::list`. Pods on deleted
    /// Nodes are excluded.
    by_used_class: Vec<i32>,
}

impl SelectorCounts {
    pub(super) fn new(includes_terminating: bool, per_revision: bool) -> Self {
        SelectorCounts { includes_terminating, is_per_revision: per_revision, ..SelectorCounts::default() }
    }

    /// Adds `pods` to the count of a node. `nodes` is the total number of nodes. `used_class` is the node's index into
    /// the per-class counts, or `None` if the node has no Node object.
    pub(super) fn add(&mut self, node: usize, nodes: usize, used_class: Option<usize>, pods: i32) {
        if node >= self.by_node.len() {
            self.by_node.resize(nodes, 0);
        }
        self.by_node[node] = self.by_node[node].wrapping_add(pods as i16);
        if let Some(used_class) = used_class {
            self.add_to_used_class(used_class, pods);
        }
    }

    /// Adds a node's pods to the per-class counts when the Node is created, and subtracts them when the Node is
    /// deleted.
    pub(super) fn set_node_included(&mut self, node: usize, used_class: usize, exists: bool) {
        let pods = self.on_node(node);
        if pods != 0 {
            self.add_to_used_class(used_class, if exists { pods } else { -pods });
        }
    }

    fn add_to_used_class(&mut self, used_class: usize, pods: i32) {
        if used_class >= self.by_used_class.len() {
            self.by_used_class.resize(used_class + 1, 0);
        }
        self.by_used_class[used_class] += pods;
    }

    #[inline]
    pub(super) fn on_node(&self, node: usize) -> i32 {
        self.by_node.get(node).map_or(0, |pods| i32::from(*pods))
    }

    pub(super) fn in_used_class(&self, used_class: usize) -> i32 {
        self.by_used_class.get(used_class).copied().unwrap_or(0)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.by_used_class.iter().all(|pods| *pods <= 0)
    }
}
