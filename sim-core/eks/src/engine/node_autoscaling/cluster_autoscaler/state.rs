//! The Cluster Autoscaler's state, and the timing of its scans.

use crate::cause::Cause;
use crate::engine::node_autoscaling::cluster_autoscaler::group_state::GroupGrowth;
use crate::engine::node_autoscaling::cluster_autoscaler::node_groups::TemplateNode;
use crate::engine::node_autoscaling::cluster_autoscaler::scale_down::{Phase, ScaleDown};
use crate::engine::node_autoscaling::cluster_autoscaler::scan_loop::ScanLoop;
use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::ids::{GroupId, NodeId};
use crate::model::Model;
use sim_kernel::{SimDuration, SimTime};

/// The first Kubernetes minor version in which the Cluster Autoscaler defaults to `--frequent-loops-enabled`.
const FIRST_MINOR_WITH_FREQUENT_LOOPS: u32 = 35;

/// The state of the Cluster Autoscaler.
#[derive(Clone, Debug)]
pub struct ClusterAutoscaler {
    /// The scale-up and backoff state, indexed by node group.
    pub groups: Vec<GroupGrowth>,
    /// The timing of the main loop.
    pub scan_loop: ScanLoop,
    /// The scale-down state.
    pub scale_in: ScaleDown,
    /// The latest template node that was copied from a real node, indexed by node group.
    pub(super) template_nodes_by_group: Vec<Option<TemplateNode>>,
    scan_count: u64,
    groups_refreshed_at: Option<SimTime>,
}

impl ClusterAutoscaler {
    /// Creates the initial state for `groups` node groups.
    pub fn new(groups: usize) -> Self {
        ClusterAutoscaler {
            groups: vec![GroupGrowth::default(); groups],
            scan_loop: ScanLoop::default(),
            scale_in: ScaleDown::default(),
            template_nodes_by_group: vec![None; groups],
            scan_count: 0,
            groups_refreshed_at: None,
        }
    }

    /// Increments the scan counter, and returns the number of the new scan.
    pub fn next_scan_number(&mut self) -> u64 {
        self.scan_count += 1;
        self.scan_count
    }

    /// Resets the group states for a new leader.
    pub fn reset_for_new_leader(&mut self) {
        self.groups.fill(GroupGrowth::default());
        self.template_nodes_by_group.fill(None);
        self.groups_refreshed_at = None;
    }

    /// Returns whether this scan refreshes the cached Auto Scaling groups, and records the refresh if so.
    pub fn start_cache_refresh_if_due(&mut self, now: SimTime, interval: SimDuration) -> bool {
        let is_due = self.groups_refreshed_at.is_none_or(|last| now >= last + interval);
        if is_due {
            self.groups_refreshed_at = Some(now);
        }
        is_due
    }

    /// Makes the next scan refresh the cached Auto Scaling groups. This is needed after a group's desired size was
    /// decreased.
    pub fn invalidate_group_cache(&mut self) {
        self.groups_refreshed_at = None;
    }

    /// Records a request to add `nodes` nodes to a group.
    pub fn register_scale_up(&mut self, now: SimTime, group: GroupId, nodes: u32) {
        self.groups[group.index()].register_scale_up(now, nodes);
        self.scale_in.record_scale_up(now);
    }

    /// Schedules the next scan after a scan has ended. Returns the time at which the next scan ends.
    pub(super) fn plan_next_scan(&mut self, view: ClusterView<'_>, now: SimTime) -> SimTime {
        let parameters = &view.model.parameters.cluster_autoscaler;
        let time = parameters.scan_time_per_node * view.cluster.node_objects().max(1);
        self.scan_loop.schedule_next_scan(now, parameters.scan_interval, time, has_frequent_loops(view.model))
    }

    /// Starts the next scan early because a pod is unschedulable, if frequent loops are enabled. Returns the scan's new
    /// end time, or `None` if the time is unchanged.
    pub(in crate::engine::node_autoscaling) fn trigger_scan(&mut self, model: &Model, now: SimTime) -> Option<SimTime> {
        if has_frequent_loops(model) { self.scan_loop.trigger_scan(now) } else { None }
    }

    /// Returns whether the Cluster Autoscaler is draining a node.
    pub(crate) fn is_draining(&self, node: NodeId) -> bool {
        let removals = self.scale_in.removals();
        removals.iter().any(|removal| removal.node == node && removal.phase == Phase::Drains)
    }

    /// Remembers the cause of the latest pod deletion. The timeline reports the same cause for later node removals.
    pub(crate) fn on_pod_deleted(&mut self, model: &Model, cause: Cause) {
        if model.autoscaler.is_some() && cause.is_some() {
            self.scale_in.story = cause;
        }
    }
}

fn has_frequent_loops(model: &Model) -> bool {
    model
        .parameters
        .cluster_autoscaler
        .frequent_loops
        .holds(model.cluster.version.minor, FIRST_MINOR_WITH_FREQUENT_LOOPS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn groups_are_refreshed_every_minute_and_after_a_size_decrease() {
        let (mut scaler, interval) = (ClusterAutoscaler::new(1), SimDuration::from_mins(1));
        let at = |seconds| SimTime::ZERO + SimDuration::from_secs(seconds);
        assert!(
            scaler.start_cache_refresh_if_due(at(0), interval) && !scaler.start_cache_refresh_if_due(at(59), interval)
        );
        assert!(scaler.start_cache_refresh_if_due(at(60), interval));
        scaler.invalidate_group_cache();
        assert!(scaler.start_cache_refresh_if_due(at(61), interval));
    }
}
