//! An etcd member whose machine is dead, and its Auto Scaling group:
//!
//! ```text
//! machine dies -> FoundDead -> its zone has power: another machine there, to which the volume moves -> Launched
//!                   |               -> it takes part again with its data, and lacks what was written since
//!                   |-> its zone is dark: an empty machine in another zone -> Launched
//!                   |       -> the old member leaves -> a learner starts -> snapshot, log -> it votes (Looked, step by step)
//!                   |-> its zone is dark, and no quorum could agree on that: FoundDead again after a while
//! ```
//!
//! A member that has moved goes home by the same way once its zone has power: GoesHome -> Elsewhere, so that the loss of one
//! zone costs one member again.
//!
//! One change of the members is under way at a time, and each is an entry that a quorum has to have. The old member leaves
//! before the new one comes: with the dead one in the list, another vote would raise the quorum beyond the living.

use super::election::{Surroundings, surroundings};
use crate::control_plane_placement::CONTROL_PLANE_ZONES;
use crate::engine::etcd::consensus::MemberReplacement;
use crate::engine::etcd::raft::{Fate, MemberChange};
use crate::engine::event::steps::{MemberStep, Part};
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::fault::Effect;
use crate::ids::MemberId;
use crate::plan::ZoneId;
use crate::record::{EventKind, Weight};
use sim_kernel::{Purpose, SimTime};

const DETECTION: Purpose = Purpose::new("etcd/detection");
const LAUNCH: Purpose = Purpose::new("etcd/launch");
const VOLUME: Purpose = Purpose::new("etcd/volume-move");
const ZONE: Purpose = Purpose::new("etcd/zone");

impl World {
    /// The zone of an etcd member.
    pub(crate) fn member_zone(&self, member: MemberId) -> ZoneId {
        self.etcd.places[member.index()]
    }

    /// The etcd members of a zone.
    pub(crate) fn members_in(&self, zone: ZoneId) -> Vec<MemberId> {
        self.etcd.raft.ids().filter(|member| self.member_zone(*member) == zone).collect()
    }

    /// A living etcd member of a zone, or else a dead one.
    pub(crate) fn member_in(&self, zone: ZoneId) -> Option<MemberId> {
        self.members_in(zone).into_iter().max_by_key(|member| (self.etcd.raft.is_up(*member), member.0 == zone.0))
    }

    /// The machine of a member has died: its Auto Scaling group will find out.
    pub(crate) fn member_will_be_found_dead(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        self.etcd.replacements[member.index()] = None;
        if !self.model.parameters.control_plane.repair {
            return;
        }
        let life = self.etcd.raft.life(member);
        let draw = &mut self.key.draw(DETECTION, u64::from(member.0), u64::from(life));
        let found = now + self.model.parameters.etcd.detection.duration(draw);
        calendar.schedule(found, Event::Member(member, life, MemberStep::FoundDead));
    }

    /// Handles a step of the replacement of a member; one of an earlier life does nothing.
    #[cold]
    pub(crate) fn member_life(
        &mut self,
        now: SimTime,
        member: MemberId,
        life: u32,
        step: MemberStep,
        calendar: &mut Calendar,
    ) {
        if self.etcd.raft.life(member) != life {
            return;
        }
        match step {
            MemberStep::FoundDead if self.etcd.raft.is_up(member) => {} // power came back first
            MemberStep::FoundDead if self.boots(member) => self.look_again(now, member, step, calendar),
            MemberStep::FoundDead => self.member_found_dead(now, member, calendar),
            MemberStep::Launched => self.member_launched(now, member, calendar),
            MemberStep::Looked => self.membership_goes_on(now, member, calendar),
            MemberStep::GoesHome => self.member_goes_home(now, member, calendar),
        }
    }

    /// The zone that a member was in when the run began.
    fn home_of(&self, member: MemberId) -> ZoneId {
        ZoneId(member.0)
    }

    /// The group will look whether a member that is away from its zone can go back.
    fn member_will_go_home(&self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        if self.member_zone(member) != self.home_of(member) {
            let at = now + self.model.parameters.etcd.home_after;
            calendar.schedule(at, Event::Member(member, self.etcd.raft.life(member), MemberStep::GoesHome));
        }
    }

    /// A machine is launched in a member's own zone, if that has power and all members are well.
    fn member_goes_home(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        let home = self.home_of(member);
        let is_calm = self.etcd.raft.vacant_since().is_none() && self.etcd.replacements.iter().all(Option::is_none);
        let are_well = self.etcd.raft.ids().all(|other| self.etcd.raft.is_up(other));
        if !is_calm || !are_well || !self.zones.has_power(home) {
            return self.member_will_go_home(now, member, calendar);
        }
        let life = self.etcd.raft.life(member);
        let (from, to) = (self.zone_name(self.member_zone(member)), self.zone_name(home));
        let subject = u64::from(life) << 8 | u64::from(member.0);
        self.metrics.timeline.record(now, Weight::Step, self.etcd.story, EventKind::EtcdGoesHome, subject, || {
            format!("EKS moves the etcd member in {from} back to {to} to restore one member per zone")
        });
        self.etcd.replacements[member.index()] = Some(MemberReplacement::Elsewhere(home));
        let launch = &self.model.parameters.etcd.launch_time;
        let ready = launch.duration(&mut self.key.draw(LAUNCH, u64::from(member.0), u64::from(life)));
        self.steady_state.expect_change(now + ready);
        calendar.schedule(now + ready, Event::Member(member, life, MemberStep::Launched));
    }

    /// Whether the machine of a dead member starts by itself: its zone was dark and has power again.
    fn boots(&self, member: MemberId) -> bool {
        self.zones.has_power(self.member_zone(member)) && !self.faults.hold_down(Part::EtcdMember(member))
    }

    fn look_again(&self, now: SimTime, member: MemberId, step: MemberStep, calendar: &mut Calendar) {
        let again = now + self.model.parameters.etcd.member_change_retry;
        calendar.schedule(again, Event::Member(member, self.etcd.raft.life(member), step));
    }

    /// The group gives a dead machine up and launches another one.
    fn member_found_dead(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        let (old, life) = (self.member_zone(member), self.etcd.raft.life(member));
        let cause = self.etcd.raft.down_since(member).and_then(|(_, cause)| cause);
        let from = self.zone_name(old);
        let key = |purpose| self.key.draw(purpose, u64::from(member.0), u64::from(life));
        let etcd = &self.model.parameters.etcd;
        let mut ready = now + etcd.launch_time.duration(&mut key(LAUNCH));
        let subject = u64::from(life) << 8 | u64::from(member.0);
        if self.zones.has_power(old) {
            ready += etcd.volume_move.duration(&mut key(VOLUME));
            self.etcd.replacements[member.index()] = Some(MemberReplacement::InPlace);
            self.metrics.timeline.record(now, Weight::Step, cause, EventKind::EtcdReplaced, subject, || {
                format!("EKS replaces the instance of the etcd member in {from} and reattaches its volume")
            });
        } else {
            let Some(zone) =
                self.zone_for_member(member).filter(|_| self.has_journal() || self.etcd.raft.vacant_since().is_none())
            else {
                self.metrics.timeline.record(now, Weight::Step, cause, EventKind::EtcdNotReplaced, subject, || {
                    format!("etcd member in {from} cannot be replaced: a membership change requires a quorum")
                });
                return self.look_again(now, member, MemberStep::FoundDead, calendar);
            };
            let to = self.zone_name(zone);
            self.etcd.replacements[member.index()] = Some(MemberReplacement::Elsewhere(zone));
            self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::EtcdReplaced, subject, || {
                format!("EKS replaces the etcd member in {from} with a new, empty member in {to}")
            });
        }
        calendar.schedule(ready, Event::Member(member, life, MemberStep::Launched));
    }

    /// A zone with power that holds the fewest living members.
    fn zone_for_member(&self, member: MemberId) -> Option<ZoneId> {
        let holds = |zone: &ZoneId| self.members_in(*zone).iter().filter(|other| self.etcd.raft.is_up(**other)).count();
        let lit = || (0..CONTROL_PLANE_ZONES).map(ZoneId).filter(|zone| self.zones.has_power(*zone));
        let fewest = lit().map(|zone| holds(&zone)).min()?;
        let best: Vec<ZoneId> = lit().filter(|zone| holds(zone) == fewest).collect();
        let mut draw = self.key.draw(ZONE, u64::from(member.0), u64::from(self.etcd.raft.life(member)));
        Some(best[draw.below(best.len() as u64) as usize])
    }

    /// The machine that takes a dead one's place runs, unless its zone is dark by now.
    fn member_launched(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        let replacement = self.etcd.replacements[member.index()];
        let zone = match replacement {
            Some(MemberReplacement::Elsewhere(zone)) => zone,
            _ => self.member_zone(member),
        };
        if !self.zones.has_power(zone) {
            self.member_will_go_home(now, member, calendar);
            return self.member_will_be_found_dead(now, member, calendar);
        }
        self.faults.release_member(member, |effect| *effect == Effect::Stop);
        if replacement == Some(MemberReplacement::InPlace) {
            self.etcd.replacements[member.index()] = None;
            return self.member_starts(now, member, calendar);
        }
        self.membership_goes_on(now, member, calendar);
    }

    /// A learner starts: it will vote once it has caught up.
    pub(crate) fn learner_starts(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        self.etcd.replacements[member.index()] = Some(MemberReplacement::Learns);
        self.look_again(now, member, MemberStep::Looked, calendar);
    }

    /// The next step of a replacement by an empty member: the old one leaves, the new one learns, and votes.
    fn membership_goes_on(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        let Some(replacement) = self.etcd.replacements[member.index()] else { return };
        let change = match replacement {
            MemberReplacement::InPlace => return,
            MemberReplacement::Elsewhere(zone) if !self.etcd.raft.is_voter(member) => {
                return self.learner_takes_the_place(now, member, zone, calendar); // the old one never came to vote
            }
            MemberReplacement::Elsewhere(_) => MemberChange::Replace(member),
            MemberReplacement::Learns => MemberChange::Promote(member),
        };
        let (life, mut next) = (self.etcd.raft.life(member), None);
        match self.etcd.raft.change_under_way(now) {
            Some((decided, Fate::Committed)) => {
                self.change_holds(now, decided, calendar);
                if decided == change {
                    return;
                }
            }
            Some((_, Fate::Lost)) => self.etcd_turn(now, None, calendar, |etcd, turn| etcd.settle_change(turn)),
            Some((_, Fate::Due(at))) => next = Some(at),
            Some(_) => {}
            None if replacement == MemberReplacement::Learns && !self.is_ready_to_vote(now, member) => {}
            None => {
                let ground = surroundings!(self, (u64::MAX - u64::from(member.0), now.as_nanos()));
                next = self.etcd.raft.propose_change(now, change, &ground);
            }
        }
        match next {
            Some(at) => calendar.schedule(at.max(now), Event::Member(member, life, MemberStep::Looked)),
            None => self.look_again(now, member, MemberStep::Looked, calendar),
        }
    }

    fn is_ready_to_vote(&self, now: SimTime, member: MemberId) -> bool {
        self.etcd.raft.has_caught_up(now, member, self.model.parameters.etcd.learner_ready_share)
    }

    /// A quorum has agreed on a change.
    fn change_holds(&mut self, now: SimTime, change: MemberChange, calendar: &mut Calendar) {
        if let MemberChange::Replace(member) = change
            && self.etcd.raft.is_up(member)
        {
            self.member_closes_its_links(now, member, calendar);
        }
        self.etcd_turn(now, None, calendar, |etcd, turn| etcd.settle_change(turn));
        match change {
            MemberChange::Replace(member) => {
                if let Some(MemberReplacement::Elsewhere(zone)) = self.etcd.replacements[member.index()] {
                    self.learner_takes_the_place(now, member, zone, calendar);
                }
            }
            MemberChange::Promote(member) if self.etcd.raft.is_up(member) => self.learner_votes(now, member, calendar),
            MemberChange::Promote(_) => {} // it died meanwhile
        }
    }

    fn learner_votes(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        self.etcd.replacements[member.index()] = None;
        let name = self.zone_name(self.member_zone(member));
        let (voters, quorum) = self.etcd.raft.voters();
        let subject = u64::from(self.etcd.raft.life(member)) << 8 | u64::from(member.0);
        self.metrics.timeline.record(now, Weight::Turn, self.etcd.story, EventKind::EtcdPromoted, subject, || {
            format!(
                "etcd learner in {name} has caught up and is promoted to a voting member (quorum: {quorum} of {voters})"
            )
        });
        self.member_is_dialled(now, member, calendar);
        self.member_will_go_home(now, member, calendar);
    }

    /// The old member has left: an empty one is in its place, in another zone.
    fn learner_takes_the_place(&mut self, now: SimTime, member: MemberId, zone: ZoneId, calendar: &mut Calendar) {
        let cause = self.etcd.raft.down_since(member).and_then(|(_, cause)| cause);
        let (from, to) = (self.zone_name(self.member_zone(member)), self.zone_name(zone));
        let (voters, quorum) = self.etcd.raft.voters();
        let subject = u64::from(self.etcd.raft.life(member)) << 8 | u64::from(member.0);
        let noted = self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::EtcdLeft, subject, || {
            format!(
                "etcd member in {from} is removed (quorum: {quorum} of {voters}), and its replacement in \
                 {to} joins as a learner"
            )
        });
        self.etcd.places[member.index()] = zone;
        self.etcd.volumes.heal(member, &self.model.parameters.etcd);
        self.etcd.database.copy_to(member);
        self.faults.release_member(member, |_| true);
        self.etcd_ways_change(now, noted.or(cause), calendar);
        self.member_starts(now, member, calendar);
    }
}
