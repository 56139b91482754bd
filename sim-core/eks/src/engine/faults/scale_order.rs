//! Keeps the planned replica counts of a workload in their order while the API refuses them. Each has its own retries,
//! so an older count could otherwise overwrite a newer one.

use crate::fault::{Action, FaultOrChange};
use crate::plan::Change;

/// The workload and the index of each scaling step that is due but not applied, the oldest first.
#[derive(Clone, Debug, Default)]
pub(crate) struct ScaleOrder(Vec<(usize, u32)>);

impl ScaleOrder {
    /// Queues a step that is due, and returns whether it must wait for an earlier one.
    pub fn enqueue(&mut self, index: u32, step: &FaultOrChange) -> bool {
        let Action::Change(Change::ScaleDeployment { deployment, .. }) = step.action else { return false };
        if !self.0.contains(&(deployment, index)) {
            self.0.push((deployment, index));
        }
        self.0.iter().find(|(workload, _)| *workload == deployment) != Some(&(deployment, index))
    }

    pub fn on_applied(&mut self, index: u32) {
        self.0.retain(|(_, step)| *step != index);
    }
}
