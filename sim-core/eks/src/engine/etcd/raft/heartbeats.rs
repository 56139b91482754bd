//! Heartbeats and CheckQuorum.
//!
//! Heartbeat times are normally computed from the leader's ticks, without simulating each heartbeat. With the
//! `explicit_heartbeats` option, each heartbeat is simulated as a message, and its actual arrival time is used instead.

use super::connectivity::ContactLoss;
use super::messages::Payload;
use super::{Effect, LeaderContact, LeaderState, Raft, RaftContext, RaftEnvironment, Term};
use crate::ids::MemberId;
use sim_kernel::{SimDuration, SimTime};

impl Raft {
    /// Returns the time of a member's first tick that is later than `after`.
    pub(super) fn next_tick_after(&self, member: MemberId, after: SimTime) -> SimTime {
        let first = SimTime::ZERO + self.member(member).first_tick_offset;
        if after < first { first } else { first + self.config.tick_interval * self.tick_count_at(member, after) }
    }

    /// Returns the number of times that a member has ticked up to `at`.
    fn tick_count_at(&self, member: MemberId, at: SimTime) -> u64 {
        let first = SimTime::ZERO + self.member(member).first_tick_offset;
        if at < first { 0 } else { at.saturating_since(first).as_nanos() / self.config.tick_interval.as_nanos() + 1 }
    }

    /// Returns the number of a member's ticks after `from`, up to and including `to`.
    fn ticks_between(&self, member: MemberId, from: SimTime, to: SimTime) -> u64 {
        self.tick_count_at(member, to).saturating_sub(self.tick_count_at(member, from))
    }

    /// Returns the time at which a leader sent its last heartbeat, at or before `at`. Returns `None` if the leader has
    /// sent none since its election.
    fn last_heartbeat_send_time(&self, leader: MemberId, at: SimTime) -> Option<SimTime> {
        let ticks = self.tick_count_at(leader, at);
        let elected_at = self.leader_since(leader);
        let last =
            SimTime::ZERO + self.member(leader).first_tick_offset + self.config.tick_interval * ticks.checked_sub(1)?;
        (last > elected_at).then_some(last)
    }

    /// Returns the time of the last message that a follower received from its leader.
    pub(super) fn last_contact_at(
        &self,
        follower: MemberId,
        contact: LeaderContact,
        now: SimTime,
        delay: SimDuration,
        loss: ContactLoss,
    ) -> SimTime {
        let leader_state = self.leader_state(contact.leader).expect("a follower is only in contact with a leader");
        // A leader that steps down does so on a tick, instead of sending that tick's heartbeat. A heartbeat at exactly
        // `now` therefore does not count.
        let one_nanosecond = SimDuration::from_nanos(1);
        let sent_by = if loss.keeps_in_flight_messages() {
            subtract_saturating(now, one_nanosecond)
        } else {
            subtract_saturating(now, delay)
        };
        let heartbeat = match (self.config.simulates_heartbeat_messages, loss) {
            (false, _) => self.last_heartbeat_send_time(contact.leader, sent_by).map(|sent| sent + delay),
            (true, ContactLoss::LeaderFailedOrSteppedDown | ContactLoss::LeaderBlocked) => {
                leader_state.last_heartbeat_sent_at.map(|sent| sent + delay)
            }
            (true, _) => Some(self.member(follower).last_heartbeat_received_at),
        };
        let progress = &leader_state.progress[follower.index()];
        let arrived = progress.inflights.iter().take_while(|inflight| inflight.arrives_at <= now).last();
        let append = arrived.map_or(progress.last_append_arrived_at, |inflight| inflight.arrives_at);
        contact.since.max(append).max(heartbeat.unwrap_or(SimTime::ZERO))
    }

    /// Returns the time of the last response that a leader received from a connected follower.
    pub(super) fn last_response_at(
        &self,
        follower: MemberId,
        contact: LeaderContact,
        now: SimTime,
        delay: SimDuration,
    ) -> SimTime {
        let leader_state = self.leader_state(contact.leader).expect("a follower is only in contact with a leader");
        let progress = &leader_state.progress[follower.index()];
        let heartbeat = if self.config.simulates_heartbeat_messages {
            Some(progress.heartbeat_acked_at)
        } else {
            let sent = self.last_heartbeat_send_time(contact.leader, subtract_saturating(now, delay * 2));
            sent.filter(|sent| *sent + delay > contact.since).map(|sent| sent + delay * 2)
        };
        let acked = progress.inflights.iter().take_while(|inflight| inflight.acked_at <= now).last();
        let append = acked.map_or(progress.last_acked_at, |inflight| inflight.acked_at.max(progress.last_acked_at));
        append.max(heartbeat.unwrap_or(SimTime::ZERO))
    }

    /// Returns whether a member has received a message from its leader within the base election timeout. Such a member
    /// ignores vote requests.
    pub(super) fn is_in_leader_lease<G: RaftEnvironment>(
        &self,
        context: &RaftContext<'_, G>,
        member: MemberId,
    ) -> bool {
        let state = self.member(member);
        if state.leader_state.is_some() {
            return true;
        }
        let last_contact = match state.leader_contact {
            Some(contact) => {
                let delay = context.ground.delay(contact.leader, member);
                self.last_contact_at(member, contact, context.now, delay, ContactLoss::Partition)
            }
            None => state.last_contact_at,
        };
        state.leader.is_some() && self.ticks_between(member, last_contact, context.now) < self.config.election_ticks
    }

    /// Schedules the next CheckQuorum, if the leader has lost contact with a quorum. etcd runs the check once per
    /// election timeout. The checks of a leader with a quorum would pass, so they are not simulated.
    pub(super) fn schedule_check_quorum<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        leader: MemberId,
    ) {
        let has_quorum = self.has_quorum(leader);
        let (tick, election_ticks) = (self.config.tick_interval, self.config.election_ticks);
        let Some(leader_state) = self.leader_state(leader) else { return };
        if !self.config.check_quorum
            || has_quorum
            || leader_state.check_quorum_due_at.is_some()
            || leader_state.blocked_until.is_some()
        {
            return;
        }
        let first = self.next_tick_after(leader, leader_state.elected_at) + tick * (election_ticks - 1);
        let period = tick * election_ticks;
        let elapsed_periods = context.now.saturating_since(first).as_nanos() / period.as_nanos();
        let due = if context.now < first { first } else { first + period * (elapsed_periods + 1) };
        let leader_state = self.leader_state_mut(leader).expect("the member is a leader");
        context.effects.push(leader_state.start_check_quorum_timer(leader, due));
    }

    /// Makes a leader step down unless a quorum has responded since the previous check.
    pub(in crate::engine::etcd) fn on_check_quorum_timer<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        leader: MemberId,
        generation: u32,
    ) {
        if self.leader_state(leader).is_some_and(|leader_state| leader_state.check_quorum_generation == generation) {
            self.check_quorum_if_due(context, leader);
        }
    }

    pub(super) fn check_quorum_if_due<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        leader: MemberId,
    ) {
        let Some(leader_state) =
            self.leader_state_mut(leader).filter(|leader_state| leader_state.check_quorum_due_at == Some(context.now))
        else {
            return;
        };
        leader_state.check_quorum_due_at = None;
        if leader_state.blocked_until.is_some() {
            return; // a blocked leader does not tick
        }
        let since = subtract_saturating(context.now, self.config.tick_interval * self.config.election_ticks);
        let has_responded = |id: &MemberId| {
            *id != leader && self.is_voter(*id) && self.has_responded_since(context, leader, *id, since)
        };
        if 1 + self.member_ids().filter(has_responded).count() < self.quorum() {
            let term = self.member(leader).term;
            return self.become_follower(context, leader, term);
        }
        self.schedule_check_quorum(context, leader);
    }

    fn has_responded_since<G: RaftEnvironment>(
        &self,
        context: &RaftContext<'_, G>,
        leader: MemberId,
        follower: MemberId,
        since: SimTime,
    ) -> bool {
        let leader_state = self.leader_state(leader).expect("only a leader checks its quorum");
        let last = match self.member(follower).leader_contact {
            Some(contact) if self.is_in_contact(follower, leader) => {
                self.last_response_at(follower, contact, context.now, context.ground.delay(leader, follower))
            }
            _ => leader_state.progress[follower.index()].last_acked_at,
        };
        last > since
    }

    /// Schedules the next heartbeats, if heartbeats are simulated as messages.
    pub(super) fn schedule_heartbeat<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        leader: MemberId,
    ) {
        if self.config.simulates_heartbeat_messages {
            let at = self.next_tick_after(leader, context.now);
            context.effects.push(Effect::Beat(at, leader, self.member(leader).term));
        }
    }

    /// Sends heartbeats to all followers as simulated messages.
    pub(in crate::engine::etcd) fn send_heartbeats<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        leader: MemberId,
        term: Term,
    ) {
        let now = context.now;
        self.check_quorum_if_due(context, leader);
        match self.leader_state_mut(leader) {
            Some(leader_state) if leader_state.term != term => return,
            Some(leader_state) if leader_state.blocked_until.is_some() => {
                return self.schedule_heartbeat(context, leader);
            }
            Some(leader_state) => leader_state.last_heartbeat_sent_at = Some(now),
            None => return,
        }
        for follower in self.member_ids().filter(|id| *id != leader) {
            self.send(context, leader, follower, Payload::Heartbeat { term });
        }
        self.schedule_heartbeat(context, leader);
    }

    pub(super) fn on_heartbeat<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        follower: MemberId,
        leader: MemberId,
        term: Term,
    ) {
        if self.is_in_contact(follower, leader) && self.member(follower).term == term {
            self.member_mut(follower).last_heartbeat_received_at = context.now;
            self.send(context, follower, leader, Payload::HeartbeatResponse { term });
        }
    }

    pub(super) fn on_heartbeat_response<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        leader: MemberId,
        follower: MemberId,
        term: Term,
    ) {
        if self.is_in_contact(follower, leader)
            && let Some(leader_state) = self.leader_state_mut(leader).filter(|leader_state| leader_state.term == term)
        {
            leader_state.progress[follower.index()].heartbeat_acked_at = context.now;
        }
    }
}

impl LeaderState {
    /// Returns the timer of a CheckQuorum at `due`, and makes earlier timers stale.
    pub(super) fn start_check_quorum_timer(&mut self, leader: MemberId, due: SimTime) -> Effect {
        self.check_quorum_generation += 1;
        self.check_quorum_due_at = Some(due);
        Effect::CheckQuorum(due, leader, self.check_quorum_generation)
    }
}

/// Returns `at - by`, saturating at time zero.
pub(super) fn subtract_saturating(at: SimTime, by: SimDuration) -> SimTime {
    SimTime::ZERO + at.saturating_since(SimTime::ZERO + by)
}
