//! The CPU state of each node, with an index of the nodes that the periodic sync must visit.

use super::node::NodeCpu;
use crate::ids::NodeId;

/// The nodes that have had CPU usage. A node is *active* from its last change until [`NodeTable::retain_active`] drops
/// it, so a sync costs nothing for the nodes whose usage is constant.
#[derive(Clone, Debug, Default)]
pub(crate) struct NodeTable {
    /// The state by node index. It is boxed, because it is moved out of the table while the node's pods are updated.
    slots: Vec<Option<Box<NodeCpu>>>,
    /// The active nodes, in ascending order.
    active: Vec<NodeId>,
}

impl NodeTable {
    pub fn get(&self, id: NodeId) -> Option<&NodeCpu> {
        self.slots.get(id.index())?.as_deref()
    }

    pub fn iter(&self) -> impl Iterator<Item = (NodeId, &NodeCpu)> {
        (0..).map(NodeId).zip(&self.slots).filter_map(|(id, slot)| Some((id, slot.as_deref()?)))
    }

    pub(super) fn active_count(&self) -> usize {
        self.active.len()
    }

    /// Returns a node for a change, and makes it active.
    pub(super) fn activate(&mut self, id: NodeId) -> Option<&mut NodeCpu> {
        let node = self.slots.get_mut(id.index())?.as_deref_mut()?;
        if let Err(position) = self.active.binary_search(&id) {
            self.active.insert(position, id);
        }
        Some(node)
    }

    /// Returns all nodes, for a change that does not affect their usage or dormancy.
    pub(super) fn values_mut(&mut self) -> impl Iterator<Item = &mut NodeCpu> {
        self.slots.iter_mut().filter_map(|slot| slot.as_deref_mut())
    }

    pub(super) fn remove(&mut self, id: NodeId) -> Option<Box<NodeCpu>> {
        self.slots.get_mut(id.index())?.take()
    }

    pub(super) fn insert(&mut self, id: NodeId, node: Box<NodeCpu>) {
        if self.slots.len() <= id.index() {
            self.slots.resize_with(id.index() + 1, || None);
        }
        self.slots[id.index()] = Some(node);
        self.activate(id);
    }

    /// Returns the active nodes, in ascending order.
    pub fn active_mut(&mut self) -> impl Iterator<Item = (NodeId, &mut NodeCpu)> {
        let (mut slots, mut next_index) = (self.slots.iter_mut(), 0);
        self.active.iter().filter_map(move |id| {
            let skipped = id.index() - std::mem::replace(&mut next_index, id.index() + 1);
            Some((*id, slots.nth(skipped)?.as_deref_mut()?))
        })
    }

    pub fn retain_active(&mut self, is_active: impl Fn(NodeId, &NodeCpu) -> bool) {
        self.active.retain(|id| self.slots[id.index()].as_deref().is_some_and(|node| is_active(*id, node)));
    }
}
