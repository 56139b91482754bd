//! Read access to the PodDisruptionBudgets. Drains, node group updates, Fargate patching, the node autoscalers and
//! preemption use it.

use crate::engine::controllers::budget_view::BudgetView;
use crate::engine::world::World;

impl World {
    /// Returns the PodDisruptionBudgets with their current status.
    #[inline]
    pub(crate) fn budget_view(&self) -> BudgetView<'_> {
        BudgetView::new(&self.model, &self.cluster, &self.controllers, &self.metrics)
    }
}
