//! The resolved scheduling constraints of a workload: node affinity, pod affinity and topology spread.
//!
//! Some methods return the path of a setting for the `--set` option. These paths are relative to the workload's table
//! in the scenario file, such as `deployments.web`.

use super::WorkloadSpec;
use crate::objects::{Container, HOSTNAME_LABEL, PodSelector, TopologySpread, ZONE_LABEL};
use crate::plan::{NodeRequirement, Topology};
use crate::quantity::Resources;
use std::collections::BTreeMap;

/// The pods that a constraint refers to.
#[derive(Clone, Copy, Debug)]
pub(crate) enum PodMatcher<'m> {
    /// All pods of the workload with this index.
    Workload(usize),
    /// The pods that match `selector`. If `same_revision` is true, a pod must also have the same template revision as
    /// the pod being scheduled.
    Selector { selector: &'m PodSelector, same_revision: bool },
}

/// A topology spread constraint.
#[derive(Clone, Copy, Debug)]
pub struct SpreadSpec<'m> {
    topology_key: &'m str,
    max_skew: u32,
    pod_matcher: PodMatcher<'m>,
    /// The index among the workload's constraints.
    list_index: usize,
    source: SpreadSource<'m>,
}

#[derive(Clone, Copy, Debug)]
enum SpreadSource<'m> {
    PodTemplate(&'m TopologySpread),
    /// A constraint that is defined by a shorthand key such as `zone_skew`. Holds the name of the key that sets
    /// `maxSkew`, and the `--set` arguments that remove the constraint.
    Shorthand(&'static str, &'static [&'static str]),
    /// The default zone spread constraint of the CoreDNS add-on.
    CoreDnsDefault,
}

/// A term of pod affinity or anti-affinity.
#[derive(Clone, Copy, Debug)]
pub struct AffinitySpec<'m> {
    topology_key: &'m str,
    is_anti: bool,
    weight: Option<u32>,
    pod_matcher: PodMatcher<'m>,
    /// The index among the workload's pod affinity and anti-affinity terms.
    list_index: usize,
}

impl<'m> WorkloadSpec<'m> {
    /// Returns the CPU and memory requests of one pod.
    pub(crate) fn resource_requests(&self) -> Resources {
        self.planned_workload().map_or_else(|| self.daemon_set().requests, |deployment| deployment.requests)
    }

    /// Returns the number of GPUs that one pod requests.
    pub(crate) fn gpu_request(&self) -> u32 {
        self.planned_workload().map_or(0, |deployment| deployment.control.placing.gpus)
    }

    /// Returns whether new pods have a scheduling gate.
    pub(crate) fn has_scheduling_gate(&self) -> bool {
        self.planned_workload().is_some_and(|deployment| deployment.control.placing.gated_for.is_some())
    }

    /// Returns a pod's requests for resources other than CPU, memory and GPUs. Each amount is in bytes or is a plain
    /// count, depending on the resource.
    pub(crate) fn other_resource_requests(&self) -> &'m BTreeMap<String, u64> {
        &self.pod_template().scheduling.other_requests
    }

    pub(crate) fn containers(&self) -> &'m [Container] {
        &self.pod_template().containers
    }

    /// Returns the host ports, such as `TCP/80`.
    pub fn host_ports(&self) -> &'m [String] {
        &self.pod_template().scheduling.host_ports
    }

    /// Returns whether the pods have a privileged container.
    pub(crate) fn is_privileged(&self) -> bool {
        self.pod_template().scheduling.privileged
    }

    pub(crate) fn node_features(&self) -> &'m crate::objects::NodeFeatures {
        &self.pod_template().scheduling.features
    }

    /// Returns whether the pods use the host network.
    pub fn uses_host_network(&self) -> bool {
        if self.is_daemon_set() { self.daemon_set().host_network } else { self.pod_template().scheduling.host_network }
    }

    pub(crate) fn node_selector(&self) -> &'m BTreeMap<String, String> {
        self.planned_workload().map_or_else(|| &self.daemon_set().node_selector, |deployment| &deployment.node_selector)
    }

    /// Returns the node affinity requirements that a node must all meet. If the workload also has
    /// [`Self::node_selector_terms`], the node must match one of those terms as well.
    pub(crate) fn node_requirements(&self) -> &'m [NodeRequirement] {
        match self.planned_workload() {
            Some(deployment) => &deployment.control.placing.node_affinity,
            None => &self.daemon_set().node_affinity,
        }
    }

    /// Returns the `nodeSelectorTerms` of the required node affinity.
    pub(crate) fn node_selector_terms(&self) -> &'m [Vec<NodeRequirement>] {
        &self.pod_template().scheduling.node_terms
    }

    /// Returns the requirements of the required node affinity, grouped by their path for the `--set` option. The
    /// possible paths are `node_affinity` and `node_affinity_terms`. A path without requirements is omitted.
    pub fn node_affinity_by_setting_path(
        &self,
    ) -> impl Iterator<Item = (&'static str, Vec<&'m NodeRequirement>)> + use<'m> {
        let (requirements, terms) = (self.node_requirements(), self.node_selector_terms());
        let shorthand = (!requirements.is_empty()).then(|| ("node_affinity", requirements.iter().collect()));
        let listed = (!terms.is_empty()).then(|| ("node_affinity_terms", terms.iter().flatten().collect()));
        shorthand.into_iter().chain(listed)
    }

    /// Returns the keys of the node labels that `template` lacks, and that the workload's node selector or required
    /// node affinity needs.
    pub fn labels_missing_from(&self, template: &crate::objects::NodeTemplate) -> Vec<&'m str> {
        let selected = self.planned_workload().into_iter().flat_map(|deployment| deployment.node_selector.keys());
        let required = self
            .node_affinity_by_setting_path()
            .flat_map(|(_, all)| all)
            .filter(|requirement| !requirement.is_met(None));
        let keys = selected.chain(required.map(|requirement| &requirement.key));
        keys.map(String::as_str).filter(|key| !template.has_label(key)).collect()
    }

    /// Returns the key of a node-template tag that the workload's pods need and `template` lacks. The pods need a tag
    /// for each label in their node selector and required node affinity, and for each resource other than CPU, memory
    /// and GPUs.
    pub fn tag_missing_from(&self, template: &crate::objects::NodeTemplate) -> Option<String> {
        let label = self.labels_missing_from(template).first().map(|key| ("label", *key));
        let resource = self.other_resource_requests().keys().find(|name| !template.resources.contains_key(*name));
        let (kind, name) = label.or(resource.map(|name| ("resources", name.as_str())))?;
        Some(format!("k8s.io/cluster-autoscaler/node-template/{kind}/{name}"))
    }

    /// Returns the terms of the preferred node affinity, each with its weight.
    pub fn preferred_node_affinity_terms(&self) -> impl Iterator<Item = (u32, &'m [NodeRequirement])> + use<'m> {
        let listed =
            self.pod_template().scheduling.preferred_node_terms.iter().map(|(weight, term)| (*weight, &term[..]));
        let shorthand =
            self.planned_workload().into_iter().flat_map(|deployment| &deployment.control.placing.preferred_nodes);
        listed.chain(shorthand.map(|(weight, requirement)| (*weight, std::slice::from_ref(requirement))))
    }

    /// Returns whether a node matches the node selector and the required node affinity. `label` returns the node's
    /// value for a label key.
    pub(crate) fn matches_node<'a>(&self, label: impl Fn(&str) -> Option<&'a str>) -> bool {
        let is_met =
            |term: &[NodeRequirement]| term.iter().all(|requirement| requirement.is_met(label(&requirement.key)));
        let terms = self.node_selector_terms();
        self.node_selector().iter().all(|(key, value)| label(key) == Some(value))
            && is_met(self.node_requirements())
            && (terms.is_empty() || terms.iter().any(|term| is_met(term)))
    }

    /// Returns the declared topology spread constraints. The constraints in the pod template come first. The
    /// constraints from the shorthand keys `zone_skew`, `spread_zones` and `host_skew` follow.
    pub fn topology_spread(&self) -> impl Iterator<Item = SpreadSpec<'m>> + use<'m> {
        let listed = self.pod_template().scheduling.topology_spread.iter().map(|constraint| {
            let pods = PodMatcher::Selector { selector: &constraint.selector, same_revision: constraint.same_revision };
            (constraint.topology_key.as_str(), constraint.max_skew, pods, SpreadSource::PodTemplate(constraint))
        });
        let shorthands = self.planned_workload().map_or([None, None], |deployment| {
            let scheduling = &deployment.control.placing;
            let zone: Option<(u32, &'static [&'static str])> = match (scheduling.zone_skew, deployment.spread_zones) {
                (Some(skew), true) => Some((skew, &["spread_zones=false", "zone_skew=null"])),
                (Some(skew), false) => Some((skew, &["zone_skew=null"])),
                (None, true) => Some((1, &["spread_zones=false"])),
                (None, false) => None,
            };
            let (pods, host) =
                (PodMatcher::Workload(self.index), SpreadSource::Shorthand("host_skew", &["host_skew=null"]));
            [
                zone.map(|(skew, removal)| (ZONE_LABEL, skew, pods, SpreadSource::Shorthand("zone_skew", removal))),
                scheduling.host_skew.map(|skew| (HOSTNAME_LABEL, skew, pods, host)),
            ]
        });
        let all = listed.chain(shorthands.into_iter().flatten()).enumerate();
        all.map(|(position, (topology_key, max_skew, pods, source))| SpreadSpec {
            topology_key,
            max_skew,
            pod_matcher: pods,
            list_index: position,
            source,
        })
    }

    /// Returns the default zone spread constraint of the CoreDNS add-on. Returns `None` if the workload is not the
    /// built-in CoreDNS, or if its pod template declares a constraint. Source: eksctl,
    /// `pkg/addons/default/assets/coredns-1.35.json`.
    pub(crate) fn coredns_default_spread(&self) -> Option<SpreadSpec<'m>> {
        let deployment = self.planned_workload()?;
        // A manifest has labels, and a file and line.
        let is_built_in = (&*deployment.namespace, &*deployment.name) == ("kube-system", "coredns")
            && (self.labels().is_empty() || !self.object().source.contains(':'))
            && self.pod_template().scheduling.topology_spread.is_empty();
        let (pods, source) = (PodMatcher::Workload(self.index), SpreadSource::CoreDnsDefault);
        is_built_in.then_some(SpreadSpec {
            topology_key: ZONE_LABEL,
            max_skew: 1,
            pod_matcher: pods,
            list_index: 0,
            source,
        })
    }

    /// Returns whether the selector of a topology spread constraint matches this workload's pods.
    pub fn is_selected_by_spread(&self, spread: &SpreadSpec<'_>) -> bool {
        match spread.pod_matcher {
            PodMatcher::Workload(index) => index == self.index,
            PodMatcher::Selector { selector, .. } => self.is_selected_by(selector),
        }
    }

    /// Returns whether a required anti-affinity allows only one of its pods for each value of a node label.
    pub fn has_one_pod_per(&self, topology_key: &str) -> bool {
        self.pod_affinity_terms().any(|term| {
            let selects_itself = match term.pod_matcher {
                PodMatcher::Workload(index) => index == self.index,
                PodMatcher::Selector { selector, .. } => self.is_selected_by(selector),
            };
            let has_key = crate::objects::canonical_label(term.topology_key) == topology_key;
            term.is_anti && term.weight.is_none() && has_key && selects_itself
        })
    }

    /// Returns the pod affinity and anti-affinity terms. The terms in the pod template come first. The terms from
    /// shorthand keys such as `pod_anti_affinity` follow.
    pub fn pod_affinity_terms(&self) -> impl Iterator<Item = AffinitySpec<'m>> + use<'m> {
        let listed = self.pod_template().scheduling.affinity_terms.iter().map(|term| {
            let pods = PodMatcher::Selector { selector: &term.selector, same_revision: term.same_revision };
            (term.topology_key.as_str(), term.is_anti, term.weight, pods)
        });
        let shorthands =
            self.planned_workload().into_iter().flat_map(|deployment| &deployment.control.placing.pod_terms);
        let shorthands = shorthands.map(|term| {
            let topology_key = if term.topology == Topology::Zone { ZONE_LABEL } else { HOSTNAME_LABEL };
            (topology_key, term.anti, term.weight, PodMatcher::Workload(term.to))
        });
        let all = listed.chain(shorthands).enumerate();
        all.map(|(position, (topology_key, is_anti, weight, pods))| AffinitySpec {
            topology_key,
            is_anti,
            weight,
            pod_matcher: pods,
            list_index: position,
        })
    }
}

impl<'m> SpreadSpec<'m> {
    fn template_constraint(&self) -> Option<&'m TopologySpread> {
        match self.source {
            SpreadSource::PodTemplate(constraint) => Some(constraint),
            SpreadSource::Shorthand(..) | SpreadSource::CoreDnsDefault => None,
        }
    }

    /// Returns `topologyKey`, the node label whose values define the topology domains.
    pub fn topology_key(&self) -> &'m str {
        self.topology_key
    }

    /// Returns `maxSkew`.
    pub fn max_skew(&self) -> u32 {
        self.max_skew
    }

    /// Returns whether `whenUnsatisfiable` is `DoNotSchedule`.
    pub fn is_required(&self) -> bool {
        match self.source {
            SpreadSource::PodTemplate(constraint) => !constraint.schedule_anyway,
            SpreadSource::Shorthand(..) => true,
            SpreadSource::CoreDnsDefault => false,
        }
    }

    /// Returns `minDomains`, if it is set.
    pub fn min_domains(&self) -> Option<u32> {
        self.template_constraint()?.min_domains
    }

    /// Returns whether `nodeTaintsPolicy` is `Honor`.
    pub fn honors_taints(&self) -> bool {
        self.template_constraint().is_some_and(|constraint| constraint.honors_taints)
    }

    /// Returns whether `nodeAffinityPolicy` is `Honor`.
    pub(crate) fn honors_node_affinity(&self) -> bool {
        self.template_constraint().is_none_or(|constraint| !constraint.ignores_node_affinity)
    }

    pub(crate) fn pod_matcher(&self) -> PodMatcher<'m> {
        self.pod_matcher
    }

    /// Returns the constraint's path for the `--set` option, such as `topology_spread.0`.
    ///
    /// If a shorthand key such as `zone_skew` defines the constraint, the path exists only after the shorthand has been
    /// expanded with [`Self::shorthand_expansion_args`]. The workload's earlier shorthand constraints must be expanded
    /// first, because they take the lower positions in the list.
    pub fn setting_path(&self) -> String {
        format!("topology_spread.{}", self.list_index)
    }

    /// Returns the shorthand key that sets `maxSkew`, such as `zone_skew`. Returns `None` if no shorthand key defines
    /// the constraint.
    pub fn shorthand_key(&self) -> Option<&'static str> {
        match self.source {
            SpreadSource::Shorthand(key, _) => Some(key),
            SpreadSource::PodTemplate(_) | SpreadSource::CoreDnsDefault => None,
        }
    }

    /// Returns the `--set` arguments that replace a shorthand key such as `zone_skew` with an equivalent full
    /// constraint at [`Self::setting_path`]. The result is empty if no shorthand key defines the constraint.
    pub fn shorthand_expansion_args(&self) -> Vec<String> {
        let SpreadSource::Shorthand(_, removal) = self.source else { return Vec::new() };
        let path = self.setting_path();
        let listed =
            [format!("{path}.topology_key={}", self.topology_key), format!("{path}.max_skew={}", self.max_skew)];
        removal.iter().map(|&setting| setting.to_owned()).chain(listed).collect()
    }
}

impl<'m> AffinitySpec<'m> {
    /// Returns `topologyKey`, the node label whose values define the topology domains.
    pub fn topology_key(&self) -> &'m str {
        self.topology_key
    }

    /// Returns whether the term is anti-affinity.
    pub fn is_anti(&self) -> bool {
        self.is_anti
    }

    /// Returns the weight of a preferred term, 1 to 100, or `None` for a required one.
    pub fn weight(&self) -> Option<u32> {
        self.weight
    }

    /// Returns the index of the target workload if the term names that workload directly, as the key
    /// `pod_anti_affinity` does. Returns `None` for a term with a label selector.
    pub fn target_workload(&self) -> Option<usize> {
        match self.pod_matcher {
            PodMatcher::Workload(index) => Some(index),
            PodMatcher::Selector { .. } => None,
        }
    }

    pub(crate) fn pod_matcher(&self) -> PodMatcher<'m> {
        self.pod_matcher
    }

    /// Returns the term's path for the `--set` option. A shorthand key such as `pod_anti_affinity` can define several
    /// terms, and all those terms have that key as their path.
    pub fn setting_path(&self) -> String {
        let prefix = if self.weight.is_some() { "preferred_" } else { "" };
        match self.pod_matcher {
            PodMatcher::Selector { .. } => format!("pod_affinity_terms.{}", self.list_index),
            PodMatcher::Workload(_) if self.is_anti => format!("{prefix}pod_anti_affinity"),
            PodMatcher::Workload(_) => format!("{prefix}pod_affinity"),
        }
    }
}
