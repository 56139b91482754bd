//! The scheduler's state: its cache, its queue, the current cycle and the nominations.

use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod_table::Pods;
use crate::engine::faults::state::Faults;
use crate::engine::metrics::bill::Bill;
use crate::engine::scheduler::framework::{LargestNodes, Placement, PodKey, SearchResult};
use crate::engine::scheduler::preemption::Candidate;
use crate::engine::scheduler::queue::{QueueTiming, SchedulerQueue};
use crate::ids::{NodeId, PodId, WorkloadId};
use crate::model::Model;
use crate::plan::{Plan, ZoneId};
use crate::record::Balance;
use sim_kernel::SimTime;

/// The state of kube-scheduler.
#[derive(Clone)]
pub(crate) struct Scheduler {
    pub(super) cache: Placement,
    pub(super) queue: SchedulerQueue,
    /// The result of the current scheduling cycle.
    pub(super) cycle_result: SearchResult,
    /// The preemption candidate of the current scheduling cycle.
    pub(super) preemption_candidate: Option<Candidate>,
    /// The pods that have preempted other pods and are waiting to be scheduled on their nominated node.
    pub(super) nominations: Vec<Nomination>,
    /// The lowest priority of any pod. A pod with this priority cannot preempt, so the scheduler skips its search for
    /// victims.
    pub(super) lowest_pod_priority: i32,
}

/// The reservation of a node for a pod that has preempted other pods on that node (`nominatedNodeName`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Nomination {
    pub(super) pod: PodId,
    pub(super) priority: i32,
    pub(super) node: NodeId,
}

impl Scheduler {
    /// Creates a scheduler that knows no nodes or pods. `daemon_set_ids` has the workload of each DaemonSet's pods.
    pub(crate) fn new(model: &Model, daemon_set_ids: &[WorkloadId]) -> Self {
        Scheduler {
            cache: Placement::from_model(model).with_daemon_set_ids(daemon_set_ids),
            queue: SchedulerQueue::new(scheduler_queue_timing(model), SimTime::ZERO),
            cycle_result: SearchResult::default(),
            preemption_candidate: None,
            nominations: Vec::new(),
            lowest_pod_priority: lowest_priority(model),
        }
    }

    pub(crate) fn cache(&self) -> &Placement {
        &self.cache
    }

    pub(crate) fn cache_mut(&mut self) -> &mut Placement {
        &mut self.cache
    }

    pub(crate) fn queue(&self) -> &SchedulerQueue {
        &self.queue
    }

    pub(crate) fn is_nominated(&self, pod: PodId) -> bool {
        self.nominations.iter().any(|nomination| nomination.pod == pod)
    }

    /// Returns the index in `objects.nodes` of a node that comes from a cluster dump.
    pub(crate) fn index_in_cluster_dump(&self, node: NodeId) -> Option<usize> {
        self.cache.observed_node_index(node)
    }

    pub(crate) fn conservation_checks(&self, pods: &Pods) -> Vec<Balance> {
        let mut balances = vec![self.cache.balance(pods)];
        balances.extend(self.queue.balances());
        balances
    }

    /// Reserves a pod's requested resources on a node, for the scheduler and the bill.
    pub(crate) fn reserve_pod_resources(
        &mut self,
        cluster: &ClusterState,
        bill: &mut Bill,
        now: SimTime,
        pod: PodId,
        node: NodeId,
    ) {
        let pod = PodKey::of(&cluster.pods[pod.index()]);
        self.cache_mut().bind(pod, node);
        if !cluster.is_micro_vm(node) {
            let (milli_cpu, memory_mib) = self.cpu_and_memory_requests(pod.workload);
            bill.add_pod_requests(now, node, milli_cpu, memory_mib);
        }
    }

    /// Releases a pod's requested resources on a node.
    pub(crate) fn release_pod_resources(
        &mut self,
        cluster: &ClusterState,
        bill: &mut Bill,
        now: SimTime,
        pod: PodId,
        node: NodeId,
    ) {
        let pod = PodKey::of(&cluster.pods[pod.index()]);
        self.cache_mut().remove_terminating_pod(pod, node);
        if !cluster.is_micro_vm(node) {
            let (milli_cpu, memory_mib) = self.cpu_and_memory_requests(pod.workload);
            bill.remove_pod_requests(now, node, milli_cpu, memory_mib);
        }
    }

    /// Releases the resources of an assumed pod that is not bound (`ForgetPod`).
    pub(crate) fn forget_assumed_pod(&mut self, cluster: &mut ClusterState, bill: &mut Bill, now: SimTime, pod: PodId) {
        let state = &mut cluster.pods[pod.index()];
        if let Some(node) = state.node.take() {
            self.cache.mark_terminating(PodKey::of(state), node);
            self.release_pod_resources(cluster, bill, now, pod, node);
        }
    }

    /// Returns the requests of a workload's pod, in millicores and MiB.
    pub(crate) fn cpu_and_memory_requests(&self, workload: WorkloadId) -> (u64, u64) {
        let [milli_cpu, memory_mib, ..] = self.cache().requests_of(workload);
        (milli_cpu.unsigned_abs(), memory_mib.unsigned_abs())
    }

    /// Returns each node group's index and zone in which a new, empty node can run a workload's pod.
    pub(crate) fn node_groups_fitting_workload(&self, model: &Model, workload: WorkloadId) -> Vec<(usize, ZoneId)> {
        let (cluster, placement) = (&model.cluster, self.cache());
        let (largest, mut fitting) = (LargestNodes::of(model, placement), Vec::new());
        for (index, group) in cluster.node_groups.iter().enumerate() {
            for &zone in &group.zones {
                let fits = placement
                    .fits_any_empty_node(workload, largest.by_group[index].iter().filter(|it| it.zone == zone));
                if fits {
                    fitting.push((index, zone));
                }
            }
        }
        fitting
    }

    /// Sets the priority of the pods that a workload creates from now on.
    pub(crate) fn set_workload_priority(
        &mut self,
        faults: &mut Faults,
        now: SimTime,
        workload: WorkloadId,
        priority: i32,
    ) {
        faults.priority_changes.push((now, workload, priority));
        self.lowest_pod_priority = self.lowest_pod_priority.min(priority);
    }

    /// Adds a pod to the active queue, unless it is gated.
    pub(super) fn enqueue(&mut self, model: &Model, cluster: &ClusterState, faults: &Faults, now: SimTime, pod: PodId) {
        match cluster.pods[pod.index()].is_gated {
            true => self.queue.gate(pod, true),
            false => self.queue.push(now, pod, faults.pod_priority(model, &cluster.pods[pod.index()])),
        }
    }

    /// Removes a pod from the queue's gated pods.
    pub(super) fn forget_gated_pod(&mut self, cluster: &ClusterState, pod: PodId) {
        if cluster.pods[pod.index()].is_gated {
            self.queue.gate(pod, false);
        }
    }
}

fn scheduler_queue_timing(plan: &Plan) -> QueueTiming {
    let scheduler = &plan.parameters.scheduler;
    QueueTiming {
        backoff_base: scheduler.backoff_base,
        backoff_max: scheduler.backoff_max,
        backoff_flush: scheduler.backoff_flush,
        unschedulable_max: scheduler.unschedulable_max,
        unschedulable_flush: scheduler.unschedulable_flush,
    }
}

/// Returns the lowest priority of any workload.
fn lowest_priority(plan: &Plan) -> i32 {
    let workloads = plan.deployments.len() + plan.cluster.daemon_sets.len();
    (0..workloads).map(|index| plan.priority(index)).min().unwrap_or(0)
}
