//! Whether a consolidation is worth the pods that it disturbs, as Karpenter weighs it.
//!
//! A node disturbs as much as its pods do and one more. Candidates are tried in the order of what they save for each
//! disturbance. Where the policy of a NodePool is `Balanced`, a move must save at least half as large a share of the pool's
//! cost as its share of the pool's disturbance is.
//!
//! Source: `kubernetes-sigs/karpenter designs/balanced-consolidation.md`, `pkg/controllers/disruption/balanced.go` and
//! `types.go`, `pkg/utils/disruption/disruption.go`.
//! Left out: the annotation `controller.kubernetes.io/pod-deletion-cost`.

use crate::ids::{GroupId, NodeId, PodId};
use crate::measures::{count, measure};
use sim_kernel::{SimDuration, SimTime};
use sim_study::Measure;
use std::collections::BTreeMap;

/// The least score of a move under the policy `Balanced`: one over its fixed k, which is 2.
pub const BALANCED_THRESHOLD: f64 = 0.5;

/// How much the eviction of a pod disturbs: 1 for a usual one, 0 to 10 by its priority.
pub fn eviction_cost(priority: i32) -> f64 {
    (1.0 + f64::from(priority) / f64::from(1 << 25)).clamp(0.0, 10.0)
}

/// What a node costs, and what it would disturb if it went.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Stakes {
    /// US dollars an hour; 0 where no price is known.
    pub price: f64,
    /// One for the node, and what the eviction of each of its pods adds.
    pub disruption: f64,
}

impl Stakes {
    /// Of a node with pods of these priorities.
    pub fn of(price: f64, priorities: impl Iterator<Item = i32>) -> Self {
        let price = if price.is_finite() { price } else { 0.0 };
        Stakes { price, disruption: 1.0 + priorities.map(eviction_cost).sum::<f64>() }
    }

    /// What it saves for each disturbance.
    pub fn ratio(&self) -> f64 {
        self.price / self.disruption
    }

    /// Both together.
    pub fn and(self, other: Stakes) -> Self {
        Stakes { price: self.price + other.price, disruption: self.disruption + other.disruption }
    }
}

/// No node.
pub const NOTHING: Stakes = Stakes { price: 0.0, disruption: 0.0 };

/// The share of a pool's cost that a move saves over the share of its disturbance that it causes.
pub fn score(savings: f64, disruption: f64, pool: Stakes) -> f64 {
    if savings <= 0.0 || pool.price <= 0.0 || pool.disruption <= 0.0 || disruption <= 0.0 {
        return 0.0;
    }
    (savings / pool.price) / (disruption / pool.disruption)
}

/// A node that may go because of what it costs.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Candidate {
    /// Which.
    pub node: NodeId,
    /// Its NodePool.
    pub group: GroupId,
    /// What it saves and disturbs.
    pub stakes: Stakes,
}

/// Candidates in the order in which they are tried together: those that save most for each disturbance first.
pub fn by_ratio(mut candidates: Vec<Candidate>) -> Vec<Candidate> {
    let order = |a: &Candidate, b: &Candidate| b.stakes.ratio().total_cmp(&a.stakes.ratio()).then(a.node.cmp(&b.node));
    candidates.sort_by(order);
    candidates
}

/// The order in which they are tried one by one: the first of each NodePool, then the second of each, and so on.
pub fn interleaved(sorted: &[Candidate]) -> Vec<Candidate> {
    let mut of_pool: BTreeMap<GroupId, usize> = BTreeMap::new();
    let turn = |candidate: &Candidate| {
        let turn = of_pool.entry(candidate.group).or_default();
        *turn += 1;
        (*turn, candidate.group, *candidate)
    };
    let mut turns: Vec<(usize, GroupId, Candidate)> = sorted.iter().map(turn).collect();
    turns.sort_by_key(|(turn, group, _)| (*turn, *group));
    turns.into_iter().map(|(_, _, candidate)| candidate).collect()
}

/// What the policy `Balanced` has refused.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Refused {
    nodes: Vec<NodeId>,
    /// What the best of the refused moves would save in an hour, and since when that is so.
    rate: (f64, SimTime),
    usd: f64,
}

impl Refused {
    /// A move is refused that would have taken this node away. Whether it is the first one of that node.
    pub fn keeps(&mut self, node: NodeId) -> bool {
        let place = self.nodes.binary_search(&node);
        if let Err(at) = place {
            self.nodes.insert(at, node);
        }
        place.is_err()
    }

    /// From now on the best refused move would save so much an hour. What comes before `counted_from` does not count.
    pub fn would_save(&mut self, now: SimTime, usd_per_hour: f64, counted_from: SimTime) {
        let (rate, since) = self.rate;
        self.usd += rate * now.saturating_since(since.max(counted_from)).as_secs_f64() / 3600.0;
        self.rate = (usd_per_hour, now);
    }

    /// What was refused up to the end, in the order of [`crate::record::BALANCED_MEASURES`].
    pub fn measures(&mut self, end: SimTime, counted_from: SimTime) -> [Measure; 2] {
        self.would_save(end, 0.0, counted_from);
        [count("consolidation.refused", self.nodes.len() as u64), measure("consolidation.unsaved", Some(self.usd))]
    }
}

/// The state of the cluster at a look that found nothing: while it is the same, the next one finds nothing either.
#[derive(Clone, Debug, PartialEq)]
pub struct Settled {
    /// The turns of the placement.
    pub turns: [u64; 3],
    /// Nodes that may go, by NodePool.
    pub budgets: Vec<usize>,
    /// Nodes to which pods came, or from which they went, too lately.
    pub restless: usize,
}

/// The pods of nodes as they were seen, and since when they are the same.
///
/// Nodes are left alone for the `consolidateAfter` of their NodePool after a pod came or went. What the first look finds has
/// been so for long.
#[derive(Clone, Debug, Default)]
pub struct Quiet {
    seen: Vec<Option<Seen>>,
    has_looked: bool,
}

/// The pods of a node: how many, and the last of them.
type Pods = (usize, Option<PodId>);

#[derive(Clone, Copy, Debug)]
struct Seen {
    pods: Pods,
    since: Option<SimTime>,
}

impl Quiet {
    /// A node is seen with these pods. Whether that has been so for long enough.
    pub fn is_quiet(&mut self, now: SimTime, node: NodeId, pods: Pods, time: SimDuration) -> bool {
        if self.seen.len() <= node.index() {
            self.seen.resize(node.index() + 1, None);
        }
        let since = match self.seen[node.index()] {
            Some(seen) if seen.pods == pods => seen.since,
            _ => Some(now).filter(|_| self.has_looked),
        };
        self.seen[node.index()] = Some(Seen { pods, since });
        since.is_none_or(|since| now >= since + time)
    }

    /// A look is over.
    pub fn has_looked(&mut self) {
        self.has_looked = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The examples of designs/balanced-consolidation.md: eight nodes of 4.84 USD a day and two of 9.68 with 80 pods, the
    /// constant of the nodes left out.
    #[test]
    fn a_move_must_save_half_as_much_of_its_pool_as_it_disturbs() {
        let pool = Stakes { price: 8.0 * 4.84 + 2.0 * 9.68, disruption: 80.0 };
        let rounded = |savings, pods| (score(savings, pods, pool) * 100.0).round() / 100.0;
        assert_eq!([rounded(7.26, 3.0), rounded(4.84, 4.0), rounded(2.42, 8.0)], [3.33, 1.67, 0.42]);
        let passes = |savings, pods| score(savings, pods, pool) >= BALANCED_THRESHOLD;
        assert_eq!([passes(7.26, 3.0), passes(4.84, 4.0), passes(2.42, 8.0)], [true, true, false]);
        let uniform = Stakes { price: 48.4, disruption: 80.0 };
        assert!(score(2.42, 8.0, uniform) >= BALANCED_THRESHOLD, "half the price of a node is enough");
        assert_eq!([score(0.0, 8.0, pool), score(-1.0, 8.0, pool), score(1.0, 8.0, NOTHING)], [0.0; 3]);
    }

    #[test]
    fn a_pod_disturbs_by_its_priority() {
        assert_eq!([0, 1 << 25, 2_000_000_000, i32::MIN].map(eviction_cost), [1.0, 2.0, 10.0, 0.0]);
        assert_eq!(Stakes::of(f64::INFINITY, [0, 0].into_iter()), Stakes { price: 0.0, disruption: 3.0 });
    }

    #[test]
    fn what_saves_most_for_each_disturbance_comes_first_and_pools_take_turns() {
        let candidate = |(node, group, price, disruption): (u32, u16, f64, f64)| Candidate {
            node: NodeId(node),
            group: GroupId(group),
            stakes: Stakes { price, disruption },
        };
        let all = [(0, 0, 1.0, 10.0), (1, 0, 1.0, 2.0), (2, 0, 8.0, 10.0), (3, 1, 0.1, 10.0)].map(candidate);
        let nodes = |all: &[Candidate]| all.iter().map(|each| each.node.0).collect::<Vec<_>>();
        let sorted = by_ratio(all.to_vec());
        assert_eq!(nodes(&sorted), [2, 1, 0, 3]);
        assert_eq!(nodes(&interleaved(&sorted)), [2, 3, 1, 0]);
    }

    #[test]
    fn refused_moves_cost_what_the_best_of_them_would_have_saved() {
        let hour = |hours: u64| SimTime::ZERO + SimDuration::from_mins(60 * hours);
        let mut refused = Refused::default();
        assert!(refused.keeps(NodeId(3)) && !refused.keeps(NodeId(3)) && refused.keeps(NodeId(1)));
        for (now, rate) in [(1, 2.0), (3, 0.5), (4, 0.0)] {
            refused.would_save(hour(now), rate, hour(2));
        }
        let values = refused.measures(hour(4), hour(2)).map(|measure| measure.value);
        assert_eq!(values, [Some(2.0), Some(2.5)], "an hour at 2 USD, and one at 0.50");
    }

    #[test]
    fn a_node_is_quiet_once_its_pods_have_been_the_same_for_long_enough() {
        let mut quiet = Quiet::default();
        let mut is_quiet = |seconds, pods, last| {
            let now = SimTime::ZERO + SimDuration::from_secs(seconds);
            let is_quiet = quiet.is_quiet(now, NodeId(4), (pods, Some(PodId(last))), SimDuration::from_secs(30));
            quiet.has_looked();
            is_quiet
        };
        assert!(is_quiet(0, 3, 7), "it has been so before the run");
        assert_eq!([is_quiet(10, 4, 8), is_quiet(30, 4, 8), is_quiet(40, 4, 8)], [false, false, true]);
        assert_eq!([is_quiet(50, 4, 9), is_quiet(80, 4, 9)], [false, true]);
    }
}
