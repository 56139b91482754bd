//! The metrics that tell whether a planned change can never succeed.

use super::{PodWait, WaitPhase, WaitStep, WorkloadWaits};
use crate::objects::pod_wait_thresholds::BLOCKED_AFTER;
use sim_kernel::{SimDuration, SimTime};

/// The name of the metric for the number of rollouts that are deadlocked at the end of the run.
pub const DEADLOCKED_ROLLOUTS: &str = "deployments.deadlocked";
/// The name of the metric for the number of node group updates that fail.
pub const FAILED_NODE_GROUP_UPDATES: &str = "node_groups.failed_updates";
/// The name of the metric for the number of workloads that keep node maintenance from ever finishing.
pub const DRAIN_BLOCKERS: &str = "nodes.drain_blockers";
/// The name of the metric for the number of declared API clients that have lost access to the API by the end of the
/// run.
pub const LOCKED_OUT_CLIENTS: &str = "api.locked_out";

impl WorkloadWaits {
    /// Returns whether the workload has stalled at `end`, the end of the run. That is the case if a replica has been
    /// blocked for `BLOCKED_AFTER` or has not served for `deadline`, and no other replica has started to serve
    /// in that time. `fails_to_pull` tells whether the image pull of a step has failed.
    pub(crate) fn is_stalled(
        &self,
        end: SimTime,
        deadline: SimDuration,
        fails_to_pull: &dyn Fn(&WaitStep) -> bool,
    ) -> bool {
        let last_progress = self.waits.iter().filter(|wait| !wait.is_unfinished).map(|wait| wait.until).max();
        let has_stalled = |since: SimTime, limit: SimDuration| {
            end.saturating_since(since.max(last_progress.unwrap_or(since))) >= limit
        };
        self.waits.iter().filter(|wait| wait.is_unfinished).any(|wait| {
            has_stalled(wait.from(), deadline)
                || blocked_since(wait)
                    .or_else(|| failing_since(wait, fails_to_pull))
                    .is_some_and(|since| has_stalled(since, BLOCKED_AFTER))
        })
    }
}

/// Returns the time at which a replica began to wait for pod creation and scheduling, or for its volume or IP address.
/// Returns `None` if the replica is in any other phase.
fn blocked_since(wait: &PodWait) -> Option<SimTime> {
    use WaitPhase::{Attachment, Creation, Gated, Queued, Unschedulable};
    let last_steps = wait.steps.iter().rev();
    let blocked =
        last_steps.take_while(|step| matches!(step.phase, Creation | Gated | Queued | Unschedulable | Attachment));
    // The time before a pod is bound to a node does not count toward the wait for its volume.
    let is_attaching = wait.steps.last()?.phase == Attachment;
    blocked.take_while(|step| (step.phase == Attachment) == is_attaching).last().map(|step| step.at)
}

/// Returns the time at which a replica's container was first killed before it was Ready, or at which the image pull
/// began that keeps failing. Returns `None` if the replica is in any other phase.
fn failing_since(wait: &PodWait, fails_to_pull: &dyn Fn(&WaitStep) -> bool) -> Option<SimTime> {
    use WaitPhase::{ImagePull, Restarting, Starting};
    let on_node = wait.steps.iter().rev().take_while(|step| matches!(step.phase, ImagePull | Starting | Restarting));
    let failed_pull = wait.steps.last().filter(|step| step.phase == ImagePull && fails_to_pull(step));
    on_node.filter(|step| step.phase == Restarting).last().or(failed_pull).map(|step| step.at)
}
