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

use super::election::EtcdMembers;
use crate::engine::etcd::consensus::MemberReplacement;
use crate::engine::etcd::environment::{Surroundings, surroundings};
use crate::engine::etcd::raft::{Fate, MemberChange};
use crate::engine::event::steps::MemberStep;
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

impl World {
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
            MemberStep::FoundDead if self.etcd.is_rebooting(&self.zones, &self.faults, member) => {
                self.etcd_members().retry_later(now, member, step, calendar)
            }
            MemberStep::FoundDead => self.etcd_members().launch_replacement(now, member, calendar),
            MemberStep::Launched => self.member_launched(now, member, calendar),
            MemberStep::Looked => self.membership_goes_on(now, member, calendar),
            MemberStep::GoesHome => self.member_goes_home(now, member, calendar),
        }
    }

    /// A machine is launched in a member's own zone, if that has power and all members are well.
    fn member_goes_home(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        let home = home_zone(member);
        let is_calm = self.etcd.raft.vacant_since().is_none() && self.etcd.replacements.iter().all(Option::is_none);
        let are_well = self.etcd.raft.ids().all(|other| self.etcd.raft.is_up(other));
        if !is_calm || !are_well || !self.zones.has_power(home) {
            return self.etcd_members().schedule_rebalance(now, member, calendar);
        }
        let life = self.etcd.raft.life(member);
        let (from, to) = (self.zone_name(self.etcd.zone_of(member)), self.zone_name(home));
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

    /// The machine that takes a dead one's place runs, unless its zone is dark by now.
    fn member_launched(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        let replacement = self.etcd.replacements[member.index()];
        let zone = match replacement {
            Some(MemberReplacement::Elsewhere(zone)) => zone,
            _ => self.etcd.zone_of(member),
        };
        if !self.zones.has_power(zone) {
            self.etcd_members().schedule_rebalance(now, member, calendar);
            return self.etcd_members().schedule_failure_detection(now, member, calendar);
        }
        self.faults.release_member(member, |effect| *effect == Effect::Stop);
        if replacement == Some(MemberReplacement::InPlace) {
            self.etcd.replacements[member.index()] = None;
            return self.member_starts(now, member, calendar);
        }
        self.membership_goes_on(now, member, calendar);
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
        let ready_share = self.model.parameters.etcd.learner_ready_share;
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
            None if replacement == MemberReplacement::Learns
                && !self.etcd.raft.has_caught_up(now, member, ready_share) => {}
            None => {
                let ground = surroundings!(self, (u64::MAX - u64::from(member.0), now.as_nanos()));
                next = self.etcd.raft.propose_change(now, change, &ground);
            }
        }
        match next {
            Some(at) => calendar.schedule(at.max(now), Event::Member(member, life, MemberStep::Looked)),
            None => self.etcd_members().retry_later(now, member, MemberStep::Looked, calendar),
        }
    }

    /// A quorum has agreed on a change.
    fn change_holds(&mut self, now: SimTime, change: MemberChange, calendar: &mut Calendar) {
        if let MemberChange::Replace(member) = change
            && self.etcd.raft.is_up(member)
        {
            self.etcd_links().close_gracefully(now, member, calendar);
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
        let name = self.zone_name(self.etcd.zone_of(member));
        let (voters, quorum) = self.etcd.raft.voters();
        let subject = u64::from(self.etcd.raft.life(member)) << 8 | u64::from(member.0);
        self.metrics.timeline.record(now, Weight::Turn, self.etcd.story, EventKind::EtcdPromoted, subject, || {
            format!(
                "etcd learner in {name} has caught up and is promoted to a voting member (quorum: {quorum} of {voters})"
            )
        });
        self.etcd_links().reconnect_all(now, member, calendar);
        self.etcd_members().schedule_rebalance(now, member, calendar);
    }

    /// The old member has left: an empty one is in its place, in another zone.
    fn learner_takes_the_place(&mut self, now: SimTime, member: MemberId, zone: ZoneId, calendar: &mut Calendar) {
        let cause = self.etcd.raft.down_since(member).and_then(|(_, cause)| cause);
        let (from, to) = (self.zone_name(self.etcd.zone_of(member)), self.zone_name(zone));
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

impl EtcdMembers<'_> {
    /// The machine of a member has died: its Auto Scaling group will find out.
    pub(crate) fn schedule_failure_detection(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        self.etcd.replacements[member.index()] = None;
        if !self.model.parameters.control_plane.repair {
            return;
        }
        let life = self.etcd.raft.life(member);
        let draw = &mut self.key.draw(DETECTION, u64::from(member.0), u64::from(life));
        let found = now + self.model.parameters.etcd.detection.duration(draw);
        calendar.schedule(found, Event::Member(member, life, MemberStep::FoundDead));
    }

    /// The group will look whether a member that is away from its zone can go back.
    pub(crate) fn schedule_rebalance(&self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        if self.etcd.zone_of(member) != home_zone(member) {
            let at = now + self.model.parameters.etcd.home_after;
            calendar.schedule(at, Event::Member(member, self.etcd.raft.life(member), MemberStep::GoesHome));
        }
    }

    pub(crate) fn retry_later(&self, now: SimTime, member: MemberId, step: MemberStep, calendar: &mut Calendar) {
        let again = now + self.model.parameters.etcd.member_change_retry;
        calendar.schedule(again, Event::Member(member, self.etcd.raft.life(member), step));
    }

    /// The group gives a dead machine up and launches another one.
    pub(crate) fn launch_replacement(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        let (old, life) = (self.etcd.zone_of(member), self.etcd.raft.life(member));
        let cause = self.etcd.raft.down_since(member).and_then(|(_, cause)| cause);
        let from = self.model.zone_name(old);
        let key = |purpose| self.key.draw(purpose, u64::from(member.0), u64::from(life));
        let etcd = &self.model.parameters.etcd;
        let mut ready = now + etcd.launch_time.duration(&mut key(LAUNCH));
        let subject = u64::from(life) << 8 | u64::from(member.0);
        if self.zones.has_power(old) {
            ready += etcd.volume_move.duration(&mut key(VOLUME));
            self.etcd.replacements[member.index()] = Some(MemberReplacement::InPlace);
            self.timeline.record(now, Weight::Step, cause, EventKind::EtcdReplaced, subject, || {
                format!("EKS replaces the instance of the etcd member in {from} and reattaches its volume")
            });
        } else {
            let Some(zone) = self
                .etcd
                .replacement_zone(self.key, self.zones, member)
                .filter(|_| self.etcd.has_journal() || self.etcd.raft.vacant_since().is_none())
            else {
                self.timeline.record(now, Weight::Step, cause, EventKind::EtcdNotReplaced, subject, || {
                    format!("etcd member in {from} cannot be replaced: a membership change requires a quorum")
                });
                return self.retry_later(now, member, MemberStep::FoundDead, calendar);
            };
            let to = self.model.zone_name(zone);
            self.etcd.replacements[member.index()] = Some(MemberReplacement::Elsewhere(zone));
            self.timeline.record(now, Weight::Turn, cause, EventKind::EtcdReplaced, subject, || {
                format!("EKS replaces the etcd member in {from} with a new, empty member in {to}")
            });
        }
        calendar.schedule(ready, Event::Member(member, life, MemberStep::Launched));
    }

    /// A learner starts: it will vote once it has caught up.
    pub(crate) fn on_learner_started(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        self.etcd.replacements[member.index()] = Some(MemberReplacement::Learns);
        self.retry_later(now, member, MemberStep::Looked, calendar);
    }
}

/// Returns the zone in which a member started the run.
fn home_zone(member: MemberId) -> ZoneId {
    ZoneId(member.0)
}
