//! Karpenter's own implementation of topology spread and pod affinity.
//!
//! Karpenter's rules differ from kube-scheduler's in ways that decide whether a node is launched:
//!
//! - Every topology domain of a NodePool counts, even a domain that has no node and no EC2 capacity. A NodePool's
//!   domains are excluded only if the pod does not tolerate the NodePool's taints and sets `nodeTaintsPolicy: Honor`.
//! - A NodeClaim goes to the domain with the fewest pods, even if `maxSkew` would allow another domain.
//! - For a spread by hostname, the minimum pod count is always 0, because Karpenter can add an empty node.
//! - A pod with anti-affinity blocks every domain in which its NodeClaim could still be launched.
//!
//! Source: `kubernetes-sigs/karpenter pkg/controllers/provisioning/scheduling/topology.go` and `topologygroup.go`.

use crate::engine::node_autoscaling::karpenter::node_pools::NodePools;
use crate::engine::scheduler::framework::{
    Placement, PodKey, PodRequirements, RejectionScope, SpreadConstraint, TopologyKey, TopologyRule,
};
use crate::ids::NodeId;
use sim_kernel::SortedMap;
use std::ops::RangeInclusive;

/// The pod counts per topology domain for the NodeClaims of a simulation. Pods on existing nodes are counted in the
/// simulated kube-scheduler's cache instead.
#[derive(Debug, Default)]
pub(super) struct Topology {
    /// The pod counts, indexed by pod group, then by topology key and domain. A pod group is the set of pods that a
    /// spread constraint or an affinity term selects.
    claim_pod_counts: SortedMap<usize, Vec<Vec<DomainPodCounts>>>,
}

#[derive(Clone, Copy, Debug, Default)]
struct DomainPodCounts {
    /// The number of pods whose NodeClaim allowed only this domain when the pod was added.
    committed: i32,
    /// The number of pods whose NodeClaim allowed this domain, possibly among others.
    possible: i32,
}

/// The nodes and topology domains that a pod's spread constraints and affinity terms allow.
#[derive(Debug, Default)]
pub(super) struct TopologyConstraints {
    /// The rules whose topology key is the hostname. Each entry has the index of the group of pods that the rule
    /// selects, and the allowed number of these pods on the node.
    pub(super) hostname_rules: Vec<(usize, RangeInclusive<i32>)>,
    pub(super) domain_rules: Vec<DomainConstraint>,
}

/// The domains that one spread constraint or affinity term allows, for a topology key other than the hostname.
#[derive(Debug)]
pub(super) struct DomainConstraint {
    pub(super) topology_key: usize,
    /// The rank of each domain, or `None` if the domain is not allowed. A lower rank is better, and a NodeClaim keeps
    /// only its best-ranked domains.
    pub(super) domain_ranks: Vec<Option<i32>>,
    /// Whether a NodeClaim must commit to a single domain.
    pub(super) needs_one_domain: bool,
}

impl TopologyConstraints {
    pub(super) fn check_node(&self, placement: &Placement, node: NodeId) -> Result<(), RejectionScope> {
        if !self
            .hostname_rules
            .iter()
            .all(|(group, allowed)| allowed.contains(&placement.matching_pods_on_node(*group, node)))
        {
            return Err(RejectionScope::ThisNode);
        }
        let allows = |rule: &DomainConstraint| {
            placement.domain_of_node(rule.topology_key, node).is_some_and(|domain| rule.domain_ranks[domain].is_some())
        };
        if self.domain_rules.iter().all(allows) { Ok(()) } else { Err(RejectionScope::NodesWithSameLabels) }
    }

    /// Returns whether each topology rule allows at least one of `domains`. `domains` is indexed by topology key and
    /// then by domain.
    pub(super) fn allows_any_domain_of(&self, domains: &[Vec<bool>]) -> bool {
        self.domain_rules.iter().all(|rule| rule.lowest_rank(&domains[rule.topology_key]).is_some())
    }
}

impl DomainConstraint {
    pub(super) fn lowest_rank(&self, domains: &[bool]) -> Option<i32> {
        self.domain_ranks.iter().zip(domains).filter_map(|(rank, is_allowed)| rank.filter(|_| *is_allowed)).min()
    }
}

impl Topology {
    /// Counts a pod that was added to a NodeClaim (upstream: `Record`). `groups` identifies the label selectors that
    /// match the pod, and `domains` lists the domains in which the NodeClaim may be launched.
    pub(super) fn record_pod(&mut self, groups: &[usize], domains: &[Vec<bool>]) {
        for group in groups {
            let empty = || domains.iter().map(|domains| vec![DomainPodCounts::default(); domains.len()]).collect();
            for (claimed, domains) in self.claim_pod_counts.entry(*group).or_insert_with(empty).iter_mut().zip(domains)
            {
                let is_certain = allows_single_domain(domains);
                for (claimed, _) in claimed.iter_mut().zip(domains).filter(|(_, is_allowed)| **is_allowed) {
                    if is_certain {
                        claimed.committed += 1;
                    }
                    claimed.possible += 1;
                }
            }
        }
    }

    /// Returns the nodes and domains that a pod's spread constraints and affinity terms allow (upstream:
    /// `AddRequirements`).
    pub(super) fn constraints_for_pod(
        &self,
        placement: &Placement,
        pools: &NodePools,
        pod: PodKey,
        requirements: &PodRequirements,
    ) -> TopologyConstraints {
        let mut constraints = TopologyConstraints::default();
        for rule in &requirements.topology {
            let TopologyKey::Label(key) = rule.term().topology else {
                constraints
                    .hostname_rules
                    .push((rule.term().selector, self.allowed_pod_counts_on_node(placement, rule)));
                continue;
            };
            let mut pods = placement.matching_pods_by_domain(pod, rule);
            let pool_domains = match rule {
                TopologyRule::Spread(spread) if spread.honors_taints => {
                    &pools.matching(placement, requirements.node).tolerated_domains[key]
                }
                _ => pools.topology_domains(key),
            };
            for (pods, _) in pods.iter_mut().zip(pool_domains).filter(|(_, is_in_pool)| **is_in_pool) {
                pods.get_or_insert(0);
            }
            let claimed = self.claim_pod_counts.get(&rule.term().selector).map_or(&[][..], |claimed| &claimed[key]);
            for (pods, claimed) in pods.iter_mut().zip(claimed) {
                let added =
                    if matches!(rule, TopologyRule::AntiAffinity(_)) { claimed.possible } else { claimed.committed };
                *pods = pods.map(|pods| pods + added);
            }
            let pod_domains = &placement.allowed_domains(requirements.node)[key].required;
            constraints.domain_rules.push(domain_constraint_for_rule(rule, key, pods, pod_domains));
        }
        constraints
    }

    fn allowed_pod_counts_on_node(&self, placement: &Placement, rule: &TopologyRule) -> RangeInclusive<i32> {
        match rule {
            TopologyRule::Spread(spread) => 0..=spread.max_skew - i32::from(spread.term.matches_self),
            TopologyRule::AntiAffinity(_) => 0..=0,
            TopologyRule::Affinity(term) => {
                let has_pods =
                    placement.has_matching_pods(term.selector) || self.claim_pod_counts.contains_key(&term.selector);
                // The first pod with affinity to pods like itself may go to a node that has none.
                let min = if has_pods || !term.matches_self { 1 } else { 0 };
                min..=i32::MAX
            }
        }
    }
}

pub(super) fn allows_single_domain(domains: &[bool]) -> bool {
    domains.iter().filter(|is_allowed| **is_allowed).count() == 1
}

/// Ranks the domains for one topology rule. `pods` has the number of matching pods in each domain. `pod_domains` marks
/// the domains that the pod's own node affinity allows.
fn domain_constraint_for_rule(
    rule: &TopologyRule,
    key: usize,
    mut pods: Vec<Option<i32>>,
    pod_domains: &[bool],
) -> DomainConstraint {
    for (count, is_allowed) in pods.iter_mut().zip(pod_domains) {
        if !is_allowed {
            *count = None;
        }
    }
    let only_where = |pods: Vec<Option<i32>>, is_allowed: fn(i32) -> bool| {
        pods.into_iter().map(|pods| pods.filter(|pods| is_allowed(*pods)).map(|_| 0)).collect()
    };
    let (ranks, needs_one_domain) = match rule {
        TopologyRule::Spread(spread) => (exclude_domains_exceeding_skew(spread, pods), true),
        TopologyRule::AntiAffinity(_) => (only_where(pods, |pods| pods == 0), false),
        // If a pod has affinity to pods like itself and none exists yet, any domain is allowed. The first pod commits
        // to one domain, and the other pods follow it there.
        TopologyRule::Affinity(term) if term.matches_self && pods.iter().flatten().all(|pods| *pods == 0) => {
            (pods, true)
        }
        TopologyRule::Affinity(_) => (only_where(pods, |pods| pods > 0), false),
    };
    DomainConstraint { topology_key: key, domain_ranks: ranks, needs_one_domain }
}

/// Sets a domain's pod count to `None` if one more pod in that domain would exceed `maxSkew` (upstream:
/// `nextDomainTopologySpread`).
fn exclude_domains_exceeding_skew(spread: &SpreadConstraint, mut pods: Vec<Option<i32>>) -> Vec<Option<i32>> {
    let has_enough_domains = pods.iter().flatten().count() >= spread.min_domains;
    let min = if has_enough_domains { pods.iter().flatten().copied().min().unwrap_or(0) } else { 0 };
    let max = min + spread.max_skew - i32::from(spread.term.matches_self);
    for count in &mut pods {
        *count = count.filter(|count| *count <= max);
    }
    pods
}
