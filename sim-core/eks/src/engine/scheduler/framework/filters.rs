//! The filter plugins, in the order of the default profile. A filter that rejects a node returns the reason.
//!
//! # The order of the filters
//!
//! Each node is counted under the first filter that rejects it, in this order:
//!
//! - NodeUnschedulable: a cordon.
//! - TaintToleration: its own taints, or those for not-ready, unreachable, memory pressure and disk pressure.
//! - NodeAffinity: `nodeSelector` and required node affinity, on any label.
//! - NodePorts: a host port that is in use.
//! - NodeResourcesFit: CPU, memory, pod slots, GPUs, ephemeral storage and extended resources.
//! - NodeVolumeLimits: more EBS volumes than `volumes.per_node`.
//! - VolumeBinding: a volume in another zone.
//! - PodTopologySpread: `maxSkew` on any topology key, with `minDomains`, `matchLabelKeys` and both node inclusion
//!   policies.
//! - InterPodAffinity: the pod's required terms, and the required anti-affinity of existing pods.
//!
//! Selectors match pods of any workload.

use super::first_fit::RejectionScope;
use super::node_classes::{ExtraResource, NO_DOMAIN, NodeClassMatch};
use super::pod_templates::{CompiledTemplate, SpreadConstraint, TopologyKey, TopologyTerm};
use super::selector_counts::SelectorCounts;
use super::{Placement, PodKey, SystemTaints};
use crate::engine::scheduler::preemption::{ResourceAmounts, covers};
use crate::ids::{NodeId, WorkloadId};
use crate::plan::ZoneId;
use std::collections::BTreeMap;

/// The rejection messages of the `NodeResourcesFit` filter, in the order of [`ResourceAmounts`].
const INSUFFICIENT_RESOURCE_MESSAGES: [&str; 4] =
    ["Insufficient cpu", "Insufficient memory", "Insufficient nvidia.com/gpu", "Too many pods"];

/// The reason why a filter rejected a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rejection {
    Cordoned,
    UntoleratedTaint,
    NodeAffinity,
    HostPort,
    /// At least one resource is insufficient.
    Resources,
    VolumeLimit,
    VolumeZone,
    MissingTopologyLabel,
    MaxSkew,
    PodAffinity,
    PodAntiAffinity,
    ExistingAntiAffinity,
}

impl Rejection {
    /// Returns kube-scheduler's message for this rejection. Returns `None` for insufficient resources, because the
    /// message depends on the resource.
    fn message(self) -> Option<&'static str> {
        Some(match self {
            Rejection::Cordoned => "node(s) were unschedulable",
            Rejection::UntoleratedTaint => "node(s) had untolerated taint(s)",
            Rejection::NodeAffinity => "node(s) didn't match Pod's node affinity/selector",
            Rejection::HostPort => "node(s) didn't have free ports for the requested pod ports",
            Rejection::Resources => return None,
            Rejection::VolumeLimit => "node(s) exceed max volume count",
            Rejection::VolumeZone => "node(s) had volume node affinity conflict",
            Rejection::MissingTopologyLabel => {
                "node(s) didn't match pod topology spread constraints (missing required label)"
            }
            Rejection::MaxSkew => "node(s) didn't match pod topology spread constraints",
            Rejection::PodAffinity => "node(s) didn't match pod affinity rules",
            Rejection::PodAntiAffinity => "node(s) didn't match pod anti-affinity rules",
            Rejection::ExistingAntiAffinity => "node(s) didn't satisfy existing pods anti-affinity rules",
        })
    }
}

/// A node to filter: an existing one, or one that an autoscaler could launch.
#[derive(Clone, Copy, Debug)]
pub(super) struct CandidateNode<'a> {
    /// The node's index, or `None` if it is not launched yet.
    pub(super) index: Option<usize>,
    pub(super) class: usize,
    pub(super) zone: ZoneId,
    pub(super) taints: SystemTaints,
    pub(super) free: &'a ResourceAmounts,
    pub(super) free_extras: &'a [i64],
}

/// The number of matching pods in each domain of a topology key.
pub(super) enum DomainCounts<'a> {
    /// The counts by node, for the hostname key.
    Hosts(&'a SelectorCounts),
    /// The counts by label value. An entry of `pods` is `None` for a domain without an eligible node.
    Labels { domain_of_class: &'a [u32], pods: Vec<Option<i32>> },
}

impl DomainCounts<'_> {
    /// Returns the pod count of a node's domain, or `None` if the node lacks the label.
    #[inline]
    pub(super) fn in_domain_of(&self, node: Option<usize>, class: usize) -> Option<i32> {
        match self {
            DomainCounts::Hosts(matching) => Some(node.map_or(0, |node| matching.on_node(node))),
            DomainCounts::Labels { domain_of_class, pods } => {
                pods.get(domain_of_class[class] as usize).map(|pods| pods.unwrap_or(0))
            }
        }
    }
}

/// A `DoNotSchedule` topology spread constraint with the current pod count of each domain.
pub(super) struct SpreadState<'a> {
    pub(super) constraint: &'a SpreadConstraint,
    pub(super) counts: DomainCounts<'a>,
    /// The smallest pod count of any eligible domain. It is 0 if there are fewer domains than `minDomains`.
    pub(super) global_minimum: i32,
}

/// The filters for one pod, with the counts that the `PreFilter` phase computes once for all nodes.
pub(super) struct Filters<'a> {
    placement: &'a Placement,
    pub(super) template: &'a CompiledTemplate,
    class_matches: &'a [NodeClassMatch],
    volume_zone: Option<ZoneId>,
    /// Whether [`Filters::check_taints_labels_and_requests`] is the only check that can reject a node for this pod.
    pub(super) needs_only_basic_checks: bool,
    pub(super) spreads: Vec<SpreadState<'a>>,
    pub(super) affinity: Vec<DomainCounts<'a>>,
    /// The matching pods per domain for each term of [`CompiledTemplate::anti_affinity`], and then for each term of
    /// [`CompiledTemplate::existing_anti_affinity`].
    pub(super) anti_affinity: Vec<DomainCounts<'a>>,
}

impl<'a> Filters<'a> {
    pub(super) fn new(placement: &'a Placement, template: &'a CompiledTemplate, volume_zone: Option<ZoneId>) -> Self {
        let counts = |term: &TopologyTerm| placement.term_counts(term);
        Filters {
            volume_zone,
            needs_only_basic_checks: !template.has_required_topology_rules()
                && template.extra_requests.is_empty()
                && volume_zone.is_none(),
            spreads: template.hard_spread.iter().map(|spread| placement.spread_state(template, spread)).collect(),
            affinity: template.affinity.iter().map(counts).collect(),
            anti_affinity: template.anti_affinity.iter().chain(&template.existing_anti_affinity).map(counts).collect(),
            ..Filters::without_topology(placement, template)
        }
    }

    /// Creates filters that skip topology spread, pod affinity and the volume's zone.
    pub(super) fn without_topology(placement: &'a Placement, template: &'a CompiledTemplate) -> Self {
        Filters {
            placement,
            template,
            class_matches: &placement.classes.constraint_results[template.constraints_index].by_class,
            volume_zone: None,
            needs_only_basic_checks: false,
            spreads: Vec::new(),
            affinity: Vec::new(),
            anti_affinity: Vec::new(),
        }
    }

    /// Returns [`RejectionScope::NodesWithSameLabels`] if a rejection applies to every node with the same labels as
    /// `node`. Returns [`RejectionScope::ThisNode`] otherwise.
    pub(super) fn rejection_scope(&self, node: &CandidateNode<'_>, rejection: Rejection) -> RejectionScope {
        let empty = CandidateNode { index: None, ..*node };
        let is_by_labels = match rejection {
            Rejection::NodeAffinity | Rejection::VolumeZone | Rejection::MissingTopologyLabel => true,
            Rejection::MaxSkew => self.check_spread(&empty).is_err(),
            Rejection::PodAffinity | Rejection::PodAntiAffinity | Rejection::ExistingAntiAffinity => {
                let has_host_affinity =
                    self.template.affinity.iter().any(|term| term.topology == TopologyKey::Hostname);
                !has_host_affinity && self.check_pod_affinity(&empty).is_err()
            }
            Rejection::Cordoned
            | Rejection::UntoleratedTaint
            | Rejection::HostPort
            | Rejection::Resources
            | Rejection::VolumeLimit => false,
        };
        if is_by_labels { RejectionScope::NodesWithSameLabels } else { RejectionScope::ThisNode }
    }

    /// Checks the taints, node affinity, CPU, memory, GPUs and pod limit of the cached node at `index`.
    #[inline]
    pub(super) fn check_taints_labels_and_requests(&self, index: usize) -> Result<(), Rejection> {
        let node = &self.placement.nodes[index];
        self.check_taints_and_labels(Some(index), node.class as usize, node.taints)?;
        if covers(node.free, self.template.requests) { Ok(()) } else { Err(Rejection::Resources) }
    }

    /// Runs all filters.
    pub(super) fn check(&self, node: &CandidateNode<'_>) -> Result<(), Rejection> {
        self.check_taints_and_labels(node.index, node.class, node.taints)?;
        self.check_resources(node)?;
        if self.volume_zone.is_some_and(|zone| zone != node.zone) {
            return Err(Rejection::VolumeZone);
        }
        self.check_spread(node)?;
        self.check_pod_affinity(node)
    }

    /// Runs the `NodeUnschedulable`, `TaintToleration` and `NodeAffinity` filters.
    #[inline]
    fn check_taints_and_labels(
        &self,
        index: Option<usize>,
        class: usize,
        taints: SystemTaints,
    ) -> Result<(), Rejection> {
        let (fit, untolerated) = (self.class_matches[class], taints.without(self.template.tolerated_system_taints));
        let has_untolerated_taint =
            || index.is_some_and(|index| self.placement.has_untolerated_taint(self.template, index));
        if !untolerated.is_empty() || !fit.tolerates_taints || has_untolerated_taint() {
            let is_cordoned = untolerated.intersects(SystemTaints::CORDONED);
            return Err(if is_cordoned { Rejection::Cordoned } else { Rejection::UntoleratedTaint });
        }
        if fit.matches_affinity { Ok(()) } else { Err(Rejection::NodeAffinity) }
    }

    /// Runs the `NodePorts`, `NodeResourcesFit` and `NodeVolumeLimits` filters.
    pub(super) fn check_resources(&self, node: &CandidateNode<'_>) -> Result<(), Rejection> {
        // `CompiledTemplate::extra_requests` lists host ports first and volumes last. The first shortage therefore
        // belongs to the filter that runs first.
        match (self.insufficient_extra_resources(node).next(), covers(*node.free, self.template.requests)) {
            (Some(ExtraResource::HostPort(_)), _) => Err(Rejection::HostPort),
            (Some(ExtraResource::Resource(_)), _) | (_, false) => Err(Rejection::Resources),
            (Some(ExtraResource::Volumes), true) => Err(Rejection::VolumeLimit),
            (None, true) => Ok(()),
        }
    }

    fn insufficient_extra_resources(&self, node: &CandidateNode<'_>) -> impl Iterator<Item = &ExtraResource> {
        let lacking = self.template.extra_requests.iter().filter(|(extra, amount)| node.free_extras[*extra] < *amount);
        lacking.map(|(extra, _)| &self.placement.classes.extra_resources[*extra])
    }

    /// Runs the `PodTopologySpread` filter.
    fn check_spread(&self, node: &CandidateNode<'_>) -> Result<(), Rejection> {
        for SpreadState { constraint, counts, global_minimum: min } in &self.spreads {
            let pods = counts.in_domain_of(node.index, node.class).ok_or(Rejection::MissingTopologyLabel)?;
            if pods + i32::from(constraint.term.matches_self) - min > constraint.max_skew {
                return Err(Rejection::MaxSkew);
            }
        }
        Ok(())
    }

    /// Runs the `InterPodAffinity` filter.
    pub(super) fn check_pod_affinity(&self, node: &CandidateNode<'_>) -> Result<(), Rejection> {
        for (term, counts) in self.template.affinity.iter().zip(&self.affinity) {
            let pods = counts.in_domain_of(node.index, node.class).ok_or(Rejection::PodAffinity)?;
            if pods <= 0 && !self.is_first_matching_pod(term) {
                return Err(Rejection::PodAffinity);
            }
        }
        let is_occupied =
            |counts: &DomainCounts<'_>| counts.in_domain_of(node.index, node.class).is_some_and(|pods| pods > 0);
        match self.anti_affinity.iter().position(is_occupied) {
            None => Ok(()),
            Some(term) if term < self.template.anti_affinity.len() => Err(Rejection::PodAntiAffinity),
            Some(_) => Err(Rejection::ExistingAntiAffinity),
        }
    }

    /// Returns whether the pod matches its own affinity term and no existing pod does. Such a pod may go to any node,
    /// because otherwise the first replica could never start (`satisfyPodAffinity`).
    pub(super) fn is_first_matching_pod(&self, term: &TopologyTerm) -> bool {
        term.matches_self && self.placement.selector_counts[term.selector].is_empty()
    }

    /// Returns the messages that explain why the filters rejected a node.
    fn rejection_messages(&self, node: &CandidateNode<'_>, rejection: Rejection) -> Vec<String> {
        if let Some(message) = rejection.message() {
            return vec![message.to_owned()];
        }
        let requests = self.template.requests;
        let basic = (0..requests.len()).filter(|kind| requests[*kind] > 0 && node.free[*kind] < requests[*kind]);
        let named = self.insufficient_extra_resources(node).filter_map(|extra| match extra {
            ExtraResource::Resource(name) => Some(format!("Insufficient {name}")),
            _ => None,
        });
        basic.map(|kind| INSUFFICIENT_RESOURCE_MESSAGES[kind].to_owned()).chain(named).collect()
    }

    /// Summarizes the rejection reasons of `nodes`, as kube-scheduler's `FitError` does.
    pub(super) fn summarize_rejections<'n>(&self, nodes: impl Iterator<Item = CandidateNode<'n>>) -> String {
        let (mut counts, mut total) = (BTreeMap::<String, u32>::new(), 0);
        for node in nodes {
            if let Err(rejection) = self.check(&node) {
                for message in self.rejection_messages(&node, rejection) {
                    *counts.entry(message).or_default() += 1;
                }
            }
            total += 1;
        }
        let mut reasons: Vec<String> =
            counts.into_iter().map(|(message, nodes)| format!("{nodes} {message}")).collect();
        reasons.sort();
        match total {
            0 => "no nodes available to schedule pods".to_owned(),
            _ if reasons.is_empty() => format!("0/{total} nodes are available"),
            _ => format!("0/{total} nodes are available: {}", reasons.join(", ")),
        }
    }
}

impl Placement {
    /// Returns whether a workload's pod passes all filters on a node.
    pub fn fits_on(&self, workload: WorkloadId, node: NodeId) -> bool {
        self.passes_filters(self.newest_pod_key(workload), None, node)
    }

    /// Returns whether a pod passes all filters on a node. `volume_zone` is the zone of its volume, if any.
    pub(crate) fn passes_filters(&self, pod: PodKey, volume_zone: Option<ZoneId>, node: NodeId) -> bool {
        let filters = Filters::new(self, self.template(pod), volume_zone);
        let mut candidate = self.candidate_node(node.index());
        if self.template(pod).is_daemon_set {
            // The DaemonSet controller has already chosen the node, and its pods tolerate node conditions.
            candidate.taints = SystemTaints::default();
        }
        filters.check(&candidate).is_ok()
    }

    /// Returns whether a node's labels and taints allow a workload's pods, regardless of the node's condition.
    pub(crate) fn matches_labels_and_taints(&self, workload: WorkloadId, node: NodeId) -> bool {
        let template = &self.templates[workload.index()];
        self.class_allows(template, self.nodes[node.index()].class)
            && !self.has_untolerated_taint(template, node.index())
    }

    pub(super) fn class_allows(&self, template: &CompiledTemplate, class: u32) -> bool {
        let fit = self.classes.constraint_results[template.constraints_index].by_class[class as usize];
        fit.matches_affinity && fit.tolerates_taints
    }

    /// Returns the number of nodes whose labels and taints allow a workload's pods.
    pub(crate) fn eligible_node_count(&self, workload: WorkloadId) -> u32 {
        let template = &self.templates[workload.index()];
        self.used_classes
            .list
            .iter()
            .filter(|used_class| self.class_allows(template, used_class.class as u32))
            .map(|used_class| used_class.node_count)
            .sum()
    }

    /// Returns whether a workload's pods have required affinity to the pods of other workloads.
    pub(crate) fn has_affinity_to_other_workloads(&self, workload: WorkloadId) -> bool {
        self.templates[workload.index()].affinity.iter().any(|term| !term.matches_self)
    }

    /// Returns the message of kube-scheduler's `FailedScheduling` event: `0/6 nodes are available: 6 Insufficient cpu`.
    pub(crate) fn failed_scheduling_message(&self, pod: PodKey, volume_zone: Option<ZoneId>) -> String {
        let nodes = (0..self.nodes.len()).filter(|index| self.nodes[*index].has_node_object);
        Filters::new(self, self.template(pod), volume_zone)
            .summarize_rejections(nodes.map(|index| self.candidate_node(index)))
    }

    /// Returns the `FailedScheduling` message for a DaemonSet pod, which may run on one node only.
    pub(in crate::engine::scheduler) fn failed_scheduling_message_for_node(&self, pod: PodKey, node: NodeId) -> String {
        let candidate = CandidateNode { taints: SystemTaints::default(), ..self.candidate_node(node.index()) };
        Filters::new(self, self.template(pod), None).summarize_rejections(std::iter::once(candidate))
    }

    #[inline]
    pub(super) fn candidate_node(&self, index: usize) -> CandidateNode<'_> {
        let (node, extras) = (&self.nodes[index], self.classes.extra_resources.len());
        CandidateNode {
            index: Some(index),
            class: node.class as usize,
            zone: node.zone,
            taints: node.taints,
            free: &node.free,
            free_extras: &self.free_extra_resources[index * extras..][..extras],
        }
    }

    /// Counts the pods that match an affinity term, on all nodes.
    pub(super) fn term_counts(&self, term: &TopologyTerm) -> DomainCounts<'_> {
        self.term_counts_in_classes(term, |_| true)
    }

    fn term_counts_in_classes(&self, term: &TopologyTerm, is_eligible: impl Fn(usize) -> bool) -> DomainCounts<'_> {
        let matching = &self.selector_counts[term.selector];
        let used_classes = self
            .used_classes
            .list
            .iter()
            .enumerate()
            .filter(|(_, used_class)| used_class.node_count > 0 && is_eligible(used_class.class));
        self.sum_by_domain(term, used_classes.map(|(at, used_class)| (used_class.class, matching.in_used_class(at))))
    }

    /// Sums pod counts for each domain of a term's topology key. `counts` yields pairs of a node class and a pod count.
    fn sum_by_domain(&self, term: &TopologyTerm, counts: impl Iterator<Item = (usize, i32)>) -> DomainCounts<'_> {
        let TopologyKey::Label(key) = term.topology else {
            return DomainCounts::Hosts(&self.selector_counts[term.selector]);
        };
        let domains = &self.classes.topology_domains[key];
        let mut pods = vec![None; domains.count];
        for (class, count) in counts {
            if let Some(sum) = pods.get_mut(domains.by_class[class] as usize) {
                *sum = Some(sum.unwrap_or(0) + count);
            }
        }
        DomainCounts::Labels { domain_of_class: &domains.by_class, pods }
    }

    /// Counts the pods that match `spread` in each domain, on eligible nodes only. An eligible node must have the
    /// topology keys of all `constraints`.
    pub(super) fn spread_counts(
        &self,
        template: &CompiledTemplate,
        spread: &SpreadConstraint,
        constraints: &[SpreadConstraint],
    ) -> DomainCounts<'_> {
        if !spread.honors_taints {
            return self.term_counts_in_classes(&spread.term, |class| {
                self.is_class_eligible_for_spread(template, spread, constraints, class)
            });
        }
        let matching = &self.selector_counts[spread.term.selector];
        let nodes = self.nodes_eligible_for_spread(template, spread, constraints);
        self.sum_by_domain(&spread.term, nodes.map(|node| (self.nodes[node].class as usize, matching.on_node(node))))
    }

    fn spread_state<'a>(&'a self, template: &CompiledTemplate, constraint: &'a SpreadConstraint) -> SpreadState<'a> {
        let counts = self.spread_counts(template, constraint, &template.hard_spread);
        let min = match &counts {
            DomainCounts::Labels { pods, .. } => global_minimum(pods.iter().flatten().copied(), constraint),
            DomainCounts::Hosts(matching) => {
                let nodes = self.nodes_eligible_for_spread(template, constraint, &template.hard_spread);
                global_minimum(nodes.map(|node| matching.on_node(node)), constraint)
            }
        };
        SpreadState { constraint, counts, global_minimum: min }
    }

    /// Returns whether the nodes of `class` have the topology keys of all `constraints` and meet the
    /// `nodeAffinityPolicy` of `spread`.
    fn is_class_eligible_for_spread(
        &self,
        template: &CompiledTemplate,
        spread: &SpreadConstraint,
        constraints: &[SpreadConstraint],
        class: usize,
    ) -> bool {
        let matches = self.classes.constraint_results[template.constraints_index].by_class[class].matches_affinity;
        (matches || !spread.honors_affinity) && self.has_topology_keys(constraints, class)
    }

    pub(super) fn has_topology_keys(&self, constraints: &[SpreadConstraint], class: usize) -> bool {
        constraints.iter().all(|spread| match spread.term.topology {
            TopologyKey::Hostname => true,
            TopologyKey::Label(key) => self.classes.topology_domains[key].by_class[class] != NO_DOMAIN,
        })
    }

    /// Returns the nodes that a topology spread constraint takes into account (`matchNodeInclusionPolicies`). By
    /// default, these include tainted and failed nodes.
    fn nodes_eligible_for_spread(
        &self,
        template: &CompiledTemplate,
        spread: &SpreadConstraint,
        constraints: &[SpreadConstraint],
    ) -> impl Iterator<Item = usize> {
        (0..self.nodes.len()).filter(move |index| {
            let node = &self.nodes[*index];
            let is_tolerated = || {
                node.taints.without(template.tolerated_system_taints).is_empty()
                    && self.classes.constraint_results[template.constraints_index].by_class[node.class as usize]
                        .tolerates_taints
                    && !self.has_untolerated_taint(template, *index)
            };
            node.has_node_object
                && self.is_class_eligible_for_spread(template, spread, constraints, node.class as usize)
                && (!spread.honors_taints || is_tolerated())
        })
    }
}

/// Returns the smallest pod count of any domain, or 0 if there are fewer domains than `minDomains` (`minMatchNum`).
pub(super) fn global_minimum(counts: impl Iterator<Item = i32>, constraint: &SpreadConstraint) -> i32 {
    let (mut min, mut domains) = (i32::MAX, 0);
    for pods in counts {
        if pods <= 0 {
            return 0;
        }
        min = min.min(pods);
        domains += 1;
    }
    if domains < constraint.min_domains.max(1) { 0 } else { min }
}
