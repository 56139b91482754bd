//! The released method names of nodes and pods.

use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::{Node, Ready};
use crate::engine::cluster::pod::{Pod, PodChange, PodEndpointStatus, ZoneSet};
use crate::engine::cluster::pod_table::Pods;
use crate::ids::{ImageId, NodeId, PodId, WorkloadId};
use sim_kernel::{SimDuration, SimTime};

impl ClusterState {
    forward!(gone => removed_pod_count(&self) -> usize);
}

impl Node {
    forward!(starts_pod => queue_pod_start_work(&mut self, now: SimTime, duration: SimDuration) -> SimTime);
    forward!(life => generation(&self) -> u32);
    forward!(lives => is_running(&self) -> bool);
    forward!(taint_life => taint_generation(&self) -> u32);
    forward!(boots => mark_booting(&mut self));
    forward!(kubelet_runs => mark_kubelet_running(&mut self));
    forward!(network_comes_up => mark_network_ready(&mut self));
    forward!(goes_dark => power_off(&mut self, cause: Cause) -> bool);
    forward!(wakes => reboot(&mut self));
    forward!(terminates => terminate(&mut self));
    forward!(shuts_down => start_graceful_shutdown(&mut self, cause: Cause));
    forward!(is_made_unschedulable => set_spec_unschedulable(&mut self));
    forward!(is_made_schedulable => clear_spec_unschedulable(&mut self));
    forward!(takes_no_pods => is_cordoned_or_out_of_service(&self) -> bool);
    forward!(is_emptied_by_will => is_voluntarily_disrupted(&self) -> bool);
    forward!(puts_out_of_service => set_out_of_service_taint(&mut self, is_tainted: bool));
    forward!(registers => register(&mut self));
    forward!(reports => apply_status_update(&mut self) -> Option<Ready>);
    forward!(is_ready_again => record_became_ready(&mut self) -> bool);
    forward!(is_given_up => mark_ready_unknown(&mut self) -> bool);
    forward!(awaits_repair => start_repair_check(&mut self) -> u32);
    forward!(is_tainted_now => add_no_execute_taint(&mut self) -> bool);
    forward!(is_untainted => remove_condition_taints(&mut self));
    forward!(object_goes => delete_object(&mut self) -> bool);
    forward!(binds => add_pod(&mut self, pod: PodId));
    forward!(loses => remove_pod(&mut self, pod: PodId));
    forward!(gains_image => add_image(&mut self, image: (ImageId, u32)));
}

impl Pod {
    forward!(runs_from_the_start => running_on(self, node: NodeId) -> Self);
    forward!(is_served => is_service_endpoint(&self) -> bool);
    forward!(life => generation(&self) -> u32);
    forward!(standing => endpoint_status(&self) -> PodEndpointStatus);
    forward!(becomes => apply_change(&mut self, change: PodChange));
    forward!(is_bound => bind(&mut self, node: NodeId));
    forward!(starts => mark_containers_starting(&mut self));
    forward!(has_started => mark_containers_started(&mut self));
    forward!(start_is_told => is_start_reported(&self) -> bool);
    forward!(tells_start => record_start_report(&mut self) -> bool);
    forward!(finishes => mark_finished(&mut self));
    forward!(runs => mark_containers_running(&mut self));
    forward!(stops => stop_containers(&mut self));
    forward!(crashes => mark_containers_crashed(&mut self));
    forward!(has_stopped => mark_containers_stopped(&mut self));
    forward!(dies_with_its_node => mark_containers_lost(&mut self));
    forward!(is_deleted => mark_terminating(&mut self));
    forward!(is_gone => mark_removed(&mut self));
    forward!(is_propagated => sync_proxy_rules(&mut self, stale_zones: ZoneSet));
}

impl Pods {
    forward!(loses_object => decrement_object_count(&mut self, workload: WorkloadId));
    forward!(free_if_over => free_if_removed(&mut self, pod: PodId));
}
