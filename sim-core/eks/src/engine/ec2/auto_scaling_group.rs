//! The state of a node group's Auto Scaling group, which keeps its desired number of instances balanced across zones.
//!
//! To rebalance, the group first launches instances in the zones that have too few, and then terminates instances in
//! the zones that have too many. In the meantime, the group may exceed its maximum size by 10 % or one instance,
//! whichever is more.
//!
//! A group cannot launch in a zone that has no power, or where EC2 has insufficient capacity for all of the group's
//! instance types. Launch templates are not modelled.

use super::health_check::ReplacementQueue;
use crate::cause::Cause;
use crate::ids::NodeId;
use crate::plan::ZoneId;
use crate::record::Balance;
use sim_kernel::{SimDuration, SimTime};
use std::collections::VecDeque;

/// The smallest difference between the instance counts of two zones that moving an instance reduces.
const MIN_ZONE_IMBALANCE: u32 = 2;

/// The reason why node groups cannot add nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScaleUpLimit {
    /// EC2 has insufficient capacity, or the subnets have no free IP address.
    Capacity,
    /// EC2 throttles launches.
    Throttling,
    /// The groups that could fit the unschedulable pods are at their maximum size.
    Size,
}

/// A Spot Instance that has a rebalance recommendation but no interruption notice yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AtRiskInstance {
    /// The index of the scenario step that reclaims the instance.
    pub step: u32,
    /// The instance's node.
    pub node: NodeId,
    /// Whether the group has launched an additional instance to replace it.
    pub is_replaced: bool,
}

/// The instances of a group in one zone.
#[derive(Clone, Copy, Debug)]
struct ZoneInstanceCount {
    zone: ZoneId,
    /// The number of instances that are neither terminated nor being terminated. A failed instance counts until the
    /// health check detects the failure.
    instances: u32,
}

/// The state of a node group.
#[derive(Clone, Debug)]
pub struct NodeGroup {
    /// The timeline event of the last scaling activity.
    pub story: Cause,
    /// The Kubernetes minor version of the group's kubelets.
    pub kubelet: u32,
    /// The reason why the group is below its desired size, if any.
    pub limit: Option<ScaleUpLimit>,
    /// The unhealthy instances that wait for their replacement.
    pub(super) replacements: ReplacementQueue,
    min: u32,
    max: u32,
    desired: u32,
    /// The instance count of each zone, in the order of the group's subnets.
    zones: Vec<ZoneInstanceCount>,
    /// The number of extra instances that the zone rebalancing in progress has added to the desired size.
    rebalancing_surge: u32,
    /// Whether a rebalance check is scheduled.
    is_rebalance_check_scheduled: bool,
    /// The number of rebalance checks scheduled so far.
    rebalance_check_count: u32,
    /// The timeline events of the failed or interrupted instances that have no replacement yet, oldest first.
    unreplaced_instance_causes: VecDeque<Cause>,
    is_launch_retry_scheduled: bool,
    /// The time of the last failed launch.
    failed_launch: Option<SimTime>,
    launches: u64,
    terminations: u64,
    /// The highest number of instances so far.
    peak_instances: u32,
    /// The time limit for draining the nodes of a deleted group, or `None` if the group has not been deleted.
    deletion_drain_timeout: Option<SimDuration>,
}

impl NodeGroup {
    /// Creates a group without instances.
    pub fn new(plan: &crate::plan::NodeGroup, kubelet: u32) -> Self {
        let zones = plan.zones.iter().map(|&zone| ZoneInstanceCount { zone, instances: 0 }).collect();
        NodeGroup {
            min: plan.min,
            max: plan.max,
            desired: plan.desired,
            zones,
            rebalancing_surge: 0,
            replacements: ReplacementQueue::default(),
            is_rebalance_check_scheduled: false,
            rebalance_check_count: 0,
            unreplaced_instance_causes: VecDeque::new(),
            is_launch_retry_scheduled: false,
            failed_launch: None,
            limit: None,
            story: None,
            kubelet,
            launches: 0,
            terminations: 0,
            peak_instances: 0,
            deletion_drain_timeout: None,
        }
    }

    /// Creates the state for a node group that does not exist in AWS yet, because eksctl will create it during the run.
    /// The desired size is 0, even if the minimum size is higher.
    pub fn unmade(plan: &crate::plan::NodeGroup, kubelet: u32) -> Self {
        NodeGroup { desired: 0, ..Self::new(plan, kubelet) }
    }

    /// Sets the initial desired size when the group is created.
    pub fn set_initial_desired_size(&mut self, desired: u32, cause: Cause) {
        self.desired = desired;
        self.story = cause;
    }

    /// Sets the desired size to 0 when the group is deleted.
    pub fn clear_desired_size(&mut self) {
        self.desired = 0;
    }

    /// Marks the group as deleted, and sets its minimum, desired and maximum size to 0.
    pub(crate) fn delete(&mut self, drain_timeout: SimDuration, cause: Cause) {
        self.min = 0;
        self.desired = 0;
        self.max = 0;
        self.rebalancing_surge = 0;
        self.deletion_drain_timeout = Some(drain_timeout);
        self.story = cause;
    }

    /// Returns the time limit for draining the nodes of a deleted group, or `None` if the group has not been deleted.
    pub(crate) fn deletion_drain_timeout(&self) -> Option<SimDuration> {
        self.deletion_drain_timeout
    }

    /// Raises the desired and the maximum size by `extra` surge instances, for a rolling update or a Spot replacement.
    pub fn add_surge(&mut self, extra: u32, cause: Cause) {
        if self.deletion_drain_timeout.is_none() {
            self.desired += extra;
            self.max += extra;
            self.story = cause;
        }
    }

    /// Lowers the desired and the maximum size by one, to remove a surge instance. `floor` is the desired size before
    /// the surge. If the desired size is already at or below `floor`, the group has been scaled down in the meantime,
    /// so the desired size is not decremented.
    pub fn decrement_surge(&mut self, floor: u32, cause: Cause) {
        self.max = self.max.saturating_sub(1);
        if self.desired > floor {
            self.desired -= 1;
        }
        self.desired = self.desired.min(self.max);
        self.story = cause;
    }

    /// Lowers the desired and the maximum size by one. Both were raised to launch a replacement for a Spot Instance
    /// that got a rebalance recommendation.
    pub(super) fn remove_spot_replacement_surge(&mut self) {
        self.decrement_surge(0, self.story);
    }

    /// Sets the minimum and the maximum size. `None` keeps the current value.
    pub fn set_size_limits(&mut self, min: Option<u32>, max: Option<u32>) {
        self.min = min.unwrap_or(self.min);
        self.max = max.unwrap_or(self.max);
    }

    /// Returns the minimum size.
    pub fn min(&self) -> u32 {
        self.min
    }

    /// Returns the maximum size.
    pub fn max(&self) -> u32 {
        self.max
    }

    /// Returns the desired size.
    pub fn desired_size(&self) -> u32 {
        self.desired
    }

    /// Returns the desired size plus the instances launched for rebalancing.
    pub fn size(&self) -> u32 {
        self.desired + self.rebalancing_surge
    }

    /// Returns whether one zone has at least two instances fewer than another.
    pub fn is_uneven(&self) -> bool {
        let counts = || self.zones.iter().map(|entry| entry.instances);
        counts().max() >= counts().min().map(|fewest| fewest + MIN_ZONE_IMBALANCE)
    }

    /// Returns how many instances zone rebalancing should replace with instances in other zones. The result is limited,
    /// because the group may exceed its maximum size by only 10 % or one instance. Zones for which `lacks_capacity`
    /// returns `true` get no new instances.
    pub fn instances_to_rebalance(&self, lacks_capacity: impl Fn(ZoneId) -> bool) -> u32 {
        struct Zone {
            instances: u32,
            can_launch: bool,
        }
        let zones = self.zones.iter();
        let mut zones: Vec<Zone> =
            zones.map(|it| Zone { instances: it.instances, can_launch: !lacks_capacity(it.zone) }).collect();
        let allowed_excess = (self.max + (self.max / 10).max(1)).saturating_sub(self.instance_count());
        let mut moves = 0;
        while moves < allowed_excess
            && let Some(to) = (0..zones.len()).filter(|at| zones[*at].can_launch).min_by_key(|at| zones[*at].instances)
            && let Some(from) = (0..zones.len()).max_by_key(|at| zones[*at].instances)
            && zones[from].instances >= zones[to].instances + MIN_ZONE_IMBALANCE
        {
            zones[from].instances -= 1;
            zones[to].instances += 1;
            moves += 1;
        }
        moves
    }

    /// Starts zone rebalancing, which temporarily raises the group's size by `instances`.
    pub fn start_rebalancing(&mut self, instances: u32, cause: Cause) {
        self.rebalancing_surge = instances;
        self.story = cause;
    }

    /// Returns the number of extra instances that the zone rebalancing in progress has added to the desired size.
    pub fn rebalancing_surge(&self) -> u32 {
        self.rebalancing_surge
    }

    /// Ends zone rebalancing, once the new instances are in service. The extra instances no longer count toward
    /// [`NodeGroup::size`], so the caller must terminate the same number of instances.
    pub fn finish_rebalancing(&mut self) {
        self.rebalancing_surge = 0;
    }

    /// Records that a check of the zone balance is scheduled, and returns the number of checks scheduled so far.
    /// Returns `None` if a check is already pending.
    pub fn mark_rebalance_check_scheduled(&mut self) -> Option<u32> {
        if self.is_rebalance_check_scheduled {
            return None;
        }
        self.is_rebalance_check_scheduled = true;
        self.rebalance_check_count += 1;
        Some(self.rebalance_check_count)
    }

    /// Records that the scheduled check of the zone balance has run. Another check can then be scheduled.
    pub fn clear_scheduled_rebalance_check(&mut self) {
        self.is_rebalance_check_scheduled = false;
    }

    /// Sets the desired size, clamped to the minimum and the maximum size.
    pub fn set_desired_size(&mut self, desired: u32) {
        self.desired = desired.clamp(self.min, self.max);
    }

    /// Returns the number of instances that are neither terminated nor being terminated. A failed instance counts until
    /// the health check detects the failure.
    pub fn instance_count(&self) -> u32 {
        self.zones.iter().map(|zone| zone.instances).sum()
    }

    /// Returns whether the group must launch an instance to reach its size. An externally terminated instance still
    /// counts toward the size until a health check replaces the instance.
    pub(super) fn needs_launch(&self) -> bool {
        self.instance_count() + self.replacements.terminated_count < self.size()
    }

    /// Cancels pending replacements of terminated instances if a scale-in has made these replacements unnecessary.
    pub(super) fn cancel_surplus_replacements(&mut self) {
        let missing = self.size().saturating_sub(self.instance_count());
        self.replacements.terminated_count = self.replacements.terminated_count.min(missing);
    }

    /// Counts an instance launched in a zone.
    pub fn record_launch(&mut self, zone: ZoneId) {
        self.launches += 1;
        *self.zone_instance_count_mut(zone) += 1;
        self.peak_instances = self.peak_instances.max(self.instance_count());
    }

    /// Returns the highest number of instances so far, excluding those being terminated.
    pub(crate) fn peak_instances(&self) -> u32 {
        self.peak_instances
    }

    /// Stops counting an instance in a zone, because it is terminated or being terminated.
    pub fn record_termination(&mut self, zone: ZoneId) {
        self.terminations += 1;
        *self.zone_instance_count_mut(zone) -= 1;
    }

    /// Records that an instance has failed or been interrupted. A later launch is then reported as its replacement.
    pub fn record_instance_loss(&mut self, cause: Cause) {
        self.unreplaced_instance_causes.push_back(cause);
    }

    /// Removes the oldest failure that [`NodeGroup::record_instance_loss`] has recorded, because a replacement instance
    /// is being launched. Returns the failure's timeline event, or `None` if no instance needs a replacement.
    pub fn take_oldest_instance_loss(&mut self) -> Option<Cause> {
        self.unreplaced_instance_causes.pop_front()
    }

    /// Returns the zone for the next launch, or `None` if no zone has capacity. Among the zones with capacity, the
    /// first zone with the fewest instances is chosen.
    pub fn zone_to_grow(&self, lacks_capacity: impl Fn(ZoneId) -> bool) -> Option<ZoneId> {
        let with_capacity = self.zones.iter().filter(|entry| !lacks_capacity(entry.zone));
        with_capacity.min_by_key(|entry| entry.instances).map(|entry| entry.zone)
    }

    /// Returns the zone for the next termination, which is the first zone with the most instances.
    pub fn zone_to_shrink(&self) -> ZoneId {
        let most = self.zones.iter().map(|entry| entry.instances).max();
        self.zones.iter().find(|entry| Some(entry.instances) == most).expect("a group has a zone").zone
    }

    /// Records a failed launch in the group's scaling activities.
    pub fn record_failed_launch(&mut self, now: SimTime) {
        self.failed_launch = Some(now);
    }

    /// Returns the time of the last failed launch.
    pub fn failed_launch(&self) -> Option<SimTime> {
        self.failed_launch
    }

    /// Marks the retry of a failed launch as scheduled. Returns `true` if no retry was pending, in which case the
    /// caller must schedule one.
    pub fn mark_launch_retry_scheduled(&mut self) -> bool {
        !std::mem::replace(&mut self.is_launch_retry_scheduled, true)
    }

    /// Clears the pending launch retry, so that another one can be scheduled.
    pub fn clear_scheduled_launch_retry(&mut self) {
        self.is_launch_retry_scheduled = false;
    }

    /// Returns how many instances were launched and terminated, and how many remain. The counts are used to check that
    /// no instance goes missing. `group_name` is the group's name in the result.
    pub fn balance(&self, group_name: String) -> Balance {
        let (arrived, left, inside) = (self.launches, self.terminations, u64::from(self.instance_count()));
        Balance { station: group_name, arrived, left, refused: 0, lost: 0, inside }
    }

    fn zone_instance_count_mut(&mut self, zone: ZoneId) -> &mut u32 {
        let entry = self.zones.iter_mut().find(|entry| entry.zone == zone);
        &mut entry.expect("an instance is in a zone of its group").instances
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn group_with_zone_sizes(counts: [u32; 3]) -> NodeGroup {
        let zones =
            (0..).zip(counts).map(|(zone, instances)| ZoneInstanceCount { zone: ZoneId(zone), instances }).collect();
        NodeGroup {
            story: None,
            kubelet: 35,
            min: 0,
            max: 9,
            desired: counts.iter().sum(),
            zones,
            rebalancing_surge: 0,
            replacements: ReplacementQueue::default(),
            is_rebalance_check_scheduled: false,
            rebalance_check_count: 0,
            peak_instances: 0,
            deletion_drain_timeout: None,
            unreplaced_instance_causes: VecDeque::new(),
            is_launch_retry_scheduled: false,
            failed_launch: None,
            limit: None,
            launches: 0,
            terminations: 0,
        }
    }

    #[test]
    fn group_launches_in_the_smallest_zone_with_capacity() {
        assert_eq!(group_with_zone_sizes([1, 2, 2]).zone_to_grow(|_| false), Some(ZoneId(0)));
        assert_eq!(group_with_zone_sizes([1, 2, 2]).zone_to_grow(|zone| zone == ZoneId(0)), Some(ZoneId(1)));
        assert_eq!(group_with_zone_sizes([1, 2, 2]).zone_to_grow(|_| true), None);
    }

    #[test]
    fn group_shrinks_its_largest_zone_and_clamps_its_desired_size() {
        assert_eq!(group_with_zone_sizes([1, 3, 3]).zone_to_shrink(), ZoneId(1));
        let mut bounded = group_with_zone_sizes([1, 1, 1]);
        bounded.set_desired_size(20);
        assert_eq!(bounded.desired_size(), 9);
    }

    #[test]
    fn rebalancing_moves_instances_only_to_zones_with_capacity() {
        assert!(group_with_zone_sizes([0, 3, 3]).is_uneven() && !group_with_zone_sizes([1, 2, 2]).is_uneven());
        assert_eq!(group_with_zone_sizes([0, 3, 3]).instances_to_rebalance(|_| false), 2);
        assert_eq!(
            group_with_zone_sizes([0, 3, 3]).instances_to_rebalance(|zone| zone == ZoneId(0)),
            0,
            "the empty zone has no capacity"
        );
        assert_eq!(group_with_zone_sizes([0, 1, 4]).instances_to_rebalance(|zone| zone == ZoneId(0)), 1);
        assert_eq!(group_with_zone_sizes([0, 3, 3]).instances_to_rebalance(|_| true), 0);
    }

    #[test]
    fn rebalancing_exceeds_the_maximum_size_by_ten_percent_or_one() {
        assert_eq!(group_with_zone_sizes([0, 4, 5]).instances_to_rebalance(|_| false), 1);
        let mut large = group_with_zone_sizes([0, 15, 15]);
        large.max = 30;
        assert_eq!(large.instances_to_rebalance(|_| false), 3);
        large.max = 60;
        assert_eq!(large.instances_to_rebalance(|_| false), 10);
    }

    #[test]
    fn each_lost_instance_is_replaced_once() {
        let mut group = group_with_zone_sizes([1, 1, 1]);
        group.record_instance_loss(None);
        assert_eq!([group.take_oldest_instance_loss(), group.take_oldest_instance_loss()], [Some(None), None]);
    }
}
