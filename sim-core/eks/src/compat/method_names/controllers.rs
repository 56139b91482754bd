//! The released method names of the controllers.

use crate::cause::Cause;
use crate::engine::cluster::node::Ready;
use crate::engine::controllers::client::ControllerClient;
use crate::engine::controllers::cloud_node::CloudNodes;
use crate::engine::controllers::daemon_set::DaemonSet;
use crate::engine::controllers::deployment::Deployment;
use crate::engine::controllers::drain::Drain;
use crate::engine::controllers::endpoint_slice::Service;
use crate::engine::controllers::job::Job;
use crate::engine::controllers::node_lifecycle::{MonitorPass, NodeLifecycle};
use crate::engine::controllers::pod_autoscaler::{Autoscaler, Rule, Sample};
use crate::engine::controllers::pod_gc::PodGc;
use crate::engine::controllers::replica_set::{Reconciliation, ReplicaSet, Status};
use crate::engine::controllers::stateful_set::{PodLoss, StatefulPod, StatefulSet};
use crate::engine::controllers::taint_queue::ZoneTaintQueue;
use crate::engine::controllers::volumes::{Volume, Volumes};
use crate::engine::controllers::work_queue::WorkQueue;
use crate::ids::{NodeId, PodId, ReplicaSetId, VolumeId, WorkloadId};
use crate::plan::ZoneId;
use sim_kernel::{SimDuration, SimTime};

impl<T> ControllerClient<T> {
    forward!(repeat => retry_after_delay(&mut self, now: SimTime, request: T));
    forward!(ended => finish_request(&mut self));
    forward!(alarm => set_timer(&mut self, now: SimTime) -> Option<SimTime>);
    forward!(rings => take_timer_if_due(&mut self, now: SimTime) -> bool);
    forward!(forget_alarm => cancel_timer(&mut self));
    forward!(wanted => queued_total(&self) -> u64);
}

impl CloudNodes {
    forward!(notice => queue_deletion(&mut self, node: NodeId));
    forward!(look => take_nodes_to_delete(&mut self) -> Vec<NodeId>);
    forward!(begins => reset_for_new_leader(&mut self));
}

impl DaemonSet {
    forward!(may_lack => queue_node_check(&mut self, node: NodeId));
    forward!(numbers_a_pod => next_pod_number(&mut self) -> u32);
    forward!(gains => add_pod(&mut self, node: NodeId, pod: PodId));
    forward!(loses => remove_pod(&mut self, node: NodeId));
    forward!(readiness_changes => record_readiness_change(&mut self, ready: bool));
    forward!(is_settled => initialize_status(&mut self));
    forward!(begins => reset_for_new_leader(&mut self));
    forward!(look => start_sync(&mut self, burst: u32));
    forward!(wants_another_template => start_rollout(&mut self, now: SimTime));
    forward!(rollout_ends => finish_rollout_if_complete(&mut self) -> Option<SimTime>);
    forward!(has_more => has_nodes_to_check(&self) -> bool);
    forward!(ended => finish_request(&mut self, succeeded: bool) -> bool);
    forward!(must_tell => start_status_update_if_needed(&mut self) -> bool);
    forward!(tells => apply_status_update(&mut self));
}

impl Deployment {
    forward!(wanted => desired_replicas(&self) -> u32);
    forward!(want => set_desired_replicas(&mut self, replicas: u32));
    forward!(sets => replica_sets(&self) -> &[ReplicaSetId]);
    forward!(set => replica_set_of(&self, revision: u32) -> ReplicaSetId);
    forward!(wants_another_template => start_rollout(&mut self, now: SimTime));
    forward!(lacks_a_set => needs_new_replica_set(&self) -> bool);
    forward!(updates => add_new_replica_set(&mut self, set: ReplicaSetId) -> bool);
    forward!(rollout_ends => finish_rollout(&mut self));
    forward!(gains_a_pod => next_pod_number(&mut self) -> u32);
    forward!(look => start_sync(&mut self, observed: Status));
    forward!(sends => add_requests_in_flight(&mut self, requests: u32));
    forward!(waits => has_requests_in_flight(&self) -> bool);
    forward!(ended => finish_request(&mut self, succeeded: bool));
    forward!(must_tell => needs_status_update(&self) -> bool);
    forward!(tells => apply_status_update(&mut self));
}

impl Drain {
    forward!(is_empty_now => finish_node(&mut self, node: NodeId) -> bool);
}

impl Service {
    forward!(changes => record_pod_change(&mut self, pod: PodId));
    forward!(is_behind => has_pending_changes(&self) -> bool);
    forward!(look => start_sync(&mut self, slice_of: impl Fn(PodId) -> u32) -> Vec<u32>);
    forward!(is_written => record_slice_written(&mut self, slice: u32) -> Vec<PodId>);
    forward!(ended => finish_request(&mut self, succeeded: bool) -> bool);
    forward!(give_up => requeue_unwritten_changes(&mut self));
}

impl Job {
    forward!(begins => start(&mut self));
    forward!(is_deleted => mark_deleted(&mut self) -> Vec<PodId>);
    forward!(lacks => needs_pods(&self) -> bool);
    forward!(gains => add_pod(&mut self, pod: PodId));
    forward!(ends => record_pod_result(&mut self, now: SimTime, pod: PodId, succeeded: bool) -> bool);
    forward!(forgets => forget_pod(&mut self, pod: PodId));
    forward!(sends => add_requests_in_flight(&mut self, requests: u32));
    forward!(answered => finish_request(&mut self, succeeded: bool) -> bool);
    forward!(must_tell => start_status_update_if_needed(&mut self) -> bool);
    forward!(tells => apply_status_update(&mut self));
}

impl NodeLifecycle {
    forward!(begins => reset_for_new_leader(&mut self, first_pass: SimTime, first_poll: SimTime));
    forward!(next_beat => next_heartbeat_number(&mut self, node: NodeId) -> u64);
    forward!(heartbeat => record_heartbeat(&mut self, node: NodeId, committed_at: SimTime, observed_at: SimTime));
    forward!(is_listed => expects_heartbeats(&self, node: NodeId) -> bool);
    forward!(condition => record_ready_condition(&mut self, node: NodeId, ready: Option<Ready>));
    forward!(look_ends => finish_monitor_pass(&mut self, now: SimTime) -> Option<SimTime>);
    forward!(judge_zones => update_zone_disruption_states(&mut self, now: SimTime, pass: &mut MonitorPass));
    forward!(queue => queue_for_tainting(&mut self, node: NodeId));
    forward!(is_unfinished => record_failed_update(&mut self, key: u32));
    forward!(is_given_up => confirm_heartbeat_timeout(&mut self, node: NodeId, now: SimTime) -> bool);
    forward!(take_unfinished => take_failed_updates(&mut self) -> Vec<u32>);
    forward!(look => start_monitor_pass(&mut self, now: SimTime, pass: &mut MonitorPass));
    forward!(taint => dequeue_nodes_to_taint(&mut self, now: SimTime, nodes: &mut Vec<NodeId>));
    forward!(repeat => requeue_for_tainting(&mut self, node: NodeId));
}

impl Autoscaler {
    forward!(begins => reset_for_new_leader(&mut self));
    forward!(look => sync_on_cpu_utilization(&mut self, now: SimTime, sample: Sample, rule: Rule) -> u32);
}

impl PodGc {
    forward!(is_deleted => record_node_deletion(&mut self, node: NodeId));
    forward!(is_finished => record_terminated_pod(&mut self, pod: PodId, created: SimTime));
    forward!(finished_beyond => excess_terminated_pods(&self, threshold: u64) -> Vec<PodId>);
    forward!(is_out_of_service => mark_out_of_service(&mut self, node: NodeId));
    forward!(is_in_service => clear_out_of_service(&mut self, node: NodeId));
    forward!(look => take_nodes_past_quarantine(
        &mut self, now: SimTime, has_pods: impl Fn(NodeId
    ) -> bool) -> Vec<NodeId>);
    forward!(must_delete => start_pod_deletion(&mut self, pod: PodId) -> bool);
    forward!(is_gone => forget_pod(&mut self, pod: PodId, created: SimTime));
    forward!(begins => reset_for_new_leader(&mut self));
}

impl ReplicaSet {
    forward!(wanted => desired_replicas(&self) -> u32);
    forward!(want => set_desired_replicas(&mut self, desired: u32));
    forward!(has => current_counts(&self) -> Status);
    forward!(keeps_in_mind => track_pod(&mut self, pod: PodId));
    forward!(forgets => prune_pods(&mut self, is_gone: impl Fn(PodId) -> bool));
    forward!(gains_a_pod => increment_replicas(&mut self));
    forward!(loses_a_pod => decrement_replicas(&mut self));
    forward!(terminates_a_pod => record_pod_terminating(&mut self));
    forward!(is_rid_of_a_pod => record_terminating_pod_removed(&mut self));
    forward!(readiness_changes => record_readiness_change(&mut self, ready: bool));
    forward!(is_settled => initialize_status(&mut self));
    forward!(look => manage_replicas(&mut self, burst: u32) -> Reconciliation);
    forward!(begins => start_sync(&mut self, count: u32));
    forward!(sends => add_requests_in_flight(&mut self, requests: u32));
    forward!(ended => finish_request(&mut self, succeeded: bool) -> bool);
    forward!(must_tell => start_status_update_if_needed(&mut self) -> bool);
    forward!(tells => apply_status_update(&mut self));
}

impl StatefulSet {
    forward!(want => set_desired_replicas(&mut self, desired: u32));
    forward!(wants_another_template => start_rollout(&mut self, now: SimTime));
    forward!(lacks => first_missing_ordinal(&self) -> Option<u32>);
    forward!(gains => add_pod(&mut self, ordinal: u32, pod: PodId));
    forward!(loses => remove_pod(&mut self, pod: PodId));
    forward!(misses => record_pod_loss(&mut self, pod: PodId, since: SimTime, cause: Cause));
    forward!(is_back => take_pod_loss(&mut self, ordinal: u32) -> Option<PodLoss>);
    forward!(rollout_ends => finish_rollout_if_complete(
        &mut self, state_of: impl Fn(PodId
    ) -> StatefulPod) -> Option<SimTime>);
}

impl ZoneTaintQueue {
    forward!(begins => reset_for_new_leader(&mut self, rate: f64));
    forward!(repeat => requeue(&mut self, node: NodeId));
    forward!(swap => swap_limiter(&mut self, now: SimTime, rate: f64));
}

impl Volume {
    forward!(is_used_from_the_start => initialize_as_mounted(&mut self, node: NodeId, zone: ZoneId));
    forward!(life => generation(&self) -> u32);
}

impl Volumes {
    forward!(is_claimed => claim_for_ordinal(&mut self, workload: WorkloadId, ordinal: u32, pod: PodId) -> VolumeId);
    forward!(is_released => release_claim(&mut self, pod: PodId) -> Option<VolumeId>);
    forward!(is_wanted => mark_needed_by_kubelet(&mut self, id: VolumeId, node: NodeId) -> bool);
    forward!(is_let_go => mark_unmounted(&mut self, id: VolumeId));
    forward!(on => needed_on(&self, node: NodeId) -> Vec<VolumeId>);
    forward!(are_told => apply_volumes_in_use_update(&mut self, node: NodeId) -> Vec<VolumeId>);
    forward!(begin => restart_force_detach_timers(&mut self));
}

impl WorkQueue {
    forward!(announce => mark_event_in_flight(&mut self, key: u32) -> bool);
    forward!(done => mark_done(&mut self, key: u32, succeeded: bool) -> Option<SimDuration>);
}
