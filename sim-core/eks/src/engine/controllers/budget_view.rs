//! Read-only queries of the PodDisruptionBudgets, computed from the current pods.

use crate::api_op::ApiOp;
use crate::engine::cluster::ClusterState;
use crate::engine::controllers::budgets::{BudgetId, ControllerScale, EvictionRefusal, WorkloadPodCounts};
use crate::engine::controllers::state::Controllers;
use crate::engine::metrics::Metrics;
use crate::engine::metrics::service_outages::ServiceGraphMetrics;
use crate::ids::{PodId, WorkloadId};
use crate::model::Model;
use crate::objects::DrainSignal;

/// A read-only view of the PodDisruptionBudgets and of the cluster state that determines their status.
#[derive(Clone, Copy)]
pub(crate) struct BudgetView<'a> {
    model: &'a Model,
    cluster: &'a ClusterState,
    controllers: &'a Controllers,
    /// The collector that follows each store's primary.
    service_graph: &'a ServiceGraphMetrics,
}

impl<'a> BudgetView<'a> {
    pub(crate) fn new(
        model: &'a Model,
        cluster: &'a ClusterState,
        controllers: &'a Controllers,
        metrics: &'a Metrics,
    ) -> Self {
        BudgetView { model, cluster, controllers, service_graph: metrics.service_graph() }
    }

    /// Returns the budgets that select a workload's pods.
    pub(crate) fn budgets_selecting(&self, workload: WorkloadId) -> &'a [BudgetId] {
        self.controllers.budgets.for_workload(workload)
    }

    /// Returns the `disruptionsAllowed` of a budget.
    pub(crate) fn disruptions_allowed(&self, budget: BudgetId) -> u32 {
        self.controllers.budgets.disruptions_allowed(budget, |workload| self.pod_counts_of_workload(workload))
    }

    /// Returns the reason why the Eviction API would refuse to evict a pod now, if any.
    pub(crate) fn eviction_refusal(&self, pod: PodId) -> Option<EvictionRefusal> {
        let state = &self.cluster.pods[pod.index()];
        // Pending, terminating and finished pods are evicted regardless of budgets (`canIgnorePDB`).
        if !state.is_active() || state.is_pending() {
            return None;
        }
        let counts = |workload| self.pod_counts_of_workload(workload);
        let refusal = self.controllers.budgets.eviction_refusal(state.deployment, state.is_ready(), counts);
        refusal.or_else(|| self.budget_holding_primary(pod).map(EvictionRefusal::NoDisruptionsAllowed))
    }

    /// Returns the budget that keeps a pod on its node because it is a store's primary. The operator is assumed to move
    /// the primary as soon as it sees that the node is being drained.
    pub(crate) fn budget_holding_primary(&self, pod: PodId) -> Option<BudgetId> {
        let state = &self.cluster.pods[pod.index()];
        let (budget, signal) = self.controllers.budgets.primary_protection(state.deployment)?;
        let node_id = state.node?;
        let node = &self.cluster.nodes[node_id.index()];
        let group = self.model.cluster.node_groups.get(node.group.index());
        // Karpenter taints a node instead of cordoning it, which an operator that watches for cordons misses.
        let is_only_tainted = group.is_some_and(|group| group.pool.is_some()) && node.is_excluded_from_load_balancers();
        let is_drain_missed = signal == DrainSignal::Cordon && is_only_tainted;
        let is_moved = (node.is_cordoned_or_out_of_service() && !is_drain_missed) || self.cluster.is_micro_vm(node_id);
        (!is_moved && state.is_ready() && self.is_store_primary(pod)).then_some(budget)
    }

    /// Returns whether a pod is the primary of a store, or is about to become it.
    fn is_store_primary(&self, pod: PodId) -> bool {
        let workload = self.cluster.pods[pod.index()].deployment.index();
        self.cluster.ordinal_of(pod).is_some_and(|ordinal| self.service_graph.stores().is_primary((workload, ordinal)))
    }

    /// Returns whether a request is an eviction that the API server refuses.
    pub(crate) fn is_refused_eviction(&self, op: ApiOp) -> bool {
        matches!(op, ApiOp::EvictPod(pod) if self.eviction_refusal(pod).is_some())
    }

    /// Returns whether evictions of a workload's pods would be refused even with every replica Ready.
    pub(crate) fn is_never_evictable(&self, workload: WorkloadId) -> bool {
        let all_ready = |workload| match self.pod_counts_of_workload(workload) {
            WorkloadPodCounts { scale: scale @ ControllerScale::Replicas(replicas), .. } => {
                WorkloadPodCounts { pods: replicas, healthy: replicas, scale }
            }
            counts => WorkloadPodCounts { healthy: counts.pods, ..counts },
        };
        self.controllers.budgets.eviction_refusal(workload, true, all_ready).is_some()
    }

    fn pod_counts_of_workload(&self, workload: WorkloadId) -> WorkloadPodCounts {
        let cluster = self.cluster;
        let pods = cluster.pods.objects_of(workload) as u32;
        if let Some(index) = cluster.find_daemon_set(workload) {
            // A DaemonSet behind a Service has two ids, and its pods count under only one of them.
            let healthy = cluster.daemon_sets[index].ready_pod_count().min(pods);
            return WorkloadPodCounts { pods, healthy, scale: ControllerScale::NoScaleSubresource };
        }
        let deployment = &cluster.deployments[workload.index()];
        if let Ok(job) = cluster.jobs.binary_search_by_key(&workload, |job| job.deployment) {
            let ready = cluster.jobs[job].active_pods().filter(|pod| cluster.pods[pod.index()].is_ready());
            return WorkloadPodCounts {
                pods,
                healthy: ready.count() as u32,
                scale: ControllerScale::NoScaleSubresource,
            };
        }
        if self.model.is_bare(workload.index()) {
            let ready = cluster.pods.iter().filter(|pod| pod.deployment == workload && pod.is_ready());
            return WorkloadPodCounts { pods, healthy: ready.count() as u32, scale: ControllerScale::NoController };
        }
        let healthy =
            deployment.replica_sets().iter().map(|set| cluster.replica_sets[set.index()].current_counts().ready).sum();
        let is_unmanaged = self.controllers.rollout_settings_of(workload).is_unmanaged;
        let scale = if is_unmanaged {
            ControllerScale::NoController
        } else {
            ControllerScale::Replicas(deployment.desired_replicas())
        };
        WorkloadPodCounts { pods, healthy, scale }
    }
}
