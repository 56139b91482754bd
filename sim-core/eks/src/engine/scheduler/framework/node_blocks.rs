//! Upper bounds on the free resources in blocks of nodes, so that a search can skip a block of full nodes.

use crate::engine::scheduler::preemption::{ResourceAmounts, covers};

/// The number of nodes in a block.
pub(super) const NODES_PER_BLOCK: usize = 32;

/// For each block, the largest free amount of each resource on any of its nodes. An entry is `None` if it must be
/// recomputed.
#[derive(Clone, Debug, Default)]
pub(super) struct NodeBlocks(Vec<Option<ResourceAmounts>>);

impl NodeBlocks {
    pub(super) fn new(nodes: usize) -> Self {
        NodeBlocks(vec![None; nodes.div_ceil(NODES_PER_BLOCK)])
    }

    /// Invalidates the bound of the block that contains the node at `position` in the search order.
    pub(super) fn invalidate(&mut self, position: usize) {
        self.0[position / NODES_PER_BLOCK] = None;
    }

    /// Returns whether any node in the block that contains `position` may fit the requests. `free` yields the free
    /// resources of each node in that block.
    pub(super) fn check_may_fit(
        &mut self,
        position: usize,
        requests: ResourceAmounts,
        free: impl Iterator<Item = ResourceAmounts>,
    ) -> bool {
        let max_free = self.0[position / NODES_PER_BLOCK].get_or_insert_with(|| {
            free.fold([i64::MIN; 4], |max_free, free| std::array::from_fn(|kind| max_free[kind].max(free[kind])))
        });
        covers(*max_free, requests)
    }
}
