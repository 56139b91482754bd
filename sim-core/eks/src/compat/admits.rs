//! Methods of `Placement` that count how many more pods of a workload can be scheduled on a node. They are kept for
//! backward compatibility.

use super::filters::{CandidateNode, DomainCounts, Filters, SpreadState, global_minimum};
use super::pod_templates::{TopologyKey, TopologyTerm};
use super::{Placement, SystemTaints};
use crate::ids::{NodeId, OfferingId, WorkloadId};
use crate::plan::ZoneId;

/// The number of additional pods of a workload that the scheduler's filters allow on some nodes. The count ignores the
/// nodes' CPU, memory, GPUs and `maxPods`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Admits {
    /// The maximum number of additional pods on all these nodes together.
    pub pods: u32,
    /// The maximum number of additional pods on each node.
    pub per_node: u32,
}

impl Admits {
    /// Allows any number of additional pods.
    pub const ALL: Admits = Admits { pods: u32::MAX, per_node: u32::MAX };
    /// Allows no additional pods.
    pub const NONE: Admits = Admits { pods: 0, per_node: 0 };

    /// Lowers `per_node` to at most `pods` if the topology key is `kubernetes.io/hostname`. For any other key, lowers
    /// the limit on the total instead.
    fn lower_limit(&mut self, topology: TopologyKey, pods: u32) {
        let limit = if topology == TopologyKey::Hostname { &mut self.per_node } else { &mut self.pods };
        *limit = pods.min(*limit);
    }
}

impl Placement {
    /// Returns how many pods of a workload could be scheduled on new nodes in `zone`. `offering` gives the instance
    /// type and capacity type of these nodes.
    pub fn new_nodes_admit(&self, workload: WorkloadId, offering: OfferingId, zone: ZoneId) -> Admits {
        let (template, class) =
            (self.template(self.newest_pod_key(workload)), self.classes.class_of_new_node(offering, zone));
        if !self.class_allows(template, class) {
            return Admits::NONE;
        }
        if !template.has_required_topology_rules() && template.extra_requests.is_empty() {
            return Admits::ALL;
        }
        let free_extras = match workload.index() < self.first_daemon_set {
            _ if template.extra_requests.is_empty() => Vec::new(),
            true => self.extra_resources_after_daemon_sets(class),
            false => self.classes.extra_capacity(class).to_vec(),
        };
        let (class, taints) = (class as usize, SystemTaints::default());
        let node = CandidateNode { index: None, class, zone, taints, free: &[0; 4], free_extras: &free_extras };
        self.admits(&Filters::new(self, template, None), &node)
    }

    /// Returns how many more pods of a workload could be scheduled on a node, assuming that the node is Ready.
    pub fn node_admits(&self, workload: WorkloadId, node: NodeId) -> Admits {
        if !self.matches_labels_and_taints(workload, node) {
            return Admits::NONE;
        }
        self.admits(
            &Filters::new(self, self.template(self.newest_pod_key(workload)), None),
            &self.candidate_node(node.index()),
        )
    }

    fn admits(&self, filters: &Filters<'_>, node: &CandidateNode<'_>) -> Admits {
        let template = filters.template;
        if filters.check_pod_affinity(node).is_err() {
            return Admits::NONE;
        }
        let mut admits = Admits::ALL;
        for (extra, amount) in &template.extra_requests {
            let pods = node.free_extras[*extra].max(0) / amount;
            admits.lower_limit(TopologyKey::Hostname, u32::try_from(pods).unwrap_or(u32::MAX));
        }
        for term in template.anti_affinity.iter().filter(|term| term.matches_self) {
            admits.lower_limit(term.topology, 1);
        }
        for spread in &filters.spreads {
            let Some(pods) = spread_headroom(spread, node) else { return Admits::NONE };
            // If the node's topology domain has reached `maxSkew`, the node accepts no pod. Constraints on the zone are
            // not checked here, because callers apply them separately with `by_zone`.
            if pods == 0 && self.zone_domains(&spread.constraint.term).is_none() {
                return Admits::NONE;
            }
            admits.lower_limit(spread.constraint.term.topology, pods);
        }
        admits
    }

    /// Distributes `pods` additional pods of a workload over the zones, and returns the number for each zone.
    /// `can_launch` says for each zone whether nodes can be added there. Pods that fit in no zone are not counted.
    /// Returns `None` if the workload has no zonal scheduling constraint.
    pub fn by_zone(&self, workload: WorkloadId, pods: u32, can_launch: &[bool]) -> Option<Vec<u32>> {
        let template = self.template(self.newest_pod_key(workload));
        let filters = Filters::new(self, template, None);
        let anti_terms = template.anti_affinity.iter().chain(&template.existing_anti_affinity);
        let spreads: Vec<_> = (filters.spreads.iter())
            .filter_map(|spread| {
                Some((spread.constraint, self.counts_by_zone(&spread.constraint.term, &spread.counts)?))
            })
            .collect();
        let to_zone_counts = |(term, counts)| self.counts_by_zone(term, counts);
        let affinity: Vec<_> = template.affinity.iter().zip(&filters.affinity).filter_map(to_zone_counts).collect();
        let anti_affinity: Vec<_> = anti_terms.zip(&filters.anti_affinity).filter_map(to_zone_counts).collect();
        if spreads.is_empty() && affinity.is_empty() && anti_affinity.is_empty() {
            return None;
        }
        let zones = 0..self.classes.zone_count;
        let mut added = vec![0; zones.len()];
        for placed in 0..pods {
            let allows = |zone: &usize| {
                let within_skew = spreads.iter().all(|(constraint, counts)| {
                    // Karpenter counts a zone as a topology domain if it can launch nodes there, even if the zone has
                    // no nodes yet.
                    let domains = zones.clone().filter(|zone| can_launch[*zone] || counts.pods[*zone].is_some());
                    let min = global_minimum(domains.map(|zone| counts.count_after_adding(&added, zone)), constraint);
                    counts.count_after_adding(&added, *zone) + i32::from(counts.term.matches_self) - min
                        <= constraint.max_skew
                });
                let satisfies_affinity = |counts: &MatchingPodsByZone<'_>| {
                    counts.count_after_adding(&added, *zone) > 0
                        || placed == 0 && filters.is_first_matching_pod(counts.term)
                };
                can_launch[*zone]
                    && within_skew
                    && affinity.iter().all(satisfies_affinity)
                    && anti_affinity.iter().all(|counts| counts.count_after_adding(&added, *zone) <= 0)
            };
            let pod_count = |zone: &usize| match spreads.first() {
                Some((_, counts)) => counts.count_after_adding(&added, *zone),
                None => added[*zone] as i32,
            };
            let Some(zone) = zones.clone().filter(allows).min_by_key(pod_count) else { break };
            added[zone] += 1;
        }
        Some(added)
    }

    /// Returns the index of the topology domain of each zone, for the topology key of `term`. Returns `None` if a
    /// node's zone does not determine the value of that key.
    fn zone_domains(&self, term: &TopologyTerm) -> Option<&[u32]> {
        let TopologyKey::Label(key) = term.topology else { return None };
        self.classes.topology_domains[key].by_zone.as_deref()
    }

    fn counts_by_zone<'a>(&self, term: &'a TopologyTerm, counts: &DomainCounts<'_>) -> Option<MatchingPodsByZone<'a>> {
        let DomainCounts::Labels { pods, .. } = counts else { return None };
        let by_zone = self.zone_domains(term)?.iter().map(|domain| pods.get(*domain as usize).copied().flatten());
        Some(MatchingPodsByZone { term, pods: by_zone.collect() })
    }
}

/// The number of pods in each zone that match an affinity or topology spread term. The count is `None` for a zone
/// without an eligible node.
struct MatchingPodsByZone<'a> {
    term: &'a TopologyTerm,
    pods: Vec<Option<i32>>,
}

impl MatchingPodsByZone<'_> {
    /// Returns the number of matching pods in `zone`, assuming that the workload gets `added[zone]` more pods there.
    fn count_after_adding(&self, added: &[u32], zone: usize) -> i32 {
        self.pods[zone].unwrap_or(0) + if self.term.matches_self { added[zone] as i32 } else { 0 }
    }
}

/// Returns how many more pods a topology spread constraint allows in the node's topology domain. Returns `None` if the
/// node lacks the topology label.
fn spread_headroom(spread: &SpreadState<'_>, node: &CandidateNode<'_>) -> Option<u32> {
    let (constraint, pods) = (spread.constraint, spread.counts.in_domain_of(node.index, node.class)?);
    if !constraint.term.matches_self {
        return Some(if pods - spread.global_minimum <= constraint.max_skew { u32::MAX } else { 0 });
    }
    let min = match &spread.counts {
        DomainCounts::Hosts(_) => spread.global_minimum,
        // Pods added to this node raise only the count of the node's own domain. The limit is therefore `maxSkew` above
        // the smallest count among the other domains.
        DomainCounts::Labels { domain_of_class, pods } => {
            let own_domain = domain_of_class[node.class] as usize;
            let others =
                pods.iter().enumerate().filter(|(domain, _)| *domain != own_domain).filter_map(|(_, pods)| *pods);
            global_minimum(others.chain([i32::MAX]), constraint)
        }
    };
    Some(u32::try_from(min.saturating_add(constraint.max_skew).saturating_sub(pods)).unwrap_or(0))
}
