//! A pod's constraints as Karpenter reads them.
//!
//! Karpenter has no scores. It first treats every preference as a requirement, and then drops the preferences one at a
//! time until the pod fits a node. If a pod has several required node affinity terms, Karpenter tries them one at a
//! time, in order.
//!
//! Source: `kubernetes-sigs/karpenter pkg/controllers/provisioning/scheduling/preferences.go` and
//! `pkg/scheduling/requirements.go`.

use super::filters::DomainCounts;
use super::first_fit::RejectionScope;
use super::node_classes::{AllowedDomains, NO_DOMAIN};
use super::pod_templates::{CompiledTemplate, SpreadConstraint, TopologyTerm};
use super::{EmptyNode, Placement, PodKey};
use crate::engine::scheduler::preemption::covers;
use crate::ids::NodeId;
use crate::plan::ZoneId;
use std::sync::Arc;

/// The parts of a pod template that only Karpenter needs. They are empty in a cluster without Karpenter.
#[derive(Clone, Debug, Default)]
pub(super) struct KarpenterConstraints {
    /// The node constraints to try for each required node affinity term, as indices into
    /// `NodeClasses::constraint_results`. Each entry combines one required term with the preferred term that has the
    /// highest weight.
    pub(super) required_node_terms: Vec<usize>,
    /// The node constraints to try while preferred node affinity terms are dropped, as indices into
    /// `NodeClasses::constraint_results`. Terms are dropped in order of descending weight. Each entry combines the last
    /// required term with the next preferred term, if one remains.
    pub(super) preferred_node_terms: Vec<usize>,
    /// The pod's own required affinity and anti-affinity terms. Karpenter ignores terminating pods for these terms,
    /// unlike the scheduler.
    pub(super) required_rules: Vec<TopologyRule>,
    /// The preferred pod affinity terms, followed by the preferred anti-affinity terms. Both lists are sorted by
    /// descending weight.
    pub(super) preferred_rules: Vec<TopologyRule>,
    /// Whether Karpenter respects the pod's `ScheduleAnyway` topology spread constraints.
    pub(super) respects_soft_spread: bool,
    /// The default `ScheduleAnyway` constraints from Karpenter's `SCHEDULER_CONFIG` setting. They apply to a pod
    /// without constraints of its own.
    pub(super) default_soft_spread: Vec<SpreadConstraint>,
    /// Whether the pod asks for a node without the `karpenter.sh/nodepool` label. Only the first required node affinity
    /// term and the preferred term of the highest weight count.
    pub(super) avoids_node_pools: bool,
    /// The result of [`CompiledTemplate::list_relaxation_steps`].
    pub(super) steps: Arc<[PodRequirements]>,
}

/// A rule about the pods in a node's topology domain.
#[derive(Clone, Copy, Debug)]
pub(crate) enum TopologyRule {
    Spread(SpreadConstraint),
    Affinity(TopologyTerm),
    AntiAffinity(TopologyTerm),
}

impl TopologyRule {
    pub(crate) fn term(&self) -> &TopologyTerm {
        match self {
            TopologyRule::Spread(SpreadConstraint { term, .. })
            | TopologyRule::Affinity(term)
            | TopologyRule::AntiAffinity(term) => term,
        }
    }

    pub(super) fn term_mut(&mut self) -> &mut TopologyTerm {
        match self {
            TopologyRule::Spread(SpreadConstraint { term, .. })
            | TopologyRule::Affinity(term)
            | TopologyRule::AntiAffinity(term) => term,
        }
    }
}

/// Requirements on a node's labels and taints.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct NodeRequirements {
    constraints_index: usize,
    tolerates_soft_taints: bool,
}

impl NodeRequirements {
    /// Returns a number below [`Placement::node_requirements_count`] that identifies these requirements.
    pub(crate) fn index(self) -> usize {
        2 * self.constraints_index + usize::from(self.tolerates_soft_taints)
    }
}

/// A pod's node and topology requirements at one step of Karpenter's preference relaxation.
#[derive(Clone, Debug)]
pub(crate) struct PodRequirements {
    pub(crate) node: NodeRequirements,
    pub(crate) topology: Vec<TopologyRule>,
}

impl CompiledTemplate {
    /// Lists the pod's requirements at each step of Karpenter's `Preferences.Relax`, strictest first. The final step
    /// makes the pod tolerate `PreferNoSchedule` taints. Call this once the template is complete.
    pub(super) fn list_relaxation_steps(&mut self) {
        let (template, karpenter) = (&*self, &self.karpenter_constraints);
        let required: Vec<TopologyRule> = (template.hard_spread.iter().copied().map(TopologyRule::Spread))
            .chain(karpenter.required_rules.iter().copied())
            .chain(template.existing_anti_affinity.iter().copied().map(TopologyRule::AntiAffinity))
            .collect();
        let step = |constraints_index, preferred: &[TopologyRule], spreads: &[SpreadConstraint]| {
            let spreads = spreads.iter().copied().map(TopologyRule::Spread);
            PodRequirements {
                node: NodeRequirements { constraints_index, tolerates_soft_taints: false },
                topology: required.iter().chain(preferred).copied().chain(spreads).collect(),
            }
        };
        let spreads = if template.has_default_spread { &karpenter.default_soft_spread } else { &template.soft_spread };
        let mut spreads = if karpenter.respects_soft_spread { spreads.clone() } else { Vec::new() };
        let (mut steps, mut constraints_index) = (Vec::new(), template.constraints_index);
        for &next in &karpenter.required_node_terms {
            constraints_index = next;
            steps.push(step(constraints_index, &karpenter.preferred_rules, &spreads));
        }
        for dropped in 1..=karpenter.preferred_rules.len() {
            steps.push(step(constraints_index, &karpenter.preferred_rules[dropped..], &spreads));
        }
        for &next in &karpenter.preferred_node_terms {
            constraints_index = next;
            steps.push(step(constraints_index, &[], &spreads));
        }
        while !spreads.is_empty() {
            // `removeTopologySpreadScheduleAnyway` overwrites the first constraint with the last.
            spreads.swap_remove(0);
            steps.push(step(constraints_index, &[], &spreads));
        }
        let node = NodeRequirements { constraints_index, tolerates_soft_taints: true };
        steps.push(PodRequirements { node, topology: required });
        self.karpenter_constraints.steps = steps.into();
    }
}

impl Placement {
    /// Returns a pod's requirements at each step of Karpenter's preference relaxation. The last step applies only if a
    /// NodePool has a `PreferNoSchedule` taint.
    pub(crate) fn relaxation_steps(&self, pod: PodKey) -> Arc<[PodRequirements]> {
        Arc::clone(&self.template(pod).karpenter_constraints.steps)
    }

    /// Returns the number of distinct [`NodeRequirements`] that pods can have.
    pub(crate) fn node_requirements_count(&self) -> usize {
        2 * self.classes.constraint_results.len()
    }

    /// Returns whether Karpenter launches no node for a pending pod, because the pod asks for a node outside the
    /// NodePools. Even a preferred node affinity term has this effect, and Karpenter never relaxes that term (upstream:
    /// `validateKarpenterManagedLabelCanExist`).
    pub(crate) fn is_ignored_by_karpenter(&self, pod: PodKey) -> bool {
        self.template(pod).karpenter_constraints.avoids_node_pools
    }

    /// Returns a check of whether a pod fits a node in the cache. The check ignores topology spread, pod affinity, and
    /// what [`Placement::class_filter`] covers. If its second argument is true, the node is starting, and the taints
    /// added during the run are ignored too, because Karpenter expects them to be removed.
    pub(crate) fn node_check(
        &self,
        pod: PodKey,
        volume_zone: Option<ZoneId>,
    ) -> impl Fn(NodeId, bool) -> Result<(), RejectionScope> {
        let template = self.template(pod);
        move |node, is_starting| {
            let info = &self.nodes[node.index()];
            if volume_zone.is_some_and(|zone| zone != info.zone) {
                return Err(RejectionScope::NodesWithSameLabels);
            }
            let has_extra =
                |(extra, amount): &(usize, i64)| self.candidate_node(node.index()).free_extras[*extra] >= *amount;
            let fits = covers(info.free, template.requests)
                && info.has_node_object
                && info.taints.without(template.tolerated_system_taints).is_empty()
                && (is_starting || !self.has_untolerated_taint(template, node.index()))
                && template.extra_requests.iter().all(has_extra);
            if fits { Ok(()) } else { Err(RejectionScope::ThisNode) }
        }
    }

    /// Returns whether the labels and taints of a new node meet the requirements.
    #[inline]
    pub(crate) fn new_node_meets_requirements(&self, requirements: NodeRequirements, node: &EmptyNode) -> bool {
        self.class_filter(requirements)(node.class as usize)
    }

    /// Returns a check of whether the labels and taints of a node class meet the requirements.
    #[inline]
    pub(crate) fn class_filter(&self, requirements: NodeRequirements) -> impl Fn(usize) -> bool {
        let results = &self.classes.constraint_results[requirements.constraints_index];
        move |class| {
            let fit = results.by_class[class];
            fit.matches_affinity
                && fit.tolerates_taints
                && (fit.preferred_weight > 0 || !results.has_preferred_terms)
                && (fit.untolerated_soft_taints == 0 || requirements.tolerates_soft_taints)
        }
    }

    /// Returns whether a pod tolerates all taints of a new node.
    pub(crate) fn tolerates_new_node(&self, requirements: NodeRequirements, node: &EmptyNode) -> bool {
        let fit = self.classes.constraint_results[requirements.constraints_index].by_class[node.class as usize];
        fit.tolerates_taints && (fit.untolerated_soft_taints == 0 || requirements.tolerates_soft_taints)
    }

    /// Returns the domains that the requirements allow, for each topology key.
    pub(crate) fn allowed_domains(&self, requirements: NodeRequirements) -> &[AllowedDomains] {
        &self.classes.constraint_results[requirements.constraints_index].allowed_domains
    }

    /// Returns the number of domains of each topology key other than the hostname.
    pub(crate) fn domains_per_topology_key(&self) -> impl Iterator<Item = usize> {
        self.classes.topology_domains.iter().map(|domains| domains.count)
    }

    /// Returns the domain of a cached node for topology key `key`, or `None` if the node lacks that label.
    pub(crate) fn domain_of_node(&self, key: usize, node: NodeId) -> Option<usize> {
        domain_index(self.classes.topology_domains[key].by_class[self.nodes[node.index()].class as usize])
    }

    /// Returns the domain of a new node for topology key `key`, or `None` if the node lacks that label.
    #[inline]
    pub(crate) fn domain_of_new_node(&self, key: usize, node: &EmptyNode) -> Option<usize> {
        domain_index(self.classes.topology_domains[key].by_class[node.class as usize])
    }

    /// Returns the domain of a zone for topology key `key`, or `None` if the key is not a zone label.
    pub(crate) fn domain_of_zone(&self, key: usize, zone: ZoneId) -> Option<usize> {
        domain_index(self.classes.topology_domains[key].by_zone.as_ref()?[zone.index()])
    }

    /// Counts the pods that match a rule in each domain. An entry is `None` if the domain has no eligible node. The
    /// result is empty if the topology key is the hostname.
    pub(crate) fn matching_pods_by_domain(&self, pod: PodKey, rule: &TopologyRule) -> Vec<Option<i32>> {
        let counts = match rule {
            TopologyRule::Spread(spread) => self.spread_counts(self.template(pod), spread, &[]),
            TopologyRule::Affinity(term) | TopologyRule::AntiAffinity(term) => self.term_counts(term),
        };
        match counts {
            DomainCounts::Labels { pods, .. } => pods,
            DomainCounts::Hosts(_) => Vec::new(),
        }
    }

    /// Returns the number of pods on a node that match the selector with index `selector`.
    pub(crate) fn matching_pods_on_node(&self, selector: usize, node: NodeId) -> i32 {
        self.selector_counts[selector].on_node(node.index())
    }

    /// Returns whether any node has a pod that matches the selector with index `selector`.
    pub(crate) fn has_matching_pods(&self, selector: usize) -> bool {
        !self.selector_counts[selector].is_empty()
    }

    /// Returns the indices of the selectors that match a pod.
    pub(crate) fn selectors_matching(&self, pod: PodKey) -> &[usize] {
        &self.template(pod).matching_selectors
    }
}

fn domain_index(domain: u32) -> Option<usize> {
    (domain != NO_DOMAIN).then_some(domain as usize)
}
