//! The state of EC2: node groups, their updates, the launch rate limit and the Spot Instances at risk.

use crate::cause::Cause;
use crate::engine::cluster::node::Node;
use crate::engine::ec2::auto_scaling_group::{AtRiskInstance, NodeGroup};
use crate::engine::ec2::group_update::GroupUpdate;
use crate::engine::metrics::timeline::Timeline;
use crate::ids::{GroupId, NodeId};
use crate::model::Model;
use crate::plan::{Plan, ZoneId};
use crate::record::{Balance, EventKind, Weight};
use sim_kernel::SimTime;
use sim_kernel::stations::TokenBucket;

/// The state of the account's Auto Scaling groups and managed node groups.
#[derive(Clone)]
pub(crate) struct Ec2 {
    pub(super) node_groups: Vec<NodeGroup>,
    /// The updates of managed node groups.
    pub(super) node_group_updates: Vec<GroupUpdate>,
    /// The account's EC2 rate limit on instance launches.
    pub(super) run_instances_limiter: TokenBucket,
    pub(super) at_risk_spot_instances: Vec<AtRiskInstance>,
}

impl Ec2 {
    /// Creates the node groups of a model, without instances.
    pub(crate) fn new(model: &Model) -> Self {
        let (parameters, starts_empty) = (&model.parameters.ec2, model.creation.is_some());
        let groups = model.cluster.node_groups.iter();
        Ec2 {
            node_groups: groups.map(|group| initial_node_group(group, model, starts_empty)).collect(),
            node_group_updates: Vec::new(),
            run_instances_limiter: TokenBucket::per_second(
                parameters.run_instances_rate,
                parameters.run_instances_burst,
            ),
            at_risk_spot_instances: Vec::new(),
        }
    }

    pub(crate) fn node_groups(&self) -> &[NodeGroup] {
        &self.node_groups
    }

    pub(crate) fn node_group_updates(&self) -> &[GroupUpdate] {
        &self.node_group_updates
    }

    /// Sets a group's desired size. Unlike the handler of the same name, this launches and terminates no instance.
    pub(crate) fn set_desired_size(&mut self, group: GroupId, desired: u32) {
        self.node_groups[group.index()].set_desired_size(desired);
    }

    /// Sets the desired size of a group that is created during the run.
    pub(crate) fn set_initial_desired_size(&mut self, group: GroupId, desired: u32, cause: Cause) {
        self.node_groups[group.index()].set_initial_desired_size(desired, cause);
    }

    pub(crate) fn clear_desired_size(&mut self, group: GroupId) {
        self.node_groups[group.index()].clear_desired_size();
    }

    /// Sets the timeline event of a group's last scaling activity.
    pub(crate) fn set_scaling_cause(&mut self, group: GroupId, cause: Cause) {
        self.node_groups[group.index()].story = cause;
    }

    pub(crate) fn set_kubelet_version(&mut self, group: GroupId, minor: u32) {
        self.node_groups[group.index()].kubelet = minor;
    }

    /// Counts a launch against the rate limit. If the launch is throttled, returns the time at which it can be retried.
    pub(crate) fn take_run_instances_token(&mut self, now: SimTime) -> Result<(), SimTime> {
        self.run_instances_limiter.take(now)
    }

    pub(crate) fn record_launch(&mut self, group: GroupId, zone: ZoneId) {
        self.node_groups[group.index()].record_launch(zone);
    }

    /// Stops counting an instance toward the size of its group, unless it is already not counted. The caller must then
    /// cordon or terminate it.
    pub(crate) fn stop_counting_instance(&mut self, node: &Node) {
        if node.counts_toward_group() {
            self.node_groups[node.group.index()].record_termination(node.zone);
        }
    }

    pub(crate) fn conservation_checks(&self, plan: &Plan) -> Vec<Balance> {
        let groups = self.node_groups.iter().zip(&plan.cluster.node_groups);
        groups.map(|(group, planned)| group.balance(format!("node group {}", planned.name))).collect()
    }

    /// Returns whether the AMI family of a group's nodes ends before the version `minor`, and records that. Nodes that
    /// already run a version without published AMIs have a custom one.
    pub(crate) fn record_missing_ami(
        &self,
        model: &Model,
        timeline: &mut Timeline,
        now: SimTime,
        group: GroupId,
        minor: u32,
    ) -> bool {
        let (planned, state) = (&model.cluster.node_groups[group.index()], &self.node_groups()[group.index()]);
        let is_missing = state.instance_count() > 0
            && planned.ami.is_published_for(state.kubelet)
            && !planned.ami.is_published_for(minor);
        if is_missing {
            let text = || {
                format!(
                    "node group {} cannot be updated to 1.{minor}, for which Amazon Linux 2 has no AMI",
                    planned.name
                )
            };
            timeline.record(now, Weight::Turn, None, EventKind::GroupNoAmi, group, text);
        }
        is_missing
    }

    /// Returns whether a managed node group update is draining `node`.
    pub(crate) fn is_being_drained_by_group_update(&self, node: NodeId) -> bool {
        self.node_group_updates.iter().any(|update| update.is_draining(node))
    }
}

fn initial_node_group(planned: &crate::plan::NodeGroup, model: &Model, starts_empty: bool) -> NodeGroup {
    let kubelet_minor_version =
        model.objects.kubelet_versions.get(&planned.name).copied().unwrap_or(model.cluster.version.minor);
    if starts_empty {
        NodeGroup::unmade(planned, kubelet_minor_version)
    } else {
        NodeGroup::new(planned, kubelet_minor_version)
    }
}
