//! The score plugins of the default profile. As in kube-scheduler, each plugin returns an integer from 0 to 100, so
//! ties are common.
//!
//! # Weights
//!
//! - TaintToleration (weight 3) prefers fewer `PreferNoSchedule` taints.
//! - NodeAffinity (weight 2) prefers preferred node terms.
//! - PodTopologySpread (weight 2) prefers domains with fewer matching pods.
//! - InterPodAffinity (weight 2) prefers the preferred terms of the pod and of existing pods.
//! - NodeResourcesFit (weight 1) prefers more free CPU and memory, or less with `MostAllocated`; a missing request
//!   counts as 100m and 200Mi.
//! - NodeResourcesBalancedAllocation (weight 1) prefers equal use of CPU and memory.
//!
//! Scores are integers, and ties are broken at random. Above 100 nodes, only a sample is scored
//! (`scheduler.percentage_of_nodes_to_score`).
//!
//! EKS lets a cluster choose the scoring strategy
//! (<https://docs.aws.amazon.com/eks/latest/userguide/control-plane-configuration.html>) of NodeResourcesFit and its
//! weights. ekssim reads it from an eksctl file, Terraform and `aws eks describe-cluster`. To try it, use
//! `--set scoring_strategy.type=MostAllocated`. CPU, memory and `nvidia.com/gpu` are scored, and other resources get a
//! warning.

use super::filters::DomainCounts;
use super::pod_templates::{CompiledTemplate, SpreadConstraint};
use super::{NodeInfo, Placement};
use crate::engine::scheduler::preemption::{CPU, GPUS, MEMORY, ResourceAmounts};
use crate::objects::ScoringStrategy;
use crate::plan::TaintEffect;

/// The highest score of a plugin (`MaxNodeScore`).
const MAX_SCORE: i32 = 100;

// The weights of the default profile (`getDefaultPlugins`). Both resource scores weigh 1.
const TAINT_WEIGHT: i32 = 3;
const NODE_AFFINITY_WEIGHT: i32 = 2;
const SPREAD_WEIGHT: i32 = 2;
const POD_AFFINITY_WEIGHT: i32 = 2;

/// A margin that is added before a score is truncated. Upstream divides integers, but this code multiplies by a
/// reciprocal, which can give a result just below the exact integer.
const EPSILON: f64 = 1e-9;

/// The number of fractional bits in the fixed-point numbers of the spread score.
const FIXED_POINT_BITS: u32 = 32;
const FIXED_POINT_ONE: i64 = 1 << FIXED_POINT_BITS;

/// A node that passed the filters.
#[derive(Clone, Copy, Debug)]
pub(super) struct ScoredNode {
    pub(super) node: u32,
    /// The index in `UsedClasses::list` of the node's class, which is the set of nodes with the same labels and
    /// taints.
    used_class: u32,
    pub(super) total_score: i32,
    /// The current plugin's score before it is normalized.
    raw_score: i32,
}

impl ScoredNode {
    #[inline]
    pub(super) fn new(index: usize, used_class: usize, resource_score: i32) -> ScoredNode {
        ScoredNode { node: index as u32, used_class: used_class as u32, total_score: resource_score, raw_score: 0 }
    }
}

/// Returns the sum of `NodeResourcesFit` and `NodeResourcesBalancedAllocation`.
#[inline]
pub(super) fn resource_score(placement: &Placement, index: usize, template: &CompiledTemplate) -> i32 {
    let (node, max) = (&placement.nodes[index], f64::from(MAX_SCORE));
    let least_allocated = |kind: usize| {
        let remaining = (node.free_for_score[kind] - template.requests_for_score[kind]).max(0);
        (remaining as f64 * node.inverse_allocatable[kind] * max + EPSILON) as i32
    };
    let fit = match &placement.scoring {
        None => (least_allocated(CPU) + least_allocated(MEMORY)) / 2,
        Some(strategy) => weighted_fit_score(strategy, node, &placement.capacity[index], template),
    };
    if template.is_best_effort() {
        return fit;
    }
    let remaining =
        |kind: usize| (node.free[kind] - template.requests[kind]).max(0) as f64 * node.inverse_allocatable[kind];
    fit + ((1.0 - (remaining(CPU) - remaining(MEMORY)).abs() / 2.0) * max + EPSILON) as i32
}

/// Returns the `NodeResourcesFit` score under any strategy (`leastResourceScorer` and `mostResourceScorer`).
fn weighted_fit_score(
    strategy: &ScoringStrategy,
    node: &NodeInfo,
    capacity: &ResourceAmounts,
    template: &CompiledTemplate,
) -> i32 {
    let remaining = |kind: usize| node.free_for_score[kind] - template.requests_for_score[kind];
    // An extended resource counts only for pods that request it (`calculateResourceAllocatableRequest`).
    let gpu_weight = if template.requests[GPUS] > 0 { strategy.gpu_weight } else { 0 };
    let resources = [
        (strategy.cpu_weight, capacity[CPU], remaining(CPU)),
        (strategy.memory_weight, capacity[MEMORY], remaining(MEMORY)),
        (gpu_weight, capacity[GPUS], node.free[GPUS] - template.requests[GPUS]),
    ];
    let (mut sum, mut weights) = (0, 0);
    for (weight, allocatable, remaining) in resources.into_iter().filter(|(_, allocatable, _)| *allocatable > 0) {
        let preferred = if strategy.is_most_allocated { allocatable - remaining.max(0) } else { remaining.max(0) };
        sum += preferred * i64::from(MAX_SCORE) / allocatable * i64::from(weight);
        weights += i64::from(weight);
    }
    (sum / weights.max(1)) as i32
}

/// Adds the spread scores, given the lowest and highest raw score (`NormalizeScore` of `PodTopologySpread`).
fn add_normalized_spread_scores(nodes: &mut [ScoredNode], min: i32, max: i32) {
    let normalize = |raw: i32| {
        if max == 0 { MAX_SCORE } else { (i64::from(MAX_SCORE) * i64::from(max - raw + min) / i64::from(max)) as i32 }
    };
    // The raw scores have few distinct values, so a lookup table saves one division per node.
    let table: Vec<i32> = (min..=max).take(nodes.len() / 4).map(normalize).collect();
    for node in nodes {
        let score = table.get((node.raw_score - min) as usize).copied().unwrap_or_else(|| normalize(node.raw_score));
        node.total_score += SPREAD_WEIGHT * score;
    }
}

impl Placement {
    /// Adds the scores of the plugins that normalize their scores over all feasible nodes.
    pub(super) fn add_normalized_scores(&self, template: &CompiledTemplate, nodes: &mut [ScoredNode]) {
        if self.classes.constraint_results[template.constraints_index].affects_score || !self.added_taints.is_empty() {
            self.score_taints(template, nodes);
            self.score_node_affinity(template, nodes);
        }
        if !template.soft_spread.is_empty() {
            self.score_spread(template, nodes);
        }
        if !template.weighted_affinity_terms.is_empty() {
            self.score_pod_affinity(template, nodes);
        }
    }

    /// Adds the `TaintToleration` score, which prefers nodes with fewer untolerated `PreferNoSchedule` taints.
    fn score_taints(&self, template: &CompiledTemplate, nodes: &mut [ScoredNode]) {
        let results = &self.classes.constraint_results[template.constraints_index];
        for node in nodes.iter_mut() {
            let added = self.untolerated_taint_effects(&results.tolerations, node.node as usize);
            let added = added.filter(|effect| *effect == TaintEffect::PreferNoSchedule).count();
            node.raw_score =
                i32::from(results.by_class[self.class_of_scored_node(node)].untolerated_soft_taints) + added as i32;
        }
        let max = nodes.iter().map(|node| node.raw_score).max().unwrap_or(0).max(1);
        for node in nodes {
            node.total_score += TAINT_WEIGHT * (MAX_SCORE - MAX_SCORE * node.raw_score / max);
        }
    }

    /// Adds the `NodeAffinity` score, from the weights of the matching preferred terms.
    fn score_node_affinity(&self, template: &CompiledTemplate, nodes: &mut [ScoredNode]) {
        let fits = &self.classes.constraint_results[template.constraints_index].by_class;
        let preference = |node: &ScoredNode| i32::from(fits[self.class_of_scored_node(node)].preferred_weight);
        let max = nodes.iter().map(preference).max().unwrap_or(0).max(1);
        for node in nodes {
            node.total_score += NODE_AFFINITY_WEIGHT * (MAX_SCORE * preference(node) / max);
        }
    }

    /// Adds the `PodTopologySpread` score, which prefers nodes with fewer matching pods in their domains.
    fn score_spread(&self, template: &CompiledTemplate, nodes: &mut [ScoredNode]) {
        // A node that lacks a topology key scores 0, unless the pod uses the default spread constraints.
        let required = if template.has_default_spread { &[][..] } else { &template.soft_spread };
        if self.used_classes.list.iter().all(|used_class| self.has_topology_keys(required, used_class.class)) {
            return self.score_spread_on_labeled_nodes(template, required, nodes);
        }
        nodes.sort_by_key(|node| !self.has_topology_keys(required, self.class_of_scored_node(node)));
        let scored = nodes.partition_point(|node| self.has_topology_keys(required, self.class_of_scored_node(node)));
        self.score_spread_on_labeled_nodes(template, required, &mut nodes[..scored]);
    }

    fn score_spread_on_labeled_nodes(
        &self,
        template: &CompiledTemplate,
        required: &[SpreadConstraint],
        nodes: &mut [ScoredNode],
    ) {
        // This is upstream's `scoreForCount` in fixed-point arithmetic. A constraint whose key is not the hostname adds
        // the same amount to all nodes with the same labels, so that amount is computed once per node class.
        let mut by_used_class = vec![FIXED_POINT_ONE / 2; self.used_classes.list.len()];
        let mut over_hosts = Vec::new();
        for spread in &template.soft_spread {
            let counts = self.spread_counts(template, spread, required);
            // The weight grows with the number of domains (`topologyNormalizingWeight`).
            let weight = (libm::log(self.count_domains(&counts, nodes) as f64 + 2.0) * FIXED_POINT_ONE as f64) as i64;
            let offset = i64::from(spread.max_skew - 1) * FIXED_POINT_ONE;
            for (sum, used_class) in by_used_class.iter_mut().zip(&self.used_classes.list) {
                *sum += counts
                    .in_domain_of(None, used_class.class)
                    .map_or(0, |pods| i64::from(pods.max(0)) * weight + offset);
            }
            if let DomainCounts::Hosts(matching) = counts {
                over_hosts.push((matching, weight));
            }
        }
        let (mut min, mut max) = (i32::MAX, 0);
        for node in nodes.iter_mut() {
            let mut sum = by_used_class[node.used_class as usize];
            for (matching, weight) in &over_hosts {
                sum += i64::from(matching.on_node(node.node as usize).max(0)) * weight;
            }
            node.raw_score = (sum >> FIXED_POINT_BITS) as i32;
            min = min.min(node.raw_score);
            max = max.max(node.raw_score);
        }
        add_normalized_spread_scores(nodes, min, max);
    }

    /// Adds the `InterPodAffinity` score, which sums each term's weight times the number of matching pods in the node's
    /// domain.
    fn score_pod_affinity(&self, template: &CompiledTemplate, nodes: &mut [ScoredNode]) {
        for node in nodes.iter_mut() {
            node.raw_score = 0;
        }
        for (term, weight) in &template.weighted_affinity_terms {
            let counts = self.term_counts(term);
            for node in nodes.iter_mut() {
                let pods = counts.in_domain_of(Some(node.node as usize), self.class_of_scored_node(node)).unwrap_or(0);
                node.raw_score = node.raw_score.saturating_add(pods.saturating_mul(*weight));
            }
        }
        let raw = || nodes.iter().map(|node| i64::from(node.raw_score));
        let (Some(min), Some(max)) = (raw().min(), raw().max()) else { return };
        if max == min {
            return;
        }
        for node in nodes {
            let score = i64::from(MAX_SCORE) * (i64::from(node.raw_score) - min) / (max - min);
            node.total_score += POD_AFFINITY_WEIGHT * score as i32;
        }
    }

    /// Returns the number of distinct domains among `nodes`.
    fn count_domains(&self, counts: &DomainCounts<'_>, nodes: &[ScoredNode]) -> usize {
        let DomainCounts::Labels { domain_of_class, pods } = counts else { return nodes.len() };
        let (mut seen, mut domains) = (vec![false; pods.len()], 0);
        for node in nodes {
            if let Some(is_seen) = seen.get_mut(domain_of_class[self.class_of_scored_node(node)] as usize)
                && !*is_seen
            {
                *is_seen = true;
                domains += 1;
            }
            if domains == pods.len() {
                break;
            }
        }
        domains
    }

    fn class_of_scored_node(&self, node: &ScoredNode) -> usize {
        self.used_classes.list[node.used_class as usize].class
    }
}
