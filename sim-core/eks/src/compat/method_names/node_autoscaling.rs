//! The released method names of the node autoscalers.

use crate::engine::node_autoscaling::autoscaler::NodeAutoscaler;
use crate::engine::node_autoscaling::cluster_autoscaler::group_state::{GroupGrowth, Readiness};
use crate::engine::node_autoscaling::cluster_autoscaler::scale_down::{Removal, ScaleDown};
use crate::engine::node_autoscaling::cluster_autoscaler::scan_loop::ScanLoop;
use crate::engine::node_autoscaling::cluster_autoscaler::state::ClusterAutoscaler;
use crate::engine::node_autoscaling::karpenter::consolidation::{PodEventTracker, RejectedConsolidations};
use crate::engine::node_autoscaling::karpenter::state::Karpenter;
use crate::ids::{GroupId, NodeId, PodId};
use crate::parameters::{ClusterAutoscalerParameters, KarpenterParameters};
use sim_kernel::{SimDuration, SimTime};
use sim_study::Metric;

impl NodeAutoscaler {
    forward!(renews => renew_cluster_autoscaler_lease(&mut self, now: SimTime));
    forward!(begins => acquire_cluster_autoscaler_lease(&mut self, now: SimTime, pod: PodId));
}

impl GroupGrowth {
    forward!(grows => register_scale_up(&mut self, now: SimTime, nodes: u32));
    forward!(is_refreshed => update_from_scaling_activities(
        &mut self, now: SimTime, missing: u32, failed_launch: Option<SimTime>, parameters: &ClusterAutoscalerParameters
    ) -> bool);
    forward!(refused => failed_launches(&self) -> u32);
    forward!(is_lowered => record_desired_size_decrease(&mut self, now: SimTime));
    forward!(awaits => update_scale_up_request(
        &mut self, now: SimTime, readiness: &Readiness, desired: u32, parameters: &ClusterAutoscalerParameters
    ) -> bool);
    forward!(loses_unregistered => record_unregistered_instance_removal(
        &mut self, now: SimTime, parameters: &ClusterAutoscalerParameters
    ));
}

impl ScaleDown {
    forward!(begins => reset_for_new_leader(&mut self) -> Vec<Removal>);
    forward!(grows => record_scale_up(&mut self, now: SimTime));
    forward!(sees => update_unneeded_nodes(&mut self, now: SimTime, unneeded: &[NodeId]));
    forward!(may_look => is_due_for_recheck(&self, now: SimTime, node: NodeId) -> bool);
    forward!(hold => mark_unremovable(&mut self, node: NodeId, until: SimTime));
    forward!(removes => is_being_removed(&self, node: NodeId) -> bool);
    forward!(leaving => removal_count(&self, group: GroupId) -> u32);
    forward!(starts => start_removal(&mut self, now: SimTime, node: NodeId, group: GroupId, is_empty: bool));
    forward!(ends => finish_removal(&mut self, now: SimTime, node: NodeId));
    forward!(fails => fail_removal(&mut self, now: SimTime, node: NodeId, recheck_at: SimTime));
}

impl ScanLoop {
    forward!(begins => set_first_scan_end(&mut self, next: SimTime));
    forward!(acts => record_scaling_action(&mut self, busy_until: SimTime));
    forward!(rests => schedule_next_scan(
        &mut self, now: SimTime, interval: SimDuration, time: SimDuration, is_frequent: bool
    ) -> SimTime);
    forward!(hears => trigger_scan(&mut self, now: SimTime) -> Option<SimTime>);
}

impl ClusterAutoscaler {
    forward!(scans => next_scan_number(&mut self) -> u64);
    forward!(begins => reset_for_new_leader(&mut self));
    forward!(refreshes => start_cache_refresh_if_due(&mut self, now: SimTime, interval: SimDuration) -> bool);
    forward!(must_refresh => invalidate_group_cache(&mut self));
    forward!(grows => register_scale_up(&mut self, now: SimTime, group: GroupId, nodes: u32));
    forward!(awaits => update_scale_up_request(
        &mut self, now: SimTime, group: GroupId, upcoming: u32, parameters: &ClusterAutoscalerParameters
    ) -> bool);
}

impl RejectedConsolidations {
    forward!(keeps => record_rejection(&mut self, node: NodeId) -> bool);
    forward!(would_save => set_missed_savings_rate(&mut self, now: SimTime, usd_per_hour: f64, counted_from: SimTime));
    forward!(measures => collect_final_metrics(&mut self, end: SimTime, counted_from: SimTime) -> [Metric; 2]);
}

impl PodEventTracker {
    forward!(is_quiet => observe_and_check_unchanged(
        &mut self, now: SimTime, node: NodeId, pods: (usize, Option<PodId>), time: SimDuration
    ) -> bool);
    forward!(has_looked => finish_first_pass(&mut self));
}

impl Karpenter {
    forward!(hears => start_or_extend_batch(&mut self, now: SimTime) -> bool);
    forward!(batch_ends => batch_end(&self, parameters: &KarpenterParameters) -> Option<SimTime>);
    forward!(provisions => close_batch(&mut self) -> u64);
    forward!(ill_for => update_and_find_unhealthy_nodes(
        &mut self, now: SimTime, threshold: SimDuration, not_ready: &[NodeId]
    ) -> Vec<NodeId>);
    forward!(will_fail_checks => record_impaired_instance(&mut self, node: NodeId, generation: u32, from: SimTime));
    forward!(failed_for => take_impaired_nodes(
        &mut self, now: SimTime, threshold: SimDuration, is_stopped: impl Fn(NodeId, u32
    ) -> bool) -> Vec<NodeId>);
    forward!(forces => record_forced_termination(&mut self, node: NodeId, ends_at: SimTime));
    forward!(expires => set_expiration(&mut self, node: NodeId, at: SimTime));
    forward!(rest_of => time_until_expiration(&self, now: SimTime, node: NodeId) -> SimDuration);
    forward!(is_leaving => is_draining(&self, node: NodeId) -> bool);
    forward!(loses => forget_node(&mut self, node: NodeId));
    forward!(going => disrupting_nodes(&self) -> Vec<NodeId>);
    forward!(gives_way => is_awaiting_replacement(&self, node: NodeId) -> bool);
    forward!(replaces => is_part_of_replacement(&self, node: NodeId) -> bool);
    forward!(forgets => drop_expired_unavailable_offerings(&mut self, now: SimTime));
}
