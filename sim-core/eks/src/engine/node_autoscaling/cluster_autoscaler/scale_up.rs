//! The Cluster Autoscaler's scale-up decision: which groups add how many nodes for the unschedulable pods.
//!
//! Source: `kubernetes-sigs/cluster-autoscaler pkg/core/static_autoscaler.go` and `pkg/core/scaleup/orchestrator`.

use crate::engine::node_autoscaling::cluster_autoscaler::estimator::{
    add_template_node, estimate_scale_up, pods_fitting_template,
};
use crate::engine::node_autoscaling::cluster_autoscaler::expander::choose_best_estimate;
use crate::engine::node_autoscaling::cluster_autoscaler::group_state::{Readiness, Upcoming};
use crate::engine::node_autoscaling::cluster_autoscaler::limits::max_new_nodes_within_limits;
use crate::engine::node_autoscaling::cluster_autoscaler::node_groups::{
    TemplateNode, is_autoscaled, is_starting, max_size,
};
use crate::engine::node_autoscaling::cluster_autoscaler::state::ClusterAutoscaler;
use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::engine::node_autoscaling::instance_size::InstanceSize;
use crate::engine::node_autoscaling::simulation::{ClusterSnapshot, EquivalentPods, count_pods};
use crate::engine::scheduler::framework::{NodeList, PodKey};
use crate::ids::{GroupId, NodeId, WorkloadId};
use sim_kernel::{CompactSort, Draw, SimTime};
use std::cmp::Reverse;

/// The default of `--max-nodes-per-scaleup`.
const MAX_NODES_PER_SCALE_UP: u32 = 1000;

/// Prefixes of the labels that may differ between similar groups (`CreateAwsNodeInfoComparator`).
const LABEL_PREFIXES_IGNORED_FOR_SIMILARITY: [&str; 7] = [
    "alpha.eksctl.io/instance-id",
    "alpha.eksctl.io/nodegroup-name",
    "eks.amazonaws.com/nodegroup",
    "eks.amazonaws.com/sourceLaunchTemplate",
    "k8s.amazonaws.com/eniConfig",
    "lifecycle",
    "topology.",
];

/// The result of planning a scale-up.
pub(crate) struct ScaleUpPlan {
    /// The number of pods that fit on no existing or upcoming node.
    pub(super) pods_needing_new_nodes: u32,
    /// Whether the simulation placed some pods on upcoming nodes whose launch has failed. Those nodes will never exist.
    pub(super) relies_on_failed_launches: bool,
    pub(super) decision: ScaleUpDecision,
}

/// A scale-up decision.
pub(crate) enum ScaleUpDecision {
    /// All pods fit on existing or upcoming nodes.
    NotNeeded,
    /// The pods were created so recently that more may follow, so the decision is postponed.
    WaitForMorePods,
    /// Node groups must scale up. `schedulable_pods` lists the pods that fit on the new nodes.
    Expand { increases: Vec<GroupIncrease>, schedulable_pods: Vec<EquivalentPods> },
    /// No group can add a node on which any of the pods fits.
    NoOptions { is_at_maximum_size: bool },
}

/// The number of nodes that a scale-up adds to one group.
#[derive(Clone, Copy, Debug)]
pub(crate) struct GroupIncrease {
    pub(super) group: GroupId,
    pub(super) added: u32,
}

/// A node group whose template node fits some of the unschedulable pods.
struct CandidateGroup {
    template: TemplateNode,
    /// The pods that fit the group's template node.
    pods: Vec<EquivalentPods>,
    /// The number of nodes that the group can add before it reaches its maximum size.
    max_added_nodes: u32,
}

impl ClusterAutoscaler {
    /// Plans a scale-up for the unschedulable `pods`.
    pub(super) fn plan_scale_up(
        &mut self,
        snapshot: &mut ClusterSnapshot<'_>,
        now: SimTime,
        readiness: &[Readiness],
        mut pods: Vec<EquivalentPods>,
        draw: &mut Draw,
    ) -> ScaleUpPlan {
        let view = snapshot.view();
        let mut templates = self.choose_template_nodes(view, draw);
        let upcoming =
            |template: &TemplateNode| (*template, self.upcoming_nodes(view, now, template.group.index(), readiness));
        let discovered = templates.iter().filter(|template| view.model.is_group_discovered(template.group.index()));
        let upcoming: Vec<(TemplateNode, Upcoming)> = discovered.map(upcoming).collect();
        templates.retain(|TemplateNode { group, .. }| {
            let (desired, parameters) =
                (view.ec2.node_groups()[group.index()].desired_size(), &view.model.parameters.cluster_autoscaler);
            is_autoscaled(view, group.index())
                && self.groups[group.index()].may_grow(now, &readiness[group.index()], desired, parameters)
        });
        snapshot.simulate_and_revert(|snapshot| {
            remove_expendable_pods(snapshot);
            let relies_on_failed_launches = filter_out_schedulable(snapshot, now, &upcoming, &mut pods);
            let decision = if pods.is_empty() {
                ScaleUpDecision::NotNeeded
            } else if are_all_pods_new(snapshot.view(), now) {
                ScaleUpDecision::WaitForMorePods
            } else {
                choose_scale_up(snapshot, &templates, &pods, draw)
            };
            ScaleUpPlan { pods_needing_new_nodes: count_pods(&pods), relies_on_failed_launches, decision }
        })
    }
}

/// Adds the upcoming nodes to a forked snapshot. Then removes from `pods` all pods that fit on an upcoming or existing
/// node. Returns whether any pod was placed on an upcoming node whose launch has failed.
fn filter_out_schedulable(
    snapshot: &mut ClusterSnapshot<'_>,
    now: SimTime,
    upcoming: &[(TemplateNode, Upcoming)],
    pods: &mut Vec<EquivalentPods>,
) -> bool {
    let view = snapshot.view();
    pods.compact_sort_by_key(|pods| Reverse(view.model.priority(pods.key.workload.index())));
    // A node that has registered but is not Ready yet counts as upcoming. Delete it from the snapshot, because a copy
    // of its group's template is added in its place.
    let registered = view.nodes().filter(|(_, node)| node.ready().is_some());
    let (starting, mut nodes): (Vec<NodeId>, Vec<NodeId>) =
        registered.map(|(id, _)| id).partition(|id| is_starting(view, now, &view.cluster.nodes[id.index()]));
    for node in starting {
        snapshot.placement_mut().simulate_node_deletion(node);
    }
    for (template, upcoming) in upcoming {
        nodes.extend((0..upcoming.nodes).map(|_| add_template_node(snapshot, *template)));
    }
    let first_failed_launch = NodeId(snapshot.placement_mut().nodes() as u32);
    for (template, upcoming) in upcoming {
        nodes.extend((0..upcoming.phantoms).map(|_| add_template_node(snapshot, *template)));
    }
    let nodes = NodeList::new(snapshot.placement_mut(), nodes);
    let mut relies_on_failed_launches = false;
    for pods in pods.iter_mut() {
        snapshot.schedule(pods, &nodes, |node| relies_on_failed_launches |= node >= first_failed_launch);
    }
    pods.retain(|pods| pods.count > 0);
    relies_on_failed_launches
}

/// Estimates a scale-up for the group of each template, and lets the expanders choose one group.
pub(super) fn choose_scale_up(
    snapshot: &mut ClusterSnapshot<'_>,
    templates: &[TemplateNode],
    pods: &[EquivalentPods],
    draw: &mut Draw,
) -> ScaleUpDecision {
    let candidate = |template: &TemplateNode| {
        let (view, group) = (snapshot.view(), template.group.index());
        let max_added = max_size(view, group).saturating_sub(view.ec2.node_groups()[group].desired_size());
        CandidateGroup {
            template: *template,
            max_added_nodes: max_added,
            pods: pods_fitting_template(snapshot, *template, pods),
        }
    };
    let candidates: Vec<CandidateGroup> =
        templates.iter().map(candidate).filter(|group| !group.pods.is_empty()).collect();
    let mut estimates = Vec::new();
    for candidate in candidates.iter().filter(|candidate| candidate.max_added_nodes > 0) {
        let view = snapshot.view();
        let max_added = similar_groups(view, candidate, &candidates)
            .map(|group| group.max_added_nodes)
            .fold(0, u32::saturating_add);
        let size = InstanceSize::of(view.model.cluster.offering(candidate.template.offering));
        let per_scale_up = view.model.objects.node_autoscaling.cluster_autoscaler.max_nodes_per_scale_up;
        let max_nodes =
            max_added.min(max_new_nodes_within_limits(view, size)).min(per_scale_up.unwrap_or(MAX_NODES_PER_SCALE_UP));
        estimates.extend(estimate_scale_up(snapshot, candidate.template, candidate.pods.clone(), max_nodes));
    }
    let (view, is_at_maximum_size) = (snapshot.view(), estimates.len() < candidates.len());
    let Some(chosen) = choose_best_estimate(view, estimates, draw) else {
        return ScaleUpDecision::NoOptions { is_at_maximum_size };
    };
    let is_chosen = |candidate: &&CandidateGroup| candidate.template.group == chosen.template.group;
    let candidate = candidates.iter().find(is_chosen).expect("every estimate is for a candidate");
    let increases =
        balance_between_groups(view, similar_groups(view, candidate, &candidates).collect(), chosen.node_count);
    ScaleUpDecision::Expand { increases, schedulable_pods: chosen.pods }
}

/// Returns the groups among which a scale-up is split (upstream: `ComputeSimilarNodeGroups`). The result always
/// includes `chosen`. With `--balance-similar-node-groups`, it also includes each group that has the same resources and
/// labels and fits the same pods.
fn similar_groups<'a>(
    view: ClusterView<'a>,
    chosen: &'a CandidateGroup,
    candidates: &'a [CandidateGroup],
) -> impl Iterator<Item = &'a CandidateGroup> {
    let cluster = &view.model.cluster;
    let labels = |group: &CandidateGroup| {
        let labels = cluster.node_groups[group.template.group.index()].labels.iter();
        labels.filter(|(key, _)| !LABEL_PREFIXES_IGNORED_FOR_SIMILARITY.iter().any(|prefix| key.starts_with(prefix)))
    };
    let others = candidates.iter().filter(move |other| {
        let [first, second] = [chosen, *other].map(|group| cluster.offering(group.template.offering));
        view.model.objects.node_autoscaling.cluster_autoscaler.balance_similar_node_groups
            && other.template.group != chosen.template.group
            && (&first.instance_type, first.spot) == (&second.instance_type, second.spot)
            && labels(chosen).eq(labels(other))
            && chosen.pods.iter().all(|pods| other.pods.contains(pods))
    });
    std::iter::once(chosen).chain(others)
}

/// Splits a scale-up among similar groups. Every node goes to the smallest group that can still grow
/// (`BalanceScaleUpBetweenGroups`).
fn balance_between_groups(view: ClusterView<'_>, groups: Vec<&CandidateGroup>, nodes: u32) -> Vec<GroupIncrease> {
    let mut increases: Vec<_> = groups.iter().map(|it| GroupIncrease { group: it.template.group, added: 0 }).collect();
    let new_size = |it: &GroupIncrease| view.ec2.node_groups()[it.group.index()].desired_size() + it.added;
    for _ in 0..nodes {
        let growable = increases.iter_mut().zip(&groups).filter(|(it, group)| it.added < group.max_added_nodes);
        let Some((smallest, _)) = growable.min_by_key(|(it, _)| new_size(it)) else { break };
        smallest.added += 1;
    }
    increases.retain(|it| it.added > 0);
    increases
}

/// Returns the unschedulable pods that trigger a scale-up. A pod must be older than `--new-pod-scale-up-delay`, and its
/// priority must not be below `--expendable-pods-priority-cutoff`.
pub(super) fn pods_to_scale_up_for(view: ClusterView<'_>, now: SimTime) -> Vec<EquivalentPods> {
    let mut pods = view.pending_pods(now, view.model.parameters.cluster_autoscaler.new_pod_scale_up_delay);
    pods.retain(|pods| !is_expendable(view, pods.key.workload));
    pods
}

/// Returns whether a workload's priority is below `--expendable-pods-priority-cutoff`.
pub(super) fn is_expendable(view: ClusterView<'_>, workload: WorkloadId) -> bool {
    view.model.priority(workload.index())
        < view.model.objects.node_autoscaling.cluster_autoscaler.expendable_priority_cutoff
}

/// Removes the expendable pods from the nodes of a forked snapshot. The Cluster Autoscaler treats their resources as
/// free (upstream: `FilterOutExpendablePods`).
pub(super) fn remove_expendable_pods(snapshot: &mut ClusterSnapshot<'_>) {
    let view = snapshot.view();
    if !(0..view.model.workload_count() as u32).any(|workload| is_expendable(view, WorkloadId(workload))) {
        return;
    }
    let mut expendable = Vec::new();
    for (id, node) in view.nodes() {
        let pods = node.pods().iter().map(|pod| &view.cluster.pods[pod.index()]);
        let pods = pods.filter(|pod| pod.is_active() && is_expendable(view, pod.deployment));
        expendable.extend(pods.map(|pod| (PodKey::of(pod), id)));
    }
    for (pod, node) in expendable {
        snapshot.placement_mut().simulate_eviction(pod, node);
    }
}

/// Returns whether the unschedulable pods were all created so recently that more pods may follow. Pods for which a node
/// has already been requested are ignored.
fn are_all_pods_new(view: ClusterView<'_>, now: SimTime) -> bool {
    let parameters = &view.model.parameters.cluster_autoscaler;
    let unrequested = view.node_autoscaler.unschedulable.iter().filter(|(_, _, is_requested)| !is_requested);
    let oldest = unrequested.map(|(_, pod, _)| view.cluster.pods[pod.index()].created).min();
    oldest.is_some_and(|created| now < created + parameters.new_pods_wait)
}
