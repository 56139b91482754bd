//! Access to the PodDisruptionBudgets for drains, node group updates, Fargate patches, both node autoscalers and
//! preemption.

use crate::api_op::ApiOp;
use crate::engine::controllers::budget_view::BudgetView;
use crate::engine::controllers::budgets::BudgetId;
use crate::engine::world::World;
use crate::ids::WorkloadId;

impl World {
    /// Returns the PodDisruptionBudgets with their current status.
    #[inline]
    pub(crate) fn budget_view(&self) -> BudgetView<'_> {
        BudgetView { model: &self.model, cluster: &self.cluster, controllers: &self.controllers }
    }

    pub(crate) fn budgets_of(&self, workload: WorkloadId) -> &[BudgetId] {
        self.budget_view().of(workload)
    }

    pub(crate) fn budget_refuses(&self, op: ApiOp) -> bool {
        self.budget_view().refuses(op)
    }

    pub(crate) fn is_never_evictable(&self, workload: WorkloadId) -> bool {
        self.budget_view().is_never_evictable(workload)
    }
}
