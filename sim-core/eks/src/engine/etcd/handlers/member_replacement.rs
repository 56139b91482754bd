//! Replacement of a failed etcd member by its Auto Scaling group:
//!
//! ```text
//! instance fails -> FoundDead -> zone has power: a new instance there reattaches the volume -> Launched
//!                     |              -> the member restarts with its data and catches up
//!                     |-> zone is down: an empty instance in another zone -> Launched
//!                     |      -> old member removed -> learner starts -> snapshot, log -> promoted (polled by Looked)
//!                     |-> zone is down and there is no quorum: FoundDead is retried
//! ```
//!
//! `FoundDead`, `Launched`, `Looked` and `GoesHome` are the variants of `MemberStep`.
//!
//! A member that was replaced in another zone moves back by the same steps once its original zone has power again
//! (`GoesHome`). Each zone then has one member again, so the next zone failure takes down only one member.
//!
//! Membership changes run one at a time. Each change is a log entry that needs a quorum. The old member is removed
//! before the new member is added. In the opposite order, the quorum could exceed the number of running members.

use super::election::EtcdMembership;
use crate::engine::etcd::consensus::MemberReplacement;
use crate::engine::etcd::environment::{ClusterEnvironment, etcd_environment};
use crate::engine::etcd::raft::{EntryStatus, MemberChange};
use crate::engine::event::steps::MemberStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::fault::Effect;
use crate::ids::MemberId;
use crate::plan::ZoneId;
use crate::record::{EventKind, Weight};
use sim_kernel::{SimTime, StreamId};

const FAILURE_DETECTION_TIME_STREAM: StreamId = StreamId::new("etcd/detection");
const LAUNCH_TIME_STREAM: StreamId = StreamId::new("etcd/launch");
const VOLUME_REATTACH_TIME_STREAM: StreamId = StreamId::new("etcd/volume-move");

impl World {
    /// Handles a step in the replacement of an etcd member. Ignores the event if `generation` is stale, which means
    /// that the member has failed again since the event was scheduled.
    #[cold]
    pub(crate) fn handle_etcd_member_event(
        &mut self,
        now: SimTime,
        member: MemberId,
        generation: u32,
        step: MemberStep,
        calendar: &mut Calendar,
    ) {
        if self.etcd.raft.generation(member) != generation {
            return;
        }
        match step {
            // The member restarted before its failure was detected.
            MemberStep::FoundDead if self.etcd.raft.is_up(member) => {}
            MemberStep::FoundDead if self.etcd.is_rebooting(&self.zones, &self.faults, member) => {
                self.etcd_membership().schedule_step_retry(now, member, step, calendar)
            }
            MemberStep::FoundDead => self.etcd_membership().launch_replacement(now, member, calendar),
            MemberStep::Launched => self.on_etcd_instance_launched(now, member, calendar),
            MemberStep::Looked => self.advance_membership_change(now, member, calendar),
            MemberStep::GoesHome => self.return_etcd_member_to_original_zone(now, member, calendar),
        }
    }

    /// Starts to move a member back to its original zone by launching an instance there. Retries later if that zone has
    /// no power or the etcd cluster is not healthy.
    fn return_etcd_member_to_original_zone(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        let target_zone = original_zone(member);
        let is_stable = self.etcd.raft.vacant_since().is_none() && self.etcd.replacements.iter().all(Option::is_none);
        let are_all_up = self.etcd.raft.ids().all(|other| self.etcd.raft.is_up(other));
        if !is_stable || !are_all_up || !self.zones.has_power(target_zone) {
            return self.etcd_membership().schedule_return_to_original_zone(now, member, calendar);
        }
        let generation = self.etcd.raft.generation(member);
        let (from, to) = (self.model.zone_name(self.etcd.zone_of(member)), self.model.zone_name(target_zone));
        let subject = self.etcd.timeline_subject(member);
        let cause = self.etcd.connectivity_change_cause;
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::EtcdGoesHome, subject, || {
            format!("EKS moves the etcd member in {from} back to {to} to restore one member per zone")
        });
        self.etcd.replacements[member.index()] = Some(MemberReplacement::Elsewhere(target_zone));
        let launch = &self.model.parameters.etcd.launch_time;
        let launch_duration =
            launch.duration(&mut self.key.draw(LAUNCH_TIME_STREAM, u64::from(member.0), u64::from(generation)));
        self.api_fast_path.register_upcoming_disruption(now + launch_duration);
        calendar.schedule(now + launch_duration, Event::Member(member, generation, MemberStep::Launched));
    }

    /// Starts an etcd member on its replacement instance. If the instance's zone has lost power during the launch, the
    /// replacement starts over.
    fn on_etcd_instance_launched(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        let replacement = self.etcd.replacements[member.index()];
        let zone = match replacement {
            Some(MemberReplacement::Elsewhere(zone)) => zone,
            _ => self.etcd.zone_of(member),
        };
        if !self.zones.has_power(zone) {
            self.etcd_membership().schedule_return_to_original_zone(now, member, calendar);
            return self.etcd_membership().schedule_failure_detection(now, member, calendar);
        }
        self.faults.remove_member_from_targets(member, |effect| *effect == Effect::Stop);
        if replacement == Some(MemberReplacement::InPlace) {
            self.etcd.replacements[member.index()] = None;
            return self.restart_etcd_member(now, member, calendar);
        }
        self.advance_membership_change(now, member, calendar);
    }

    /// Advances the replacement of a member in another zone. The replacement takes two membership changes: the first
    /// removes the old member, and the second promotes the new member from learner to voter.
    fn advance_membership_change(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        let Some(replacement) = self.etcd.replacements[member.index()] else { return };
        let change = match replacement {
            MemberReplacement::InPlace => return,
            MemberReplacement::Elsewhere(zone) if !self.etcd.raft.is_voter(member) => {
                // The old member is only a learner, so no voter has to be removed first.
                return self.add_etcd_learner(now, member, zone, calendar);
            }
            MemberReplacement::Elsewhere(_) => MemberChange::Replace(member),
            MemberReplacement::Learns => MemberChange::Promote(member),
        };
        let ready_fraction = self.model.parameters.etcd.learner_ready_share;
        let generation = self.etcd.raft.generation(member);
        let mut next_check_at = None;
        match self.etcd.raft.poll_pending_change(now) {
            Some((committed_change, EntryStatus::Committed)) => {
                self.apply_membership_change(now, committed_change, calendar);
                if committed_change == change {
                    return;
                }
            }
            Some((_, EntryStatus::Lost)) => {
                self.step_raft(now, None, calendar, |raft, context| raft.settle_change(context))
            }
            Some((_, EntryStatus::Due(at))) => next_check_at = Some(at),
            Some((_, EntryStatus::Open)) => {}
            None if replacement == MemberReplacement::Learns
                && !self.etcd.raft.has_caught_up(now, member, ready_fraction) => {}
            None => {
                // The IDs of API clients are small, so the largest ones are free for membership changes.
                let write_draw_key = (u64::MAX - u64::from(member.0), now.as_nanos());
                let environment = etcd_environment!(self, write_draw_key);
                next_check_at = self.etcd.raft.propose_change(now, change, &environment);
            }
        }
        match next_check_at {
            Some(at) => calendar.schedule(at.max(now), Event::Member(member, generation, MemberStep::Looked)),
            None => self.etcd_membership().schedule_step_retry(now, member, MemberStep::Looked, calendar),
        }
    }

    /// Applies a committed membership change.
    fn apply_membership_change(&mut self, now: SimTime, change: MemberChange, calendar: &mut Calendar) {
        if let MemberChange::Replace(member) = change
            && self.etcd.raft.is_up(member)
        {
            self.etcd_links().close_from_member(now, member, calendar);
        }
        self.step_raft(now, None, calendar, |raft, context| raft.settle_change(context));
        match change {
            MemberChange::Replace(member) => {
                if let Some(MemberReplacement::Elsewhere(zone)) = self.etcd.replacements[member.index()] {
                    self.add_etcd_learner(now, member, zone, calendar);
                }
            }
            MemberChange::Promote(member) if self.etcd.raft.is_up(member) => {
                self.on_learner_promoted(now, member, calendar)
            }
            MemberChange::Promote(_) => {} // The learner failed while its promotion was being committed.
        }
    }

    fn on_learner_promoted(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        self.etcd.replacements[member.index()] = None;
        let name = self.model.zone_name(self.etcd.zone_of(member));
        let (voters, quorum) = self.etcd.raft.voters();
        let subject = self.etcd.timeline_subject(member);
        let cause = self.etcd.connectivity_change_cause;
        self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::EtcdPromoted, subject, || {
            format!(
                "etcd learner in {name} has caught up and is promoted to a voting member (quorum: {quorum} of {voters})"
            )
        });
        self.etcd_links().reconnect_all_api_servers(now, member, calendar);
        self.etcd_membership().schedule_return_to_original_zone(now, member, calendar);
    }

    /// Starts a learner with an empty log in `zone`. The learner takes over the ID of the removed member.
    fn add_etcd_learner(&mut self, now: SimTime, member: MemberId, zone: ZoneId, calendar: &mut Calendar) {
        let cause = self.etcd.raft.crash_cause(member);
        let (from, to) = (self.model.zone_name(self.etcd.zone_of(member)), self.model.zone_name(zone));
        let (voters, quorum) = self.etcd.raft.voters();
        let subject = self.etcd.timeline_subject(member);
        let recorded = self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::EtcdLeft, subject, || {
            format!(
                "etcd member in {from} is removed (quorum: {quorum} of {voters}), and its replacement in \
                 {to} joins as a learner"
            )
        });
        self.etcd.member_zones[member.index()] = zone;
        self.etcd.wal_volumes.heal(member, &self.model.parameters.etcd);
        self.etcd.database.copy_to(member);
        self.faults.remove_member_from_targets(member, |_| true);
        self.update_etcd_connectivity(now, recorded.or(cause), calendar);
        self.restart_etcd_member(now, member, calendar);
    }
}

impl EtcdMembership<'_> {
    /// Schedules the Auto Scaling group's detection of a failed instance.
    pub(super) fn schedule_failure_detection(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        self.etcd.replacements[member.index()] = None;
        if !self.model.parameters.control_plane.repair {
            return;
        }
        let generation = self.etcd.raft.generation(member);
        let draw = &mut self.key.draw(FAILURE_DETECTION_TIME_STREAM, u64::from(member.0), u64::from(generation));
        let detected_at = now + self.model.parameters.etcd.detection.duration(draw);
        calendar.schedule(detected_at, Event::Member(member, generation, MemberStep::FoundDead));
    }

    /// Schedules an attempt to move a member back to its original zone, if the member is in another zone.
    fn schedule_return_to_original_zone(&self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        if self.etcd.zone_of(member) != original_zone(member) {
            let at = now + self.model.parameters.etcd.home_after;
            calendar.schedule(at, Event::Member(member, self.etcd.raft.generation(member), MemberStep::GoesHome));
        }
    }

    fn schedule_step_retry(&self, now: SimTime, member: MemberId, step: MemberStep, calendar: &mut Calendar) {
        let retry_at = now + self.model.parameters.etcd.member_change_retry;
        calendar.schedule(retry_at, Event::Member(member, self.etcd.raft.generation(member), step));
    }

    /// Launches a replacement for a failed instance.
    fn launch_replacement(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        let (old_zone, generation) = (self.etcd.zone_of(member), self.etcd.raft.generation(member));
        let cause = self.etcd.raft.crash_cause(member);
        let from = self.model.zone_name(old_zone);
        let draw_for = |stream| self.key.draw(stream, u64::from(member.0), u64::from(generation));
        let parameters = &self.model.parameters.etcd;
        let mut ready_at = now + parameters.launch_time.duration(&mut draw_for(LAUNCH_TIME_STREAM));
        let subject = self.etcd.timeline_subject(member);
        if self.zones.has_power(old_zone) {
            ready_at += parameters.volume_move.duration(&mut draw_for(VOLUME_REATTACH_TIME_STREAM));
            self.etcd.replacements[member.index()] = Some(MemberReplacement::InPlace);
            self.timeline.record(now, Weight::Step, cause, EventKind::EtcdReplaced, subject, || {
                format!("EKS replaces the instance of the etcd member in {from} and reattaches its volume")
            });
        } else if let Some(zone) = self.etcd.select_replacement_zone(self.key, self.zones, member)
            && self.etcd.can_change_membership()
        {
            let to = self.model.zone_name(zone);
            self.etcd.replacements[member.index()] = Some(MemberReplacement::Elsewhere(zone));
            self.timeline.record(now, Weight::Turn, cause, EventKind::EtcdReplaced, subject, || {
                format!("EKS replaces the etcd member in {from} with a new, empty member in {to}")
            });
        } else {
            self.timeline.record(now, Weight::Step, cause, EventKind::EtcdNotReplaced, subject, || {
                format!("etcd member in {from} cannot be replaced: a membership change requires a quorum")
            });
            return self.schedule_step_retry(now, member, MemberStep::FoundDead, calendar);
        }
        calendar.schedule(ready_at, Event::Member(member, generation, MemberStep::Launched));
    }

    /// Starts to poll a new learner's progress. The learner is promoted once it has caught up with the leader.
    pub(super) fn on_learner_started(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        self.etcd.replacements[member.index()] = Some(MemberReplacement::Learns);
        self.schedule_step_retry(now, member, MemberStep::Looked, calendar);
    }
}

/// Returns the zone in which a member started the run.
fn original_zone(member: MemberId) -> ZoneId {
    ZoneId(member.0)
}
