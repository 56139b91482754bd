//! The unhealthy instances of an Auto Scaling group, and the pace at which the group replaces them.
//!
//! According to its user guide, Auto Scaling replaces at most 10 % of the desired size at a time, and waits for the new
//! instances to pass their first health check. Auto Scaling also waits for the default instance warmup, which is off
//! unless the user sets it. The guide says that the limit applies only to running instances. The model applies the
//! limit to all instances, because the EKS workshop shows three terminated instances being replaced one by one.

use crate::ids::NodeId;
use crate::objects::InstanceSettings;
use sim_kernel::SimTime;

/// An instance that has failed, is stopped or was terminated from outside its Auto Scaling group.
#[derive(Clone, Copy, Debug)]
pub(super) struct UnhealthyInstance {
    pub node: NodeId,
    /// The node's generation when the instance became unhealthy. The generation changes if the instance starts again.
    pub generation: u32,
    /// The time at which the group detects the problem.
    pub detected_at: SimTime,
}

/// The replacements that an Auto Scaling group has yet to make.
#[derive(Clone, Debug, Default)]
pub(super) struct ReplacementQueue {
    pub waiting: Vec<UnhealthyInstance>,
    /// The number of terminated instances that have not been replaced yet. They still count toward the group's size.
    pub terminated_count: u32,
    /// For each recent replacement, the time at which the new instance passes its first health check, earliest first.
    in_progress_until: Vec<SimTime>,
    /// The time of the most recently scheduled batch. It is stored to avoid scheduling the same batch twice.
    pub next_batch_at: Option<SimTime>,
}

impl ReplacementQueue {
    /// Returns the position in `waiting` of the first instance that the group has detected as unhealthy by `now`.
    pub fn first_detected_index(&self, now: SimTime) -> Option<usize> {
        self.waiting.iter().position(|instance| instance.detected_at <= now)
    }

    /// Adds a replacement to the current batch. `desired` is the group's desired size. If the batch is full, returns
    /// `Err` with the start time of the next batch.
    pub fn begin_replacement(
        &mut self,
        now: SimTime,
        desired: u32,
        settings: &InstanceSettings,
    ) -> Result<(), SimTime> {
        self.in_progress_until.retain(|until| *until > now);
        if self.in_progress_until.len() >= batch_size(desired, settings) {
            return Err(self.in_progress_until[0]);
        }
        self.in_progress_until.push(now + settings.health_check_interval);
        Ok(())
    }
}

/// Returns the number of instances that a group of `desired` instances replaces at a time.
pub(super) fn batch_size(desired: u32, settings: &InstanceSettings) -> usize {
    (desired as usize * settings.replacement_percent as usize / 100).max(1)
}
