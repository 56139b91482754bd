//! Runs the scheduler's filters on empty nodes. An empty node holds only its DaemonSet pods.

use super::filters::{CandidateNode, Filters, Rejection};
use super::pod_templates::{CompiledTemplate, TopologyKey};
use super::{Placement, PodKey, SystemTaints, resource_amounts};
use crate::engine::scheduler::preemption::{CPU, GPUS, MEMORY, ResourceAmounts, covers};
use crate::ids::{NodeId, OfferingId, WorkloadId};
use crate::plan::{Cluster, Offering, ZoneId};

/// The reason why the best-fitting node rejects a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Obstacle {
    /// A taint that the pod does not tolerate.
    Taints,
    /// The pod's node selector or node affinity.
    Labels,
    /// The pod's GPU request.
    Gpus,
    /// The pod's memory request.
    Memory,
    /// The pod's CPU request.
    Cpu,
    /// Another resource that the pod requests, or a constraint that involves other pods.
    Other,
}

/// A node with only its DaemonSet pods.
#[derive(Clone, Debug)]
pub(crate) struct EmptyNode {
    /// The number of nodes that this entry counts as in a `0/N nodes are available` message.
    represented_nodes: usize,
    pub(super) class: u32,
    pub(crate) zone: ZoneId,
    pub(in crate::engine::scheduler) free: ResourceAmounts,
    free_extras: Vec<i64>,
}

/// The total requests of several pods.
#[derive(Clone, Debug, Default)]
pub(crate) struct TotalRequests {
    basic: ResourceAmounts,
    /// The requested host ports, volume attachments and other resources, as pairs of an index into
    /// `NodeClasses::extra_resources` and an amount.
    extras: Vec<(usize, i64)>,
}

impl TotalRequests {
    /// Returns each requested resource with its amount. The resources are numbered as in [`EmptyNode::free_amount`].
    pub(crate) fn amounts(&self) -> impl Iterator<Item = (usize, i64)> {
        let extras = self.extras.iter().map(|(extra, amount)| (self.basic.len() + extra, *amount));
        self.basic.into_iter().enumerate().filter(|(_, amount)| *amount != 0).chain(extras)
    }
}

impl EmptyNode {
    /// Sets the number of nodes that this entry counts as in a `0/N nodes are available` message.
    pub(in crate::engine::scheduler) fn representing(self, nodes: usize) -> EmptyNode {
        EmptyNode { represented_nodes: nodes, ..self }
    }

    /// Returns a number that is equal for the nodes with the same labels and taints.
    pub(crate) fn class(&self) -> u32 {
        self.class
    }

    /// Returns the number of resources that pods request.
    pub(crate) fn resource_count(&self) -> usize {
        self.free.len() + self.free_extras.len()
    }

    /// Returns the free amount of a resource. CPU, memory, GPUs and pods come first, and then the extra resources.
    pub(crate) fn free_amount(&self, resource: usize) -> i64 {
        self.free.get(resource).copied().unwrap_or_else(|| self.free_extras[resource - self.free.len()])
    }

    /// Returns whether the node has the resources for the pods.
    #[inline]
    pub(crate) fn has_capacity_for(&self, requests: &TotalRequests) -> bool {
        covers(self.free, requests.basic)
            && requests.extras.iter().all(|(extra, amount)| self.free_extras[*extra] >= *amount)
    }

    fn as_candidate(&self) -> CandidateNode<'_> {
        let (class, taints) = (self.class as usize, SystemTaints::default());
        CandidateNode { index: None, class, zone: self.zone, taints, free: &self.free, free_extras: &self.free_extras }
    }
}

impl Placement {
    /// Returns the sum of `requests` and the requests of `pod`.
    pub(crate) fn requests_plus_pod(&self, requests: &TotalRequests, pod: PodKey) -> TotalRequests {
        let (template, mut sum) = (&self.templates[pod.workload.index()], requests.clone());
        for (total, request) in sum.basic.iter_mut().zip(template.requests) {
            *total += request;
        }
        for &(extra, amount) in &template.extra_requests {
            match sum.extras.iter_mut().find(|(known, _)| *known == extra) {
                Some((_, total)) => *total = total.saturating_add(amount),
                None => sum.extras.push((extra, amount)),
            }
        }
        sum
    }

    /// Returns an empty new node of an offering.
    pub(crate) fn empty_new_node(&self, id: OfferingId, offering: &Offering, zone: ZoneId) -> EmptyNode {
        let capacity = resource_amounts(offering.allocatable, offering.gpus, offering.max_pods);
        self.empty_node(self.classes.class_of_new_node(id, zone), zone, capacity)
    }

    /// Returns whether a workload's pod does not fit the template node that the Cluster Autoscaler builds from a
    /// group's tags. Returns false if the group has no such template.
    pub(crate) fn is_rejected_by_tag_template(&self, cluster: &Cluster, group: usize, workload: WorkloadId) -> bool {
        let Some(class) = self.classes.tag_template_classes[group] else { return false };
        let offering = cluster.offering(cluster.first_offering(group));
        let capacity = resource_amounts(offering.allocatable, offering.gpus, offering.max_pods);
        !self.fits_any_empty_node(workload, &[self.empty_node(class, cluster.node_groups[group].zones[0], capacity)])
    }

    /// Returns an empty node with the labels, taints and capacity of an existing node.
    pub(in crate::engine::scheduler) fn empty_copy_of(&self, node: NodeId) -> EmptyNode {
        let info = &self.nodes[node.index()];
        self.empty_node(info.class, info.zone, self.capacity[node.index()])
    }

    fn empty_node(&self, class: u32, zone: ZoneId, mut free: ResourceAmounts) -> EmptyNode {
        for set in self.daemon_sets_on(class) {
            for (amount, request) in free.iter_mut().zip(set.requests) {
                *amount -= request;
            }
        }
        EmptyNode {
            represented_nodes: 1,
            class,
            zone,
            free,
            free_extras: self.extra_resources_after_daemon_sets(class),
        }
    }

    fn daemon_sets_on(&self, class: u32) -> impl Iterator<Item = &CompiledTemplate> {
        self.templates[self.first_daemon_set..self.newest_revisions.len()]
            .iter()
            .filter(move |set| self.class_allows(set, class))
    }

    /// Returns the host ports and other extra resources that the DaemonSet pods leave free on a node of `class`.
    pub(super) fn extra_resources_after_daemon_sets(&self, class: u32) -> Vec<i64> {
        let mut free = self.classes.extra_capacity(class).to_vec();
        for (extra, amount) in self.daemon_sets_on(class).flat_map(|set| &set.extra_requests) {
            free[*extra] -= amount;
        }
        free
    }

    /// Returns whether a pod fits any of the nodes. Pod affinity and topology spread are ignored.
    pub(crate) fn fits_any_empty_node<'n>(
        &self,
        workload: WorkloadId,
        nodes: impl IntoIterator<Item = &'n EmptyNode>,
    ) -> bool {
        let template = self.template_without_topology_rules(workload);
        let filters = Filters::new(self, &template, None);
        nodes.into_iter().any(|node| filters.check(&node.as_candidate()).is_ok())
    }

    /// Returns whether required anti-affinity keeps the pods of a workload on separate nodes.
    pub(in crate::engine::scheduler) fn has_self_anti_affinity(&self, workload: WorkloadId) -> bool {
        let terms = &self.templates[workload.index()].anti_affinity;
        terms.iter().any(|term| term.matches_self && term.topology == TopologyKey::Hostname)
    }

    /// Returns the scheduler's message for a pod that fits none of the nodes, and the main reason.
    pub(in crate::engine::scheduler) fn explain_rejection_by_empty_nodes<'n>(
        &self,
        workload: WorkloadId,
        nodes: impl Iterator<Item = &'n EmptyNode> + Clone,
    ) -> (String, Obstacle) {
        let template = self.template_without_topology_rules(workload);
        let filters = Filters::new(self, &template, None);
        let lacks = |node: &EmptyNode, kind: usize| template.requests[kind] > node.free[kind].max(0);
        let obstacle = |node: &EmptyNode| match filters.check(&node.as_candidate()) {
            Err(Rejection::UntoleratedTaint) => Obstacle::Taints,
            Err(Rejection::NodeAffinity) => Obstacle::Labels,
            _ if lacks(node, GPUS) => Obstacle::Gpus,
            _ if lacks(node, MEMORY) => Obstacle::Memory,
            _ if lacks(node, CPU) => Obstacle::Cpu,
            _ => Obstacle::Other,
        };
        let counted = nodes.clone().flat_map(|node| std::iter::repeat_n(node.as_candidate(), node.represented_nodes));
        (filters.summarize_rejections(counted), nodes.map(obstacle).max().unwrap_or(Obstacle::Other))
    }

    fn template_without_topology_rules(&self, workload: WorkloadId) -> CompiledTemplate {
        let template = &self.templates[workload.index()];
        CompiledTemplate {
            requests: template.requests,
            extra_requests: template.extra_requests.clone(),
            constraints_index: template.constraints_index,
            ..CompiledTemplate::default()
        }
    }
}
