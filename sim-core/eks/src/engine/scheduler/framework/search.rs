//! One scheduling cycle: filter nodes until enough pass, score those, and pick one of the best.

use super::filters::{Filters, Rejection};
use super::node_blocks::{NODES_PER_BLOCK, NodeBlocks};
use super::scores::{ScoredNode, resource_score};
use super::{NodeInfo, Placement, PodKey, SearchResult, SystemTaints};
use crate::engine::scheduler::preemption::ResourceAmounts;
use crate::ids::{NodeId, WorkloadId};
use crate::plan::ZoneId;
use std::ops::Range;

/// The minimum number of feasible nodes that a search looks for before it stops (`minFeasibleNodesToFind`).
const MIN_FEASIBLE_NODES: usize = 100;
/// The epoch of a cached result whose node has changed. No signature has it.
const STALE_EPOCH: u64 = 0;

/// The state that is kept between searches.
#[derive(Clone, Debug, Default)]
pub(super) struct SearchState {
    /// The `percentageOfNodesToScore` setting. If it is 0, the percentage depends on the cluster's size.
    percentage_of_nodes_to_score: usize,
    /// The existing nodes in round-robin order of zones (`nodeTree.list`). Empty if it must be rebuilt.
    node_order: Vec<u32>,
    /// The position of each existing node in `node_order`.
    positions: Vec<Option<u32>>,
    /// The position where the next search starts (`nextStartNodeIndex`).
    next_start_position: usize,
    blocks: NodeBlocks,
    /// The cached filter result and resource score of each node, indexed like `node_order`. The cache pays off because
    /// consecutive pods usually have the same `signature`, and a binding invalidates only one entry.
    cached_results: Vec<CachedResult>,
    signature: PodSignature,
    /// The number of times that `signature` has changed.
    signature_epoch: u64,
    /// The feasible nodes of the last search, kept to reuse the allocation.
    feasible: Vec<ScoredNode>,
    /// The pods for which a search has failed since the cluster last changed, each with its volume's zone. The
    /// scheduler does not search again for these pods. This matters because each new node triggers a retry of thousands
    /// of identical pods, and almost all of those retries fail.
    failed_searches: Vec<(PodKey, Option<ZoneId>)>,
}

/// The parts of a template that [`Filters::check_taints_labels_and_requests`] and [`resource_score`] read.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct PodSignature {
    requests: ResourceAmounts,
    requests_for_score: [i64; 2],
    constraints_index: usize,
    tolerated_system_taints: SystemTaints,
}

/// The result of [`Filters::check_taints_labels_and_requests`] for a node, with the node's resource score.
#[derive(Clone, Copy, Debug)]
struct CachedResult {
    /// The [`SearchState::signature_epoch`] in which the result is valid, or [`STALE_EPOCH`].
    epoch: u64,
    result: Result<ScoredNode, Rejection>,
}

impl SearchState {
    pub(super) fn new(percent: usize) -> Self {
        SearchState {
            percentage_of_nodes_to_score: percent,
            signature_epoch: STALE_EPOCH + 1,
            ..SearchState::default()
        }
    }

    pub(super) fn invalidate_order(&mut self) {
        self.node_order.clear();
        self.positions.clear();
        self.clear_failed_searches();
    }

    /// Clears the list of failed searches. Call this after any change that may make a pod schedulable.
    pub(super) fn clear_failed_searches(&mut self) {
        self.failed_searches.clear();
    }

    pub(super) fn invalidate_node(&mut self, node: usize) {
        self.clear_failed_searches();
        if let Some(Some(position)) = self.positions.get(node) {
            self.blocks.invalidate(*position as usize);
            self.cached_results[*position as usize].epoch = STALE_EPOCH;
        }
    }

    fn build_order(&mut self, nodes: &[NodeInfo], zones: usize) {
        let mut by_zone = vec![Vec::new(); zones];
        for (index, node) in (0..).zip(nodes).filter(|(_, node)| node.has_node_object) {
            by_zone[node.zone.index()].push(index);
        }
        self.positions = vec![None; nodes.len()];
        for round in 0..by_zone.iter().map(Vec::len).max().unwrap_or(0) {
            for &node in by_zone.iter().filter_map(|zone| zone.get(round)) {
                self.positions[node as usize] = Some(self.node_order.len() as u32);
                self.node_order.push(node);
            }
        }
        self.blocks = NodeBlocks::new(self.node_order.len());
        self.cached_results =
            vec![CachedResult { epoch: STALE_EPOCH, result: Err(Rejection::Resources) }; self.node_order.len()];
    }

    /// Collects up to `max_feasible` feasible nodes (`findNodesThatPassFilters`), and returns the number of nodes
    /// evaluated.
    fn find_feasible_nodes(&mut self, placement: &Placement, filters: &Filters<'_>, max_feasible: usize) -> usize {
        let (count, template) = (self.node_order.len(), filters.template);
        let signature = PodSignature {
            requests: template.requests,
            requests_for_score: template.requests_for_score,
            constraints_index: template.constraints_index,
            tolerated_system_taints: template.tolerated_system_taints,
        };
        if self.signature != signature {
            self.signature = signature;
            self.signature_epoch += 1;
        }
        self.feasible.clear();
        let (start, mut evaluated) = (self.next_start_position % count.max(1), 0);
        for (mut at, end) in [(start, count), (0, start)] {
            while at < end && self.feasible.len() < max_feasible {
                // Stop at the end of the block, and early enough not to find more nodes than are needed.
                let to =
                    end.min((at / NODES_PER_BLOCK + 1) * NODES_PER_BLOCK).min(at + max_feasible - self.feasible.len());
                if !self.check_block_full(at, placement, template.requests) {
                    self.filter_range(at..to, placement, filters);
                }
                evaluated += to - at;
                at = to;
            }
        }
        self.next_start_position = start + evaluated;
        evaluated
    }

    /// Returns whether the block that contains position `at` is known to have no node with enough resources. Finding
    /// this out can cost as much as filtering the block. The function therefore checks only if the node just before
    /// `at` was full, and otherwise returns false.
    fn check_block_full(&mut self, at: usize, placement: &Placement, requests: ResourceAmounts) -> bool {
        let before = at.checked_sub(1).map(|before| self.cached_results[before].result);
        let free = self.node_order[at / NODES_PER_BLOCK * NODES_PER_BLOCK..]
            .iter()
            .take(NODES_PER_BLOCK)
            .map(|node| placement.nodes[*node as usize].free);
        matches!(before, Some(Err(Rejection::Resources))) && !self.blocks.check_may_fit(at, requests, free)
    }

    fn filter_range(&mut self, range: Range<usize>, placement: &Placement, filters: &Filters<'_>) {
        for (cached, node) in self.cached_results[range.clone()].iter_mut().zip(&self.node_order[range]) {
            let index = *node as usize;
            let passes = || filters.needs_only_basic_checks || filters.check(&placement.candidate_node(index)).is_ok();
            if cached.epoch == self.signature_epoch {
                if let Ok(scored) = cached.result
                    && passes()
                {
                    self.feasible.push(scored);
                }
            } else if let Err(rejection) = filters.check_taints_labels_and_requests(index) {
                *cached = CachedResult { epoch: self.signature_epoch, result: Err(rejection) };
            } else {
                // Push the local `scored` value. Reading it back from `cached` just after the write would stall the
                // processor for longer than the filters take.
                let info = &placement.nodes[index];
                let used_class = placement.used_classes.index_of(info.class).expect("the class of a Node is in use");
                let scored = ScoredNode::new(index, used_class, resource_score(placement, index, filters.template));
                *cached = CachedResult { epoch: self.signature_epoch, result: Ok(scored) };
                if passes() {
                    self.feasible.push(scored);
                }
            }
        }
    }
}

impl Placement {
    /// Returns the best node for a workload's pod without binding it. Ties go to the first node found.
    pub fn search(&mut self, workload: WorkloadId) -> SearchResult {
        self.search_in(workload, None)
    }

    /// Like [`Placement::search`], for a pod whose volume may pin it to a zone.
    pub(crate) fn search_in(&mut self, workload: WorkloadId, volume_zone: Option<ZoneId>) -> SearchResult {
        self.select_node(self.newest_pod_key(workload), volume_zone, 0)
    }

    /// Filters the one node that a DaemonSet's pod may run on.
    pub(crate) fn search_on(&self, workload: WorkloadId, node: NodeId) -> SearchResult {
        let passes = self.passes_filters(self.newest_pod_key(workload), None, node);
        SearchResult { node: passes.then_some(node), filtered: 1, scored: 0 }
    }

    /// Returns the best node for a pod. The random number `tie_breaker` breaks ties, as in `selectHost`.
    pub(in crate::engine::scheduler) fn select_node(
        &mut self,
        pod: PodKey,
        volume_zone: Option<ZoneId>,
        tie_breaker: u64,
    ) -> SearchResult {
        let max_feasible =
            feasible_nodes_to_find(self.used_classes.node_count(), self.search.percentage_of_nodes_to_score);
        self.select_among_feasible(max_feasible, pod, volume_zone, tie_breaker)
    }

    /// Returns the best node for a pod that already runs when the simulation starts. Scores only 100 feasible nodes,
    /// which is upstream's minimum. The exact number would depend on the cluster's size when the pod was scheduled,
    /// which is unknown. Scoring more nodes would also dominate the setup time of a large cluster.
    pub(crate) fn select_node_for_initial_pod(
        &mut self,
        pod: PodKey,
        volume_zone: Option<ZoneId>,
        tie_breaker: u64,
    ) -> Option<NodeId> {
        self.select_among_feasible(MIN_FEASIBLE_NODES, pod, volume_zone, tie_breaker).node
    }

    /// Returns the best of the next `max_feasible` feasible nodes.
    fn select_among_feasible(
        &mut self,
        max_feasible: usize,
        pod: PodKey,
        volume_zone: Option<ZoneId>,
        tie_breaker: u64,
    ) -> SearchResult {
        if self.search.failed_searches.contains(&(pod, volume_zone)) {
            // The same search has already failed. Return what repeating it would give: every node is filtered, and the
            // search ends where it started.
            let nodes = self.search.node_order.len();
            self.search.next_start_position = self.search.next_start_position % nodes.max(1) + nodes;
            return SearchResult { node: None, filtered: nodes as u32, scored: 0 };
        }
        let template_index = self.get_or_create_template(pod);
        let mut search = std::mem::take(&mut self.search);
        if search.node_order.is_empty() {
            search.build_order(&self.nodes, self.classes.zone_count);
        }
        let template = &self.templates[template_index];
        let filtered = search.find_feasible_nodes(self, &Filters::new(self, template, volume_zone), max_feasible);
        let feasible = &mut search.feasible;
        self.add_normalized_scores(template, feasible);
        let best = feasible.iter().map(|node| node.total_score).max();
        let mut ties = feasible.iter().filter(|node| Some(node.total_score) == best);
        let chosen =
            ties.nth((tie_breaker % ties.clone().count().max(1) as u64) as usize).map(|node| NodeId(node.node));
        let result = SearchResult { node: chosen, filtered: filtered as u32, scored: feasible.len() as u32 };
        if chosen.is_none() {
            search.failed_searches.push((pod, volume_zone));
        }
        self.search = search;
        result
    }
}

/// Returns the number of feasible nodes at which a search stops (`numFeasibleNodesToFind`).
fn feasible_nodes_to_find(nodes: usize, percent: usize) -> usize {
    // By default, the percentage falls from 50 by one point for every 125 nodes, down to 5.
    let adaptive = 50usize.saturating_sub(nodes / 125).max(5);
    let percent = if percent == 0 { adaptive } else { percent };
    (nodes * percent / 100).max(MIN_FEASIBLE_NODES)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn feasible_node_limit_adapts_to_cluster_size() {
        let limits = [10, 100, 1_000, 5_000, 10_000].map(|nodes| feasible_nodes_to_find(nodes, 0));
        assert_eq!(limits, [100, 100, 420, 500, 500]);
    }
}
