//! Log replication: proposals, fsyncs, acknowledgements, ReadIndex and follower catch-up.

use super::log::{Index, Log, Term};
use super::messages::Payload;
use super::{
    CLIENT_WRITE_FSYNC, InflightAppend, LeaderContact, LeaderState, Progress, ProgressState, Proposal, Raft,
    RaftContext, RaftEnvironment, RecentEntry, Role, UnsyncedBatch, member_bit,
};
use crate::ids::MemberId;
use sim_kernel::{SimDuration, SimTime};

/// The maximum number of members that etcd recommends for a cluster.
const MAX_CLUSTER_SIZE: usize = 7;

/// The arrival times of the followers' responses.
struct ResponseTimes {
    arrival_times: [SimTime; MAX_CLUSTER_SIZE],
    count: usize,
}

impl ResponseTimes {
    fn new() -> Self {
        ResponseTimes { arrival_times: [SimTime::MAX; MAX_CLUSTER_SIZE], count: 0 }
    }

    fn add(&mut self, at: SimTime) {
        self.arrival_times[self.count] = at;
        self.count += 1;
    }

    /// Returns the time by which the first `followers` responses have arrived, or [`SimTime::MAX`] if there are not
    /// that many responses.
    fn nth_arrival(mut self, followers: usize) -> SimTime {
        match followers {
            0 => SimTime::ZERO,
            1 => self.arrival_times.into_iter().min().unwrap_or(SimTime::MAX),
            _ => {
                self.arrival_times.sort_unstable();
                self.arrival_times[followers - 1]
            }
        }
    }
}

impl Raft {
    /// Proposes a write. The leader can append the entry at the time `ready_at`, which must not be before `now`. The
    /// leader sends the entry to the followers when the leader's fsync starts. The entry commits once it is durable on
    /// a quorum that includes the leader.
    pub(in crate::engine::etcd) fn propose<G: RaftEnvironment>(
        &mut self,
        now: SimTime,
        ready_at: SimTime,
        leader: MemberId,
        environment: &G,
    ) -> Proposal {
        let mut leader_state = self.member_mut(leader).leader_state.take().expect("only a leader proposes");
        leader_state.prune_replicated_entries(now);
        let state = self.member_mut(leader);
        let index = state.log.append(leader_state.term);
        let write_time = environment.write();
        let durable =
            state.disk.append_and_fsync(ready_at, write_time, |at| environment.fsync(leader, CLIENT_WRITE_FSYNC, at));
        let sent_at = state.disk.last_fsync_start();
        let mut responses = ResponseTimes::new();
        for (follower, progress) in (0u8..).map(MemberId).zip(&mut leader_state.progress) {
            if progress.state == ProgressState::Streaming {
                let disk = &mut self.members[follower.index()].disk;
                let sync = |arrives| {
                    disk.append_and_fsync(arrives, write_time, |at| environment.fsync(follower, CLIENT_WRITE_FSYNC, at))
                };
                let outbound = environment.way(leader, follower, index);
                let inbound = environment.way(follower, leader, index);
                leader_state.longest_follower_delay = leader_state.longest_follower_delay.max(outbound);
                let acked = progress.send_entries(sent_at, outbound, inbound, index, sync);
                if self.voters & member_bit(follower) != 0 {
                    responses.add(acked);
                }
            }
        }
        let (proposed, previous_commit) = leader_state
            .recent_entries
            .back()
            .map_or((sent_at, SimTime::ZERO), |last| (last.proposed_at.max(sent_at), last.committed_at));
        let commit = durable.max(responses.nth_arrival(self.quorum() - 1)).max(previous_commit);
        leader_state.recent_entries.push_back(RecentEntry {
            index,
            proposed_at: proposed,
            durable_at: durable,
            committed_at: commit,
        });
        let term = leader_state.term;
        self.member_mut(leader).leader_state = Some(leader_state);
        let long_fsync_at = (durable.saturating_since(sent_at) >= self.config.long_fsync_threshold).then_some(sent_at);
        Proposal { term, index, commit: (commit < SimTime::MAX).then_some(commit), hangs: long_fsync_at }
    }

    /// Appends `count` entries to a leader's log. Each entry represents a write on the fast path, which computes a
    /// write's latency without simulating Raft. The entries are replicated with the leader's next proposal.
    pub(in crate::engine::etcd) fn append_fast_path_writes(&mut self, leader: MemberId, count: u64) {
        let state = self.member_mut(leader);
        if count > 0 {
            state.log.append_many(state.leader_state.as_ref().expect("only a leader proposes").term, count);
        }
    }

    /// Returns whether Raft will be idle at and after the time `by`. This requires a leader with a quorum, no pending
    /// membership change, and no replication that ends after `by`.
    pub(in crate::engine::etcd) fn is_fully_replicated_by(&self, by: SimTime) -> bool {
        let Some(leader_state) = self.leader_with_quorum().and_then(|leader| self.leader_state(leader)) else {
            return false;
        };
        let is_caught_up = |progress: &Progress| match progress.state {
            ProgressState::NoContact => true,
            ProgressState::Probing => false,
            ProgressState::Streaming => progress.inflights.back().is_none_or(|inflight| inflight.acked_at <= by),
        };
        self.pending_change.is_none()
            && leader_state.blocked_until.is_none()
            && leader_state.noop_committed_at <= by
            && leader_state.recent_entries.back().is_none_or(|entry| entry.committed_at <= by)
            && leader_state.progress.iter().all(is_caught_up)
    }

    /// Returns whether a member is the leader, or a follower to which the leader streams each new entry.
    pub(in crate::engine::etcd) fn is_replicating(&self, member: MemberId) -> bool {
        let Some(leader) = self.leader() else { return false };
        let is_streaming =
            |leader_state: &LeaderState| leader_state.progress[member.index()].state == ProgressState::Streaming;
        member == leader
            || self.is_in_contact(member, leader)
                && self.are_connected(member, leader)
                && self.leader_state(leader).is_some_and(is_streaming)
    }

    /// Returns the time at which a quorum has confirmed that `leader` is still the leader, as a linearizable read
    /// requires. Returns `None` if the leader has no quorum or its no-op entry cannot commit yet.
    pub(in crate::engine::etcd) fn leadership_confirmed_at<G: RaftEnvironment>(
        &self,
        requested_at: SimTime,
        leader: MemberId,
        environment: &G,
    ) -> Option<SimTime> {
        let leader_state = self.leader_state(leader).expect("only a leader confirms");
        if leader_state.noop_committed_at == SimTime::MAX {
            return None;
        }
        let from = self.next_send_time(leader, requested_at.max(leader_state.noop_committed_at));
        let mut responses = ResponseTimes::new();
        for follower in self.member_ids().filter(|id| self.is_voter(*id) && self.is_in_contact(*id, leader)) {
            let number = from.as_nanos();
            let responded_at = self.next_send_time(follower, from + environment.way(leader, follower, number));
            responses.add(responded_at + environment.way(follower, leader, number));
        }
        let at = responses.nth_arrival(self.quorum() - 1).max(from);
        (at < SimTime::MAX).then(|| self.next_send_time(leader, at))
    }

    /// Returns the commit index that a linearizable read must wait for (ReadIndex). The read reaches the leader at
    /// `requested_at`.
    pub(in crate::engine::etcd) fn read_index(&self, leader: MemberId, requested_at: SimTime) -> Index {
        self.leader_state(leader)
            .map_or(0, |leader_state| leader_state.commit_index_at(requested_at.max(leader_state.noop_committed_at)))
    }

    /// Returns whether a quorum was in continuous contact with `leader` from `from` to `until`.
    pub(in crate::engine::etcd) fn had_quorum(&self, leader: MemberId, from: SimTime, until: SimTime) -> bool {
        let was_connected =
            |id: &MemberId| *id != leader && self.is_voter(*id) && self.was_in_contact(*id, leader, from, until);
        1 + self.member_ids().filter(was_connected).count() >= self.quorum()
    }

    /// Sends a probe, which is the first append to a follower after a loss of contact. The probe carries the entries
    /// from `previous + 1` to `last_index`.
    pub(super) fn send_probe<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        leader: MemberId,
        follower: MemberId,
        previous: Index,
        last_index: Index,
    ) {
        let commit = self.leader_state(leader).map_or(0, |leader_state| leader_state.commit_index_at(context.now));
        let term = self.member(leader).term;
        let mut entries = self.member(leader).log.clone();
        entries.truncate(last_index);
        if let Some(leader_state) = self.leader_state_mut(leader) {
            leader_state.progress[follower.index()].state = ProgressState::Probing;
        }
        self.send(context, leader, follower, Payload::Append { term, previous, entries, commit });
    }

    /// Handles an append that is simulated as a message. That is either the first append after a loss of contact, or an
    /// append that was in flight when the contact ended.
    pub(super) fn on_append<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        leader: MemberId,
        follower: MemberId,
        (term, previous, commit): (Term, Index, Index),
        entries: &Log,
    ) {
        if term < self.member(follower).term {
            if self.config.check_quorum || self.config.pre_vote {
                let term = self.member(follower).term;
                self.send(context, follower, leader, Payload::NewerTerm { term });
            }
            return;
        }
        let is_newer_term = self.observe_leader(context, follower, leader, term);
        let matched = entries.last_index();
        let log = &self.member(follower).log;
        let is_consistent = log.term_at(previous) == entries.term_at(previous);
        let has_new_entries = is_consistent && log.last_matching_index(entries) < matched;
        if is_newer_term || has_new_entries {
            let durable = self.persist_term_and_vote(context, follower); // one fsync for the term and the entries
            if has_new_entries {
                let state = self.member_mut(follower);
                state.log.copy_entries_from(entries, matched);
                state.unsynced_batches.push(UnsyncedBatch { durable_at: durable, first_index: previous + 1 });
            }
        }
        if !is_consistent {
            return self.send(context, follower, leader, Payload::AppendRejected { term });
        }
        let state = self.member_mut(follower);
        state.commit_index = state.commit_index.max(commit.min(matched));
        let fsync_ends =
            state.unsynced_batches.iter().filter(|batch| batch.first_index <= matched).map(|batch| batch.durable_at);
        let durable = fsync_ends.max().unwrap_or(context.now).max(context.now);
        let response =
            Payload::SendAfterFsync { to: leader, content: Box::new(Payload::AppendAccepted { term, matched }) };
        self.set_timer(context, follower, durable, response);
    }

    /// Makes a member follow `leader`. `term` is the leader's term, and must be at least the member's term. Returns
    /// whether the member's term increased, in which case the caller must persist it.
    fn observe_leader<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        member: MemberId,
        leader: MemberId,
        term: Term,
    ) -> bool {
        let is_newer_term = self.member(member).term < term && self.reset_to_follower(context, member, term);
        // A leader that is blocked on an fsync sent this message before the fsync began. That leader sends no
        // heartbeats until the fsync ends, so the follower's election timer must keep running.
        let is_active_leader = self
            .leader_state(leader)
            .is_some_and(|leader_state| leader_state.term == term && leader_state.blocked_until.is_none());
        let now = context.now;
        let state = self.member_mut(member);
        state.role = Role::Follower;
        state.leader = Some(leader);
        if is_active_leader && state.leader_contact.is_none() {
            state.leader_contact = Some(LeaderContact { leader, term, since: now });
            state.last_heartbeat_received_at = now;
            state.election_timer_generation += 1;
            self.state_version += 1;
        } else if !is_active_leader {
            self.reset_election_timer(context, member, now);
        }
        context.effects.push(super::Effect::Follows(member));
        is_newer_term
    }

    /// Handles a rejected append. The leader sends another append that starts after the last index at which the two
    /// logs agree.
    pub(super) fn on_append_rejected<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        leader: MemberId,
        follower: MemberId,
        term: Term,
    ) {
        if self.is_probing(leader, follower, term) {
            let matching_index = self.member(leader).log.last_matching_index(&self.member(follower).log);
            self.send_probe(context, leader, follower, matching_index, matching_index);
        }
    }

    fn is_probing(&self, leader: MemberId, follower: MemberId, term: Term) -> bool {
        let leader_state = self.leader_state(leader).filter(|leader_state| leader_state.term == term);
        leader_state.is_some_and(|leader_state| leader_state.progress[follower.index()].state == ProgressState::Probing)
            && self.is_in_contact(follower, leader)
    }

    /// Handles a follower's acceptance of the first append after a loss of contact. The leader sends the entries that
    /// the follower lacks, and then streams each new entry.
    pub(super) fn on_append_accepted<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        leader: MemberId,
        follower: MemberId,
        term: Term,
        matched: Index,
    ) {
        if self.record_ack_if_blocked(context, leader, follower, term, matched)
            || !self.is_probing(leader, follower, term)
        {
            return;
        }
        let mut leader_state = self.member_mut(leader).leader_state.take().expect("only a leader probes");
        leader_state.longest_follower_delay =
            leader_state.longest_follower_delay.max(context.ground.delay(leader, follower));
        let last = self.member(leader).log.last_index();
        // The model appends entries ahead of their proposal time. An entry whose proposal time is still in the future
        // is not part of the catch-up, and is sent at its proposal time.
        let unsent = leader_state.recent_entries.iter().filter(|entry| entry.proposed_at > context.now).count() as u64;
        let last_proposed = last - unsent;
        let transfer = self.catch_up_transfer_time(context, &leader_state, matched, last_proposed);
        let progress = &mut leader_state.progress[follower.index()];
        progress.state = ProgressState::Streaming;
        progress.match_index = matched;
        progress.last_acked_at = context.now;
        progress.inflights.clear();
        let state = &mut self.members[follower.index()];
        let mut send = |ready_at, index| {
            state.internal_fsync_count += 1;
            let (disk, fsyncs) = (&mut state.disk, state.internal_fsync_count);
            let outbound = context.ground.way(leader, follower, index);
            let inbound = context.ground.way(follower, leader, index);
            progress.send_entries(ready_at, outbound, inbound, index, |arrives| {
                disk.append_and_fsync(arrives, SimDuration::ZERO, |at| context.ground.fsync(follower, fsyncs, at))
            });
        };
        if last_proposed > matched {
            send(context.now + transfer, last_proposed);
        }
        for entry in leader_state.recent_entries.iter().filter(|entry| entry.proposed_at > context.now) {
            send(entry.proposed_at, entry.index);
        }
        self.member_mut(leader).leader_state = Some(leader_state);
        self.recompute_commits(context, leader);
    }

    /// Records a follower's acknowledgement without sending further entries, if the leader is blocked on an fsync.
    /// Returns whether the leader is blocked.
    fn record_ack_if_blocked<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        leader: MemberId,
        follower: MemberId,
        term: Term,
        matched: Index,
    ) -> bool {
        let Some(leader_state) =
            self.leader_state_mut(leader).filter(|leader_state| leader_state.blocked_until.is_some())
        else {
            return false;
        };
        if leader_state.term == term {
            let progress = &mut leader_state.progress[follower.index()];
            progress.match_index = progress.match_index.max(matched);
            progress.last_acked_at = context.now;
            self.recompute_commits(context, leader);
        }
        true
    }

    /// Returns how long it takes to send a follower the entries after the index `matched`. If the leader has already
    /// discarded those entries, the duration includes sending a snapshot.
    fn catch_up_transfer_time<G: RaftEnvironment>(
        &self,
        context: &RaftContext<'_, G>,
        leader_state: &LeaderState,
        matched: Index,
        last_index: Index,
    ) -> SimDuration {
        let applied = leader_state.commit_index_at(context.now);
        let snapshot = applied - applied % self.config.snapshot_count;
        if matched < snapshot.saturating_sub(self.config.entries_kept_after_snapshot) {
            return context.ground.snapshot()
                + self.config.catch_up_time_per_entry * last_index.saturating_sub(applied);
        }
        self.config.catch_up_time_per_entry * last_index.saturating_sub(matched)
    }

    /// Recomputes the commit times of pending entries after the set of connected followers has changed.
    pub(super) fn recompute_commits<G: RaftEnvironment>(&mut self, context: &mut RaftContext<'_, G>, leader: MemberId) {
        let now = context.now;
        self.state_version += 1;
        let (acks_needed, voters) = (self.quorum() - 1, self.voters);
        let Some(leader_state) = self.leader_state_mut(leader) else { return };
        let mut previous_commit = SimTime::ZERO;
        let mut entries = std::mem::take(&mut leader_state.recent_entries);
        for entry in &mut entries {
            if entry.committed_at > now {
                let mut responses = ResponseTimes::new();
                for (follower, progress) in (0u8..).map(MemberId).zip(&leader_state.progress) {
                    if voters & member_bit(follower) != 0 {
                        responses.add(progress.ack_time(entry.index, now));
                    }
                }
                entry.committed_at =
                    entry.durable_at.max(responses.nth_arrival(acks_needed)).max(previous_commit).max(now);
            }
            previous_commit = entry.committed_at;
        }
        leader_state.recent_entries = entries;
        if leader_state.noop_committed_at > now {
            leader_state.noop_committed_at = leader_state.commit_time(leader_state.noop_index);
            if (now..SimTime::MAX).contains(&leader_state.noop_committed_at) {
                context.effects.push(super::Effect::Decides(leader_state.noop_committed_at));
            }
        }
    }
}

impl LeaderState {
    /// Stops tracking the entries that all members know to be committed at `now`. Also stops tracking the appends that
    /// have been acknowledged.
    fn prune_replicated_entries(&mut self, now: SimTime) {
        while let Some(first) = self.recent_entries.front().copied() {
            if first.committed_at >= SimTime::MAX || first.committed_at + self.longest_follower_delay >= now {
                break;
            }
            self.propagated_commit_index = first.index;
            self.recent_entries.pop_front();
        }
        for progress in &mut self.progress {
            while let Some(first) = progress.inflights.front().copied() {
                if first.acked_at >= now {
                    break;
                }
                progress.inflights.pop_front();
                progress.match_index = first.index;
                progress.last_append_arrived_at = first.arrives_at;
                progress.last_acked_at = first.acked_at;
            }
        }
    }
}

impl Progress {
    /// Sends the entries up to `index` at the time `ready_at`, and returns the time at which the acknowledgement
    /// reaches the leader. Messages stay in order, as on one TCP stream. `sync` maps the time at which the entries
    /// arrive to the time at which the follower has persisted them.
    fn send_entries(
        &mut self,
        ready_at: SimTime,
        outbound: SimDuration,
        inbound: SimDuration,
        index: Index,
        sync: impl FnOnce(SimTime) -> SimTime,
    ) -> SimTime {
        let last = self.inflights.back();
        let arrives = (ready_at + outbound).max(last.map_or(SimTime::ZERO, |inflight| inflight.arrives_at));
        let durable = sync(arrives).max(last.map_or(SimTime::ZERO, |inflight| inflight.durable_at));
        let acked = (durable + inbound).max(last.map_or(SimTime::ZERO, |inflight| inflight.acked_at));
        self.inflights.push_back(InflightAppend {
            index,
            sent_at: ready_at,
            arrives_at: arrives,
            durable_at: durable,
            acked_at: acked,
        });
        acked
    }

    /// Returns the time at which the leader receives the follower's acknowledgement of the entry at `index`. Returns
    /// `now` if the leader already has the acknowledgement.
    fn ack_time(&self, index: Index, now: SimTime) -> SimTime {
        if self.match_index >= index {
            return now;
        }
        let at = self.inflights.partition_point(|inflight| inflight.index < index);
        self.inflights.get(at).map_or(SimTime::MAX, |inflight| inflight.acked_at)
    }
}
