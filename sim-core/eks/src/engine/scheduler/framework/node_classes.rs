//! Classes of nodes with equal labels and taints, so that node affinity and tolerations are evaluated once per class.
//!
//! The new nodes of one offering in one zone form a class. Offerings of a NodePool share their classes if they agree in
//! every label that a pod refers to, and so do nodes from a cluster dump that have the same taints. The Cluster
//! Autoscaler builds a template node from the tags of a node group. Each such template has its own class, which
//! contains no real nodes.

use crate::engine::scheduler::preemption::ResourceAmounts;
use crate::ids::OfferingId;
use crate::model::Model;
use crate::objects::{self, HOSTNAME_LABEL, ZONE_LABEL, canonical_label};
use crate::plan::{NodeRequirement, OS_LABEL, Taint, TaintEffect, Toleration, ZoneId};
use sim_kernel::SortedMap;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

/// The node field that `matchFields` can name.
const NODE_NAME_FIELD: &str = "metadata.name";

/// The capacity that is assumed for a resource if the input gives no limit.
const UNLIMITED: i64 = i64::MAX / 4;

/// The domain index that marks a node without the topology label.
pub(super) const NO_DOMAIN: u32 = u32::MAX;

/// A resource other than CPU, memory, GPUs and the node's pod limit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum ExtraResource {
    /// A host port. Its capacity on each node is 1.
    HostPort(String),
    /// A named resource, such as `ephemeral-storage`.
    Resource(String),
    /// EBS volume attachments.
    Volumes,
}

/// The constraints of a pod that depend only on a node's labels and taints.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct NodeConstraints {
    pub(super) selector: BTreeMap<String, String>,
    /// Requirements that must all hold.
    pub(super) required: Vec<NodeRequirement>,
    /// The node selector terms. If there are any, at least one must match.
    pub(super) selector_terms: Vec<Vec<NodeRequirement>>,
    pub(super) preferred: Vec<(u32, Vec<NodeRequirement>)>,
    pub(super) tolerations: Vec<Toleration>,
}

/// Everything that the pods of a model ask about nodes.
#[derive(Debug, PartialEq)]
pub(super) struct NodeQuery {
    pub(super) constraints: Vec<NodeConstraints>,
    /// The topology keys other than the hostname.
    pub(super) topology_keys: Vec<String>,
    pub(super) extras: Vec<ExtraResource>,
    /// The index into `constraints` and the requests of each DaemonSet. They decide what is free on a new node.
    pub(super) daemon_sets: Vec<(usize, ResourceAmounts, ExtraRequests)>,
}

/// The requested amounts of extra resources, each with its index in [`NodeQuery::extras`].
pub(super) type ExtraRequests = Vec<(usize, i64)>;

impl NodeConstraints {
    fn required_label_keys(&self) -> impl Iterator<Item = &str> {
        let requirements = self.required.iter().chain(self.selector_terms.iter().flatten());
        self.selector.keys().chain(requirements.map(|requirement| &requirement.key)).map(String::as_str)
    }

    fn label_keys(&self) -> impl Iterator<Item = &str> {
        self.required_label_keys()
            .chain(self.preferred.iter().flat_map(|(_, term)| term).map(|requirement| requirement.key.as_str()))
    }

    /// Returns which `values` of the topology label `key` the pod allows. Only the pod's requirements on that label are
    /// considered. If the pod has several node selector terms, they are ignored.
    fn allowed_domains(&self, key: &str, values: &[&str]) -> AllowedDomains {
        let canonical = canonical_label(key);
        let is_on_key = |other: &str| canonical_label(other) == canonical;
        let allows = |term: &[NodeRequirement], value: &str| {
            term.iter().all(|requirement| !is_on_key(&requirement.key) || requirement.is_met(Some(value)))
        };
        let is_required = |value: &str| {
            self.selector.iter().all(|(key, selected)| !is_on_key(key) || selected == value)
                && allows(&self.required, value)
                && (self.selector_terms.len() != 1 || allows(&self.selector_terms[0], value))
        };
        let is_preferred =
            |value: &str| is_required(value) && self.preferred.iter().all(|(_, term)| allows(term, value));
        AllowedDomains {
            required: values.iter().map(|value| is_required(value)).collect(),
            preferred: values.iter().map(|value| is_preferred(value)).collect(),
        }
    }

    fn evaluate(&self, class: &NodeClassSpec<'_>) -> NodeClassMatch {
        let label = |key: &str| class.label(key);
        let all_met =
            |term: &[NodeRequirement]| term.iter().all(|requirement| requirement.is_met(label(&requirement.key)));
        // A pod that selects no operating system is assumed to need Linux. In a real cluster it could be bound to a
        // Windows node and never start.
        let os_fits =
            label(OS_LABEL) != Some("windows") || self.required_label_keys().any(|key| key.ends_with(OS_LABEL));
        let untolerated = || class.taints.iter().filter(|taint| !is_tolerated(taint, &self.tolerations));
        let soft = untolerated().filter(|taint| taint.effect == TaintEffect::PreferNoSchedule).count();
        let preference: u32 = self.preferred.iter().filter(|(_, term)| all_met(term)).map(|(weight, _)| weight).sum();
        NodeClassMatch {
            matches_affinity: os_fits
                && self.selector.iter().all(|(key, value)| label(key) == Some(value))
                && all_met(&self.required)
                && (self.selector_terms.is_empty()
                    || self.selector_terms.iter().any(|term| !term.is_empty() && all_met(term))),
            tolerates_taints: !class.is_fargate && untolerated().count() == soft,
            untolerated_soft_taints: u8::try_from(soft).unwrap_or(u8::MAX),
            preferred_weight: u16::try_from(preference).unwrap_or(u16::MAX),
        }
    }
}

/// The result of evaluating a pod's [`NodeConstraints`] on a class: a set of nodes with equal labels and taints.
#[derive(Clone, Copy, Debug)]
pub(super) struct NodeClassMatch {
    pub(super) matches_affinity: bool,
    pub(super) tolerates_taints: bool,
    /// The number of `PreferNoSchedule` taints that the pod does not tolerate.
    pub(super) untolerated_soft_taints: u8,
    /// The summed weights of the preferred terms that match.
    pub(super) preferred_weight: u16,
}

/// The results of evaluating one set of [`NodeConstraints`] on every class of equivalent nodes. Workloads with equal
/// constraints share these results.
#[derive(Clone, Debug)]
pub(super) struct ConstraintResults {
    pub(super) by_class: Vec<NodeClassMatch>,
    pub(super) tolerations: Vec<Toleration>,
    /// Whether any node matches a preferred term or has an untolerated `PreferNoSchedule` taint.
    pub(super) affects_score: bool,
    pub(super) has_preferred_terms: bool,
    /// The topology domains that the constraints allow, indexed by topology key.
    pub(super) allowed_domains: Vec<AllowedDomains>,
}

/// The domains of a topology key that a pod's node affinity allows.
#[derive(Clone, Debug)]
pub(crate) struct AllowedDomains {
    /// For each domain, whether it meets the pod's required terms.
    pub(crate) required: Vec<bool>,
    /// For each domain, whether it meets both the required and the preferred terms.
    pub(crate) preferred: Vec<bool>,
}

/// The domains of a topology key other than the hostname.
#[derive(Clone, Debug)]
pub(super) struct TopologyDomains {
    /// The domain of each class of equivalent nodes, or [`NO_DOMAIN`] if those nodes lack the label.
    pub(super) by_class: Vec<u32>,
    pub(super) count: usize,
    /// The domain of each zone. `None` unless the topology key is a zone label.
    pub(super) by_zone: Option<Vec<u32>>,
}

/// All node classes. A class is a set of nodes with equal labels and taints.
#[derive(Clone, Debug)]
pub(super) struct NodeClasses {
    pub(super) count: usize,
    pub(super) zone_count: usize,
    /// For each offering, the class of its new nodes in the first zone. The classes of the other zones follow it.
    first_classes: Vec<u32>,
    pub(super) constraint_results: Vec<ConstraintResults>,
    /// The domains of each topology key.
    pub(super) topology_domains: Vec<TopologyDomains>,
    pub(super) extra_resources: Vec<ExtraResource>,
    /// A node's capacity of each extra resource, indexed by node class and then by position in `extra_resources`.
    extra_capacity: Vec<i64>,
    /// The class of each node from the cluster dump.
    observed_node_classes: Vec<Option<u32>>,
    /// For each node group, the class of the template node that the Cluster Autoscaler builds from the group's tags.
    pub(super) tag_template_classes: Vec<Option<u32>>,
}

/// The properties that all nodes of a class have in common.
struct NodeClassSpec<'a> {
    zone: ZoneId,
    /// The labels that pods refer to, sorted by key.
    labels: Vec<(&'a str, Cow<'a, str>)>,
    taints: Vec<Taint>,
    extra_capacity: Vec<i64>,
    is_fargate: bool,
}

impl NodeClassSpec<'_> {
    fn label(&self, key: &str) -> Option<&str> {
        self.labels.iter().find(|(label_key, _)| *label_key == key).map(|(_, value)| &**value)
    }
}

impl NodeClasses {
    pub(super) fn new(model: &Model, query: &NodeQuery) -> Self {
        let NodeQuery { constraints, topology_keys, extras, .. } = query;
        let keys = constraints.iter().flat_map(NodeConstraints::label_keys);
        let keys = keys.chain(topology_keys.iter().map(String::as_str)).chain([OS_LABEL]);
        let builder = NodeClassSpecBuilder { model, label_keys: keys.collect(), extras };
        let zones = model.cluster.zones.len();
        let (mut classes, first_classes) = builder.build_for_new_nodes();
        let observed_node_classes = builder.add_observed_nodes(&mut classes);
        let template_class = |group| {
            classes.push(builder.build_from_group_tags(group)?);
            Some(classes.len() as u32 - 1)
        };
        let tag_template_classes = (0..model.cluster.node_groups.len()).map(template_class).collect();
        let (topologies, values): (Vec<_>, Vec<_>) =
            topology_keys.iter().map(|key| topology_domains(key, &classes, zones)).unzip();
        let results_of = |constraints: &NodeConstraints| {
            let domains =
                topology_keys.iter().zip(&values).map(|(key, values)| constraints.allowed_domains(key, values));
            evaluate_on_classes(constraints, &classes, domains.collect())
        };
        NodeClasses {
            count: classes.len(),
            zone_count: zones,
            first_classes,
            constraint_results: constraints.iter().map(results_of).collect(),
            topology_domains: topologies,
            extra_capacity: classes.iter().flat_map(|class| class.extra_capacity.iter().copied()).collect(),
            observed_node_classes,
            tag_template_classes,
            extra_resources: extras.clone(),
        }
    }

    pub(super) fn class_of_new_node(&self, offering: OfferingId, zone: ZoneId) -> u32 {
        self.first_classes[offering.index()] + u32::from(zone.0)
    }

    pub(super) fn class_of_observed_node(&self, observed: usize) -> Option<u32> {
        self.observed_node_classes[observed]
    }

    pub(super) fn extra_capacity(&self, class: u32) -> &[i64] {
        &self.extra_capacity[class as usize * self.extra_resources.len()..][..self.extra_resources.len()]
    }
}

/// Builds a [`NodeClassSpec`] for a node, with only the labels and resources that some pod refers to.
struct NodeClassSpecBuilder<'a> {
    model: &'a Model,
    label_keys: BTreeSet<&'a str>,
    extras: &'a [ExtraResource],
}

impl<'a> NodeClassSpecBuilder<'a> {
    /// Returns the classes of all new nodes, and [`NodeClasses::first_classes`].
    fn build_for_new_nodes(&self) -> (Vec<NodeClassSpec<'a>>, Vec<u32>) {
        let (cluster, mut classes, mut first_classes) = (&self.model.cluster, Vec::new(), Vec::new());
        let mut add_classes = |offering| {
            let first = classes.len() as u32;
            classes.extend((0..cluster.zones.len() as u8).map(|zone| self.build(offering, ZoneId(zone), None)));
            first
        };
        for (index, group) in cluster.node_groups.iter().enumerate() {
            let mut known = SortedMap::new();
            for offering in cluster.offering_ids(index) {
                first_classes.push(if group.pool.is_some() {
                    // A label depends on the offering or on the zone, so offerings that agree in one zone agree in all.
                    let NodeClassSpec { labels, extra_capacity, .. } = self.build(offering, ZoneId(0), None);
                    *known.entry((labels, extra_capacity)).or_insert_with(|| add_classes(offering))
                } else {
                    add_classes(offering)
                });
            }
        }
        let fargate_profiles = first_classes.len() as u32..cluster.offering_count() as u32;
        first_classes.extend(fargate_profiles.map(OfferingId).map(add_classes));
        (classes, first_classes)
    }

    /// Adds the classes of the nodes from the cluster dump to `classes`, and returns the class of each node.
    fn add_observed_nodes(&self, classes: &mut Vec<NodeClassSpec<'a>>) -> Vec<Option<u32>> {
        let model = self.model;
        let mut known = BTreeMap::new();
        let class_of = |node| {
            let (_, offering, zone) = model.locate_observed_node(node)?;
            let class = self.build(offering, zone, Some(node));
            let taints: Vec<String> = class.taints.iter().map(Taint::to_string).collect();
            let identity = (zone, class.labels.clone(), taints, class.extra_capacity.clone());
            Some(*known.entry(identity).or_insert_with(|| {
                classes.push(class);
                classes.len() as u32 - 1
            }))
        };
        model.objects.nodes.iter().map(class_of).collect()
    }

    fn build(&self, offering: OfferingId, zone: ZoneId, observed: Option<&'a objects::Node>) -> NodeClassSpec<'a> {
        let cluster = &self.model.cluster;
        let group = cluster.locate_offering(offering).map(|(group, _)| &cluster.node_groups[group]);
        let is_fargate = group.is_none();
        let label = |key: &str| match (key, observed) {
            (_, Some(node)) if node.labels.contains_key(key) => Some(node.labels[key].as_str().into()),
            (HOSTNAME_LABEL | NODE_NAME_FIELD, _) => Some(observed.map_or("", |node| &node.name).into()),
            _ if is_fargate => self.fargate_label(zone, key),
            _ => self.model.new_node_label(offering, zone, key),
        };
        let group_taints = group.map_or(&[][..], |group| &group.taints);
        let capacity = |extra: &ExtraResource| match extra {
            _ if is_fargate => UNLIMITED,
            ExtraResource::HostPort(_) => 1,
            ExtraResource::Volumes => self.model.parameters.volumes.per_node as i64,
            ExtraResource::Resource(name) => {
                let observed_amount = observed.and_then(|node| node.other_allocatable.get(name).copied());
                let amount = observed_amount.or_else(|| self.model.new_node_allocatable(offering, name));
                amount.map_or(UNLIMITED, capped_capacity)
            }
        };
        NodeClassSpec {
            zone,
            labels: self.label_keys.iter().filter_map(|key| Some((*key, label(key)?))).collect(),
            taints: group_taints.iter().chain(observed.into_iter().flat_map(|node| &node.taints)).cloned().collect(),
            extra_capacity: self.extras.iter().map(capacity).collect(),
            is_fargate,
        }
    }

    /// Describes the template node that the Cluster Autoscaler builds from a group's node-template tags. The template
    /// has the group's first instance type and first zone. Custom labels, taints and resources appear only if a tag
    /// names them. A managed node group also has its real labels and taints.
    fn build_from_group_tags(&self, group: usize) -> Option<NodeClassSpec<'a>> {
        let model = self.model;
        let (template, cluster) = (model.autoscaler_discovery_of(group)?.template.as_ref()?, &model.cluster);
        let real = self.build(cluster.first_offering(group), cluster.node_groups[group].zones[0], None);
        let label = |key: &str| -> Option<Cow<'a, str>> {
            match template.labels.get(key).filter(|_| !template.is_managed || real.label(key).is_none()) {
                Some(value) => Some(value.as_str().into()),
                None if key == OS_LABEL && !template.is_managed => Some("linux".into()),
                None => real.label(key).filter(|_| template.has_label(key)).map(|value| value.to_owned().into()),
            }
        };
        let capacity = |(extra, amount): (&ExtraResource, &i64)| match extra {
            ExtraResource::Resource(name) => template.resources.get(name).map_or(0, |tagged| capped_capacity(*tagged)),
            _ => *amount,
        };
        let real_taints = if template.is_managed { &real.taints[..] } else { &[] };
        Some(NodeClassSpec {
            zone: real.zone,
            labels: self.label_keys.iter().filter_map(|key| Some((*key, label(key)?))).collect(),
            taints: template.taints.iter().chain(real_taints).cloned().collect(),
            extra_capacity: self.extras.iter().zip(&real.extra_capacity).map(capacity).collect(),
            is_fargate: false,
        })
    }

    fn fargate_label(&self, zone: ZoneId, key: &str) -> Option<Cow<'a, str>> {
        match key {
            ZONE_LABEL => Some(self.model.cluster.zones[zone.index()].name.as_str().into()),
            OS_LABEL => Some("linux".into()),
            "eks.amazonaws.com/compute-type" => Some("fargate".into()),
            _ => None,
        }
    }
}

fn evaluate_on_classes(
    constraints: &NodeConstraints,
    classes: &[NodeClassSpec<'_>],
    domains: Vec<AllowedDomains>,
) -> ConstraintResults {
    let fits: Vec<NodeClassMatch> = classes.iter().map(|class| constraints.evaluate(class)).collect();
    let affects_score = fits.iter().any(|fit| fit.preferred_weight > 0 || fit.untolerated_soft_taints > 0);
    let has_preferred_terms = !constraints.preferred.is_empty();
    ConstraintResults {
        by_class: fits,
        tolerations: constraints.tolerations.clone(),
        affects_score,
        has_preferred_terms,
        allowed_domains: domains,
    }
}

fn capped_capacity(amount: u64) -> i64 {
    i64::try_from(amount).unwrap_or(UNLIMITED).min(UNLIMITED)
}

/// Returns the domains of a topology key, and the label value of each domain.
fn topology_domains<'a>(key: &str, classes: &'a [NodeClassSpec<'_>], zones: usize) -> (TopologyDomains, Vec<&'a str>) {
    let mut values: BTreeMap<&str, u32> = BTreeMap::new();
    let mut by_class = Vec::with_capacity(classes.len());
    let mut by_zone = vec![NO_DOMAIN; zones];
    for class in classes {
        let next = values.len() as u32;
        let domain = class.label(key).map_or(NO_DOMAIN, |value| *values.entry(value).or_insert(next));
        by_zone[class.zone.index()] = domain.min(by_zone[class.zone.index()]);
        by_class.push(domain);
    }
    let is_zone_label = key.ends_with("/zone") || key.ends_with("/zone-id");
    let mut by_domain = vec![""; values.len()];
    for (value, domain) in values {
        by_domain[domain as usize] = value;
    }
    (TopologyDomains { by_class, count: by_domain.len(), by_zone: is_zone_label.then_some(by_zone) }, by_domain)
}

/// Returns whether one of the tolerations matches the taint.
pub fn is_tolerated(taint: &Taint, tolerations: &[Toleration]) -> bool {
    tolerations.iter().any(|toleration| {
        toleration.key.as_ref().is_none_or(|key| *key == taint.key)
            && toleration.value.as_ref().is_none_or(|value| *value == taint.value)
            && toleration.effect.is_none_or(|effect| effect == taint.effect)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn toleration_matches_taint_by_key_value_and_effect() {
        let text = |text: &str| Some(text.to_owned());
        let taint =
            |value: &str| Taint { key: "gpu".to_owned(), value: value.to_owned(), effect: TaintEffect::NoSchedule };
        let exists = [Toleration { key: text("gpu"), value: None, effect: None }];
        let equal = [Toleration { key: text("gpu"), value: text("a"), effect: Some(TaintEffect::NoSchedule) }];
        let all = [Toleration { key: None, value: None, effect: None }];
        let other_effect = [Toleration { key: text("gpu"), value: None, effect: Some(TaintEffect::NoExecute) }];
        assert!(is_tolerated(&taint("b"), &exists) && is_tolerated(&taint("b"), &all));
        assert!(is_tolerated(&taint("a"), &equal) && !is_tolerated(&taint("b"), &equal));
        assert!(!is_tolerated(&taint("a"), &other_effect) && !is_tolerated(&taint("a"), &[]));
    }
}
