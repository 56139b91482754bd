//! The unhealthy instances of an Auto Scaling group, and the pace at which the group replaces them.
//!
//! According to its user guide, Auto Scaling replaces at most 10 % of the desired size at a time, and waits for the new
//! instances to pass their first health check. Auto Scaling also waits for the default instance warmup, which is off
//! unless the user sets it. The guide says that the limit applies only to running instances. The model applies the
//! limit to all instances, because the EKS workshop shows three terminated instances being replaced one by one.
//!
//! # Health checks of Auto Scaling groups
//!
//! When a group notices that an instance has ended:
//!
//! - Terminated (`node.terminate`), or reclaimed from a self-managed Spot group: at the first health check after the
//!   operating system has shut down. Checks are 2 minutes apart (`instances.health_check_interval`). Its Node object:
//!   deleted once it is NotReady.
//! - Stopped (`node.shutdown`): the same. The instance starts again when the fault ends, unless it was replaced. Its
//!   Node object: stays until the instance is terminated.
//! - Hardware failure or power loss (`node.stop`, `zone.power_loss`): after about 4 minutes of failed status checks
//!   (`node_group.impaired_detection`). Its Node object: stays until the instance is terminated.
//! - Reclaimed from a managed Spot group: at the rebalance recommendation or the interruption notice, because of
//!   Capacity Rebalancing. Its Node object: drained, then deleted.
//! - Rebooted (`node.reboot`): never. Its Node object: stays.
//!
//! In the first three cases, a group replaces 10 % of its desired size at a time (`instances.replacement_percent`), and
//! at least one instance. It then waits for one health check interval.
//!
//! AWS documents (<https://docs.aws.amazon.com/autoscaling/ec2/userguide/ec2-auto-scaling-health-checks.html>) the
//! 10 %, and that the next batch waits until the new instances pass a first health check and finish the group's default
//! instance warmup, if it has one. It gives no time for that check, and says that stopped and terminated instances are
//! replaced immediately. ekssim takes both waits from the EKS workshop
//! (<https://github.com/aws-samples/eks-workshop-v2>), where three terminated nodes return 2 minutes apart.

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
