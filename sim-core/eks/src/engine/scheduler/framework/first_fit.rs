//! The search for the first node that fits a pod, as the node autoscalers do it: with filters, but without scores.
//!
//! An autoscaler places thousands of identical pods in a row. A node that has rejected one of these pods is not checked
//! again, and a zone at its maximum skew is skipped as a whole. The time per pod therefore does not grow with the
//! number of nodes.

use super::filters::Filters;
use super::{Placement, PodKey};
use crate::ids::NodeId;
use crate::plan::ZoneId;

/// The scope of a rejection: one node, or all nodes with the same labels.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RejectionScope {
    /// The pod does not fit this node, and the next identical pod will not fit it either.
    ThisNode,
    /// No node with the same labels fits this pod, but that can change with the next pod that is placed.
    NodesWithSameLabels,
}

/// Nodes in the order in which they are tried.
#[derive(Clone, Debug, Default)]
pub(crate) struct NodeList {
    /// The nodes, grouped by class (equal labels and taints). Each node is stored with its position in the list.
    nodes_by_class: Vec<(u32, Vec<(u32, NodeId)>)>,
    len: u32,
}

/// The progress of a search in a [`NodeList`] while identical pods are placed. For each class of equivalent nodes, the
/// cursor counts the nodes at the start of the list that have already rejected one of these pods.
#[derive(Clone, Debug, Default)]
pub(crate) struct FirstFitCursor {
    rejected_per_class: Vec<usize>,
    has_found_node: bool,
}

impl FirstFitCursor {
    pub(crate) fn restart(&mut self) {
        self.rejected_per_class.clear();
        self.has_found_node = false;
    }
}

impl NodeList {
    pub(crate) fn new(placement: &Placement, nodes: impl IntoIterator<Item = NodeId>) -> Self {
        let mut list = NodeList::default();
        for node in nodes {
            list.push(placement, node);
        }
        list
    }

    pub(crate) fn push(&mut self, placement: &Placement, node: NodeId) {
        let class = placement.nodes[node.index()].class;
        match self.nodes_by_class.iter_mut().find(|(known, _)| *known == class) {
            Some((_, nodes)) => nodes.push((self.len, node)),
            None => self.nodes_by_class.push((class, vec![(self.len, node)])),
        }
        self.len += 1;
    }

    /// Returns the first node that `check` accepts. Skips the nodes that `cursor` records as rejected, and the classes
    /// whose labels and taints `allows_class` rejects.
    pub(crate) fn find(
        &self,
        cursor: &mut FirstFitCursor,
        allows_class: impl Fn(usize) -> bool,
        check: impl Fn(NodeId) -> Result<(), RejectionScope>,
    ) -> Option<NodeId> {
        cursor.rejected_per_class.resize(self.nodes_by_class.len(), 0);
        let mut first: Option<(u32, NodeId)> = None;
        let classes = self.nodes_by_class.iter().zip(&mut cursor.rejected_per_class);
        for ((_, nodes), rejected) in classes.filter(|((class, _), _)| allows_class(*class as usize)) {
            while let Some(&(position, node)) = nodes.get(*rejected)
                && first.is_none_or(|(first_position, _)| position < first_position)
            {
                match check(node) {
                    Ok(()) => first = Some((position, node)),
                    Err(RejectionScope::ThisNode) => *rejected += 1,
                    Err(RejectionScope::NodesWithSameLabels) => break,
                }
            }
        }
        cursor.has_found_node |= first.is_some();
        first.map(|(_, node)| node)
    }
}

impl Placement {
    /// Returns the first of the nodes that passes all of kube-scheduler's filters.
    pub(crate) fn first_fit(
        &self,
        pod: PodKey,
        volume_zone: Option<ZoneId>,
        nodes: &NodeList,
        cursor: &mut FirstFitCursor,
    ) -> Option<NodeId> {
        let filters = Filters::new(self, self.template(pod), volume_zone);
        let check = |node: NodeId| {
            if !self.has_node_object(node) {
                return Err(RejectionScope::ThisNode);
            }
            let candidate = self.candidate_node(node.index());
            filters.check(&candidate).map_err(|rejection| filters.rejection_scope(&candidate, rejection))
        };
        let matches = &self.classes.constraint_results[filters.template.constraints_index].by_class[..];
        let allows_class = |class: usize| matches[class].matches_affinity && matches[class].tolerates_taints;
        let found = nodes.find(cursor, allows_class, check);
        // The pods placed so far may have raised the global minimum of a hostname spread constraint. A node that was
        // rejected earlier may then fit, so search again from the start.
        if found.is_none() && cursor.has_found_node && filters.template.spreads_over_hosts() {
            cursor.restart();
            return nodes.find(cursor, allows_class, check);
        }
        found
    }
}
