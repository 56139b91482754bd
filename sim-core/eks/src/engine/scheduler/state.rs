//! The scheduler's state: its cache, its queue, the current cycle and the nominations.

use crate::engine::cluster::pod_table::Pods;
use crate::engine::scheduler::framework::{Placement, SearchResult};
use crate::engine::scheduler::preemption::Candidate;
use crate::engine::scheduler::queue::{QueueTiming, SchedulerQueue};
use crate::ids::{NodeId, PodId, WorkloadId};
use crate::model::Model;
use crate::plan::Plan;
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
