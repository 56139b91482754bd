//! Raft membership changes. To replace a failed member, the cluster removes it and adds a learner with an empty log.
//! The learner is promoted to a voter once it has caught up.
//!
//! A membership change is an ordinary log entry, and only one can be pending. In this model, a change takes effect on
//! all members when its entry commits. In real etcd, each member adopts the change when it applies the entry, a few
//! milliseconds later.

use super::log::{Index, Log, Term};
use super::{EntryStatus, HardState, Progress, Proposal, Raft, RaftContext, RaftEnvironment, Role, member_bit};
use crate::ids::MemberId;
use sim_kernel::SimTime;
use std::collections::VecDeque;

/// A change of cluster membership.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberChange {
    /// Removes a member. A learner with an empty log may then start with the same ID.
    Replace(MemberId),
    /// Promotes a learner to a voter.
    Promote(MemberId),
}

/// A membership change that a leader has proposed and that has not been applied yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct PendingChange {
    change: MemberChange,
    term: Term,
    index: Index,
}

impl Raft {
    /// Returns the quorum size.
    pub(in crate::engine::etcd) fn quorum(&self) -> usize {
        if self.config.requires_majority { self.voters.count_ones() as usize / 2 + 1 } else { 1 }
    }

    pub(in crate::engine::etcd) fn is_voter(&self, member: MemberId) -> bool {
        self.voters & member_bit(member) != 0
    }

    /// Returns the number of voters.
    pub(in crate::engine::etcd) fn voter_count(&self) -> usize {
        self.voters.count_ones() as usize
    }

    /// Proposes a membership change. Returns `None` if another change is still pending.
    pub(in crate::engine::etcd) fn propose_change<G: RaftEnvironment>(
        &mut self,
        now: SimTime,
        leader: MemberId,
        change: MemberChange,
        environment: &G,
    ) -> Option<Proposal> {
        if self.pending_change.is_some() {
            return None;
        }
        let ready_at = now; // a membership change needs no CPU time
        let proposed = self.propose(now, ready_at, leader, environment);
        self.pending_change = Some(PendingChange { change, term: proposed.term, index: proposed.index });
        Some(proposed)
    }

    /// Returns the pending change and the status of its entry.
    pub(in crate::engine::etcd) fn poll_pending_change(&mut self, now: SimTime) -> Option<(MemberChange, EntryStatus)> {
        let PendingChange { change, term, index } = self.pending_change?;
        Some((change, self.poll_entry_status(now, term, index)))
    }

    /// Applies the pending membership change if its log entry is committed, or discards the change if the entry is
    /// lost. Returns the change only if it was applied.
    pub(in crate::engine::etcd) fn resolve_pending_change<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
    ) -> Option<MemberChange> {
        let (change, status) = self.poll_pending_change(context.now)?;
        match status {
            EntryStatus::Committed => {}
            EntryStatus::Lost => {
                self.pending_change = None;
                return None;
            }
            EntryStatus::Due(_) | EntryStatus::Open => return None,
        }
        self.pending_change = None;
        let (MemberChange::Replace(member) | MemberChange::Promote(member)) = change;
        for state in &mut self.members {
            state.votes_granted &= !member_bit(member);
            state.votes_refused &= !member_bit(member);
        }
        match change {
            MemberChange::Replace(_) => {
                if self.is_up(member) {
                    self.crash(context, member); // a removed member shuts down
                }
                self.erase_member(member);
            }
            MemberChange::Promote(_) => self.voters |= member_bit(member),
        }
        self.invalidation_count += 1;
        self.state_version += 1;
        for leader in self.member_ids() {
            self.recompute_commits(context, leader);
            self.schedule_check_quorum(context, leader);
        }
        Some(change)
    }

    /// Erases a removed member's state, every leader's replication progress for that member, and the member's in-flight
    /// messages.
    pub(super) fn erase_member(&mut self, member: MemberId) {
        self.voters &= !member_bit(member);
        for other in self.member_ids().filter(|id| *id != member) {
            // This starts a new generation of the link, which drops the messages on it.
            self.set_link_connected(member, other, self.are_connected(member, other));
            if let Some(leader_state) = self.leader_state_mut(other) {
                leader_state.progress[member.index()] = Progress::without_contact();
            }
        }
        let state = self.member_mut(member);
        state.term = 0;
        state.voted_for = None;
        state.role = Role::Follower;
        state.leader = None;
        state.hard_states = VecDeque::from([HardState { durable_at: SimTime::ZERO, term: 0, voted_for: None }]);
        state.log = Log::default();
        state.commit_index = 0;
        state.unsynced_batches.clear();
        state.leader_contact = None;
        state.previous_leader_contact = None;
    }

    /// Returns whether a learner has persisted at least `fraction` (0 to 1) of the leader's log.
    pub(in crate::engine::etcd) fn has_caught_up(&self, now: SimTime, learner: MemberId, fraction: f64) -> bool {
        let is_learners_leader = |leader: &MemberId| self.is_in_contact(learner, *leader);
        let Some(leader) = self.member_ids().find(is_learners_leader) else { return false };
        let leader_state = self.leader_state(leader).expect("a follower is only in contact with a leader");
        let last = self.member(leader).log.last_index();
        leader_state.progress[learner.index()].acknowledged_index_at(now) as f64 >= last as f64 * fraction
    }
}

impl Progress {
    /// Returns the initial progress of a follower, before the leader has had any contact with it.
    pub(super) fn without_contact() -> Self {
        Progress {
            state: super::ProgressState::NoContact,
            match_index: 0,
            inflights: VecDeque::new(),
            last_append_arrived_at: SimTime::ZERO,
            last_acked_at: SimTime::ZERO,
            heartbeat_acked_at: SimTime::ZERO,
        }
    }

    /// Returns the highest index that the follower has acknowledged by `now`.
    pub(super) fn acknowledged_index_at(&self, now: SimTime) -> Index {
        let acked = self.inflights.iter().take_while(|inflight| inflight.acked_at <= now);
        acked.last().map_or(self.match_index, |inflight| inflight.index)
    }
}
