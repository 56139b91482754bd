//! A node group: the Auto Scaling group that launches instances, and keeps as many of them as are wanted in balance
//! over its zones.
//!
//! Uneven zones are levelled out: the group launches where it has fewer instances before it terminates where it has more.
//! For that it may have a tenth more instances than its largest size, or one.
//!
//! Left out: launch templates. A zone has no capacity while it has no power, or while EC2 runs short of all that the group
//! may launch there.

use crate::cause::Cause;
use crate::engine::conservation::Balance;
use crate::ids::NodeId;
use crate::plan::ZoneId;
use sim_kernel::SimTime;
use std::collections::VecDeque;

/// What keeps node groups from having more nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// EC2 has no instances to give, or the subnets no address for one.
    Capacity,
    /// EC2 throttles launches.
    Throttling,
    /// The groups that could take the unschedulable pods have their largest size.
    Size,
}

/// A Spot instance that EC2 recommends to replace, whose notice is still to come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AtRisk {
    /// The step of the plan that takes it back.
    pub step: u32,
    /// Its node.
    pub node: NodeId,
    /// Whether its group has one instance more for it.
    pub is_replaced: bool,
}

/// Instances of a group in one zone.
#[derive(Clone, Copy, Debug)]
struct InZone {
    zone: ZoneId,
    /// Not terminated and not on their way out; dead ones that nobody has noticed included.
    staying: u32,
}

/// A node group.
#[derive(Clone, Debug)]
pub struct NodeGroup {
    /// The fact of its last scaling.
    pub story: Cause,
    /// The minor version of its kubelets.
    pub kubelet: u32,
    /// What keeps it from having the instances that it wants.
    pub limit: Option<Limit>,
    min: u32,
    max: u32,
    wanted: u32,
    /// In the order of the group's subnets.
    zones: Vec<InZone>,
    /// Instances beyond the wanted ones, launched to level out the zones.
    moving: u32,
    /// Whether it will look at the balance of its zones.
    will_look: bool,
    /// How often it has.
    looks: u32,
    /// Lost instances whose place has still to be taken, each with the fact of its loss.
    to_replace: VecDeque<Cause>,
    retries: bool,
    /// When a launch last failed: its last scaling activity that did.
    failed_launch: Option<SimTime>,
    launches: u64,
    leavings: u64,
    /// The most instances that it has had.
    peak: u32,
}

impl NodeGroup {
    /// A group with no instance yet.
    pub fn new(plan: &crate::plan::NodeGroup, kubelet: u32) -> Self {
        let zones = plan.zones.iter().map(|&zone| InZone { zone, staying: 0 }).collect();
        NodeGroup {
            min: plan.min,
            max: plan.max,
            wanted: plan.desired,
            zones,
            moving: 0,
            will_look: false,
            looks: 0,
            to_replace: VecDeque::new(),
            retries: false,
            failed_launch: None,
            limit: None,
            story: None,
            kubelet,
            launches: 0,
            leavings: 0,
            peak: 0,
        }
    }

    /// A group that does not exist yet: it wants no instance, whatever its bounds will be.
    pub fn unmade(plan: &crate::plan::NodeGroup, kubelet: u32) -> Self {
        NodeGroup { wanted: 0, ..Self::new(plan, kubelet) }
    }

    /// The group is made, and wants its first instances.
    pub fn is_made(&mut self, desired: u32, story: Cause) {
        (self.wanted, self.story) = (desired, story);
    }

    /// The group is deleted with all its instances.
    pub fn is_unmade(&mut self) {
        self.wanted = 0;
    }

    /// For an update the group has more instances than it may have otherwise.
    pub fn surges(&mut self, more: u32, story: Cause) {
        (self.wanted, self.max, self.story) = (self.wanted + more, self.max + more, story);
    }

    /// The group gives one of them back, unless somebody has scaled it down to `least` meanwhile.
    pub fn gives_one_back(&mut self, least: u32, story: Cause) {
        self.max -= 1;
        self.wanted = if self.wanted > least { self.wanted - 1 } else { self.wanted }.min(self.max);
        self.story = story;
    }

    /// The group gets other bounds, where some are given.
    pub fn bound(&mut self, min: Option<u32>, max: Option<u32>) {
        (self.min, self.max) = (min.unwrap_or(self.min), max.unwrap_or(self.max));
    }

    /// Where an even spread puts the instance with that number.
    pub fn zone_of(&self, number: u32) -> ZoneId {
        self.zones[number as usize % self.zones.len()].zone
    }

    /// The fewest instances that may be wanted.
    pub fn min(&self) -> u32 {
        self.min
    }

    /// The most instances that may be wanted.
    pub fn max(&self) -> u32 {
        self.max
    }

    /// Instances that are wanted.
    pub fn wanted(&self) -> u32 {
        self.wanted
    }

    /// Instances that there are to be now: beyond the wanted ones, those that level out the zones.
    pub fn size(&self) -> u32 {
        self.wanted + self.moving
    }

    /// Whether a zone has two instances fewer than another.
    pub fn is_uneven(&self) -> bool {
        let counts = || self.zones.iter().map(|entry| entry.staying);
        counts().max() >= counts().min().map(|least| least + 2)
    }

    /// How many instances have to move to even out the zones, those without capacity as they are; no more than the group
    /// may have beyond its largest size.
    pub fn moves(&self, lacks: impl Fn(ZoneId) -> bool) -> u32 {
        let mut counts: Vec<(u32, bool)> = self.zones.iter().map(|entry| (entry.staying, lacks(entry.zone))).collect();
        let room = (self.max + (self.max / 10).max(1)).saturating_sub(self.has());
        let moves_one = |_: &u32| {
            let to = (0..counts.len()).filter(|at| !counts[*at].1).min_by_key(|at| counts[*at].0);
            let from = (0..counts.len()).max_by_key(|at| counts[*at].0);
            let Some((from, to)) = from.zip(to).filter(|(from, to)| counts[*from].0 >= counts[*to].0 + 2) else {
                return false;
            };
            counts[from].0 -= 1;
            counts[to].0 += 1;
            true
        };
        (0..room).take_while(moves_one).count() as u32
    }

    /// So many instances are launched beside the wanted ones.
    pub fn begins_to_move(&mut self, instances: u32, story: Cause) {
        (self.moving, self.story) = (instances, story);
    }

    /// Instances that are launched to level out the zones.
    pub fn moving(&self) -> u32 {
        self.moving
    }

    /// They are in service: as many others are too many.
    pub fn has_moved(&mut self) {
        self.moving = 0;
    }

    /// The group is to look at its zones later: for which time, unless it will do so anyway.
    pub fn must_look(&mut self) -> Option<u32> {
        let was = std::mem::replace(&mut self.will_look, true);
        self.looks += u32::from(!was);
        (!was).then_some(self.looks)
    }

    /// It looks at its zones.
    pub fn looks_at_zones(&mut self) {
        self.will_look = false;
    }

    /// Other instances are wanted, within the group's bounds.
    pub fn want(&mut self, wanted: u32) {
        self.wanted = wanted.clamp(self.min, self.max);
    }

    /// Instances that are neither terminated nor on their way out, dead ones that nobody has noticed included.
    pub fn has(&self) -> u32 {
        self.zones.iter().map(|zone| zone.staying).sum()
    }

    /// An instance was launched in a zone.
    pub fn launched(&mut self, zone: ZoneId) {
        self.launches += 1;
        *self.staying(zone) += 1;
        self.peak = self.peak.max(self.has());
    }

    /// The most instances that it has had at a time, without those that are being terminated.
    pub(crate) fn peak(&self) -> u32 {
        self.peak
    }

    /// An instance in a zone was terminated, or is on its way out.
    pub fn leaves(&mut self, zone: ZoneId) {
        self.leavings += 1;
        *self.staying(zone) -= 1;
    }

    /// An instance was lost, so that one of the next launches replaces it.
    pub fn lost_one(&mut self, cause: Cause) {
        self.to_replace.push_back(cause);
    }

    /// Whether the next launch replaces a lost instance, and the fact of that one's loss.
    pub fn replaces_one(&mut self) -> Option<Cause> {
        self.to_replace.pop_front()
    }

    /// Where the next instance is launched: the zone with the fewest instances among those with capacity, the first
    /// of the group's at a tie. `None` if none has capacity.
    pub fn zone_to_grow(&self, is_dark: impl Fn(ZoneId) -> bool) -> Option<ZoneId> {
        let with_capacity = self.zones.iter().filter(|entry| !is_dark(entry.zone));
        with_capacity.min_by_key(|entry| entry.staying).map(|entry| entry.zone)
    }

    /// Where an instance is terminated: the zone with the most, the first of the group's at a tie.
    pub fn zone_to_shrink(&self) -> ZoneId {
        let most = self.zones.iter().map(|entry| entry.staying).max();
        self.zones.iter().find(|entry| Some(entry.staying) == most).expect("a group has a zone").zone
    }

    /// EC2 refuses a launch; the group's scaling activities tell of it.
    pub fn launch_fails(&mut self, now: SimTime) {
        self.failed_launch = Some(now);
    }

    /// When EC2 last refused a launch.
    pub fn failed_launch(&self) -> Option<SimTime> {
        self.failed_launch
    }

    /// A launch found no capacity: whether the group has to set its alarm, since it has not done so before.
    pub fn must_retry(&mut self) -> bool {
        !std::mem::replace(&mut self.retries, true)
    }

    /// The group looks again.
    pub fn looks(&mut self) {
        self.retries = false;
    }

    /// What came, left and stayed.
    pub fn balance(&self, station: String) -> Balance {
        let (arrived, left, inside) = (self.launches, self.leavings, u64::from(self.has()));
        Balance { station, arrived, left, refused: 0, lost: 0, inside }
    }

    fn staying(&mut self, zone: ZoneId) -> &mut u32 {
        let entry = self.zones.iter_mut().find(|entry| entry.zone == zone);
        &mut entry.expect("an instance is in a zone of its group").staying
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn group(counts: [u32; 3]) -> NodeGroup {
        let zones = (0..).zip(counts).map(|(zone, staying)| InZone { zone: ZoneId(zone), staying }).collect();
        NodeGroup {
            story: None,
            kubelet: 35,
            min: 0,
            max: 9,
            wanted: counts.iter().sum(),
            zones,
            moving: 0,
            will_look: false,
            looks: 0,
            peak: 0,
            to_replace: VecDeque::new(),
            retries: false,
            failed_launch: None,
            limit: None,
            launches: 0,
            leavings: 0,
        }
    }

    #[test]
    fn it_grows_where_it_has_least_and_there_is_capacity() {
        assert_eq!(group([1, 2, 2]).zone_to_grow(|_| false), Some(ZoneId(0)));
        assert_eq!(group([1, 2, 2]).zone_to_grow(|zone| zone == ZoneId(0)), Some(ZoneId(1)));
        assert_eq!(group([1, 2, 2]).zone_to_grow(|_| true), None);
    }

    #[test]
    fn it_shrinks_where_it_has_most_and_keeps_its_bounds() {
        assert_eq!(group([1, 3, 3]).zone_to_shrink(), ZoneId(1));
        let mut bounded = group([1, 1, 1]);
        bounded.want(20);
        assert_eq!(bounded.wanted(), 9);
    }

    #[test]
    fn as_many_move_as_even_out_the_zones_with_capacity() {
        assert!(group([0, 3, 3]).is_uneven() && !group([1, 2, 2]).is_uneven());
        assert_eq!(group([0, 3, 3]).moves(|_| false), 2);
        assert_eq!(
            group([0, 3, 3]).moves(|zone| zone == ZoneId(0)),
            0,
            "nothing can be launched where they are missing"
        );
        assert_eq!(group([0, 1, 4]).moves(|zone| zone == ZoneId(0)), 1);
        assert_eq!(group([0, 3, 3]).moves(|_| true), 0);
    }

    #[test]
    fn at_its_largest_size_a_group_may_have_a_tenth_more_or_one() {
        assert_eq!(group([0, 4, 5]).moves(|_| false), 1);
        let mut large = group([0, 15, 15]);
        large.max = 30;
        assert_eq!(large.moves(|_| false), 3);
        large.max = 60;
        assert_eq!(large.moves(|_| false), 10);
    }

    #[test]
    fn each_lost_instance_is_replaced_once() {
        let mut group = group([1, 1, 1]);
        group.lost_one(None);
        assert_eq!([group.replaces_one(), group.replaces_one()], [Some(None), None]);
    }
}
