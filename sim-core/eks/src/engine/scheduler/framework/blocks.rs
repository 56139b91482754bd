//! Upper bounds of the free resources in blocks of nodes, so that a search skips a full block at once.

use crate::engine::scheduler::preemption::{Amounts, covers};

/// The nodes in a block.
pub(super) const BLOCK: usize = 32;

/// By block: the most of each resource that any of its nodes has free, or `None` after a change.
#[derive(Clone, Debug, Default)]
pub(super) struct Blocks(Vec<Option<Amounts>>);

impl Blocks {
    pub fn new(nodes: usize) -> Self {
        Blocks(vec![None; nodes.div_ceil(BLOCK)])
    }

    /// Forgets the bound of the block with this position.
    pub fn invalidate(&mut self, position: usize) {
        self.0[position / BLOCK] = None;
    }

    /// Whether a node of the block at this position may have the resources. `free` lists those of its nodes.
    pub fn may_fit(&mut self, position: usize, requests: Amounts, free: impl Iterator<Item = Amounts>) -> bool {
        let most = self.0[position / BLOCK].get_or_insert_with(|| {
            free.fold([i64::MIN; 4], |most, free| std::array::from_fn(|kind| most[kind].max(free[kind])))
        });
        covers(*most, requests)
    }
}
