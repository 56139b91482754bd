//! Member crashes and restarts, partitions, and the loss and recovery of contact between a leader and its followers.

use super::heartbeats::subtract_saturating;
use super::log::Index;
use super::messages::Payload;
use super::{
    Effect, HardState, LeaderContact, LeaderState, ProgressState, Raft, RaftContext, RaftEnvironment, Role, Term,
    UnsyncedBatch,
};
use crate::ids::MemberId;
use sim_kernel::{SimDuration, SimTime};

/// The reason that a follower lost contact with its leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ContactLoss {
    /// A network partition separates the follower from the leader.
    Partition,
    /// The leader failed or stepped down. Messages that it already sent still arrive.
    LeaderFailedOrSteppedDown,
    /// The leader is blocked on an fsync. Messages that it already sent still arrive.
    LeaderBlocked,
    /// The follower failed.
    FollowerFailed,
    /// The follower moved to another term.
    FollowerChangedTerm,
}

impl ContactLoss {
    /// Returns whether the leader's in-flight messages still arrive.
    pub(super) fn keeps_in_flight_messages(self) -> bool {
        matches!(self, ContactLoss::LeaderFailedOrSteppedDown | ContactLoss::LeaderBlocked)
    }
}

impl Raft {
    /// Crashes a member. The member loses the log entries, term and vote that were not yet durable.
    pub(in crate::engine::etcd) fn crash<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        member: MemberId,
    ) {
        self.end_leadership(context, member);
        self.end_leader_contact(context, member, ContactLoss::FollowerFailed);
        let state = self.member_mut(member);
        let lost_batches = state.unsynced_batches.iter().filter(|batch| batch.durable_at > context.now);
        if let Some(first_lost_index) = lost_batches.map(|batch| batch.first_index).min() {
            state.log.truncate(first_lost_index - 1);
        }
        state.unsynced_batches.clear();
        state.commit_index = state.commit_index.min(state.log.last_index());
        state.prune_hard_states(context.now);
        state.hard_states.truncate(1);
        let HardState { term, voted_for, .. } = state.hard_states[0];
        state.term = term;
        state.voted_for = voted_for;
        state.role = Role::Follower;
        state.leader = None;
        state.is_up = false;
        state.disk = Default::default();
        state.election_timer_generation += 1;
        state.generation += 1;
        self.invalidation_count += 1;
        self.state_version += 1;
        for leader in self.member_ids() {
            self.reset_progress(context, leader, member);
        }
    }

    /// Restarts a member and its election timer. At its next tick, each leader sends the member a probe: an append that
    /// finds out how much of the log the member has.
    pub(in crate::engine::etcd) fn restart<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        member: MemberId,
    ) {
        self.member_mut(member).is_up = true;
        self.state_version += 1;
        self.reset_election_timer(context, member, context.now);
        for leader in self.member_ids() {
            self.schedule_probe(context, leader, member);
        }
    }

    /// Updates the connectivity between members. A pair is connected if `reaches` holds in both directions.
    pub(in crate::engine::etcd) fn set_connectivity<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        reaches: impl Fn(MemberId, MemberId) -> bool,
    ) {
        for a in self.member_ids() {
            for b in self.member_ids().filter(|b| *b > a) {
                self.set_path_up(context, a, b, reaches(a, b) && reaches(b, a));
            }
        }
    }

    /// Starts or ends a partition between two members. They disconnect at once, but reconnect only when TCP does.
    fn set_path_up<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        a: MemberId,
        b: MemberId,
        is_path_up: bool,
    ) {
        let previous = self.link(a, b);
        if is_path_up == previous.is_path_up {
            return;
        }
        // A partition that begins before the members have reconnected continues the previous one.
        let partitioned_at = if previous.is_connected { context.now } else { previous.partitioned_at };
        let partition_change_count = previous.partition_change_count + 1;
        for (from, to) in [(a, b), (b, a)] {
            let link = self.link_mut(from, to);
            link.is_path_up = is_path_up;
            link.partitioned_at = partitioned_at;
            link.partition_change_count = partition_change_count;
        }
        if is_path_up {
            let at = context.ground.carries_on(a, b, partitioned_at, context.now);
            context.effects.push(Effect::Meet(at, a, b, partition_change_count));
        } else if previous.is_connected {
            self.disconnect(context, a, b);
        }
    }

    /// Disconnects two members.
    fn disconnect<G: RaftEnvironment>(&mut self, context: &mut RaftContext<'_, G>, a: MemberId, b: MemberId) {
        self.set_link_connected(a, b, false);
        for (leader, follower) in [(a, b), (b, a)] {
            if self.is_in_contact(follower, leader) {
                self.end_leader_contact(context, follower, ContactLoss::Partition);
            }
            self.reset_progress(context, leader, follower);
        }
    }

    /// Resumes the connection between two members, unless another partition has begun since the reconnection was
    /// scheduled. If either member is a leader, that leader restarts replication to the other member.
    pub(in crate::engine::etcd) fn reconnect<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        a: MemberId,
        b: MemberId,
        partition_change_count: u32,
    ) {
        let link = self.link(a, b);
        if link.is_connected || link.partition_change_count != partition_change_count {
            return;
        }
        self.set_link_connected(a, b, true);
        for (leader, follower) in [(a, b), (b, a)] {
            let term = self.member(leader).term;
            self.probe_if_needed(context, leader, follower, term);
        }
    }

    /// Handles the start or end of a long fsync on a leader.
    pub(in crate::engine::etcd) fn on_long_fsync<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        leader: MemberId,
    ) {
        let fsync_ends_at = self.next_send_time(leader, context.now);
        let Some(leader_state) = self.leader_state_mut(leader) else { return };
        let blocked_until = leader_state.blocked_until;
        if blocked_until.is_some_and(|until| until > context.now) {
            return;
        }
        leader_state.blocked_until = None;
        if blocked_until.is_some() {
            self.unblock_leader(context, leader);
        }
        if fsync_ends_at.saturating_since(context.now) >= self.config.long_fsync_threshold {
            self.block_leader(context, leader, fsync_ends_at);
        }
    }

    /// Marks a leader as blocked on an fsync. The leader sends neither heartbeats nor entries before `until`.
    fn block_leader<G: RaftEnvironment>(&mut self, context: &mut RaftContext<'_, G>, leader: MemberId, until: SimTime) {
        self.leader_state_mut(leader).expect("the member is a leader").blocked_until = Some(until);
        for follower in self.member_ids() {
            if self.is_in_contact(follower, leader) {
                self.end_leader_contact(context, follower, ContactLoss::LeaderBlocked);
            }
        }
        for progress in &mut self.leader_state_mut(leader).expect("the member is a leader").progress {
            progress.state = ProgressState::NoContact;
        }
        context.effects.push(Effect::Hangs(until, leader));
    }

    /// Resumes a leader after a long fsync. The leader sends its followers the entries that were proposed during the
    /// fsync.
    fn unblock_leader<G: RaftEnvironment>(&mut self, context: &mut RaftContext<'_, G>, leader: MemberId) {
        let term = self.member(leader).term;
        for follower in self.member_ids().filter(|id| *id != leader) {
            self.messages.discard_appends_between(leader, follower);
            self.probe_if_needed(context, leader, follower, term);
        }
        // The leader did not tick while blocked, so CheckQuorum runs a full election timeout from now.
        let due = self.next_tick_after(leader, context.now) + self.config.tick_interval * self.config.election_ticks;
        if let Some(leader_state) = self.leader_state_mut(leader)
            && leader_state.check_quorum_due_at.is_none()
        {
            context.effects.push(leader_state.start_check_quorum_timer(leader, due));
        }
    }

    /// Returns the index of the last entry to include in a probe, which is the first append after a loss of contact.
    /// The probe includes the entries that the follower lacks if they can be sent within one tick. Otherwise the probe
    /// is empty, and the entries are sent after the follower has responded.
    fn last_index_for_probe(
        &self,
        leader_state: &LeaderState,
        leader_last_index: Index,
        follower_last_index: Index,
        now: SimTime,
    ) -> Index {
        let unsent = leader_state.recent_entries.iter().filter(|entry| entry.proposed_at > now).count() as u64;
        let missing = (leader_last_index - unsent).saturating_sub(follower_last_index);
        if self.config.catch_up_time_per_entry * missing <= self.config.tick_interval {
            follower_last_index + missing
        } else {
            follower_last_index
        }
    }

    pub(super) fn set_link_connected(&mut self, a: MemberId, b: MemberId, is_connected: bool) {
        for (from, to) in [(a, b), (b, a)] {
            let link = self.link_mut(from, to);
            link.is_connected = is_connected;
            link.generation += 1;
        }
    }

    /// Resets a leader's replication state for a follower.
    fn reset_progress<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        leader: MemberId,
        follower: MemberId,
    ) {
        if let Some(leader_state) = self.leader_state_mut(leader) {
            leader_state.progress[follower.index()].state = ProgressState::NoContact;
            self.schedule_check_quorum(context, leader);
        }
    }

    /// Schedules a probe (the append that restarts replication) for the leader's next tick, if the follower is
    /// reachable.
    fn schedule_probe<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        leader: MemberId,
        follower: MemberId,
    ) {
        let is_reachable = leader != follower && self.member(follower).is_up && self.are_connected(leader, follower);
        if is_reachable && let Some(leader_state) = self.leader_state(leader) {
            let term = leader_state.term;
            let at = self.next_tick_after(leader, context.now);
            self.set_timer(context, leader, at, Payload::SendProbe { follower, term });
        }
    }

    /// Sends a probe (the append that restarts replication) to a reachable follower that has no contact with the
    /// leader.
    pub(super) fn probe_if_needed<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        leader: MemberId,
        follower: MemberId,
        term: Term,
    ) {
        let is_leader = |raft: &Raft| raft.leader_state(leader).is_some_and(|leader_state| leader_state.term == term);
        if is_leader(self) {
            self.check_quorum_if_due(context, leader); // the leader may step down here
        }
        if !is_leader(self) || !self.member(follower).is_up || !self.are_connected(leader, follower) {
            return;
        }
        let leader_state = self.leader_state(leader).expect("the member is a leader");
        let progress = &leader_state.progress[follower.index()];
        if progress.state == ProgressState::NoContact && leader_state.blocked_until.is_none() {
            let previous = if progress.match_index > 0 { progress.match_index } else { leader_state.noop_index - 1 };
            let last_index =
                self.last_index_for_probe(leader_state, self.member(leader).log.last_index(), previous, context.now);
            self.send_probe(context, leader, follower, previous, last_index);
        }
    }

    /// Ends a member's leadership. The model appends entries ahead of their proposal time, so this removes the entries
    /// whose proposal time is still in the future. The member keeps the rest of its log.
    fn end_leadership<G: RaftEnvironment>(&mut self, context: &mut RaftContext<'_, G>, member: MemberId) {
        if !self.is_leader(member) {
            return;
        }
        self.record_commits(context.now);
        for follower in self.member_ids() {
            if self.is_in_contact(follower, member) {
                self.end_leader_contact(context, follower, ContactLoss::LeaderFailedOrSteppedDown);
            }
        }
        self.invalidation_count += 1;
        self.state_version += 1;
        let now = context.now;
        let state = self.member_mut(member);
        let leader_state = state.leader_state.take().expect("the member was a leader");
        state.commit_index = state.commit_index.max(leader_state.commit_index_at(now));
        if let Some(first) = leader_state.recent_entries.iter().find(|entry| entry.proposed_at > now) {
            state.log.truncate(first.index - 1);
        }
        state.unsynced_batches.retain(|batch| batch.durable_at > now);
        let unsynced = leader_state.recent_entries.iter().filter(|entry| entry.durable_at > now);
        state
            .unsynced_batches
            .extend(unsynced.map(|entry| UnsyncedBatch { durable_at: entry.durable_at, first_index: entry.index }));
        state.role = Role::Follower;
        state.leader = None;
    }

    /// Ends a follower's contact with its leader, and invalidates the precomputed replication times that are still in
    /// the future.
    pub(super) fn end_leader_contact<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        follower: MemberId,
        loss: ContactLoss,
    ) {
        let Some(contact) = self.member(follower).leader_contact else { return };
        let (now, leader) = (context.now, contact.leader);
        let delay = context.ground.delay(leader, follower);
        let last_contact = self.last_contact_at(follower, contact, now, delay, loss);
        let last_acked_at = self.last_response_at(follower, contact, now, delay);
        let commit = self.known_commit_index(follower, contact, now, delay);
        let mut leader_state =
            self.member_mut(leader).leader_state.take().expect("a follower is only in contact with a leader");
        let progress = &mut leader_state.progress[follower.index()];
        progress.state = ProgressState::NoContact;
        progress.last_acked_at = last_acked_at;
        self.apply_replication_until(now, leader, follower, &mut leader_state);
        if loss.keeps_in_flight_messages() {
            self.convert_in_flight_appends_to_messages(context, leader, follower, &leader_state);
        }
        leader_state.progress[follower.index()].inflights.clear();
        self.member_mut(leader).leader_state = Some(leader_state);
        let state = self.member_mut(follower);
        state.commit_index = state.commit_index.max(commit.min(state.log.last_index()));
        state.leader_contact = None;
        state.previous_leader_contact = Some((contact, now));
        self.invalidation_count += 1;
        self.state_version += 1;
        match loss {
            ContactLoss::Partition | ContactLoss::LeaderFailedOrSteppedDown | ContactLoss::LeaderBlocked => {
                self.reset_election_timer(context, follower, last_contact)
            }
            ContactLoss::FollowerFailed => {}
            ContactLoss::FollowerChangedTerm => self.schedule_probe(context, leader, follower),
        }
        if loss != ContactLoss::LeaderFailedOrSteppedDown {
            self.recompute_commits(context, leader);
            self.schedule_check_quorum(context, leader);
        }
    }

    /// Applies the precomputed replication up to `now`. Adds the delivered entries to the follower's log, and advances
    /// the leader's match index past the acknowledged entries.
    fn apply_replication_until(
        &mut self,
        now: SimTime,
        leader: MemberId,
        follower: MemberId,
        leader_state: &mut LeaderState,
    ) {
        let progress = &mut leader_state.progress[follower.index()];
        let mut last_index = progress.match_index;
        let mut durable_at = now;
        let mut unsynced = Vec::new();
        for inflight in progress.inflights.iter().take_while(|inflight| inflight.arrives_at <= now) {
            if inflight.durable_at > now {
                unsynced.push(UnsyncedBatch { durable_at: inflight.durable_at, first_index: last_index + 1 });
            }
            durable_at = durable_at.max(inflight.durable_at);
            last_index = inflight.index;
        }
        progress.match_index = progress.acknowledged_index_at(now);
        let log = std::mem::take(&mut self.member_mut(leader).log);
        let state = self.member_mut(follower);
        state.unsynced_batches.retain(|batch| batch.durable_at > now);
        state.unsynced_batches.append(&mut unsynced);
        state.log.copy_entries_from(&log, last_index);
        // The disk has been booked for appends that now never arrive. Only the writes that it has received remain.
        let batch_fsync_ends = state.unsynced_batches.iter().map(|batch| batch.durable_at);
        let other_fsync_ends = batch_fsync_ends.chain(state.hard_states.iter().map(|hard_state| hard_state.durable_at));
        state.disk.cancel_after(other_fsync_ends.fold(durable_at, SimTime::max));
        self.member_mut(leader).log = log;
    }

    /// Converts a leader's in-flight appends from precomputed times into simulated messages. The appends then still
    /// arrive, although the follower has lost contact with the leader.
    fn convert_in_flight_appends_to_messages<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        leader: MemberId,
        follower: MemberId,
        leader_state: &LeaderState,
    ) {
        let progress = &leader_state.progress[follower.index()];
        let mut previous = progress.match_index;
        for inflight in &progress.inflights {
            if inflight.arrives_at > context.now && inflight.sent_at <= context.now {
                let mut entries = self.member(leader).log.clone();
                entries.truncate(inflight.index);
                let append = Payload::Append {
                    term: leader_state.term,
                    previous,
                    entries,
                    commit: leader_state.commit_index_at(context.now),
                };
                self.send_with_arrival_time(context, leader, follower, inflight.arrives_at, append);
            }
            previous = inflight.index;
        }
    }

    /// Returns the highest index that a follower knows to be committed. The follower must be in contact with its
    /// leader.
    fn known_commit_index(
        &self,
        follower: MemberId,
        contact: LeaderContact,
        now: SimTime,
        delay: SimDuration,
    ) -> Index {
        let leader_state = self.leader_state(contact.leader).expect("a follower is only in contact with a leader");
        leader_state
            .commit_index_at(subtract_saturating(now, delay))
            .min(leader_state.progress[follower.index()].durable_index_at(now))
    }

    /// Returns a member's applied index. A serializable read on that member sees the entries up to this index.
    #[cfg(test)]
    pub(in crate::engine::etcd) fn applied_index<G: RaftEnvironment>(
        &self,
        now: SimTime,
        member: MemberId,
        environment: &G,
    ) -> Index {
        let state = self.member(member);
        match (&state.leader_state, state.leader_contact) {
            (Some(leader_state), _) => leader_state.commit_index_at(now),
            (None, Some(contact)) => {
                let delay = environment.delay(contact.leader, member);
                state.commit_index.max(self.known_commit_index(member, contact, now, delay))
            }
            (None, None) => state.commit_index,
        }
    }

    /// Makes a running leader step down and become a follower.
    pub(super) fn step_down<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        member: MemberId,
        saw_higher_term: bool,
    ) {
        if self.is_leader(member) {
            self.end_leadership(context, member);
            context.effects.push(Effect::StepsDown(member, saw_higher_term));
        }
    }
}

impl super::Progress {
    /// Returns the highest index that is durable on the follower at `now`.
    fn durable_index_at(&self, now: SimTime) -> Index {
        if self.state != ProgressState::Streaming {
            return 0;
        }
        let persisted = self.inflights.iter().take_while(|inflight| inflight.durable_at <= now);
        persisted.last().map_or(self.match_index, |inflight| inflight.index)
    }
}
