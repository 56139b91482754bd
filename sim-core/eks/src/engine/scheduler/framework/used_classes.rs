//! The node classes that have had a node in a run.

/// A class of equivalent nodes that has had at least one node in this run, with its current node count.
#[derive(Clone, Copy, Debug)]
pub(super) struct UsedNodeClass {
    pub(super) class: usize,
    pub(super) node_count: u32,
}

/// The classes that have had a node. Pods are counted only for these, because a NodePool can have thousands of classes
/// of which no node is ever launched.
#[derive(Clone, Debug)]
pub(super) struct UsedClasses {
    /// The classes, in the order in which they got their first node.
    pub(super) list: Vec<UsedNodeClass>,
    /// For each class, its index in `list`. `None` if the class has never had a node.
    indices: Vec<Option<u32>>,
}

impl UsedClasses {
    pub(super) fn none_of(class_count: usize) -> Self {
        UsedClasses { list: Vec::new(), indices: vec![None; class_count] }
    }

    #[inline]
    pub(super) fn index_of(&self, class: u32) -> Option<usize> {
        self.indices[class as usize].map(|index| index as usize)
    }

    /// Updates the node count of a class after a Node was created or deleted. Returns the index of the class in `list`.
    pub(super) fn update_node_count(&mut self, class: u32, exists: bool) -> usize {
        let index = *self.indices[class as usize].get_or_insert_with(|| {
            self.list.push(UsedNodeClass { class: class as usize, node_count: 0 });
            self.list.len() as u32 - 1
        }) as usize;
        let nodes = &mut self.list[index].node_count;
        *nodes = if exists { *nodes + 1 } else { *nodes - 1 };
        index
    }

    /// Returns the number of Node objects.
    pub(super) fn node_count(&self) -> usize {
        self.list.iter().map(|used_class| used_class.node_count as usize).sum()
    }
}
