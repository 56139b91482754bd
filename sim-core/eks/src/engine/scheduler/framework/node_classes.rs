//! Classes of nodes with equal labels and taints, so that node affinity and tolerations are evaluated once per class.
//!
//! The new nodes of one offering in one zone form a class. Nodes from a cluster dump share a class if they have the
//! same taints and agree in every label that a pod refers to. The Cluster Autoscaler builds a template node from the
//! tags of a node group. Each such template has its own class, which contains no real nodes.

use crate::ids::OfferingId;
use crate::model::Model;
use crate::objects::{self, HOSTNAME_LABEL, ZONE_LABEL, canonical_label};
use crate::plan::{NodeRequirement, OS_LABEL, Taint, TaintEffect, Toleration, ZoneId};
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
pub(super) struct NodeConstraints<'a> {
    pub(super) selector: &'a BTreeMap<String, String>,
    /// Requirements that must all hold.
    pub(super) required: &'a [NodeRequirement],
    /// The node selector terms. If there are any, at least one must match.
    pub(super) selector_terms: &'a [Vec<NodeRequirement>],
    pub(super) preferred: Vec<(u32, &'a [NodeRequirement])>,
    pub(super) tolerations: Vec<Toleration>,
}

impl NodeConstraints<'_> {
    fn required_label_keys(&self) -> impl Iterator<Item = &str> {
        let requirements = self.required.iter().chain(self.selector_terms.iter().flatten());
        self.selector.keys().chain(requirements.map(|requirement| &requirement.key)).map(String::as_str)
    }

    fn label_keys(&self) -> impl Iterator<Item = &str> {
        self.required_label_keys()
            .chain(self.preferred.iter().flat_map(|(_, term)| *term).map(|requirement| requirement.key.as_str()))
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
                && allows(self.required, value)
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
                && all_met(self.required)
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

/// A class of equivalent nodes that has had at least one node in this run, with its current node count. Pods are
/// counted only for such classes. This saves time, because a NodePool has thousands of classes of which no node is ever
/// launched.
#[derive(Clone, Copy, Debug)]
pub(super) struct UsedNodeClass {
    pub(super) class: usize,
    pub(super) node_count: u32,
}

/// All node classes. A class is a set of nodes with equal labels and taints.
#[derive(Clone, Debug)]
pub(super) struct NodeClasses {
    pub(super) zone_count: usize,
    pub(super) constraint_results: Vec<ConstraintResults>,
    /// The domains of each topology key.
    pub(super) topology_domains: Vec<TopologyDomains>,
    pub(super) extra_resources: Vec<ExtraResource>,
    pub(super) used_classes: Vec<UsedNodeClass>,
    /// A node's capacity of each extra resource, indexed by node class and then by position in `extra_resources`.
    extra_capacity: Vec<i64>,
    /// The class of each node from the cluster dump.
    observed_node_classes: Vec<Option<u32>>,
    /// For each node group, the class of the template node that the Cluster Autoscaler builds from the group's tags.
    pub(super) tag_template_classes: Vec<Option<u32>>,
    /// For each class, its index in `used_classes`. `None` if the class has never had a node.
    used_class_index: Vec<Option<u32>>,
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
    pub(super) fn new(
        model: &Model,
        constraints: &[NodeConstraints<'_>],
        topology_keys: &[&str],
        extras: Vec<ExtraResource>,
    ) -> Self {
        let keys = constraints.iter().flat_map(NodeConstraints::label_keys).chain(topology_keys.iter().copied());
        let builder = NodeClassSpecBuilder { model, label_keys: keys.chain([OS_LABEL]).collect(), extras: &extras };
        let zones = model.cluster.zones.len();
        let offerings = (0..model.cluster.offering_count() as u32).map(OfferingId);
        let new_nodes = offerings.flat_map(|offering| (0..zones as u8).map(move |zone| (offering, ZoneId(zone))));
        let mut classes: Vec<NodeClassSpec<'_>> =
            new_nodes.map(|(offering, zone)| builder.build(offering, zone, None)).collect();
        let mut known = BTreeMap::new();
        let mut class_of = |node| {
            let (_, offering, zone) = model.locate_observed_node(node)?;
            let class = builder.build(offering, zone, Some(node));
            let taints: Vec<String> = class.taints.iter().map(Taint::to_string).collect();
            let identity = (zone, class.labels.clone(), taints, class.extra_capacity.clone());
            Some(*known.entry(identity).or_insert_with(|| {
                classes.push(class);
                classes.len() as u32 - 1
            }))
        };
        let observed = model.objects.nodes.iter().map(&mut class_of).collect();
        let template_class = |group| {
            classes.push(builder.build_from_group_tags(group)?);
            Some(classes.len() as u32 - 1)
        };
        let tag_templates = (0..model.cluster.node_groups.len()).map(template_class).collect();
        let (topologies, values): (Vec<_>, Vec<_>) =
            topology_keys.iter().map(|key| topology_domains(key, &classes, zones)).unzip();
        let profile = |constraints: &NodeConstraints<'_>| {
            let domains =
                topology_keys.iter().zip(&values).map(|(key, values)| constraints.allowed_domains(key, values));
            profile(constraints, &classes, domains.collect())
        };
        NodeClasses {
            zone_count: zones,
            constraint_results: constraints.iter().map(profile).collect(),
            topology_domains: topologies,
            used_classes: Vec::new(),
            extra_capacity: classes.iter().flat_map(|class| class.extra_capacity.iter().copied()).collect(),
            observed_node_classes: observed,
            tag_template_classes: tag_templates,
            used_class_index: vec![None; classes.len()],
            extra_resources: extras,
        }
    }

    pub(super) fn class_of_new_node(&self, offering: OfferingId, zone: ZoneId) -> u32 {
        offering.0 * self.zone_count as u32 + u32::from(zone.0)
    }

    pub(super) fn class_of_observed_node(&self, observed: usize) -> Option<u32> {
        self.observed_node_classes[observed]
    }

    pub(super) fn extra_capacity(&self, class: u32) -> &[i64] {
        &self.extra_capacity[class as usize * self.extra_resources.len()..][..self.extra_resources.len()]
    }

    #[inline]
    pub(super) fn used_class_index(&self, class: u32) -> Option<usize> {
        self.used_class_index[class as usize].map(|used_class| used_class as usize)
    }

    /// Updates the node count of a class after a Node was created or deleted. Returns the index of the class in
    /// `used_classes`.
    pub(super) fn update_node_count(&mut self, class: u32, exists: bool) -> usize {
        let used_class = *self.used_class_index[class as usize].get_or_insert_with(|| {
            self.used_classes.push(UsedNodeClass { class: class as usize, node_count: 0 });
            self.used_classes.len() as u32 - 1
        }) as usize;
        let nodes = &mut self.used_classes[used_class].node_count;
        *nodes = if exists { *nodes + 1 } else { *nodes - 1 };
        used_class
    }

    /// Returns the number of Node objects.
    pub(super) fn node_count(&self) -> usize {
        self.used_classes.iter().map(|used_class| used_class.node_count as usize).sum()
    }
}

/// Builds a [`NodeClassSpec`] for a node, with only the labels and resources that some pod refers to.
struct NodeClassSpecBuilder<'a> {
    model: &'a Model,
    label_keys: BTreeSet<&'a str>,
    extras: &'a [ExtraResource],
}

impl<'a> NodeClassSpecBuilder<'a> {
    fn build(&self, offering: OfferingId, zone: ZoneId, observed: Option<&'a objects::Node>) -> NodeClassSpec<'a> {
        let cluster = &self.model.cluster;
        let is_fargate = offering >= cluster.first_offering(cluster.node_groups.len());
        let label = |key: &str| match (key, observed) {
            (_, Some(node)) if node.labels.contains_key(key) => Some(node.labels[key].as_str().into()),
            (HOSTNAME_LABEL | NODE_NAME_FIELD, _) => Some(observed.map_or("", |node| &node.name).into()),
            _ if is_fargate => self.fargate_label(zone, key),
            _ => self.model.new_node_label(offering, zone, key),
        };
        let group_taints = if is_fargate { &[][..] } else { &cluster.node_groups[cluster.group_of(offering)].taints };
        let capacity = |extra: &ExtraResource| match extra {
            _ if is_fargate => UNLIMITED,
            ExtraResource::HostPort(_) => 1,
            ExtraResource::Volumes => self.model.parameters.volumes.per_node as i64,
            ExtraResource::Resource(name) => {
                let observed_amount = observed.and_then(|node| node.other_allocatable.get(name).copied());
                let amount = observed_amount.or_else(|| self.model.new_node_allocatable(offering, name));
                amount.map_or(UNLIMITED, |amount| i64::try_from(amount).unwrap_or(UNLIMITED).min(UNLIMITED))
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
            ExtraResource::Resource(name) => template
                .resources
                .get(name)
                .map_or(0, |tagged| i64::try_from(*tagged).unwrap_or(UNLIMITED).min(UNLIMITED)),
            _ => *amount,
        };
        Some(NodeClassSpec {
            zone: real.zone,
            labels: self.label_keys.iter().filter_map(|key| Some((*key, label(key)?))).collect(),
            taints: template.taints.iter().chain(real.taints.iter().filter(|_| template.is_managed)).cloned().collect(),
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

fn profile(
    constraints: &NodeConstraints<'_>,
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
    values.into_iter().for_each(|(value, domain)| by_domain[domain as usize] = value);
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
