//! The Cluster Autoscaler's view of its node groups in each scan: node readiness, upcoming nodes and failed scale-ups.
//! Follows upstream's `ClusterStateRegistry`.

use crate::engine::cluster::node::{Instance, Node, Ready};
use crate::engine::node_autoscaling::cluster_autoscaler::group_state::{Readiness, Upcoming};
use crate::engine::node_autoscaling::cluster_autoscaler::state::ClusterAutoscaler;
use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::ids::{GroupId, NodeId, OfferingId, WorkloadId};
use crate::objects::ACTIVITY_DELAY;
use crate::plan::{NodeGroup, ZoneId};
use sim_kernel::{Draw, RunKey, SimTime, StreamId};

const ACTIVITY_DELAY_STREAM: StreamId = StreamId::new("cluster-autoscaler/activity-delay");

/// The first Kubernetes minor version in which the Cluster Autoscaler does not count failed launches as upcoming nodes.
const FIRST_MINOR_IGNORING_FAILED_LAUNCHES: u32 = 36;

/// The node that the Cluster Autoscaler expects a group to add.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TemplateNode {
    pub(super) group: GroupId,
    pub(super) offering: OfferingId,
    pub(super) zone: ZoneId,
    /// Whether the template is a copy of a real node. Otherwise, the template has only the labels and taints that the
    /// autoscaler can read from AWS.
    pub(super) is_copy_of_real_node: bool,
}

impl TemplateNode {
    fn copy_of(node: &Node) -> Self {
        TemplateNode { group: node.group, offering: node.offering, zone: node.zone, is_copy_of_real_node: true }
    }
}

impl ClusterAutoscaler {
    /// Reads the scaling activities of the Auto Scaling groups if a cache refresh is due. Returns the groups whose
    /// scale-up failed.
    pub(super) fn refresh_auto_scaling_groups(
        &mut self,
        view: ClusterView<'_>,
        key: RunKey,
        now: SimTime,
    ) -> Vec<GroupId> {
        let parameters = &view.model.parameters.cluster_autoscaler;
        if !self.start_cache_refresh_if_due(now, parameters.refresh_interval) {
            return Vec::new();
        }
        let mut failed = autoscaled_groups(view);
        failed.retain(|group| {
            let state = &view.ec2.node_groups()[group.index()];
            let missing = state.desired_size().saturating_sub(state.instance_count());
            let growth = &mut self.groups[group.index()];
            // A failed launch appears in the scaling activities some time after the resize. The refresh that follows a
            // canceled launch comes too early for the next group, whose failure is then seen an interval later.
            let is_listed = growth.last_resized_at().is_none_or(|resized| {
                let [shortest, longest] = ACTIVITY_DELAY;
                let mut draw = key.draw(ACTIVITY_DELAY_STREAM, group.0.into(), resized.as_nanos());
                now >= resized + shortest + draw.part_of(longest - shortest)
            });
            let failed_launch = if is_listed { state.failed_launch() } else { None };
            growth.update_from_scaling_activities(now, missing, failed_launch, parameters)
        });
        failed
    }

    /// Updates the pending scale-ups, and returns the groups whose scale-up timed out.
    pub(super) fn update_scale_up_requests(
        &mut self,
        view: ClusterView<'_>,
        now: SimTime,
        readiness: &[Readiness],
    ) -> Vec<GroupId> {
        let parameters = &view.model.parameters.cluster_autoscaler;
        let mut timed_out = autoscaled_groups(view);
        timed_out.retain(|group| {
            let desired = view.ec2.node_groups()[group.index()].desired_size();
            self.groups[group.index()].update_scale_up_request(now, &readiness[group.index()], desired, parameters)
        });
        timed_out
    }

    /// Cancels failed launches. Returns the groups whose desired size the caller must decrease to their number of
    /// instances. Skips a group if that number is below the group's minimum size, because AWS would reject the change.
    pub(super) fn cancel_failed_launches(&mut self, view: ClusterView<'_>, now: SimTime) -> Vec<GroupId> {
        let mut groups = autoscaled_groups(view);
        groups.retain(|group| {
            let (state, min) = (&view.ec2.node_groups()[group.index()], min_size(view, group.index()));
            let has_failed_launches = self.groups[group.index()].failed_launches() > 0;
            has_failed_launches && min <= state.instance_count() && state.instance_count() < state.desired_size()
        });
        for group in &groups {
            self.groups[group.index()].record_desired_size_decrease(now);
            self.invalidate_group_cache();
        }
        groups
    }

    /// Returns the template node of each node group (upstream: `MixedTemplateNodeInfoProvider`).
    ///
    /// The template is a copy of a random schedulable node of the group. The choice is random because upstream takes
    /// the first node of an unordered list. A group with several zones or instance types may therefore have a different
    /// template in each scan.
    ///
    /// A group without a schedulable node uses its last cached template. If none is cached, the template is built from
    /// the Auto Scaling group's first zone, first instance type and tags.
    pub(super) fn choose_template_nodes(&mut self, view: ClusterView<'_>, draw: &mut Draw) -> Vec<TemplateNode> {
        let mut nodes_seen = vec![0; self.template_nodes_by_group.len()];
        for node in view.cluster.nodes.iter().filter(|node| node.is_schedulable()) {
            let Some(count) = nodes_seen.get_mut(node.group.index()) else { continue };
            *count += 1;
            // Reservoir sampling: each node of the group is equally likely to remain the template.
            if draw.below(*count) == 0 {
                self.template_nodes_by_group[node.group.index()] = Some(TemplateNode::copy_of(node));
            }
        }
        let cluster = &view.model.cluster;
        let groups = (0..).map(GroupId).zip(&cluster.node_groups).filter(|(_, config)| config.pool.is_none());
        let template = |(group, config): (GroupId, &NodeGroup)| {
            let offering = cluster.first_offering(group.index());
            let from_group = TemplateNode { group, offering, zone: config.zones[0], is_copy_of_real_node: false };
            self.template_nodes_by_group[group.index()].unwrap_or(from_group)
        };
        groups.map(template).collect()
    }

    /// Caches a copy of a real node as the template of each group that has none yet, as upstream does in every scan. If
    /// the group later shrinks to zero, the cached template lets it scale up without `node-template` tags. The cache is
    /// lost when the Cluster Autoscaler restarts.
    pub(super) fn cache_templates(&mut self, view: ClusterView<'_>) {
        if view.model.objects.node_autoscaling.groups.is_empty() {
            return;
        }
        for node in view.cluster.nodes.iter().filter(|node| node.is_schedulable()) {
            if let Some(template) = self.template_nodes_by_group.get_mut(node.group.index()) {
                template.get_or_insert(TemplateNode::copy_of(node));
            }
        }
    }

    /// Returns whether the Cluster Autoscaler would consider `group` for the pods of `workload`. The autoscaler must
    /// have discovered the group. If the autoscaler has never seen a node of the group, the group's tags must also
    /// match the pods.
    pub(crate) fn considers_group_for_workload(
        &self,
        view: ClusterView<'_>,
        group: usize,
        workload: WorkloadId,
    ) -> bool {
        let has_seen_node =
            self.template_nodes_by_group[group].is_some() || view.ec2.node_groups()[group].instance_count() > 0;
        let is_rejected = || view.scheduler.cache().is_rejected_by_tag_template(&view.model.cluster, group, workload);
        view.model.is_group_discovered(group) && (has_seen_node || !is_rejected())
    }

    /// Returns the nodes of a group that the Cluster Autoscaler expects to become Ready soon.
    pub(super) fn upcoming_nodes(
        &self,
        view: ClusterView<'_>,
        now: SimTime,
        group: usize,
        readiness: &[Readiness],
    ) -> Upcoming {
        let (minor, desired) = (view.model.cluster.version.minor, view.ec2.node_groups()[group].desired_size());
        let skips_failed_launches =
            view.model.parameters.cluster_autoscaler.skips_refused.holds(minor, FIRST_MINOR_IGNORING_FAILED_LAUNCHES);
        self.groups[group].upcoming(now, &readiness[group], desired, skips_failed_launches)
    }
}

/// Returns whether the Cluster Autoscaler manages a group.
pub(super) fn is_autoscaled(view: ClusterView<'_>, group: usize) -> bool {
    let is_node_group = view.model.cluster.node_groups.get(group).is_some_and(|config| config.pool.is_none());
    is_node_group && view.model.is_group_discovered(group) && max_size(view, group) > min_size(view, group)
}

/// Returns the size below which the Cluster Autoscaler does not shrink a group.
pub(super) fn min_size(view: ClusterView<'_>, group: usize) -> u32 {
    let limits = view.model.autoscaler_discovery_of(group).and_then(|discovery| discovery.size_limits);
    view.ec2.node_groups()[group].min().max(limits.map_or(0, |[min, _]| min))
}

/// Returns the size above which the Cluster Autoscaler does not grow a group.
pub(crate) fn max_size(view: ClusterView<'_>, group: usize) -> u32 {
    let limits = view.model.autoscaler_discovery_of(group).and_then(|discovery| discovery.size_limits);
    view.ec2.node_groups()[group].max().min(limits.map_or(u32::MAX, |[_, max]| max))
}

/// Returns the groups that the Cluster Autoscaler manages.
pub(super) fn autoscaled_groups(view: ClusterView<'_>) -> Vec<GroupId> {
    (0..view.ec2.node_groups().len())
        .filter(|group| is_autoscaled(view, *group))
        .map(|group| GroupId(group as u16))
        .collect()
}

/// Returns the node counts of each group, without the nodes that are being removed.
pub(super) fn count_nodes_by_readiness(view: ClusterView<'_>, now: SimTime) -> Vec<Readiness> {
    let mut readiness = vec![Readiness::default(); view.ec2.node_groups().len()];
    // Fargate nodes have no node group.
    let is_in_group = |node: &&Node| node.group.index() < view.ec2.node_groups().len();
    let existing = view.cluster.nodes.iter().filter(|node| node.instance() != Instance::Terminated);
    for node in existing.filter(is_in_group).filter(|node| !node.is_cordoned()) {
        let counts = &mut readiness[node.group.index()];
        // A Ready node that still has its startup taint does not count as ready.
        let counter = match (node.ready(), is_past_provision_time(view, now, node)) {
            (Some(Ready::True), _) if !node.is_tainted() => &mut counts.ready,
            (Some(_), true) => &mut counts.unready,
            (Some(_), false) => &mut counts.not_started,
            (None, true) => &mut counts.long_unregistered,
            (None, false) => &mut counts.unregistered,
        };
        *counter += 1;
    }
    readiness
}

/// Returns whether a node of a node group has registered, is not Ready yet, and is still within
/// `--max-node-provision-time`.
pub(super) fn is_starting(view: ClusterView<'_>, now: SimTime, node: &Node) -> bool {
    let is_ready = node.ready() == Some(Ready::True) && !node.is_tainted();
    let is_in_node_group =
        || view.model.cluster.node_groups.get(node.group.index()).is_some_and(|group| group.pool.is_none());
    !is_ready && node.ready().is_some() && !is_past_provision_time(view, now, node) && is_in_node_group()
}

/// Returns whether `--max-node-provision-time` has passed since a node was launched.
fn is_past_provision_time(view: ClusterView<'_>, now: SimTime, node: &Node) -> bool {
    let launched = node.launched.unwrap_or(SimTime::ZERO);
    let is_old = now >= launched + view.model.parameters.cluster_autoscaler.max_node_provision_time;
    let predates_run = node.has_been_ready() && node.launched.is_none();
    predates_run || (is_old && node.instance() != Instance::Ordered)
}

/// Returns the instances of autoscaled groups that did not register in time.
pub(super) fn long_unregistered_nodes(view: ClusterView<'_>, now: SimTime) -> Vec<NodeId> {
    let is_long_unregistered = |node: &Node| {
        let is_managed = node.group.index() < view.ec2.node_groups().len() && is_autoscaled(view, node.group.index());
        let exists = node.instance() != Instance::Terminated && !node.is_cordoned();
        is_managed && exists && node.ready().is_none() && is_past_provision_time(view, now, node)
    };
    view.nodes().filter(|(_, node)| is_long_unregistered(node)).map(|(id, _)| id).collect()
}
