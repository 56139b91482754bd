//! The filter and score plugins of kube-scheduler's default profile, and the scheduler's cache of nodes and pods.
//!
//! Scheduling, preemption, both node autoscalers and the `check` command share this one implementation.
//!
//! - `node_classes` groups nodes with equal labels and taints into classes, and evaluates node constraints once per
//!   class. `used_classes` counts the nodes of each class.
//! - `pod_templates` compiles each pod template, and `selector_counts` counts the pods that match each selector.
//! - `compiled_model` shares the classes and templates between runs.
//! - `filters` has the filter plugins, and `scores` has the score plugins.
//! - `search` runs the plugins to choose a node, and `node_blocks` lets the search skip ranges of full nodes.
//! - `taints` tracks the taints that are added during a run.
//! - `simulation` adds hypothetical pods and nodes for the autoscalers, and `first_fit` finds nodes for those pods.
//! - `relaxation` lists a pod's requirements and preferences in the order in which Karpenter drops them.
//! - `deciding_filter` finds the filter that keeps a pod unschedulable.
//! - `empty_nodes` computes whether a pod fits on any empty node, for the `check` command. `largest_nodes` has
//!   the nodes that are worth trying.
//! - `packing` places pods on hypothetical nodes, for the `size` command.
//!
//! Not modelled: the ImageLocality score, dynamic resource allocation, and pods that tolerate a cordoned node.

mod compiled_model;
mod deciding_filter;
mod empty_nodes;
mod filters;
mod first_fit;
mod largest_nodes;
mod node_blocks;
mod node_classes;
mod packing;
mod pod_templates;
mod relaxation;
mod scores;
mod search;
mod selector_counts;
mod simulation;
mod taints;
mod used_classes;

use super::preemption::ResourceAmounts;
use super::queue::UnschedulableReasons;
use crate::engine::cluster::pod::{Pod, PodObjectState};
use crate::engine::cluster::pod_table::Pods;
use crate::ids::{NodeId, OfferingId, WorkloadId};
use crate::model::Model;
use crate::objects::ScoringStrategy;
use crate::plan::{Offering, Plan, Taint, ZoneId};
use crate::quantity::Resources;
use crate::record::Balance;
use crate::spec::Spec;
pub(super) use compiled_model::CompiledModel;
pub use empty_nodes::Obstacle;
pub(crate) use empty_nodes::{EmptyNode, TotalRequests};
pub(crate) use first_fit::{FirstFitCursor, NodeList, RejectionScope};
pub(crate) use largest_nodes::LargestNodes;
use node_classes::NodeClasses;
pub use node_classes::is_tolerated;
pub use packing::Packing;
use pod_templates::CompiledTemplate;
pub(crate) use pod_templates::{SpreadConstraint, TopologyKey};
pub(crate) use relaxation::{NodeRequirements, PodRequirements, TopologyRule};
use search::SearchState;
use selector_counts::SelectorCounts;
use std::collections::BTreeMap;
use std::sync::Arc;
use taints::SystemTaints;
pub use taints::disk_pressure;
use used_classes::UsedClasses;

/// The scheduler's key for identical pods: a workload and a revision of its pod template.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct PodKey {
    pub(crate) workload: WorkloadId,
    revision: u32,
}

impl PodKey {
    /// Returns the key of a pod.
    pub(crate) fn of(pod: &Pod) -> PodKey {
        PodKey { workload: pod.deployment, revision: pod.revision }
    }
}

/// The scheduler's view of a node.
#[derive(Clone, Copy, Debug)]
struct NodeInfo {
    /// The free CPU, memory, GPUs and pod capacity.
    free: ResourceAmounts,
    /// The free CPU and memory as the score plugins see them: a container without requests counts with default values.
    free_for_score: [i64; 2],
    /// The reciprocals of allocatable CPU and memory.
    inverse_allocatable: [f64; 2],
    class: u32,
    zone: ZoneId,
    /// Whether the node has a Node object in the API.
    has_node_object: bool,
    taints: SystemTaints,
}

/// The selectors that count terminating pods, as for pod affinity, or those that do not, as for topology spread.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Selectors {
    WithTerminating,
    WithoutTerminating,
}

/// See [`Placement::new_nodes_id`].
#[derive(Debug)]
pub(crate) struct NewNodesId(Arc<NodeClasses>);

impl PartialEq for NewNodesId {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

/// The result of a search for a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SearchResult {
    /// The best node, if any passed the filters.
    pub node: Option<NodeId>,
    /// The number of nodes that were evaluated.
    pub filtered: u32,
    /// The number of nodes that passed the filters and were scored.
    pub scored: u32,
}

/// The scheduler's cache of nodes and pods. Its methods also filter, score and choose nodes.
///
/// Methods that take a workload instead of a pod use the newest revision of its template.
#[derive(Clone, Debug)]
pub struct Placement {
    nodes: Vec<NodeInfo>,
    /// The allocatable resources of each node.
    capacity: Vec<ResourceAmounts>,
    /// The free amount of each extra resource, such as a host port or volume attachments. Indexed by node and then by
    /// position in [`NodeClasses::extra_resources`].
    free_extra_resources: Vec<i64>,
    classes: Arc<NodeClasses>,
    used_classes: UsedClasses,
    /// The compiled pod templates. The first revision of each workload is at the workload's index, and later revisions
    /// follow.
    templates: Vec<CompiledTemplate>,
    later_revision_templates: BTreeMap<PodKey, usize>,
    /// The newest revision of each workload.
    newest_revisions: Vec<u32>,
    first_daemon_set: usize,
    /// The workload under which the pods of each DaemonSet run.
    daemon_set_ids: Vec<WorkloadId>,
    selector_counts: Vec<SelectorCounts>,
    /// For each node, the indices of the `selector_counts` whose count on the node is not zero.
    selectors_by_node: Vec<Vec<u32>>,
    /// The taints added to each node during the run.
    added_taints: BTreeMap<usize, Vec<Taint>>,
    /// Unschedulable nodes whose [`SystemTaints`] may be out of date.
    nodes_with_stale_taints: Vec<NodeId>,
    /// The index in `objects.nodes` of each node that comes from a cluster dump.
    observed_node_indices: BTreeMap<NodeId, usize>,
    search: SearchState,
    /// The configured scoring strategy. `None` stands for the default strategy, which has a faster implementation.
    scoring: Option<ScoringStrategy>,
    /// The simulated changes that have not been reverted yet.
    journal: Vec<simulation::SimulatedChange>,
    bound_pods: u64,
    removed_pods: u64,
}

impl Placement {
    /// Creates a cache without nodes.
    pub fn new(plan: &Plan) -> Self {
        Placement::from_model(&Model::from(plan.clone()))
    }

    /// Creates a cache without nodes, for the workloads of a model.
    pub(crate) fn from_model(model: &Model) -> Self {
        let CompiledModel { templates, selector_counts, classes, .. } = &*CompiledModel::of(model);
        Placement {
            nodes: Vec::new(),
            capacity: Vec::new(),
            free_extra_resources: Vec::new(),
            classes: Arc::clone(classes),
            used_classes: UsedClasses::none_of(classes.count),
            newest_revisions: vec![0; templates.len()],
            templates: templates.clone(),
            later_revision_templates: BTreeMap::new(),
            first_daemon_set: model.deployments.len(),
            daemon_set_ids: (model.deployments.len() as u32..model.workload_count() as u32).map(WorkloadId).collect(),
            selector_counts: selector_counts.clone(),
            selectors_by_node: Vec::new(),
            added_taints: BTreeMap::new(),
            nodes_with_stale_taints: Vec::new(),
            observed_node_indices: BTreeMap::new(),
            search: SearchState::new(model.parameters.scheduler.percentage_of_nodes_to_score as usize),
            scoring: Some(Spec::of(model).scoring_strategy()).filter(|scoring| *scoring != ScoringStrategy::DEFAULT),
            journal: Vec::new(),
            bound_pods: 0,
            removed_pods: 0,
        }
    }

    /// Returns a value that is equal for two caches only if their new nodes are the same in every respect: labels,
    /// prices, free resources, and the pods that they allow.
    pub(crate) fn new_nodes_id(&self) -> NewNodesId {
        NewNodesId(Arc::clone(&self.classes))
    }

    /// Lets the pods of each DaemonSet run under the workload in `ids`, which gets the DaemonSet's pod template.
    pub(crate) fn with_daemon_set_ids(mut self, ids: &[WorkloadId]) -> Self {
        for (own, id) in (self.first_daemon_set..).zip(ids) {
            self.templates[id.index()] = self.templates[own].clone();
        }
        Placement { daemon_set_ids: ids.to_vec(), ..self }
    }

    /// Adds a node that has not registered yet. Nodes must be added in order of id.
    pub fn add(&mut self, zone: ZoneId, id: OfferingId, offering: &Offering) {
        let capacity = resource_amounts(offering.allocatable, offering.gpus, offering.max_pods);
        self.add_node(self.classes.class_of_new_node(id, zone), zone, capacity);
    }

    /// Adds a Fargate node, on which the scheduler places nothing. Nodes must be added in order of id.
    pub(crate) fn add_micro_vm(&mut self, zone: ZoneId, id: OfferingId, size: Resources) {
        self.add_node(self.classes.class_of_new_node(id, zone), zone, resource_amounts(size, 0, 1));
    }

    /// Gives the node that was just added the labels, taints and resources of a node from the cluster dump, namely
    /// `model.objects.nodes[observed]`.
    pub(crate) fn initialize_last_node_from_dump(&mut self, observed: usize, allocatable: Option<Resources>) {
        let (node, mut capacity) = self.pop_node();
        if let Some(allocatable) = allocatable {
            capacity[..2].copy_from_slice(&resource_amounts(allocatable, 0, 0)[..2]);
        }
        self.observed_node_indices.insert(NodeId(self.nodes.len() as u32), observed);
        self.add_node(self.classes.class_of_observed_node(observed).unwrap_or(node.class), node.zone, capacity);
    }

    /// Returns the index in `objects.nodes` of a node that comes from a cluster dump.
    pub(crate) fn observed_node_index(&self, node: NodeId) -> Option<usize> {
        self.observed_node_indices.get(&node).copied()
    }

    fn add_node(&mut self, class: u32, zone: ZoneId, capacity: ResourceAmounts) {
        let [milli_cpu, memory_mib, ..] = capacity;
        self.nodes.push(NodeInfo {
            free: capacity,
            free_for_score: [milli_cpu, memory_mib],
            inverse_allocatable: [milli_cpu, memory_mib].map(|amount| 1.0 / amount.max(1) as f64),
            class,
            zone,
            has_node_object: false,
            taints: SystemTaints::UNRESOLVED,
        });
        self.capacity.push(capacity);
        self.selectors_by_node.resize_with(self.nodes.len().max(self.selectors_by_node.len()), Vec::new);
        self.free_extra_resources.extend_from_slice(self.classes.extra_capacity(class));
    }

    /// Records that a node's Node object was created (`exists` is true) or deleted. Topology spread and pod affinity
    /// ignore the pods on a deleted node.
    pub fn set_has_node_object(&mut self, node: NodeId, exists: bool) {
        if self.set_exists(node, exists) {
            self.nodes_with_stale_taints.push(node);
            self.search.invalidate_order();
        }
    }

    /// Includes a node and its pods in the node and topology counts, or excludes them if `exists` is false. Returns
    /// whether anything changed.
    fn set_exists(&mut self, node: NodeId, exists: bool) -> bool {
        let info = &mut self.nodes[node.index()];
        if std::mem::replace(&mut info.has_node_object, exists) == exists {
            return false;
        }
        let used_class = self.used_classes.update_node_count(info.class, exists);
        let has_pods = info.free != self.capacity[node.index()];
        if has_pods {
            for &selector in &self.selectors_by_node[node.index()] {
                self.selector_counts[selector as usize].set_node_included(node.index(), used_class, exists);
            }
        }
        true
    }

    /// Removes the node that was added last, and returns it with its capacity.
    fn pop_node(&mut self) -> (NodeInfo, ResourceAmounts) {
        let node = self.nodes.pop().zip(self.capacity.pop()).expect("a node was just added");
        self.free_extra_resources.truncate(self.nodes.len() * self.classes.extra_resources.len());
        node
    }

    /// Returns whether a node has a Node object, either in the API or in the autoscaler simulation in progress.
    pub(crate) fn has_node_object(&self, node: NodeId) -> bool {
        self.nodes[node.index()].has_node_object
    }

    /// Returns the number of nodes ever added.
    pub(crate) fn nodes(&self) -> usize {
        self.nodes.len()
    }

    /// Binds a workload's pod to a node, which allocates the pod's requests there.
    pub fn bind_workload_pod(&mut self, workload: WorkloadId, node: NodeId) {
        self.bind(self.newest_pod_key(workload), node);
    }

    /// Marks a workload's pod as terminating. The pod keeps its resources, but topology spread stops counting it.
    pub fn mark_workload_pod_terminating(&mut self, workload: WorkloadId, node: NodeId) {
        self.mark_terminating(self.newest_pod_key(workload), node);
    }

    /// Removes a workload's terminating pod from a node, which frees the pod's resources.
    pub fn remove_terminating_workload_pod(&mut self, workload: WorkloadId, node: NodeId) {
        self.remove_terminating_pod(self.newest_pod_key(workload), node);
    }

    /// Binds a pod to a node.
    pub(crate) fn bind(&mut self, pod: PodKey, node: NodeId) {
        self.bound_pods += 1;
        self.assume(pod, node, 1);
    }

    /// Marks a pod as terminating. Topology spread stops counting the pod. The pod keeps its resources and still counts
    /// for pod affinity.
    pub(crate) fn mark_terminating(&mut self, pod: PodKey, node: NodeId) {
        let template = self.get_or_create_template(pod);
        self.update_selector_counts(template, node, Selectors::WithoutTerminating, -1);
    }

    /// Removes a terminating pod from its node and frees the pod's resources.
    pub(crate) fn remove_terminating_pod(&mut self, pod: PodKey, node: NodeId) {
        self.removed_pods += 1;
        self.assume_terminating(pod, node, -1);
    }

    /// Adds `pods` pods to a node, or removes pods if `pods` is negative. Unlike [`Placement::bind`], this does not
    /// update the counters of bound and removed pods.
    pub(super) fn assume(&mut self, pod: PodKey, node: NodeId, pods: i32) {
        self.assume_terminating(pod, node, pods);
        let template = self.get_or_create_template(pod);
        self.update_selector_counts(template, node, Selectors::WithoutTerminating, pods);
    }

    /// Adds `pods` terminating pods to a node, or removes them if `pods` is negative.
    pub(super) fn assume_terminating(&mut self, pod: PodKey, node: NodeId, pods: i32) {
        let index = self.get_or_create_template(pod);
        let (template, info) = (&self.templates[index], &mut self.nodes[node.index()]);
        let times = i64::from(pods);
        for (free, request) in info.free.iter_mut().zip(template.requests) {
            *free -= request * times;
        }
        for (free, request) in info.free_for_score.iter_mut().zip(template.requests_for_score) {
            *free -= request * times;
        }
        for &(extra, amount) in &template.extra_requests {
            self.free_extra_resources[node.index() * self.classes.extra_resources.len() + extra] -= amount * times;
        }
        self.search.invalidate_node(node.index());
        self.update_selector_counts(index, node, Selectors::WithTerminating, pods);
    }

    /// Adds `pods` to the count on `node` of each of the `selectors` that matches the template.
    fn update_selector_counts(&mut self, template: usize, node: NodeId, selectors: Selectors, pods: i32) {
        self.search.clear_failed_searches();
        let info = &self.nodes[node.index()];
        let used_class = if info.has_node_object { self.used_classes.index_of(info.class) } else { None };
        for &selector in &self.templates[template].matching_selectors {
            let counts = &mut self.selector_counts[selector];
            if counts.includes_terminating != (selectors == Selectors::WithTerminating) {
                continue;
            }
            let (before, listed) = (counts.on_node(node.index()), &mut self.selectors_by_node[node.index()]);
            counts.add(node.index(), self.nodes.len(), used_class, pods);
            match (before, counts.on_node(node.index())) {
                (0, 0) => {}
                (0, _) => listed.push(selector as u32),
                (_, 0) => {
                    let position = listed.iter().rposition(|other| *other == selector as u32);
                    listed.swap_remove(position.expect("a selector with pods on the node is listed"));
                }
                _ => {}
            }
        }
    }

    /// Returns the key of the newest revision of a workload.
    pub(crate) fn newest_pod_key(&self, workload: WorkloadId) -> PodKey {
        PodKey { workload, revision: self.newest_revisions[workload.index()] }
    }

    /// Returns the index of a pod's template. Creates the template if the pod is the first of its revision.
    fn get_or_create_template(&mut self, pod: PodKey) -> usize {
        if pod.revision == 0 {
            return pod.workload.index();
        }
        *self.later_revision_templates.entry(pod).or_insert_with(|| {
            let newest = &mut self.newest_revisions[pod.workload.index()];
            *newest = pod.revision.max(*newest);
            let next = self.templates[pod.workload.index()].next_revision(&mut self.selector_counts);
            self.templates.push(next);
            self.templates.len() - 1
        })
    }

    /// Returns the template of a pod. Falls back to the workload's first revision if the pod's revision has no template
    /// yet.
    fn template(&self, pod: PodKey) -> &CompiledTemplate {
        let later = if pod.revision > 0 { self.later_revision_templates.get(&pod).copied() } else { None };
        &self.templates[later.unwrap_or(pod.workload.index())]
    }

    /// Returns the number of pods bound so far, of pods removed so far, and of current Nodes. Callers compare two
    /// results to detect a change in the cluster.
    pub(crate) fn change_counters(&self) -> [u64; 3] {
        [self.bound_pods, self.removed_pods, self.used_classes.node_count() as u64]
    }

    /// Returns the resource requests of a workload's pod.
    pub(crate) fn requests_of(&self, workload: WorkloadId) -> ResourceAmounts {
        self.templates[workload.index()].requests
    }

    /// Returns the free resources of a node.
    pub(crate) fn free_on(&self, node: NodeId) -> ResourceAmounts {
        self.nodes[node.index()].free
    }

    /// Returns the allocatable resources of a node.
    pub(crate) fn capacity_of(&self, node: NodeId) -> ResourceAmounts {
        self.capacity[node.index()]
    }

    /// Returns the counts of pods that were assigned to a node, have left their node, and are still on a node. The
    /// counts are used to check that no pod is lost.
    pub(crate) fn balance(&self, pods: &Pods) -> Balance {
        let is_on_node =
            |pod: &&Pod| pod.node.is_some() && !matches!(pod.object(), PodObjectState::Gone | PodObjectState::Finished);
        let inside = pods.iter().filter(is_on_node).count() as u64;
        let (station, arrived, left) = ("places on nodes".to_owned(), self.bound_pods, self.removed_pods);
        Balance { station, arrived, left, refused: 0, lost: 0, inside }
    }

    /// Returns the kinds of cluster event that may make a workload's pods schedulable.
    pub(crate) fn requeue_events(&self, workload: WorkloadId) -> UnschedulableReasons {
        let always = UnschedulableReasons::ROOM.and(UnschedulableReasons::NODE);
        if self.templates[workload.index()].has_required_topology_rules() {
            always.and(UnschedulableReasons::PODS)
        } else {
            always
        }
    }
}

fn resource_amounts(resources: Resources, gpus: u32, pods: u32) -> ResourceAmounts {
    [to_capped_i64(resources.milli_cpu), to_capped_i64(resources.memory_mib), i64::from(gpus), i64::from(pods)]
}

/// Converts an amount to `i64`. The result is capped so that sums of amounts cannot overflow.
fn to_capped_i64(amount: u64) -> i64 {
    i64::try_from(amount).unwrap_or(i64::MAX).min(1 << 40)
}
