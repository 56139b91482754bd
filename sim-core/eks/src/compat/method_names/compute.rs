//! The released method names of EC2, Fargate and cluster creation.

use crate::cause::Cause;
use crate::engine::creation::tasks::{Creation, ResourceStatus};
use crate::engine::ec2::auto_scaling_group::NodeGroup;
use crate::engine::ec2::group_update::{GroupUpdate, Phase};
use crate::engine::fargate::launcher::Fargate;
use crate::engine::fargate::patching::FargatePatch;
use crate::ids::{NodeId, PodId, WorkloadId};
use crate::plan::ZoneId;
use sim_kernel::{SimDuration, SimTime};
use sim_study::Metric;

impl NodeGroup {
    forward!(is_made => set_initial_desired_size(&mut self, desired: u32, cause: Cause));
    forward!(is_unmade => clear_desired_size(&mut self));
    forward!(surges => add_surge(&mut self, extra: u32, cause: Cause));
    forward!(gives_one_back => decrement_surge(&mut self, floor: u32, cause: Cause));
    forward!(bound => set_size_limits(&mut self, min: Option<u32>, max: Option<u32>));
    forward!(wanted => desired_size(&self) -> u32);
    forward!(moves => instances_to_rebalance(&self, lacks_capacity: impl Fn(ZoneId) -> bool) -> u32);
    forward!(begins_to_move => start_rebalancing(&mut self, instances: u32, cause: Cause));
    forward!(moving => rebalancing_surge(&self) -> u32);
    forward!(has_moved => finish_rebalancing(&mut self));
    forward!(must_look => mark_rebalance_check_scheduled(&mut self) -> Option<u32>);
    forward!(looks_at_zones => clear_scheduled_rebalance_check(&mut self));
    forward!(want => set_desired_size(&mut self, desired: u32));
    forward!(has => instance_count(&self) -> u32);
    forward!(launched => record_launch(&mut self, zone: ZoneId));
    forward!(leaves => record_termination(&mut self, zone: ZoneId));
    forward!(lost_one => record_instance_loss(&mut self, cause: Cause));
    forward!(replaces_one => take_oldest_instance_loss(&mut self) -> Option<Cause>);
    forward!(launch_fails => record_failed_launch(&mut self, now: SimTime));
    forward!(must_retry => mark_launch_retry_scheduled(&mut self) -> bool);
    forward!(looks => clear_scheduled_launch_retry(&mut self));
}

impl GroupUpdate {
    forward!(turns => set_phase(&mut self, phase: Phase));
    forward!(looks => next_poll_number(&mut self) -> u32);
    forward!(replaces => is_replacing(&self, node: NodeId) -> bool);
    forward!(next_to_go => start_next_drain(&mut self) -> Option<NodeId>);
    forward!(drains => is_draining(&self, node: NodeId) -> bool);
    forward!(is_empty_now => mark_drained(&mut self, node: NodeId) -> bool);
    forward!(is_gone => forget_node(&mut self, node: NodeId));
}

impl Fargate {
    forward!(begins_without_profiles => with_profiles_uncreated(self) -> Self);
    forward!(gets_profile => mark_profile_created(&mut self, profile: usize));
    forward!(forgets => reset_for_new_leader(&mut self));
    forward!(asks => queue_launch(&mut self, now: SimTime, pod: PodId) -> bool);
    forward!(refuses => queue_launch_retry(&mut self, pod: PodId) -> bool);
    forward!(tries_again => requeue_failed_launches(&mut self, now: SimTime));
    forward!(launches => record_launch(
        &mut self, node: NodeId, pod: PodId, workload: WorkloadId, profile_and_zone: (usize, ZoneId)
    ));
    forward!(ends => record_termination(&mut self, node: NodeId) -> Option<PodId>);
    forward!(places => record_time_to_binding(&mut self, elapsed: SimDuration));
    forward!(pod_is_ready => record_time_to_ready(&mut self, elapsed: SimDuration));
    forward!(measures => metrics(&self) -> Vec<Metric>);
}

impl FargatePatch {
    forward!(begins => start(&mut self, zones: Vec<Vec<NodeId>>, cause: Cause));
    forward!(evicts => needs_eviction(&self, node: NodeId) -> bool);
    forward!(is_gone => forget_micro_vm(&mut self, node: NodeId) -> bool);
    forward!(gives_up => abandon_evictions(&mut self, zone_number: u32) -> Vec<NodeId>);
}

impl Creation {
    forward!(may_begin => startable_tasks(&self) -> Vec<usize>);
    forward!(begins => start_task(&mut self, task: usize, now: SimTime));
    forward!(ends => finish_task(&mut self, task: usize, now: SimTime, result: Result<(), String>));
    forward!(turns_out => record_resource_result(&mut self, task: usize, result: Result<(), String>));
    forward!(remote => resource_status(&self, task: usize) -> ResourceStatus);
    forward!(asks => count_poll(&mut self, task: usize) -> u32);
    forward!(is_answered => count_response(&mut self, task: usize) -> u32);
    forward!(phase => start_phase(&mut self, task: usize, now: SimTime, description: String));
    forward!(phase_ends => end_phase(&mut self, task: usize, now: SimTime));
    forward!(why => failure_reason(&self, task: usize) -> &str);
}
