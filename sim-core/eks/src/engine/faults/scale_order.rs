//! Keeps the planned replica counts of a workload in their order while the API refuses them. Each has its own retries,
//! so an older count could otherwise overwrite a newer one.

use crate::fault::{Action, FaultOrChange};
use crate::plan::Change;

/// The scaling steps that are due but not applied, the oldest first.
#[derive(Clone, Debug, Default)]
pub(super) struct ScaleOrder(Vec<ScalingStep>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct ScalingStep {
    workload: usize,
    step_index: u32,
}

impl ScaleOrder {
    /// Queues a step that is due, and returns whether it must wait for an earlier one.
    pub fn enqueue(&mut self, index: u32, step: &FaultOrChange) -> bool {
        let Action::Change(Change::ScaleDeployment { deployment, .. }) = step.action else { return false };
        let due = ScalingStep { workload: deployment, step_index: index };
        if !self.0.contains(&due) {
            self.0.push(due);
        }
        self.0.iter().find(|queued| queued.workload == deployment) != Some(&due)
    }

    pub fn on_applied(&mut self, index: u32) {
        self.0.retain(|queued| queued.step_index != index);
    }
}
