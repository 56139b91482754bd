//! Elections: timeouts, pre-votes, votes, and a new leader's no-op entry.
//!
//! ```text
//! election timeout -> PreCandidate: request pre-votes -> quorum -> Candidate: term + 1, persist own vote
//!                  -> request votes -> voters persist term and vote -> quorum -> Leader: append a no-op entry
//! ```

use super::log::Term;
use super::messages::{Payload, VoteRequest};
use super::{
    ContactLoss, Effect, HardState, LeaderState, Raft, RaftContext, RaftEnvironment, RecentEntry, Role, member_bit,
};
use crate::ids::MemberId;
use sim_kernel::{SimDuration, SimTime, StreamId};

const ELECTION_TIMEOUT_STREAM: StreamId = StreamId::new("etcd/patience");

impl Raft {
    /// Restarts a member's randomized election timer, counting from the time `from`. The timer expires on one of the
    /// member's ticks.
    pub(super) fn reset_election_timer<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        member: MemberId,
        from: SimTime,
    ) {
        let (key, election_ticks) = (self.key, self.config.election_ticks);
        let state = self.member_mut(member);
        state.election_timer_generation += 1;
        state.last_contact_at = from;
        let generation = state.election_timer_generation;
        let extra_ticks = key
            .draw(ELECTION_TIMEOUT_STREAM, u64::from(member.0), u64::from(generation))
            .below(self.config.election_jitter_ticks);
        let expires_at =
            self.next_tick_after(member, from) + self.config.tick_interval * (election_ticks + extra_ticks - 1);
        context.effects.push(Effect::Patience(expires_at.max(context.now), member, generation));
    }

    /// Starts a campaign, unless the member has had contact with a leader since the timer was set.
    pub(in crate::engine::etcd) fn on_election_timeout<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        member: MemberId,
        generation: u32,
    ) {
        let state = self.member(member);
        if !state.is_up
            || state.election_timer_generation != generation
            || state.leader_contact.is_some()
            || state.leader_state.is_some()
        {
            return;
        }
        // etcd ticks and fsyncs in the same goroutine (server/etcdserver/raft.go), so a member that blocks on an fsync
        // does not tick.
        let unblocked_at = self.next_send_time(member, context.now);
        if unblocked_at - context.now >= self.config.tick_interval {
            return self.reset_election_timer(context, member, unblocked_at);
        }
        if !self.is_voter(member) {
            return self.reset_election_timer(context, member, context.now); // a learner does not campaign
        }
        if !self.config.pre_vote {
            return self.become_candidate(context, member);
        }
        let state = self.member_mut(member);
        state.role = Role::PreCandidate;
        state.leader = None;
        state.votes_granted = member_bit(member);
        state.votes_refused = 0;
        self.reset_election_timer(context, member, context.now);
        self.request_votes(context, member, true);
        self.tally_votes(context, member);
    }

    fn become_candidate<G: RaftEnvironment>(&mut self, context: &mut RaftContext<'_, G>, member: MemberId) {
        let state = self.member_mut(member);
        state.term += 1;
        state.voted_for = Some(member);
        state.role = Role::Candidate;
        state.leader = None;
        state.votes_granted = 0;
        state.votes_refused = 0;
        let term = state.term;
        let durable_at = self.persist_term_and_vote(context, member);
        self.reset_election_timer(context, member, context.now);
        self.set_timer(context, member, durable_at, Payload::VotePersisted { term });
    }

    /// Persists a member's term and vote, and returns the time at which they are durable.
    pub(super) fn persist_term_and_vote<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        member: MemberId,
    ) -> SimTime {
        let state = self.member_mut(member);
        state.internal_fsync_count += 1;
        let (disk, fsyncs) = (&mut state.disk, state.internal_fsync_count);
        let durable_at =
            disk.append_and_fsync(context.now, SimDuration::ZERO, |at| context.ground.fsync(member, fsyncs, at));
        state.prune_hard_states(context.now);
        state.hard_states.push_back(HardState { durable_at, term: state.term, voted_for: state.voted_for });
        durable_at
    }

    pub(super) fn on_vote_persisted<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        member: MemberId,
        term: Term,
    ) {
        let state = self.member_mut(member);
        if state.role == Role::Candidate && state.term == term {
            state.votes_granted |= member_bit(member);
            self.request_votes(context, member, false);
            self.tally_votes(context, member);
        }
    }

    fn request_votes<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        member: MemberId,
        is_pre_vote: bool,
    ) {
        let state = self.member(member);
        // A pre-vote asks about the term in which the member would campaign.
        let term = if is_pre_vote { state.term + 1 } else { state.term };
        let request =
            VoteRequest { term, last_term: state.log.last_term(), last_index: state.log.last_index(), is_pre_vote };
        let voters = self.voters;
        for voter in self.member_ids().filter(|voter| *voter != member && voters & member_bit(*voter) != 0) {
            self.send(context, member, voter, Payload::RequestVote(request));
        }
    }

    /// Handles a vote or pre-vote request.
    pub(super) fn on_vote_request<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        voter: MemberId,
        candidate: MemberId,
        VoteRequest { term, last_term, last_index, is_pre_vote }: VoteRequest,
    ) {
        let current_term = self.member(voter).term;
        if term > current_term && self.config.check_quorum && self.is_in_leader_lease(context, voter) {
            return; // A member that has recently heard from a leader ignores the request.
        }
        if term < current_term {
            if is_pre_vote {
                self.send_after_fsync(
                    context,
                    voter,
                    candidate,
                    Payload::VoteResponse { term: current_term, granted: false, is_pre_vote },
                );
            }
            return;
        }
        if term > current_term && !is_pre_vote {
            self.reset_to_follower(context, voter, term); // the term is persisted together with the vote
        }
        let state = self.member_mut(voter);
        // These conditions follow `canVote` in `raft.Step` of etcd-io/raft.
        let has_no_vote_or_leader = state.voted_for.is_none() && state.leader.is_none();
        let can_vote =
            state.voted_for == Some(candidate) || has_no_vote_or_leader || (is_pre_vote && term > state.term);
        let granted = can_vote && state.log.is_candidate_log_up_to_date(last_term, last_index);
        if is_pre_vote {
            let term = if granted { term } else { state.term };
            return self.send_after_fsync(
                context,
                voter,
                candidate,
                Payload::VoteResponse { term, granted, is_pre_vote },
            );
        }
        if granted {
            state.voted_for = Some(candidate);
            self.reset_election_timer(context, voter, context.now);
        }
        let durable_at = self.persist_term_and_vote(context, voter);
        let response = Payload::SendAfterFsync {
            to: candidate,
            content: Box::new(Payload::VoteResponse { term, granted, is_pre_vote }),
        };
        self.set_timer(context, voter, durable_at, response);
    }

    /// Sends a message once the member's current fsync, if any, has ended.
    fn send_after_fsync<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        from: MemberId,
        to: MemberId,
        content: Payload,
    ) {
        let send_at = self.next_send_time(from, context.now);
        if send_at > context.now {
            self.set_timer(context, from, send_at, Payload::SendAfterFsync { to, content: Box::new(content) });
        } else {
            self.send(context, from, to, content);
        }
    }

    /// Handles a response to a vote or pre-vote request.
    pub(super) fn on_vote_response<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        member: MemberId,
        voter: MemberId,
        term: Term,
        is_pre_vote: bool,
        granted: bool,
    ) {
        // A granted pre-vote carries a future term, which must not be adopted.
        if !(is_pre_vote && granted) {
            self.observe_term(context, member, term);
        }
        let state = self.member_mut(member);
        let expected_role = if is_pre_vote { Role::PreCandidate } else { Role::Candidate };
        let expected_term = if is_pre_vote && granted { state.term + 1 } else { state.term };
        if state.role != expected_role || (granted && term != expected_term) {
            return;
        }
        if granted {
            state.votes_granted |= member_bit(voter);
        } else {
            state.votes_refused |= member_bit(voter);
        }
        self.tally_votes(context, member);
    }

    fn tally_votes<G: RaftEnvironment>(&mut self, context: &mut RaftContext<'_, G>, member: MemberId) {
        let state = self.member(member);
        let (granted, refused) = (state.votes_granted.count_ones() as usize, state.votes_refused.count_ones() as usize);
        let (role, term) = (state.role, state.term);
        match role {
            Role::PreCandidate if granted >= self.quorum() => self.become_candidate(context, member),
            Role::Candidate if granted >= self.quorum() => self.become_leader(context, member),
            _ if refused >= self.quorum() => self.become_follower(context, member, term),
            _ => {}
        }
    }

    /// Handles a term seen in a message. If `term` is higher than the member's own term, the member becomes a follower
    /// with no known leader.
    pub(super) fn observe_term<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        member: MemberId,
        term: Term,
    ) {
        if term > self.member(member).term {
            self.become_follower(context, member, term);
        }
    }

    /// Makes a member a follower with no known leader. If `term` is higher than the member's own term, the member
    /// adopts and persists it.
    pub(super) fn become_follower<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        member: MemberId,
        term: Term,
    ) {
        if self.reset_to_follower(context, member, term) {
            self.persist_term_and_vote(context, member);
        }
    }

    /// Makes a member a follower with no known leader, and adopts `term` if it is higher than the member's own term.
    /// Returns whether the term was adopted, in which case the caller must persist it.
    pub(super) fn reset_to_follower<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        member: MemberId,
        term: Term,
    ) -> bool {
        let is_newer_term = term > self.member(member).term;
        self.step_down(context, member, is_newer_term);
        self.end_leader_contact(context, member, ContactLoss::FollowerChangedTerm);
        self.reset_election_timer(context, member, context.now);
        let state = self.member_mut(member);
        state.role = Role::Follower;
        state.leader = None;
        if is_newer_term {
            state.term = term;
            state.voted_for = None;
        }
        is_newer_term
    }

    /// Makes an elected member the leader and appends its no-op entry.
    fn become_leader<G: RaftEnvironment>(&mut self, context: &mut RaftContext<'_, G>, member: MemberId) {
        let (now, members) = (context.now, self.members.len());
        let state = self.member_mut(member);
        state.role = Role::Leader;
        state.leader = Some(member);
        state.election_timer_generation += 1;
        state.internal_fsync_count += 1;
        let previous_index = state.log.last_index();
        let index = state.log.append(state.term);
        let (disk, fsyncs) = (&mut state.disk, state.internal_fsync_count);
        let durable = disk.append_and_fsync(now, SimDuration::ZERO, |at| context.ground.fsync(member, fsyncs, at));
        let mut leader_state = LeaderState::new(members, state.term, now, index, state.commit_index);
        leader_state.recent_entries.push_back(RecentEntry {
            index,
            proposed_at: now,
            durable_at: durable,
            committed_at: SimTime::MAX,
        });
        state.leader_state = Some(Box::new(leader_state));
        context.effects.push(Effect::Leads(member));
        for follower in self.member_ids().filter(|id| *id != member) {
            if self.member(follower).is_up && self.are_connected(member, follower) {
                self.send_probe(context, member, follower, previous_index, index);
            }
        }
        self.recompute_commits(context, member);
        self.schedule_check_quorum(context, member);
        self.schedule_heartbeat(context, member);
    }
}
