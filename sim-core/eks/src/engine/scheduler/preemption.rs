//! The choice of victims and node for a preempting pod, as in the `DefaultPreemption` plugin
//! (`pkg/scheduler/framework/preemption`).
//!
//! A dry run removes all lower-priority pods from a node. If the preemptor then fits, the dry run adds the pods back
//! one by one, and keeps each pod with which the preemptor still fits. It first adds back the pods whose eviction would
//! violate a disruption budget, and then the others. In both groups, higher-priority pods come first.
//!
//! Candidate nodes are compared by these criteria, in order:
//!
//! 1. The fewest disruption budget violations.
//! 2. The lowest priority of the highest-priority victim.
//! 3. The smallest sum of victim priorities.
//! 4. The fewest victims.
//! 5. The latest start time of the highest-priority victims.

use crate::ids::{NodeId, PodId};
use sim_kernel::SimTime;
use std::cmp::Reverse;

/// The minimum number of candidate nodes that a search collects (`minCandidateNodesAbsolute`).
const MIN_CANDIDATES: usize = 100;
/// The minimum percentage of the nodes that a search collects as candidates (`minCandidateNodesPercentage`).
const MIN_CANDIDATES_PERCENT: usize = 10;

/// Amounts of four resources, in this order: CPU in millicores, memory in MiB, GPUs, and number of pods.
pub type ResourceAmounts = [i64; 4];

// Indices into `ResourceAmounts`.
pub(super) const CPU: usize = 0;
pub(super) const MEMORY: usize = 1;
pub(super) const GPUS: usize = 2;

/// A lower-priority pod on a node, which preemption may evict.
#[derive(Clone, Copy, Debug)]
pub struct PotentialVictim {
    /// The pod that may be evicted.
    pub pod: PodId,
    /// The pod's priority.
    pub priority: i32,
    /// The pod's start time.
    pub since: SimTime,
    /// Whether evicting the pod would violate its disruption budget.
    pub violates: bool,
}

impl PotentialVictim {
    /// Returns a key that sorts higher priorities first, and then older pods (`MoreImportantPod`).
    pub(super) fn importance_order(&self) -> (Reverse<i32>, SimTime, PodId) {
        (Reverse(self.priority), self.since, self.pod)
    }
}

/// A node on which the preemptor fits once the victims are evicted.
#[derive(Clone, Debug, PartialEq)]
pub struct Candidate {
    /// The node that the victims run on.
    pub node: NodeId,
    /// The pods to evict, most important first.
    pub victims: Vec<PodId>,
    budget_violations: usize,
    highest_victim_priority: i32,
    victim_priority_sum: i64,
    /// The earliest start time among the victims with the highest priority.
    earliest_victim_start: SimTime,
}

impl Candidate {
    /// Returns the sort key of the candidate. The smallest is the best.
    fn sort_key(&self) -> (usize, i32, i64, usize, Reverse<SimTime>) {
        (
            self.budget_violations,
            self.highest_victim_priority,
            self.victim_priority_sum,
            self.victims.len(),
            Reverse(self.earliest_victim_start),
        )
    }

    /// Returns whether no disruption budget is violated.
    fn respects_budgets(&self) -> bool {
        self.budget_violations == 0
    }
}

/// An incremental search for the best preemption candidate.
#[derive(Debug)]
pub struct PreemptionSearch {
    required_candidates: usize,
    candidate_count: usize,
    non_violating_count: usize,
    best: Option<Candidate>,
    /// The number of filter evaluations so far, which determines the duration of the search.
    pub looks: u32,
}

impl PreemptionSearch {
    /// Starts a search for a preemption candidate in a cluster of `nodes` nodes.
    pub fn over(nodes: usize) -> Self {
        let target = (nodes * MIN_CANDIDATES_PERCENT / 100).max(MIN_CANDIDATES).min(nodes);
        PreemptionSearch {
            required_candidates: target,
            candidate_count: 0,
            non_violating_count: 0,
            best: None,
            looks: 0,
        }
    }

    /// Returns whether the search can stop: it has enough candidates, and at least one violates no disruption budget.
    pub fn is_over(&self) -> bool {
        self.candidate_count >= self.required_candidates && self.non_violating_count > 0
    }

    /// Evaluates a node as a candidate. `pods` are the node's lower-priority pods, and are sorted in place. Every pod
    /// that is removed from `dry_run` is added back before this returns.
    pub(super) fn evaluate_node(&mut self, node: NodeId, pods: &mut [PotentialVictim], dry_run: &mut impl DryRun) {
        self.looks += 1;
        let Some(candidate) = self.select_victims_on_node(node, pods, dry_run) else { return };
        self.candidate_count += 1;
        if candidate.respects_budgets() {
            self.non_violating_count += 1;
        }
        if self.best.as_ref().is_none_or(|best| candidate.sort_key() < best.sort_key()) {
            self.best = Some(candidate);
        }
    }

    /// Returns the best candidate found.
    pub fn best(self) -> Option<Candidate> {
        self.best
    }

    /// Selects the victims on a node (`SelectVictimsOnNode`). Returns `None` if evicting pods from the node does not
    /// help.
    fn select_victims_on_node(
        &mut self,
        node: NodeId,
        pods: &mut [PotentialVictim],
        dry_run: &mut impl DryRun,
    ) -> Option<Candidate> {
        if pods.is_empty() {
            return None;
        }
        for victim in pods.iter() {
            dry_run.add_or_remove_pod(victim, -1);
        }
        if !dry_run.fits() {
            for victim in pods.iter() {
                dry_run.add_or_remove_pod(victim, 1);
            }
            return None;
        }
        pods.sort_unstable_by_key(|victim| (!victim.violates, victim.importance_order()));
        let mut victims: Vec<PotentialVictim> = Vec::new();
        for victim in pods.iter() {
            dry_run.add_or_remove_pod(victim, 1);
            self.looks += 1;
            if !dry_run.fits() {
                dry_run.add_or_remove_pod(victim, -1);
                victims.push(*victim);
            }
        }
        for victim in &victims {
            dry_run.add_or_remove_pod(victim, 1);
        }
        victims.sort_by_key(PotentialVictim::importance_order);
        let most_important = victims.first()?;
        // As upstream does, shift each priority to be non-negative, so that more victims never lower the sum.
        let shifted_priority = |victim: &PotentialVictim| i64::from(victim.priority) + i64::from(i32::MAX) + 1;
        Some(Candidate {
            node,
            victims: victims.iter().map(|victim| victim.pod).collect(),
            budget_violations: victims.iter().filter(|victim| victim.violates).count(),
            highest_victim_priority: most_important.priority,
            victim_priority_sum: victims.iter().map(shifted_priority).sum(),
            earliest_victim_start: most_important.since,
        })
    }
}

/// A node from which pods are tentatively removed, for one preempting pod.
pub(crate) trait DryRun {
    /// Adds a pod back to the node (`delta` = 1) or removes it (`delta` = -1).
    fn add_or_remove_pod(&mut self, victim: &PotentialVictim, delta: i32);
    /// Returns whether the preempting pod passes the filters with the pods that remain on the node.
    fn fits(&self) -> bool;
}

/// Returns whether `free` covers every nonzero amount in `requests`.
#[inline]
pub fn covers(free: ResourceAmounts, requests: ResourceAmounts) -> bool {
    free.iter().zip(requests).all(|(free, need)| need == 0 || *free >= need)
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_kernel::SimDuration;

    /// A full node on which only CPU counts. Its pods are alike.
    struct FullNode {
        milli_cpu_of_pod: i64,
        lacking_milli_cpu: i64,
    }

    impl DryRun for FullNode {
        fn add_or_remove_pod(&mut self, _: &PotentialVictim, delta: i32) {
            self.lacking_milli_cpu += self.milli_cpu_of_pod * i64::from(delta);
        }

        fn fits(&self) -> bool {
            self.lacking_milli_cpu <= 0
        }
    }

    fn potential_victim(pod: u32, priority: i32, since: u64) -> PotentialVictim {
        let since = SimTime::ZERO + SimDuration::from_secs(since);
        PotentialVictim { pod: PodId(pod), priority, since, violates: false }
    }

    /// The pods of a node share its 2,700m of CPU.
    fn evaluate(search: &mut PreemptionSearch, node: NodeId, pods: &mut [PotentialVictim], requests: i64) {
        let milli_cpu_of_pod = 2_700 / pods.len().max(1) as i64;
        search.evaluate_node(node, pods, &mut FullNode { milli_cpu_of_pod, lacking_milli_cpu: requests });
    }

    fn best_node_and_victims(nodes: Vec<Vec<PotentialVictim>>, requests: i64) -> Option<(u32, Vec<u32>)> {
        let mut search = PreemptionSearch::over(nodes.len());
        for (node, mut pods) in (0..).map(NodeId).zip(nodes) {
            evaluate(&mut search, node, &mut pods, requests);
        }
        let best = search.best()?;
        Some((best.node.0, best.victims.iter().map(|pod| pod.0).collect()))
    }

    #[test]
    fn only_necessary_victims_are_evicted() {
        let pods = vec![potential_victim(0, 5, 0), potential_victim(1, 1, 0), potential_victim(2, 1, 9)];
        assert_eq!(best_node_and_victims(vec![pods.clone()], 1_000), Some((0, vec![1, 2])), "the least important");
        assert_eq!(
            best_node_and_victims(vec![pods.clone()], 900),
            Some((0, vec![2])),
            "the youngest among equal priorities"
        );
        assert_eq!(best_node_and_victims(vec![pods], 3_000), None, "evicting all pods is not enough");
        assert_eq!(best_node_and_victims(vec![vec![]], 0), None, "no lower-priority pods");
    }

    #[test]
    fn candidates_are_ranked_by_violations_priority_and_age() {
        let one = |priority, since| vec![potential_victim(0, priority, since)];
        let mut violating = one(1, 0);
        violating[0].violates = true;
        assert_eq!(
            best_node_and_victims(vec![violating, one(7, 0)], 500).map(|best_node| best_node.0),
            Some(1),
            "budgets first"
        );
        assert_eq!(
            best_node_and_victims(vec![one(7, 0), one(3, 0)], 500).map(|best_node| best_node.0),
            Some(1),
            "then the highest victim priority"
        );
        let two = vec![potential_victim(0, 3, 0), potential_victim(1, 1, 0)];
        assert_eq!(
            best_node_and_victims(vec![two, one(3, 0)], 2_700).map(|best_node| best_node.0),
            Some(1),
            "then the sum of priorities"
        );
        assert_eq!(
            best_node_and_victims(vec![one(3, 0), one(3, 60)], 500).map(|best_node| best_node.0),
            Some(1),
            "then the youngest"
        );
    }

    #[test]
    fn search_continues_past_ten_percent_of_nodes_until_a_candidate_violates_no_budget() {
        let mut search = PreemptionSearch::over(5_000);
        let try_node = |search: &mut PreemptionSearch, violates| {
            let mut pods = [PotentialVictim { violates, ..potential_victim(0, 1, 0) }];
            evaluate(search, NodeId(0), &mut pods, 500);
        };
        (0..600).for_each(|_| try_node(&mut search, true));
        assert!(!search.is_over());
        try_node(&mut search, false);
        assert!(search.is_over());
    }
}
