//! Access to the PodDisruptionBudgets for drains, node group updates, Fargate patches, both node autoscalers and
//! preemption.

use crate::api_op::ApiOp;
use crate::engine::controllers::budgets::{BudgetId, Refusal, Scale, WorkloadCounts};
use crate::engine::metrics::timeline::Message;
use crate::engine::world::World;
use crate::ids::{PodId, WorkloadId};
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

impl World {
    /// Returns the budgets that select a workload's pods.
    pub(crate) fn budgets_of(&self, workload: WorkloadId) -> &[BudgetId] {
        self.controllers.budgets.of(workload)
    }

    /// Returns the `disruptionsAllowed` of a budget.
    pub(crate) fn disruptions_allowed(&self, budget: BudgetId) -> u32 {
        self.controllers.budgets.disruptions_allowed(budget, |workload| self.budget_counts(workload))
    }

    /// Returns the reason why the Eviction API would refuse to evict a pod now, if any.
    pub(crate) fn eviction_refusal(&self, pod: PodId) -> Option<Refusal> {
        let state = &self.cluster.pods[pod.index()];
        // `canIgnorePDB`: Pending, terminating and finished pods need no budget.
        if !state.is_active() || state.is_pending() {
            return None;
        }
        self.controllers.budgets.refusal(state.deployment, state.is_ready(), |workload| self.budget_counts(workload))
    }

    /// Returns whether a request is an eviction that the API server refuses.
    pub(crate) fn budget_refuses(&self, op: ApiOp) -> bool {
        matches!(op, ApiOp::EvictPod(pod) if self.eviction_refusal(pod).is_some())
    }

    /// Returns whether evictions of a workload's pods would be refused even with every replica Ready.
    pub(crate) fn is_never_evictable(&self, workload: WorkloadId) -> bool {
        let all_ready = |workload| match self.budget_counts(workload) {
            WorkloadCounts { scale: scale @ Scale::Replicas(replicas), .. } => {
                WorkloadCounts { pods: replicas, healthy: replicas, scale }
            }
            counts => WorkloadCounts { healthy: counts.pods, ..counts },
        };
        self.controllers.budgets.refusal(workload, true, all_ready).is_some()
    }

    fn budget_counts(&self, workload: WorkloadId) -> WorkloadCounts {
        let cluster = &self.cluster;
        let pods = cluster.pods.objects_of(workload) as u32;
        let Some(deployment) = cluster.deployments.get(workload.index()) else {
            let healthy = cluster.daemon_sets[cluster.daemon_set_index(workload)].ready_pods();
            return WorkloadCounts { pods, healthy, scale: Scale::Unsupported };
        };
        if let Ok(job) = cluster.jobs.binary_search_by_key(&workload, |job| job.deployment) {
            let ready = cluster.jobs[job].active_pods().filter(|pod| cluster.pods[pod.index()].is_ready());
            return WorkloadCounts { pods, healthy: ready.count() as u32, scale: Scale::Unsupported };
        }
        if self.model.is_bare(workload.index()) {
            let ready = cluster.pods.iter().filter(|pod| pod.deployment == workload && pod.is_ready());
            return WorkloadCounts { pods, healthy: ready.count() as u32, scale: Scale::Unmanaged };
        }
        let healthy = deployment.sets().iter().map(|set| cluster.replica_sets[set.index()].has().ready).sum();
        let is_unmanaged = self.controllers.rollout(workload).is_unmanaged;
        let scale = if is_unmanaged { Scale::Unmanaged } else { Scale::Replicas(deployment.wanted()) };
        WorkloadCounts { pods, healthy, scale }
    }

    /// Records a refused eviction with the budget that refuses it.
    pub(crate) fn record_refused_eviction(&mut self, now: SimTime, pod: PodId) {
        let state = &self.cluster.pods[pod.index()];
        // The budget may have recovered while the response was in flight.
        let exhausted = self.budgets_of(state.deployment).first().copied().map(Refusal::Exhausted);
        let Some(refusal) = self.eviction_refusal(pod).or(exhausted) else { return };
        let cause = state.node.and_then(|node| self.cluster.nodes[node.index()].story);
        let (name, budgets) = (self.model.workload_name(state.deployment.index()), &self.controllers.budgets);
        let message = || {
            let reason = match refusal {
                Refusal::Exhausted(budget) => {
                    format!("PodDisruptionBudget {} allows 0 disruptions", budgets.name(budget))
                }
                Refusal::Unhealthy(budget) => format!(
                    "the pod is not Ready and PodDisruptionBudget {} is not met (IfHealthyBudget)",
                    budgets.name(budget)
                ),
                Refusal::Overlapping(first, second) => {
                    format!(
                        "PodDisruptionBudgets {} and {} both select the pod",
                        budgets.name(first),
                        budgets.name(second)
                    )
                }
            };
            Message::from(format!("cannot evict {name} pod: {reason}")).with_reason(reason)
        };
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::PodRefused, state.deployment, message);
    }
}
