//! Karpenter's scoring of consolidation: whether the savings justify the disruption.
//!
//! A node's disruption cost is 1 plus the eviction costs of its pods. Karpenter first tries the candidates with the
//! highest savings per unit of disruption cost.
//!
//! The `Balanced` policy compares the savings with the disruption, each as a fraction of the NodePool's total. For
//! example, a consolidation that incurs 10 % of the NodePool's disruption cost must save at least 5 % of the NodePool's
//! price.
//!
//! Source: `kubernetes-sigs/karpenter designs/balanced-consolidation.md`, `pkg/controllers/disruption/balanced.go` and
//! `types.go`, `pkg/utils/disruption/disruption.go`.

use crate::ids::{GroupId, NodeId, PodId};
use crate::measures::{build_metric, count_metric};
use sim_kernel::{SimDuration, SimTime};
use sim_study::Metric;
use std::collections::BTreeMap;

/// The minimum score that the `Balanced` policy accepts. Upstream defines it as 1/k with k = 2.
pub const BALANCED_THRESHOLD: f64 = 0.5;

/// Returns the cost of evicting a pod (upstream: `EvictionCost`). `deletion_cost` is the value of the pod's
/// `controller.kubernetes.io/pod-deletion-cost` annotation.
pub(super) fn eviction_cost_with_deletion_cost(priority: i32, deletion_cost: i32) -> f64 {
    (1.0 + f64::from(deletion_cost) / f64::from(1 << 27) + f64::from(priority) / f64::from(1 << 25)).clamp(0.0, 10.0)
}

/// The price and the disruption cost of one or more nodes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct NodeCosts {
    /// US dollars per hour, or 0 if the price is unknown.
    pub price: f64,
    /// The disruption cost: 1 per node plus the eviction cost of each pod.
    pub disruption: f64,
}

impl NodeCosts {
    /// Returns the costs of a node whose pods have these priorities.
    #[cfg(test)]
    pub fn of(price: f64, priorities: impl Iterator<Item = i32>) -> Self {
        NodeCosts::with_eviction_costs(
            price,
            priorities.map(|priority| eviction_cost_with_deletion_cost(priority, 0)).sum(),
        )
    }

    /// Returns the costs of a node whose pods' eviction costs add up to `eviction_costs`.
    pub(super) fn with_eviction_costs(price: f64, eviction_costs: f64) -> Self {
        NodeCosts { price: if price.is_finite() { price } else { 0.0 }, disruption: 1.0 + eviction_costs }
    }

    /// Returns the price per unit of disruption cost.
    pub fn ratio(&self) -> f64 {
        self.price / self.disruption
    }

    /// Adds the prices and the disruption costs of two sets of nodes.
    pub fn and(self, other: NodeCosts) -> Self {
        NodeCosts { price: self.price + other.price, disruption: self.disruption + other.disruption }
    }
}

/// The costs of an empty set of nodes.
pub const NOTHING: NodeCosts = NodeCosts { price: 0.0, disruption: 0.0 };

/// Returns the score of a consolidation under the `Balanced` policy: `(savings / pool.price) / (disruption /
/// pool.disruption)`. `pool` has the totals of the whole NodePool.
pub fn score(savings: f64, disruption: f64, pool: NodeCosts) -> f64 {
    if savings <= 0.0 || pool.price <= 0.0 || pool.disruption <= 0.0 || disruption <= 0.0 {
        return 0.0;
    }
    (savings / pool.price) / (disruption / pool.disruption)
}

/// A node that may be consolidated.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Candidate {
    /// The node.
    pub node: NodeId,
    /// The node's NodePool.
    pub group: GroupId,
    /// The node's price and disruption cost.
    pub stakes: NodeCosts,
}

/// Sorts candidates for multi-node consolidation, by descending price per disruption cost.
pub fn by_ratio(mut candidates: Vec<Candidate>) -> Vec<Candidate> {
    let order = |a: &Candidate, b: &Candidate| b.stakes.ratio().total_cmp(&a.stakes.ratio()).then(a.node.cmp(&b.node));
    candidates.sort_by(order);
    candidates
}

/// Orders candidates for single-node consolidation, round-robin over the NodePools.
pub fn interleaved(sorted: &[Candidate]) -> Vec<Candidate> {
    let mut counts: BTreeMap<GroupId, usize> = BTreeMap::new();
    let round = |candidate: &Candidate| {
        let round = counts.entry(candidate.group).or_default();
        *round += 1;
        (*round, candidate.group, *candidate)
    };
    let mut rounds: Vec<(usize, GroupId, Candidate)> = sorted.iter().map(round).collect();
    rounds.sort_by_key(|(round, group, _)| (*round, *group));
    rounds.into_iter().map(|(_, _, candidate)| candidate).collect()
}

/// Finds the largest `n` from 2 to `count` for which `try_prefix(n)` succeeds, and returns the result of that call. `n`
/// is the number of candidates to consolidate together. Uses a binary search, like upstream's
/// `firstNConsolidationOption`.
pub fn most_together<T>(count: usize, mut try_prefix: impl FnMut(usize) -> Option<T>) -> Option<T> {
    let (mut low, mut high, mut found) = (2, count, None);
    while low <= high {
        let middle = (low + high) / 2;
        match try_prefix(middle) {
            Some(result) => {
                found = Some(result);
                low = middle + 1;
            }
            None => high = middle - 1,
        }
    }
    found
}

/// The consolidations that the `Balanced` policy rejected.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RejectedConsolidations {
    nodes: Vec<NodeId>,
    /// The savings of the best rejected consolidation.
    missed_usd_per_hour: f64,
    /// The time up to which `missed_savings_usd` has been added up.
    updated_at: SimTime,
    missed_savings_usd: f64,
}

impl RejectedConsolidations {
    /// Records that the consolidation of a node was rejected. Returns whether this is the node's first rejection.
    pub fn record_rejection(&mut self, node: NodeId) -> bool {
        let position = self.nodes.binary_search(&node);
        if let Err(at) = position {
            self.nodes.insert(at, node);
        }
        position.is_err()
    }

    /// Adds the savings missed since the previous call to the total. Then sets the rate at which savings are missed
    /// from `now` on, in US dollars per hour. Time before `counted_from` is not counted.
    pub fn set_missed_savings_rate(&mut self, now: SimTime, usd_per_hour: f64, counted_from: SimTime) {
        let elapsed = now.saturating_since(self.updated_at.max(counted_from));
        self.missed_savings_usd += self.missed_usd_per_hour * elapsed.as_secs_f64() / 3600.0;
        self.missed_usd_per_hour = usd_per_hour;
        self.updated_at = now;
    }

    /// Returns the number of rejected nodes and the missed savings until `end`, in the order of
    /// [`crate::record::BALANCED_MEASURES`].
    pub fn collect_final_metrics(&mut self, end: SimTime, counted_from: SimTime) -> [Metric; 2] {
        self.set_missed_savings_rate(end, 0.0, counted_from);
        [
            count_metric("consolidation.refused", self.nodes.len() as u64),
            build_metric("consolidation.unsaved", Some(self.missed_savings_usd)),
        ]
    }
}

/// A fingerprint of the cluster, taken when a consolidation search found nothing to do. Further searches are skipped
/// while the fingerprint is unchanged.
#[derive(Clone, Debug, PartialEq)]
pub struct ConsolidationState {
    /// The number of pods bound so far, the number of pods removed so far, and the current number of nodes.
    pub turns: [u64; 3],
    /// The remaining disruption budget, indexed by node group.
    pub budgets: Vec<usize>,
    /// The number of nodes that cannot be consolidated yet, because they are nominated for pods or are within
    /// `consolidateAfter`.
    pub restless: usize,
}

/// Tracks the last pod event of each node, for `consolidateAfter`.
///
/// The pods that a node has when the tracker first runs are assumed to have been there for a long time.
#[derive(Clone, Debug, Default)]
pub struct PodEventTracker {
    observations: Vec<Option<PodSetObservation>>,
    is_first_pass_done: bool,
}

/// A fingerprint of a node's pods: the number of pods and the ID of the last pod.
type PodFingerprint = (usize, Option<PodId>);

#[derive(Clone, Copy, Debug)]
struct PodSetObservation {
    fingerprint: PodFingerprint,
    changed_at: Option<SimTime>,
}

impl PodEventTracker {
    /// Records a node's current pods, and returns whether they have been unchanged for `time`.
    pub fn observe_and_check_unchanged(
        &mut self,
        now: SimTime,
        node: NodeId,
        pods: PodFingerprint,
        time: SimDuration,
    ) -> bool {
        if self.observations.len() <= node.index() {
            self.observations.resize(node.index() + 1, None);
        }
        let since = match self.observations[node.index()] {
            Some(observation) if observation.fingerprint == pods => observation.changed_at,
            _ => self.is_first_pass_done.then_some(now),
        };
        self.observations[node.index()] = Some(PodSetObservation { fingerprint: pods, changed_at: since });
        since.is_none_or(|since| now >= since + time)
    }

    /// Marks the first pass over the nodes as complete. From then on, a node that the tracker sees for the first time
    /// counts as having just had a pod event.
    pub fn finish_first_pass(&mut self) {
        self.is_first_pass_done = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Uses the examples in upstream's designs/balanced-consolidation.md: eight nodes at 4.84 USD per day and two at
    /// 9.68, with 80 pods. The disruption cost counts only the pods, without the base cost of 1 per node.
    #[test]
    fn balanced_score_matches_the_upstream_examples() {
        let pool = NodeCosts { price: 8.0 * 4.84 + 2.0 * 9.68, disruption: 80.0 };
        let rounded = |savings, pods| (score(savings, pods, pool) * 100.0).round() / 100.0;
        assert_eq!([rounded(7.26, 3.0), rounded(4.84, 4.0), rounded(2.42, 8.0)], [3.33, 1.67, 0.42]);
        let passes = |savings, pods| score(savings, pods, pool) >= BALANCED_THRESHOLD;
        assert_eq!([passes(7.26, 3.0), passes(4.84, 4.0), passes(2.42, 8.0)], [true, true, false]);
        let uniform = NodeCosts { price: 48.4, disruption: 80.0 };
        assert!(score(2.42, 8.0, uniform) >= BALANCED_THRESHOLD, "half the price of a node is enough");
        assert_eq!([score(0.0, 8.0, pool), score(-1.0, 8.0, pool), score(1.0, 8.0, NOTHING)], [0.0; 3]);
    }

    #[test]
    fn multi_node_consolidation_binary_searches_the_longest_prefix() {
        let mut tried = Vec::new();
        let mut up_to = |limit: usize, count: usize| {
            tried.clear();
            most_together(count, |first| {
                tried.push(first);
                (first <= limit).then_some(first)
            })
        };
        assert_eq!([up_to(7, 100), up_to(1, 100), up_to(100, 100), up_to(9, 1)], [Some(7), None, Some(100), None]);
        assert_eq!((up_to(7, 10), tried), (Some(7), vec![6, 8, 7]));
    }

    #[test]
    fn eviction_cost_grows_with_priority() {
        assert_eq!(
            [0, 1 << 25, 2_000_000_000, i32::MIN].map(|priority| eviction_cost_with_deletion_cost(priority, 0)),
            [1.0, 2.0, 10.0, 0.0]
        );
        assert_eq!(NodeCosts::of(f64::INFINITY, [0, 0].into_iter()), NodeCosts { price: 0.0, disruption: 3.0 });
    }

    #[test]
    fn candidates_are_sorted_by_savings_ratio_and_interleaved_by_pool() {
        let candidate = |(node, group, price, disruption): (u32, u16, f64, f64)| Candidate {
            node: NodeId(node),
            group: GroupId(group),
            stakes: NodeCosts { price, disruption },
        };
        let all = [(0, 0, 1.0, 10.0), (1, 0, 1.0, 2.0), (2, 0, 8.0, 10.0), (3, 1, 0.1, 10.0)].map(candidate);
        let nodes = |all: &[Candidate]| all.iter().map(|entry| entry.node.0).collect::<Vec<_>>();
        let sorted = by_ratio(all.to_vec());
        assert_eq!(nodes(&sorted), [2, 1, 0, 3]);
        assert_eq!(nodes(&interleaved(&sorted)), [2, 3, 1, 0]);
    }

    #[test]
    fn forgone_savings_accumulate_after_warm_up() {
        let hour = |hours: u64| SimTime::ZERO + SimDuration::from_mins(60 * hours);
        let mut rejected = RejectedConsolidations::default();
        assert!(
            rejected.record_rejection(NodeId(3))
                && !rejected.record_rejection(NodeId(3))
                && rejected.record_rejection(NodeId(1))
        );
        for (now, rate) in [(1, 2.0), (3, 0.5), (4, 0.0)] {
            rejected.set_missed_savings_rate(hour(now), rate, hour(2));
        }
        let values = rejected.collect_final_metrics(hour(4), hour(2)).map(|measure| measure.value);
        assert_eq!(values, [Some(2.0), Some(2.5)], "an hour at 2 USD, and one at 0.50");
    }

    #[test]
    fn node_can_be_consolidated_after_its_pods_stop_changing() {
        let mut tracker = PodEventTracker::default();
        let mut is_quiet = |seconds, pods, last| {
            let now = SimTime::ZERO + SimDuration::from_secs(seconds);
            let is_quiet = tracker.observe_and_check_unchanged(
                now,
                NodeId(4),
                (pods, Some(PodId(last))),
                SimDuration::from_secs(30),
            );
            tracker.finish_first_pass();
            is_quiet
        };
        assert!(is_quiet(0, 3, 7), "the initial state counts as stable");
        assert_eq!([is_quiet(10, 4, 8), is_quiet(30, 4, 8), is_quiet(40, 4, 8)], [false, false, true]);
        assert_eq!([is_quiet(50, 4, 9), is_quiet(80, 4, 9)], [false, true]);
    }
}
