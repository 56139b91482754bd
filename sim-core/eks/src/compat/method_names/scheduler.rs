//! The released method names of the scheduler.

use crate::engine::scheduler::framework::Placement;
use crate::engine::scheduler::preemption::{PotentialVictim, PreemptionSearch, ResourceAmounts};
use crate::engine::scheduler::queue::{QueuedPod, SchedulerQueue, UnschedulableReasons};
use crate::ids::{NodeId, OfferingId, WorkloadId};
use crate::plan::ZoneId;
use sim_kernel::{SimDuration, SimTime};

impl Placement {
    forward!(exists => set_has_node_object(&mut self, node: NodeId, exists: bool));
    forward!(take => bind_workload_pod(&mut self, workload: WorkloadId, node: NodeId));
    forward!(uncount => mark_workload_pod_terminating(&mut self, workload: WorkloadId, node: NodeId));
    forward!(free => remove_terminating_workload_pod(&mut self, workload: WorkloadId, node: NodeId));
    forward!(keep => adjust_nominated_reservation(&mut self, workload: WorkloadId, node: NodeId, delta: i32));
    forward!(lift => forget_workload_pod(&mut self, workload: WorkloadId, node: NodeId));
    forward!(put => assume_workload_pod(&mut self, workload: WorkloadId, node: NodeId));
    forward!(turns => change_counters(&self) -> [u64; 3]);
    forward!(needs_of => requests_of(&self, workload: WorkloadId) -> ResourceAmounts);
    forward!(keeps_away => requeue_events(&self, workload: WorkloadId) -> UnschedulableReasons);
    forward!(is_fit => fits_on(&self, workload: WorkloadId, node: NodeId) -> bool);
    forward!(is_possible => matches_labels_and_taints(&self, workload: WorkloadId, node: NodeId) -> bool);
    forward!(is_possible_on_new => matches_new_node_labels_and_taints(
        &self, workload: WorkloadId, offering: OfferingId, zone: ZoneId
    ) -> bool);
    forward!(set_open => set_schedulable(&mut self, node: NodeId, is_schedulable: bool) -> bool);
    forward!(is_open => is_schedulable(&self, node: NodeId) -> bool);
    forward!(set_short_of_memory => set_memory_pressure_taint(&mut self, node: NodeId, has_pressure: bool));
    forward!(expels => has_evicting_taint(&self, workload: WorkloadId, node: NodeId) -> bool);
}

impl PreemptionSearch {
    forward!(sees => evaluate_node_by_resources(
        &mut self, node: NodeId, free: ResourceAmounts, requests: ResourceAmounts, pods: &mut [PotentialVictim]
    ));
}

impl UnschedulableReasons {
    #[doc(hidden)]
    #[inline]
    pub const fn meets(self, other: UnschedulableReasons) -> bool {
        self.intersects(other)
    }
}

impl SchedulerQueue {
    forward!(begins => reset_for_new_leader(&mut self, flush_origin: SimTime, pops_backoff: bool));
    forward!(takes => add_busy_time(&mut self, time: SimDuration));
    forward!(serve => pop(&mut self, now: SimTime) -> Option<QueuedPod>);
    forward!(served => finish_cycle(&mut self) -> Option<QueuedPod>);
    forward!(park => add_unschedulable(
        &mut self, now: SimTime, pod: QueuedPod, reasons: UnschedulableReasons
    ) -> Option<SimTime>);
    forward!(may_help => move_all_to_active_or_backoff(
        &mut self, now: SimTime, event: UnschedulableReasons
    ) -> Option<SimTime>);
    forward!(rings => flush_if_due(&mut self, now: SimTime) -> Option<SimTime>);
    forward!(parked => unschedulable_or_backoff_count(&self) -> usize);
}
