//! A NodeClaim to which the scheduling simulation can still add pods. Each added pod can rule out some of the
//! NodeClaim's instance types and topology domains.
//!
//! Source: `kubernetes-sigs/karpenter pkg/controllers/provisioning/scheduling/nodeclaim.go`.

use super::topology::{TopologyConstraints, allows_single_domain};
use crate::engine::node_autoscaling::instance_size::InstanceSize;
use crate::engine::node_autoscaling::karpenter::node_claim::NodeClaim;
use crate::engine::node_autoscaling::karpenter::node_pool::NodePool;
use crate::engine::node_autoscaling::karpenter::node_pools::PoolMatches;
use crate::engine::node_autoscaling::karpenter::option_set::OptionSet;
use crate::engine::scheduler::framework::{NodeRequirements, Placement, PodKey, RejectionScope, TotalRequests};
use crate::plan::ZoneId;
use sim_kernel::Draw;

/// A pod to be placed, with the requirements that remain after any of its preferences have been dropped.
pub(super) struct IncomingPod<'a> {
    pub(super) key: PodKey,
    pub(super) volume_zone: Option<ZoneId>,
    pub(super) requirements: NodeRequirements,
    /// The launch options that meet `requirements`.
    pub(super) pools: &'a PoolMatches,
    pub(super) constraints: TopologyConstraints,
}

/// A NodeClaim and its pods so far.
#[derive(Debug)]
pub(super) struct OpenClaim {
    /// The NodeClaim. Its launch options all have the labels that the pods require, but some options may be too small
    /// for the pods. `finish` removes those options.
    claim: NodeClaim,
    /// A few large launch options that fit all pods and together satisfy `minValues`. They are a shortcut: if they
    /// still fit after a pod is added, the NodeClaim is still valid, and its thousands of other options need not be
    /// checked.
    sufficient_options: Vec<usize>,
    /// The node requirements and the volume zone of the most recently added pod. All remaining launch options satisfy
    /// both.
    last_pod_requirements: Option<(NodeRequirements, Option<ZoneId>)>,
    /// Whether the node may be launched in a topology domain, indexed by topology key and then by domain.
    allowed_domains: Vec<Vec<bool>>,
    requests: TotalRequests,
    pod_count: u32,
    /// The number of pods on this NodeClaim for each pod group. A pod group is the set of pods that a spread constraint
    /// or an affinity term selects.
    pod_counts_by_group: Vec<(usize, i32)>,
    relaxes_min_values: bool,
}

impl OpenClaim {
    pub(super) fn new(pools: &[NodePool], pool: usize, options: OptionSet, relaxes_min_values: bool) -> Self {
        OpenClaim {
            claim: NodeClaim::new(pools, pool, options),
            sufficient_options: Vec::new(),
            last_pod_requirements: None,
            allowed_domains: pools[pool].topology_domains.clone(),
            requests: TotalRequests::default(),
            pod_count: 0,
            pod_counts_by_group: Vec::new(),
            relaxes_min_values,
        }
    }

    pub(super) fn pod_count(&self) -> u32 {
        self.pod_count
    }

    pub(super) fn allowed_domains(&self) -> &[Vec<bool>] {
        &self.allowed_domains
    }

    /// Returns the largest amount of each limited resource among the NodeClaim's launch options.
    pub(super) fn largest_limited_size(&self, pool: &NodePool) -> InstanceSize {
        pool.largest_limited_size(&self.claim.options)
    }

    /// Returns the final NodeClaim, with only the launch options that fit all pods.
    pub(super) fn finish(mut self, pools: &[NodePool]) -> NodeClaim {
        pools[self.claim.pool].retain_fitting(&mut self.claim.options, &self.requests);
        self.claim
    }

    /// Adds a pod if at least one launch option still fits all pods (upstream: `CanAdd` and `Add`). Otherwise returns
    /// an error and changes nothing.
    pub(super) fn try_add_pod(
        &mut self,
        placement: &Placement,
        pools: &[NodePool],
        pod: &IncomingPod<'_>,
        draw: &mut Draw,
    ) -> Result<(), RejectionScope> {
        if !pod
            .constraints
            .hostname_rules
            .iter()
            .all(|(group, allowed)| allowed.contains(&self.pod_count_in_group(*group)))
        {
            return Err(RejectionScope::ThisNode);
        }
        if !pod.constraints.allows_any_domain_of(&self.allowed_domains) {
            return Err(RejectionScope::NodesWithSameLabels);
        }
        let pool = &pools[self.claim.pool];
        let node_of = |option: &usize| &pool.launch_options[*option].empty_node;
        let requests = placement.requests_plus_pod(&self.requests, pod.key);
        let matches_last_pod = self.last_pod_requirements == Some((pod.requirements, pod.volume_zone));
        let has_fixed_domains = pod
            .constraints
            .domain_rules
            .iter()
            .all(|rule| allows_single_domain(&self.allowed_domains[rule.topology_key]));
        if !(matches_last_pod
            && has_fixed_domains
            && self.sufficient_options.iter().all(|option| node_of(option).has_capacity_for(&requests)))
        {
            self.narrow_options_for_pod(placement, pool, pod, &requests, draw)?;
        }
        self.requests = requests;
        self.pod_count += 1;
        for &group in placement.selectors_matching(pod.key) {
            match self.pod_counts_by_group.iter_mut().find(|(known, _)| *known == group) {
                Some((_, pods)) => *pods += 1,
                None => self.pod_counts_by_group.push((group, 1)),
            }
        }
        Ok(())
    }

    /// Returns whether no launch option that fits the pods is cheaper than a price.
    pub(super) fn costs_at_least(&self, pools: &[NodePool], usd_per_hour: f64) -> bool {
        let mut cheaper = self.claim.options(&pools[self.claim.pool]).take_while(|it| it.usd_per_hour < usd_per_hour);
        !cheaper.any(|option| option.empty_node.has_capacity_for(&self.requests))
    }

    fn pod_count_in_group(&self, group: usize) -> i32 {
        self.pod_counts_by_group.iter().find(|(known, _)| *known == group).map_or(0, |(_, pods)| *pods)
    }

    /// Keeps only the launch options and topology domains that also suit a new pod (upstream:
    /// `filterInstanceTypesByRequirements`).
    fn narrow_options_for_pod(
        &mut self,
        placement: &Placement,
        pool: &NodePool,
        pod: &IncomingPod<'_>,
        requests: &TotalRequests,
        draw: &mut Draw,
    ) -> Result<(), RejectionScope> {
        let matching = pod.pools.options_of(self.claim.pool).ok_or(RejectionScope::ThisNode)?;
        let mut claim = self.claim.clone();
        claim.options.intersect_with(matching);
        if let Some(zone) = pod.volume_zone {
            claim.options.intersect_with(&pool.options_by_zone[zone.index()]);
        }
        pool.retain_fitting(&mut claim.options, requests);
        if claim.options.is_clear() {
            return Err(RejectionScope::ThisNode);
        }
        let mut domains = self.domains_for(placement, pod);
        apply_domain_rules(&pod.constraints, pool, &mut claim.options, &mut domains, draw)?;
        let rejection = if pod.constraints.domain_rules.is_empty() {
            RejectionScope::ThisNode
        } else {
            RejectionScope::NodesWithSameLabels
        };
        self.sufficient_options =
            select_sufficient_options(&mut claim, pool, self.relaxes_min_values && self.pod_count == 0)
                .ok_or(rejection)?;
        self.claim = claim;
        self.allowed_domains = domains;
        self.last_pod_requirements = Some((pod.requirements, pod.volume_zone));
        Ok(())
    }

    /// Returns the NodeClaim's topology domains that are compatible with a pod's node affinity and with the zone of its
    /// volume.
    fn domains_for(&self, placement: &Placement, pod: &IncomingPod<'_>) -> Vec<Vec<bool>> {
        let mut domains = self.allowed_domains.clone();
        for (key, (domains, allowed)) in domains.iter_mut().zip(placement.allowed_domains(pod.requirements)).enumerate()
        {
            let of_volume = pod.volume_zone.and_then(|zone| placement.domain_of_zone(key, zone));
            for (domain, is_allowed) in domains.iter_mut().enumerate() {
                *is_allowed &= allowed.preferred[domain] && of_volume.is_none_or(|of_volume| of_volume == domain);
            }
        }
        domains
    }
}

/// Narrows `domains`, and `options` with them, to the best domains of each spread constraint and affinity term.
fn apply_domain_rules(
    constraints: &TopologyConstraints,
    pool: &NodePool,
    options: &mut OptionSet,
    domains: &mut [Vec<bool>],
    draw: &mut Draw,
) -> Result<(), RejectionScope> {
    // Each topology rule picks its best domains independently. Two rules with the same topology key can pick
    // different domains, which leaves no domain at all.
    let lowest: Vec<_> =
        constraints.domain_rules.iter().map(|rule| rule.lowest_rank(&domains[rule.topology_key])).collect();
    for (rule, lowest) in constraints.domain_rules.iter().zip(lowest) {
        for (is_allowed, rank) in domains[rule.topology_key].iter_mut().zip(&rule.domain_ranks) {
            *is_allowed &= rank.is_some() && *rank == lowest;
        }
        retain_in_domains(options, pool, rule.topology_key, domains);
    }
    for rule in constraints.domain_rules.iter().filter(|rule| rule.needs_one_domain) {
        // Upstream picks any of the tied domains, and retries the pod until it picks a domain that has an offering.
        // Choosing among the domains with an offering has the same effect.
        let by_domain = pool.options_by_domain[rule.topology_key].iter();
        let tied: Vec<bool> = by_domain.map(|in_domain| !in_domain.is_disjoint(options)).collect();
        domains[rule.topology_key] = choose_random_domain(&tied, draw).ok_or(RejectionScope::NodesWithSameLabels)?;
        retain_in_domains(options, pool, rule.topology_key, domains);
    }
    Ok(())
}

/// Keeps the options that are in one of the allowed `domains` of the topology key `key`.
fn retain_in_domains(options: &mut OptionSet, pool: &NodePool, key: usize, domains: &[Vec<bool>]) {
    let mut allowed = pool.no_options();
    for (in_domain, _) in pool.options_by_domain[key].iter().zip(&domains[key]).filter(|(_, is_allowed)| **is_allowed) {
        allowed.union_with(in_domain);
    }
    options.intersect_with(&allowed);
}

/// Picks one of the allowed domains at random, and returns a mask in which only that domain is allowed.
fn choose_random_domain(domains: &[bool], draw: &mut Draw) -> Option<Vec<bool>> {
    let mut allowed = (0..domains.len()).filter(|domain| domains[*domain]);
    let chosen = allowed.nth(draw.below(allowed.clone().count().max(1) as u64) as usize)?;
    Some((0..domains.len()).map(|domain| domain == chosen).collect())
}

/// Selects a few of the claim's most expensive launch options that together satisfy `minValues`. Returns `None` if the
/// claim has too few options. If `may_lower_min_values` is set, lowers the claim's `minValues` instead of failing.
fn select_sufficient_options(claim: &mut NodeClaim, pool: &NodePool, may_lower_min_values: bool) -> Option<Vec<usize>> {
    let mut large_options = vec![claim.options.maximum()?];
    for (requirement, min) in pool.min_values.iter().zip(&mut claim.min_values) {
        let distinct = requirement.options_with_distinct_values(claim.options.ones().rev(), *min);
        if distinct.len() < *min as usize && !may_lower_min_values {
            return None;
        }
        *min = distinct.len() as u32;
        large_options.extend(distinct);
    }
    Some(large_options)
}
